#pragma once

// Saves a node's ports and peers for its next start, in the file `network` of its data directory
// (io/files/network_file.hpp).
//
// Rules
//  1. A file that is damaged, too long, of a later version or of another node is ignored, and the log says so. From a
//     file of another mesh, only the ports are used.
//  2. The file is written when there is a new socket, peer or address. A death, a departure or a changed age does not
//     cause a write.
//  3. A change is written after a second. The minimum gap between writes is a tenth of the node's uptime, capped at a
//     minute. So a new mesh is saved early, and churn costs little.
//  4. If the file cannot be written, the node keeps running, raises a health issue, and retries every minute.

#include <filesystem>
#include <optional>
#include <string>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "io/files/network_file.hpp"
#include "io/host.hpp"
#include "io/loop/runtime.hpp"
#include "stack/stack_types.hpp"

namespace grapevine {

// Whose file it is.
struct NetworkOwner {
    base::EndpointId node;
    std::string mesh;
    std::string fabric;
};

// What the former incarnation of this node left, as far as it can be used.
io::NetworkState read_network_memory(const std::filesystem::path& data_dir, const NetworkOwner& owner,
                                     io::Runtime& runtime);

class NetworkMemory {
public:
    static constexpr base::Duration kWriteAfter = base::Duration(std::chrono::seconds(1));
    static constexpr base::Duration kPauseMax = base::Duration(std::chrono::seconds(60));

    // `former` is what the file says now. `host` outlives this.
    NetworkMemory(io::Host& host, const std::filesystem::path& data_dir, NetworkOwner owner,
                  const io::NetworkState& former);
    ~NetworkMemory();
    NetworkMemory(const NetworkMemory&) = delete;
    NetworkMemory& operator=(const NetworkMemory&) = delete;

    void on_event(const stack::Event& event);
    // The node is about to leave the mesh: what is new is written now, and nothing later, when it knows nobody.
    void close();

private:
    [[nodiscard]] io::NetworkState present() const;
    void write_later();
    void write();

    io::Host& host_;
    std::filesystem::path path_;
    NetworkOwner owner_;
    io::NetworkState written_;  // Without ages.
    base::TimePoint started_;
    base::TimePoint written_at_;
    std::optional<io::TaskId> task_;
    bool closed_ = false;
};

}  // namespace grapevine
