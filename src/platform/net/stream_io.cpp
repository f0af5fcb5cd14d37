#include "platform/net/stream_io.hpp"

#include <sys/socket.h>
#include <cerrno>

namespace grapevine::io {

namespace {

Transfer transfer_of(ssize_t result) {
    if (result >= 0) return {static_cast<std::size_t>(result)};
    return errno == EAGAIN || errno == EINTR ? Transfer{0, true} : Transfer{0, false, errno};
}

}  // namespace

Transfer receive_some(int socket, std::span<std::uint8_t> buffer) {
    return transfer_of(::recv(socket, buffer.data(), buffer.size(), MSG_DONTWAIT));
}

Transfer send_some(int socket, base::ByteView data) {
    return transfer_of(::send(socket, data.data(), data.size(), MSG_DONTWAIT | MSG_NOSIGNAL));
}

void finish_sending(int socket) {
    ::shutdown(socket, SHUT_WR);
}

}  // namespace grapevine::io
