#pragma once

// base::SocketAddr to and from the system's form, and the options of sockets.

#include <optional>

#include <sys/socket.h>

#include "base/socket_addr.hpp"

namespace grapevine::io {

struct NativeAddr {
    sockaddr_storage storage{};
    socklen_t length = 0;
    [[nodiscard]] const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
};

NativeAddr to_native(const base::SocketAddr& addr);
// Nothing unless it is IPv4 or IPv6. The storage must be large enough for its family.
std::optional<base::SocketAddr> from_native(const sockaddr& addr);

// False if the socket does not have the option, or refuses the value.
template <typename Value>
bool set_option(int fd, int level, int name, const Value& value) {
    return ::setsockopt(fd, level, name, &value, sizeof value) == 0;
}

// Zero if it cannot be read.
inline int get_option(int fd, int level, int name) {
    int value = 0;
    socklen_t length = sizeof value;
    return ::getsockopt(fd, level, name, &value, &length) == 0 ? value : 0;
}

}  // namespace grapevine::io
