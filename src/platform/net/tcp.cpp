#include "platform/net/tcp.hpp"

#include <cerrno>

#include "platform/net/sockaddr.hpp"

namespace grapevine::io {

base::Result<Fd> bind_tcp(const base::SocketAddr& addr) {
    const NativeAddr native = to_native(addr);
    const int family = native.get()->sa_family;
    Fd fd = open_socket(family, SOCK_STREAM);
    if (!fd.valid()) return tl::unexpected(system_error(addr.text(), "cannot make a socket", errno));
    allow_rebinding(fd.get());
    if (family == AF_INET6) set_option(fd.get(), IPPROTO_IPV6, IPV6_V6ONLY, 1);
    if (const int error = bind_socket(fd, native); error != 0)
        return tl::unexpected(system_error(addr.text(), "cannot listen there", error));
    return fd;
}

base::Status listen_on(const Fd& socket) {
    if (::listen(socket.get(), SOMAXCONN) == 0) return {};
    const int error = socket_errno();
    return tl::unexpected(
        system_error(local_addr(socket).value_or(base::SocketAddr()).text(), "cannot listen there", error));
}

base::Result<AcceptedSocket> accept_on(const Fd& listener) {
    NativeAddr from = NativeAddr::room();
    Fd socket = accept_socket(listener, from);
    if (!socket.valid() && (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM))
        return base::fail(base::ErrorCode::exhausted, errno_text(errno));
    if (!socket.valid()) return AcceptedSocket{};
    set_option(socket.get(), IPPROTO_TCP, TCP_NODELAY, 1);
    return AcceptedSocket{std::move(socket), from_native(*from.get()).value_or(base::SocketAddr())};
}

base::Result<Fd> connect_tcp(const base::SocketAddr& addr, [[maybe_unused]] int segment_bytes,
                             std::optional<telemetry::Kind> counted_as) {
    const NativeAddr native = to_native(addr);
    Fd socket = open_socket(native.get()->sa_family, SOCK_STREAM, counted_as);
    if (!socket.valid()) return base::fail(errno_text(errno));
    set_option(socket.get(), IPPROTO_TCP, TCP_NODELAY, 1);
#ifdef TCP_MAXSEG
    if (segment_bytes > 0) set_option(socket.get(), IPPROTO_TCP, TCP_MAXSEG, segment_bytes);
#endif
    if (const int error = connect_socket(socket, native); error != 0 && error != EINPROGRESS)
        return base::fail(errno_text(error));
    return socket;
}

int connect_result(int fd) {
    if (const int error = get_option(fd, SOL_SOCKET, SO_ERROR); error != 0) return socket_errno(error);
    sockaddr_storage peer{};
    socklen_t length = sizeof peer;
    if (::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &length) == 0) return 0;
    const int error = socket_errno();
    return error == ENOTCONN ? EINPROGRESS : error;
}

std::optional<base::SocketAddr> local_addr(const Fd& socket) {
    NativeAddr own = NativeAddr::room();
    if (::getsockname(socket.get(), own.get(), &own.length) != 0) return std::nullopt;
    return from_native(*own.get());
}

void limit_unsent(const Fd& socket, int bytes) {
#ifdef TCP_NOTSENT_LOWAT
    set_option(socket.get(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, bytes);
#else
    set_option(socket.get(), SOL_SOCKET, SO_SNDBUF, 4 * bytes);  // This counts bytes in flight too.
#endif
}

}  // namespace grapevine::io
