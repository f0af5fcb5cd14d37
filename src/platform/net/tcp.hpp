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
// Fails if descriptors or memory are used up. The connection stays queued then, so pause before the next call.
base::Result<AcceptedSocket> accept_on(const Fd& listener);

// Begins to connect; the socket becomes writable when that has ended. `segment_bytes` of 0 is the system's default.
base::Result<Fd> connect_tcp(const base::SocketAddr& addr, int segment_bytes,
                             std::optional<telemetry::Kind> counted_as);
// 0, or the errno with which connecting has failed; EINPROGRESS until it has ended.
int connect_result(int fd);

std::optional<base::SocketAddr> local_addr(const Fd& socket);
// The socket is writable only while the kernel holds fewer unsent bytes.
void limit_unsent(const Fd& socket, int bytes);

}  // namespace grapevine::io
