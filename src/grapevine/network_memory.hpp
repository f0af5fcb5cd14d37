#pragma once

// What a node keeps of the network over a restart, in the file `network` of its data directory
// (io/files/network_file.hpp).
//
// Rules, with their reasons:
//  1. A file that is damaged, too long, of a later version or of another node is not used, and the log says so; the
//     node starts without it. Of one of another mesh the ports are used, and the peers are not.
//  2. The file is written when it would say something else than before, apart from ages: another socket, a peer or an
//     address that is new. That somebody died or left is no reason.
//  3. A change is written a second after it came, and not sooner than a tenth of the node's age after the last time, at
//     most a minute: a mesh that forms is kept early, one that lives with much coming and going costs little.
//  4. If it cannot be written (a full disk), the node goes on. Its health says so, and so its log, and it tries again
//     every minute.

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
