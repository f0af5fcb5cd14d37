#pragma once

// What Berkeley sockets and Winsock do differently: headers, errors, options, and making sockets.

#include <optional>

#ifdef _WIN32
#include <winsock2.h>
#include <ws2tcpip.h>
#else
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#endif

#include "base/socket_addr.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::io {

struct NativeAddr {
    sockaddr_storage storage{};
    socklen_t length = 0;
    [[nodiscard]] const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
    [[nodiscard]] sockaddr* get() { return reinterpret_cast<sockaddr*>(&storage); }
    // Room for an address that a call returns.
    static NativeAddr room() { return {{}, sizeof(sockaddr_storage)}; }
};

NativeAddr to_native(const base::SocketAddr& addr);
// Nothing unless it is IPv4 or IPv6. The storage must be large enough for its family.
std::optional<base::SocketAddr> from_native(const sockaddr& addr);

// The errno of the socket call that has just failed.
[[nodiscard]] int socket_errno();
// The errno for an error code of sockets that came another way, as from SO_ERROR or from Asio.
[[nodiscard]] int socket_errno(int code);

// The new sockets are non-blocking, and are not inherited. On failure they are invalid, and errno says why.
Fd open_socket(int family, int type, std::optional<telemetry::Kind> counted_as = {});
Fd accept_socket(const Fd& listener, NativeAddr& from);
// Return 0 or an errno. connect_socket() gives EINPROGRESS if the socket becomes writable when the result is known.
[[nodiscard]] int bind_socket(const Fd& socket, const NativeAddr& addr);
[[nodiscard]] int connect_socket(const Fd& socket, const NativeAddr& addr);

// Lets a listener take its port while connections of an earlier one linger. Windows does that by itself, and
// SO_REUSEADDR would there allow to take a port that is in use.
void allow_rebinding(int socket);

// False if the socket does not have the option, or refuses the value.
template <typename Value>
bool set_option(int fd, int level, int name, const Value& value) {
    return ::setsockopt(fd, level, name, reinterpret_cast<const char*>(&value), sizeof value) == 0;
}

// Zero if it cannot be read.
inline int get_option(int fd, int level, int name) {
    int value = 0;
    socklen_t length = sizeof value;
    return ::getsockopt(fd, level, name, reinterpret_cast<char*>(&value), &length) == 0 ? value : 0;
}

// Sets the TTL of an IPv4 socket while it lives, where a single send cannot. Zero changes nothing.
class HopLimit {
public:
    HopLimit(const Fd& socket, int hops)
        : fd_(socket.get()), before_(hops != 0 ? get_option(fd_, IPPROTO_IP, IP_TTL) : 0) {
        if (before_ != 0) set_option(fd_, IPPROTO_IP, IP_TTL, hops);
    }
    ~HopLimit() {
        if (before_ != 0) set_option(fd_, IPPROTO_IP, IP_TTL, before_);
    }
    HopLimit(const HopLimit&) = delete;
    HopLimit& operator=(const HopLimit&) = delete;

private:
    int fd_, before_;
};

}  // namespace grapevine::io
