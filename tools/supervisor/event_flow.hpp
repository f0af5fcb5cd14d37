#pragma once

// The stream of `up --events`: one node publishes numbered orders, and another one subscribes to them. Both are clients
// of control sockets, as `grapevine pub` and `sub` are, and connect again when their node has restarted.

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>

#include "host/control/control.hpp"
#include "platform/loop/task.hpp"

namespace grapevine::apps {

struct EventsShown {
    std::string topic = "demo/orders";
    std::string from, to;  // Names of nodes.
    std::uint64_t stored = 0, received = 0, gaps = 0;
};

class EventFlow {
public:
    static constexpr base::Duration kTick = std::chrono::milliseconds(100);

    // `runtime` outlives this. The paths are data directories, and `rate` is in events a second.
    EventFlow(io::Runtime& runtime, EventsShown names, std::filesystem::path from, std::filesystem::path to,
              std::uint64_t rate);
    EventFlow(const EventFlow&) = delete;
    EventFlow& operator=(const EventFlow&) = delete;

    [[nodiscard]] const EventsShown& shown() const { return shown_; }

private:
    struct End {
        std::filesystem::path data_dir;
        std::optional<host::ControlClient> client{};
        bool has_begun = false;  // Its request was answered.
        std::string out{};
    };

    void tick();
    // Connects if necessary, writes pending output, and passes each received line to take().
    void exchange(End& end, const std::string& request);
    void take(End& end, const std::string& line);

    io::Runtime& runtime_;
    EventsShown shown_;
    End publisher_, subscriber_;
    std::uint64_t rate_, ticks_ = 0, made_ = 0;
    std::uint64_t stored_before_ = 0;  // Events stored over earlier connections.
    std::string cursor_;
    std::uint64_t received_at_cursor_ = 0;
    io::Task timer_;
};

}  // namespace grapevine::apps
