#pragma once

// The forwarder of a simulated node, with the programs on its machine: a backend that echoes, and clients that check
// the echo. Their sockets are in memory, and have small buffers, so that back-pressure is exercised.
// The node also has streams for remote operations. It names the nodes with even numbers as its observers.

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>
#include "services/forward/forwarder.hpp"
#include "services/management/control_tunnels.hpp"

namespace grapevine::sim {

class Workload;
namespace forward = services::forward;

class ForwardedPrograms final : private forward::Port {
public:
    ForwardedPrograms(Workload& workload, std::size_t node);

    // Returns true if the event was consumed here.
    template <typename Event>
    bool on_event(Event& event) {
        return forwarder_.on_event(event) || control_.on_event(event);
    }
    // Exposes the backend to these callers, replacing the earlier list.
    void expose(const std::vector<std::string>& allowed);
    // Connects a client to the backend of the node named `target`, and sends `bytes` bytes.
    void connect_client(const std::string& target, std::size_t bytes);
    // The number of clients that have received their whole echo, followed by EOF.
    [[nodiscard]] std::size_t completed() const { return completed_; }
    // Opens a stream for operations to `target`, and ends it after its first line.
    void observe(std::size_t target);
    [[nodiscard]] std::size_t observed() const { return observed_; }  // How often that was allowed.

private:
    class Program;
    class Observer;
    class Task;

    base::Result<std::unique_ptr<forward::Listener>> listen(const wire::StreamAddr& addr, Accepted accepted) override;
    std::unique_ptr<forward::Pending> connect(const wire::StreamAddr& backend, Connected connected) override;
    std::unique_ptr<forward::Pending> after(base::Duration delay, std::function<void()> work) override;
    void touch() override;
    void log(telemetry::Level level, const char* site, const std::string& text) override;
    void find(const std::string& fault);

    Workload& workload_;
    std::size_t node_;
    std::vector<std::string> allowed_;
    Accepted accepted_;
    std::set<std::uint64_t> tasks_;  // Those that are not cancelled.
    std::uint64_t last_task_ = 0;
    std::size_t completed_ = 0, observed_ = 0;
    bool is_touched_ = false;
    forward::Parts parts_;
    forward::Forwarder forwarder_;
    services::management::ControlTunnels control_;
};

}  // namespace grapevine::sim
