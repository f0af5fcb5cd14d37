#include "platform/net/sockaddr.hpp"

#include <array>
#include <cerrno>

#include <fcntl.h>

#include "platform/net/stream_io.hpp"

namespace grapevine::io {

namespace {

#if GRAPEVINE_LINUX
constexpr int kSocketFlags = SOCK_NONBLOCK | SOCK_CLOEXEC;
#else
constexpr int kSocketFlags = 0;
#endif

Fd own_socket(int fd, std::optional<telemetry::Kind> counted_as = {}) {
    if (fd >= 0 && kSocketFlags == 0) {
        ::fcntl(fd, F_SETFD, FD_CLOEXEC);
        ::fcntl(fd, F_SETFL, O_NONBLOCK);
    }
    return counted_as ? Fd(fd, *counted_as) : Fd(fd);
}

}  // namespace

int socket_errno() {
    return errno;
}

int socket_errno(int code) {
    return code;
}

Fd open_socket(int family, int type, std::optional<telemetry::Kind> counted_as) {
    return own_socket(::socket(family, type | kSocketFlags, 0), counted_as);
}

Fd accept_socket(const Fd& listener, NativeAddr& from) {
#if GRAPEVINE_LINUX
    return Fd(::accept4(listener.get(), from.get(), &from.length, kSocketFlags));
#else
    return own_socket(::accept(listener.get(), from.get(), &from.length));
#endif
}

int connect_socket(const Fd& socket, const NativeAddr& addr) {
    return ::connect(socket.get(), addr.get(), addr.length) == 0 ? 0 : errno;
}

void allow_rebinding(int socket) {
    set_option(socket, SOL_SOCKET, SO_REUSEADDR, 1);
}

base::Result<std::pair<Fd, Fd>> socket_pair() {
    std::array<int, 2> ends{};
    if (::socketpair(AF_UNIX, SOCK_STREAM | kSocketFlags, 0, ends.data()) != 0)
        return tl::unexpected(system_error("socket pair", "cannot be made", errno));
    return std::pair(own_socket(ends[0]), own_socket(ends[1]));
}

}  // namespace grapevine::io
