#pragma once

// The forwarder's interface to local sockets, timers and its node. The host implements Port with real sockets, and the
// simulator in memory. A callback never runs inside the call that registered it.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include "net/wire/stream_addr.hpp"
#include "services/common/connections.hpp"
#include "services/common/credentials.hpp"
#include "services/common/node_view.hpp"
#include "services/delivery/carriers.hpp"
#include "telemetry/filter.hpp"
#include "telemetry/health.hpp"

namespace grapevine::services::forward {

// A connection with a local program. Destroying it resets the connection, unless close_in_order() was called.
class Socket {
public:
    virtual ~Socket() = default;

    // Calls `readable` for as long as read() has something to return.
    virtual base::Status watch(std::function<void()> readable) = 0;
    // Ends all callbacks.
    virtual void unwatch() = 0;
    // Stops reading. `failed` is called if the connection fails in the meantime.
    virtual void pause_reading(std::function<void(const std::string& error)> failed) = 0;
    virtual void resume_reading() = 0;
    virtual void when_writable(std::function<void()> writable) = 0;

    // Returns bytes that stay valid until the next read of any socket. Returns an empty view at end of stream, and
    // nullopt if the read would block.
    virtual base::Result<std::optional<base::ByteView>> read(std::size_t bytes_max) = 0;
    // Returns the number of bytes written; 0 if the write would block.
    virtual base::Result<std::size_t> write(base::ByteView data) = 0;
    virtual void finish_writing() = 0;
    virtual void close_in_order() = 0;
};
using SocketPtr = std::unique_ptr<Socket>;

class Listener {
public:
    virtual ~Listener() = default;
    // Stops accepting connections until resume(). Clients wait in the backlog meanwhile.
    virtual void pause() = 0;
    virtual void resume() = 0;
};

// A pending callback. Destroying this object cancels it; the callback itself may destroy it.
class Pending {
public:
    virtual ~Pending() = default;
};

class Port {
public:
    using Accepted = std::function<void(base::Result<SocketPtr> client, const std::string& from)>;
    using Connected = std::function<void(base::Result<SocketPtr> backend)>;

    virtual base::Result<std::unique_ptr<Listener>> listen(const wire::StreamAddr& addr, Accepted accepted) = 0;
    virtual std::unique_ptr<Pending> connect(const wire::StreamAddr& backend, Connected connected) = 0;
    virtual std::unique_ptr<Pending> after(base::Duration delay, std::function<void()> work) = 0;
    // Schedules a turn of the node's event loop. Call it after calling into one of the node's services.
    virtual void touch() = 0;
    virtual void log(telemetry::Level level, const char* site, const std::string& text) = 0;

protected:
    ~Port() = default;
};

struct Parts {  // All of these must outlive the forwarder.
    Port& port;
    const base::EndpointId& self;
    const NodeView& view;
    Delivery& delivery;
    Carriers& streams;
    const Credentials& credentials;
    Connections& connections;
    telemetry::HealthBoard& health;
};

}  // namespace grapevine::services::forward
