#pragma once

// Loads a node's state from its data directory at startup, and saves it while the node runs. The state is its admission
// (saved_admission.hpp), and its ports and peers (network_file.hpp).
//
// Rules for the file `network`
//  1. A file that is damaged, too long, of a later version or of another node is ignored, and the log says so. From a
//     file of another mesh, only the ports are used. If the file could not be read, or is missing although the node has
//     a roster, health says so until the node has a neighbour.
//  2. The file is written when there is a new socket, peer or address. A death, a departure or a changed age does not
//     cause a write.
//  3. A change is written after a second. The minimum gap between writes is a tenth of the node's uptime, capped at a
//     minute. So a new mesh is saved early, and churn costs little.
//
// If a file cannot be written, the node keeps running, raises a health issue, and retries every minute.

#include <functional>
#include <optional>
#include <vector>

#include "host/stack/stack.hpp"
#include "host/stack/state/files.hpp"
#include "host/stack/state/network_file.hpp"
#include "host/stack/state/saved_admission.hpp"
#include "telemetry/health.hpp"

namespace grapevine::stack {

// Fills in `mesh.admission` and `mesh.known` as of `mesh.started_unix_ms`, and returns this node's state from the file
// `network`. Repairs files from their copies. `files` is null without a data directory. Errors name the setting at
// fault.
base::Result<NetworkState> load_state(const base::EndpointId& self, const AdmissionSettings& settings, Files* files,
                                      MeshConfig& mesh, const Warn& warn);

class StateWriter {
public:
    static constexpr base::Duration kWriteAfter = std::chrono::seconds(1);
    static constexpr base::Duration kPauseMax = std::chrono::seconds(60);

    struct Parts {  // All of these must outlive the writer.
        Files& files;
        const Stack& stack;
        telemetry::HealthBoard& health;
        std::function<std::vector<base::SocketAddr>()> sockets;
    };
    // `loaded` is from load_state().
    StateWriter(Parts parts, const AdmissionSettings& settings, const NetworkState& loaded, base::TimePoint now);

    void on_event(const Event& event, base::TimePoint now);
    void on_deadline(base::TimePoint now);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const { return is_closed_ ? std::nullopt : due_; }
    // Call before the node leaves the mesh. Saves its peers for the last time, while it still knows them.
    void close(base::TimePoint now);

private:
    void write_all(base::TimePoint now);
    void judge_admission(const base::Status& kept, base::TimePoint now);
    void write_network(base::TimePoint now);

    Parts parts_;
    AdmissionKeeper admission_;
    NetworkState written_;  // The state last written, with its ages removed.
    base::TimePoint started_, written_at_;
    std::optional<base::TimePoint> due_;
    bool is_closed_ = false;
};

}  // namespace grapevine::stack
