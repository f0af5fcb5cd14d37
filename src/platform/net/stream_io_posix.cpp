#include "platform/net/stream_io.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <algorithm>
#include <array>
#include <cerrno>
#include <vector>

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

Transfer send_some(int socket, base::ByteView data, [[maybe_unused]] More more) {
    int flags = MSG_DONTWAIT | MSG_NOSIGNAL;
#if GRAPEVINE_LINUX
    if (more == More::yes) flags |= MSG_MORE;
#endif
    return transfer_of(::send(socket, data.data(), data.size(), flags));
}

void finish_sending(int socket) {
    const int saved = errno;
    ::shutdown(socket, SHUT_WR);
    errno = saved;
}

Transfer send_gathered(int socket, std::span<const base::ByteView> pieces) {
    std::array<iovec, kGatheredPiecesMax> vectors{};
    msghdr message{};
    message.msg_iov = vectors.data();
    const std::size_t count = std::min(pieces.size(), vectors.size());
    message.msg_iovlen = static_cast<decltype(message.msg_iovlen)>(count);
    for (std::size_t i = 0; i < count; ++i)
        vectors[i] = {const_cast<std::uint8_t*>(pieces[i].data()), pieces[i].size()};
    return transfer_of(::sendmsg(socket, &message, MSG_DONTWAIT | MSG_NOSIGNAL));
}

Transfer read_some(int fd, std::span<char> buffer) {
    return transfer_of(::read(fd, buffer.data(), buffer.size()));
}

Transfer write_some(int fd, std::string_view data) {
    return transfer_of(::write(fd, data.data(), data.size()));
}

std::size_t unread_bytes(int fd) {
    int bytes = 0;
    return ::ioctl(fd, FIONREAD, &bytes) == 0 ? static_cast<std::size_t>(bytes) : 0;
}

bool is_blocking(int fd) {
    return (::fcntl(fd, F_GETFL) & O_NONBLOCK) == 0;
}

void make_blocking(int fd) {
    ::fcntl(fd, F_SETFL, ::fcntl(fd, F_GETFL) & ~O_NONBLOCK);
}

bool wait_for(std::span<Awaited> all, std::chrono::milliseconds limit) {
    std::vector<pollfd> entries;
    for (const Awaited& one : all)
        entries.push_back({one.fd, static_cast<short>((one.to_read ? POLLIN : 0) | (one.to_write ? POLLOUT : 0)), 0});
    const int ready = ::poll(entries.data(), static_cast<nfds_t>(entries.size()),
                             static_cast<int>(std::clamp<std::int64_t>(limit.count(), -1, INT32_MAX)));
    for (std::size_t i = 0; i < all.size(); ++i)
        all[i].is_ready = entries[i].revents != 0;
    return ready > 0;
}

bool wait_for(Awaited one, std::chrono::milliseconds limit) {
    return wait_for(std::span(&one, 1), limit);
}

}  // namespace grapevine::io
