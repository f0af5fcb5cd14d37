#include "platform/net/sockaddr.hpp"

#include <cerrno>

#include "platform/net/stream_io.hpp"
#include "platform/net/tcp.hpp"
#include "platform/windows.hpp"

namespace grapevine::io {

namespace {

Fd own_socket(SOCKET socket, std::optional<telemetry::Kind> counted_as = {}) {
    u_long on = 1;
    if (socket != INVALID_SOCKET) ::ioctlsocket(socket, static_cast<long>(FIONBIO), &on);
    return adopt_handle(reinterpret_cast<HANDLE>(socket), counted_as);
}

}  // namespace

int socket_errno() {
    return last_errno();
}

int socket_errno(int code) {
    return errno_of(static_cast<DWORD>(code));
}

Fd open_socket(int family, int type, std::optional<telemetry::Kind> counted_as) {
    [[maybe_unused]] static const int started = [] {
        WSADATA data;
        return ::WSAStartup(MAKEWORD(2, 2), &data);
    }();
    return own_socket(::WSASocketW(family, type, 0, nullptr, 0, WSA_FLAG_OVERLAPPED | WSA_FLAG_NO_HANDLE_INHERIT),
                      counted_as);
}

Fd accept_socket(const Fd& listener, NativeAddr& from) {
    return own_socket(::accept(listener.get(), from.get(), &from.length));
}

int connect_socket(const Fd& socket, const NativeAddr& addr) {
    const int error = ::connect(socket.get(), addr.get(), addr.length) == 0 ? 0 : socket_errno();
    return error == EAGAIN ? EINPROGRESS : error;
}

void allow_rebinding(int) {}

// A TCP connection on loopback. Another process can connect to the listener too, so its address is checked.
base::Result<std::pair<Fd, Fd>> socket_pair() {
    constexpr std::chrono::seconds kWait{5};
    constexpr int kBufferBytes = 64 * 1024;  // TCP's own would grow to megabytes, and hide a reader that has stopped.
    const auto listener = bind_tcp(base::SocketAddr::v4(127, 0, 0, 1, 0));
    const auto listening = listener ? listen_on(*listener) : tl::unexpected(listener.error());
    auto one = listening ? connect_tcp(local_addr(*listener).value_or(base::SocketAddr()), 0, std::nullopt)
                         : tl::unexpected(listening.error());
    if (!one) return base::fail(one.error().code, "socket pair: " + one.error().message);
    if (wait_for({.fd = one->get(), .to_read = false, .to_write = true}, kWait))
        while (wait_for({listener->get()}, kWait)) {
            auto other = accept_on(*listener);
            if (!other) break;
            if (!other->socket.valid() || other->from != local_addr(*one)) continue;
            for (const int fd : {one->get(), other->socket.get()})
                for (const int buffer : {SO_SNDBUF, SO_RCVBUF})
                    set_option(fd, SOL_SOCKET, buffer, kBufferBytes);
            return std::pair(std::move(*one), std::move(other->socket));
        }
    return base::fail("socket pair: a connection to 127.0.0.1 has failed; is a firewall in the way?");
}

}  // namespace grapevine::io
