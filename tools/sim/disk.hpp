#pragma once

// The data directory of a simulated machine. It outlives the process, and copying it makes a backup. The node's key is
// stored in the machine, not here.

#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "base/rng.hpp"
#include "host/stack/state/files.hpp"
#include "services/topics/memory_disk.hpp"
#include "services/topics/wire/event_batch.hpp"

namespace grapevine::sim {

using EventId = std::pair<base::EndpointId, wire::Position>;  // A publisher and a position in its log.

class Disk final : public stack::MemoryFiles {
public:
    base::Status write(stack::FileName file, std::string_view content, stack::Survives survives) override;
    services::topics::DiskResult execute(const services::topics::DiskOp& op);

    // Simulates a power cut: small files that were not synced may be truncated.
    void lose_power(base::Rng& rng);
    // Flips a bit of a random small file, truncates it or removes it. Returns what it did; empty if there is no file.
    std::string damage_small_file(base::Rng& rng);
    std::string damage_event_file(base::Rng& rng);
    // Deletes the folder of the logs.
    void wipe_events();

    void add_event_file(const std::string& path, base::Bytes content) { logs_.files[path] = std::move(content); }

    // Returns the events that are intact on this disk, without relying on the node's own index.
    [[nodiscard]] std::set<EventId> events() const;

    bool is_full = false;
    std::uint64_t writes_refused = 0;

private:
    base::Error refuse(const std::string& subject);

    services::topics::MemoryDisk logs_;
    std::set<std::string> unsynced_;
};

}  // namespace grapevine::sim
