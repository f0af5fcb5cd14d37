#pragma once

// What the event streams of a node remember beside their logs: its running clock, the keepers that it knows, what it
// kept, and how much it had.
//
// Rules
//  1. The *running clock* advances only while the node runs, so no wall clock can make an event seem older than it is.
//     It is saved each kClockSavedEvery while the node holds events, and when it stops. A crash sets it back a little.
//  2. It begins at a random time. So the times in files of another node are recognised, and count as the present.
//  3. A keeper stays known while it is away, until it is removed from the mesh, purged, or has handed over all.
//     Beyond wire::kKnownKeepersMax, further ones are used but not remembered.
//  4. The names of the files are the only index, so one that is deleted might leave no trace.
//     Each save therefore has an *inventory* of the logs, with about 90 bytes for each. The file is beside their
//     folder, so it also tells if all of that is deleted, or its disk is not mounted. Each write to a log adds a record
//     to the *journal*, which is not synced. A save empties it.
//  5. Between saves, kNewStateFile holds as many zeros, so that a full disk has room for the next one.
//  6. Patterns that the node keeps no more are *retired*. It serves their copies for as long as it has any.

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>

#include "base/rng.hpp"
#include "services/topics/port.hpp"
#include "services/topics/wire/event_files.hpp"

namespace grapevine::services::topics {

inline constexpr std::string_view kStateFile = "events.state";
inline constexpr std::string_view kNewStateFile = "events.state.new";
inline constexpr std::string_view kJournalFile = "events.state.journal";
// The limit is this or the state's size, whichever is more.
inline constexpr std::uint64_t kJournalBytesMax = 256U << 10U;
inline constexpr base::Duration kClockSavedEvery = std::chrono::hours(1);
// Average write rate allowed for saves, excluding those for the clock and the journal. Our own choice: 22 MB a day.
inline constexpr std::uint64_t kSavedBytesPerSecond = 256;

class StateFile {
public:
    using Inventory = std::map<wire::LogId, wire::LogInventory>;
    // `port` must outlive this object.
    StateFile(Port& port, base::Rng& rng, SubmitOp submit, std::function<Inventory()> inventory);

    // Loads the state from the two files' contents and all segment timestamps. Nothing is saved before this call.
    // Returns the logs' inventory from the previous run.
    [[nodiscard]] Inventory load(std::optional<base::ByteView> content, base::ByteView journal,
                                 std::span<const std::uint64_t> stored_ms);

    [[nodiscard]] std::uint64_t now_ms() const;
    // Returns `stored_ms` if it came from this node's running clock, otherwise the current time.
    [[nodiscard]] std::uint64_t own_time(std::uint64_t stored_ms) const;
    [[nodiscard]] std::uint64_t age_ms(std::uint64_t stored_ms) const { return now_ms() - own_time(stored_ms); }

    [[nodiscard]] const std::map<base::EndpointId, wire::KnownKeeper>& keepers() const { return state_.keepers; }
    // A keeper with no tenants is removed. Returns false if nothing changed.
    bool set_keeper(const base::EndpointId& id, const wire::KnownKeeper& keeper);

    // Sets the patterns to keep, and retires the others. `oldest_ms` has the storage time of each tenant's oldest copy.
    void set_keep(const wire::Patterns& keep, const std::map<std::string, std::uint64_t>& oldest_ms);
    [[nodiscard]] bool has_kept(std::string_view tenant) const;
    [[nodiscard]] const wire::Patterns& retired() const { return state_.retired; }
    [[nodiscard]] std::uint64_t retired_ms() const { return state_.retired_ms; }

    // A caller that modifies these must request a save.
    [[nodiscard]] wire::Patterns& publish_grants() { return state_.publish_grants; }
    [[nodiscard]] std::map<base::EndpointId, wire::KeeperGaps>& peer_gaps() { return state_.peer_gaps; }

    // Journals a change of the inventory. `stored` holds the newly stored events, if any, all of one epoch.
    void journal(const wire::LogId& log, const wire::LogInventory& inventory, const wire::Span& stored);
    // Schedules a save of the clock. Call while the node holds events.
    void keep_time();
    // Saves as soon as kSavedBytesPerSecond allows.
    void save_paced();
    void save();
    void save_soon() { save_at_ = port_.now(); }
    // Returns false if the operation is not the state file's.
    bool on_disk(const DiskResult& result);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const { return save_at_; }

private:
    void write_journal(base::Bytes records);

    Port& port_;
    SubmitOp submit_;
    std::function<Inventory()> inventory_;
    wire::EventState state_;
    base::TimePoint loaded_at_, saved_at_;
    bool is_loaded_ = false, has_file_ = false, has_failed_ = false;
    std::optional<std::uint64_t> write_;  // The save in progress.
    std::size_t written_bytes_ = 0;
    std::uint64_t journal_bytes_ = 0;
    std::uint64_t journal_write_ = 0;  // The latest journal write.
    base::Bytes journal_tail_;         // The records since the save under way began.
    bool is_outdated_ = false;         // The state changed after the current save began.
    std::optional<base::TimePoint> save_at_;
};

}  // namespace grapevine::services::topics
