#pragma once

// TCP sockets. All are non-blocking, and connections send small writes at once (TCP_NODELAY).

#include <optional>
#include "base/socket_addr.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::io {

// Holds the port, but refuses connections until listen_on(). The error is `busy` if the port is taken.
base::Result<Fd> bind_tcp(const base::SocketAddr& addr);
base::Status listen_on(const Fd& socket);

struct AcceptedSocket {
    Fd socket;                // Invalid if no connection is pending.
    base::SocketAddr from{};  // Unspecified for a Unix socket.
};
// Fails if descriptors or memory are exhausted. The connection then stays queued, so pause before the next call.
base::Result<AcceptedSocket> accept_on(const Fd& listener);

// Starts connecting. The socket becomes writable on success or failure. `segment_bytes` 0 means the system's default.
base::Result<Fd> connect_tcp(const base::SocketAddr& addr, int segment_bytes,
                             std::optional<telemetry::Kind> counted_as);
// Returns 0 if connected, EINPROGRESS while still connecting, or the errno of the failure.
int connect_result(int fd);

std::optional<base::SocketAddr> local_addr(const Fd& socket);
// Makes the socket writable only while the kernel holds fewer than `bytes` unsent bytes.
void limit_unsent(const Fd& socket, int bytes);

}  // namespace grapevine::io
