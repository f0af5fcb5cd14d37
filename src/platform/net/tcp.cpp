#include "platform/net/tcp.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <cerrno>
#include "platform/net/sockaddr.hpp"

namespace grapevine::io {

base::Result<Fd> bind_tcp(const base::SocketAddr& addr) {
    const NativeAddr native = to_native(addr);
    const int family = native.get()->sa_family;
    Fd fd(::socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!fd.valid()) return tl::unexpected(system_error(addr.text(), "cannot make a socket", errno));
    set_option(fd.get(), SOL_SOCKET, SO_REUSEADDR, 1);
    if (family == AF_INET6) set_option(fd.get(), IPPROTO_IPV6, IPV6_V6ONLY, 1);
    if (::bind(fd.get(), native.get(), native.length) != 0)
        return tl::unexpected(system_error(addr.text(), "cannot listen there", errno));
    return fd;
}

base::Status listen_on(const Fd& socket) {
    if (::listen(socket.get(), SOMAXCONN) == 0) return {};
    const int error = errno;
    return tl::unexpected(
        system_error(local_addr(socket).value_or(base::SocketAddr()).text(), "cannot listen there", error));
}

base::Result<AcceptedSocket> accept_on(const Fd& listener) {
    NativeAddr from{{}, sizeof from.storage};
    const int fd = ::accept4(listener.get(), reinterpret_cast<sockaddr*>(&from.storage), &from.length,
                             SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM))
        return base::fail(base::ErrorCode::exhausted, errno_text(errno));
    if (fd < 0) return AcceptedSocket{};
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    return AcceptedSocket{Fd(fd), from_native(*from.get()).value_or(base::SocketAddr())};
}

base::Result<Fd> connect_tcp(const base::SocketAddr& addr, int segment_bytes,
                             std::optional<telemetry::Kind> counted_as) {
    const NativeAddr native = to_native(addr);
    const int fd = ::socket(native.get()->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) return base::fail(errno_text(errno));
    Fd socket = counted_as ? Fd(fd, *counted_as) : Fd(fd);
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    if (segment_bytes > 0) set_option(fd, IPPROTO_TCP, TCP_MAXSEG, segment_bytes);
    if (::connect(fd, native.get(), native.length) != 0 && errno != EINPROGRESS) return base::fail(errno_text(errno));
    return socket;
}

int connect_result(int fd) {
    if (const int error = get_option(fd, SOL_SOCKET, SO_ERROR); error != 0) return error;
    sockaddr_storage peer{};
    socklen_t length = sizeof peer;
    if (::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &length) == 0) return 0;
    return errno == ENOTCONN ? EINPROGRESS : errno;
}

std::optional<base::SocketAddr> local_addr(const Fd& socket) {
    NativeAddr own{{}, sizeof own.storage};
    if (::getsockname(socket.get(), reinterpret_cast<sockaddr*>(&own.storage), &own.length) != 0) return std::nullopt;
    return from_native(*own.get());
}

void limit_unsent(const Fd& socket, int bytes) {
    set_option(socket.get(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, bytes);
}

}  // namespace grapevine::io
