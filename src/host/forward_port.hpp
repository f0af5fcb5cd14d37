#pragma once

// Gives a node's forwarder and its control tunnels real sockets and timers.

#include "host/host.hpp"
#include "services/forward/forwarder.hpp"
#include "services/management/control_tunnels.hpp"

namespace grapevine::host {

namespace forward = services::forward;

// Accepts dumbpipe connections, even from non-members, and lets one peer open all kDumbpipesMax of them.
void speak_dumbpipe(HostConfig& config);

forward::SocketPtr forwarded_socket(io::Runtime& runtime, io::Fd socket);

class ForwardPort final : private forward::Port {
public:
    // `host` must already have a stack with a mesh, and must outlive this.
    ForwardPort(Host& host, const HostConfig& config);
    [[nodiscard]] forward::Forwarder& forwarder() { return forwarder_; }
    [[nodiscard]] services::management::ControlTunnels& control_tunnels() { return control_tunnels_; }

private:
    base::Result<std::unique_ptr<forward::Listener>> listen(const wire::StreamAddr& addr, Accepted accepted) override;
    std::unique_ptr<forward::Pending> connect(const wire::StreamAddr& backend, Connected connected) override;
    std::unique_ptr<forward::Pending> after(base::Duration delay, std::function<void()> work) override;
    void touch() override { host_.touch(); }
    void log(telemetry::Level level, const char* site, const std::string& text) override {
        host_.runtime().log().write(level, site, "%s", text.c_str());
    }

    Host& host_;
    forward::Parts parts_;
    forward::Forwarder forwarder_;
    services::management::ControlTunnels control_tunnels_;
};

}  // namespace grapevine::host
