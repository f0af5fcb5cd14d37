#include "platform/net/stream_io.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <vector>

#include "platform/files/full_disk.hpp"
#include "platform/log/standard_output_windows.hpp"
#include "platform/net/bridge_windows.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::io {

namespace {

int length_of(std::size_t bytes) {
    return static_cast<int>(std::min<std::size_t>(bytes, INT_MAX));
}

Transfer transfer_of(int result) {
    if (result >= 0) return {static_cast<std::size_t>(result)};
    const int error = last_errno();
    return error == EAGAIN ? Transfer{0, true} : Transfer{0, false, error};
}

// An fd_set of any size: a count, and then the sockets.
class SelectSet {
public:
    void add(int socket) {
        words_.push_back(static_cast<SOCKET>(socket));
        words_.front() = words_.size() - 1;
    }
    [[nodiscard]] fd_set* get() { return reinterpret_cast<fd_set*>(words_.data()); }
    [[nodiscard]] bool has(int socket) const {
        const std::span ready(words_.data() + 1, static_cast<u_int>(words_.front()));
        return std::ranges::count(ready, static_cast<SOCKET>(socket)) > 0;
    }

private:
    std::vector<SOCKET> words_{0};
};

}  // namespace

Transfer receive_some(int socket, std::span<std::uint8_t> buffer) {
    return transfer_of(::recv(socket, reinterpret_cast<char*>(buffer.data()), length_of(buffer.size()), 0));
}

// Winsock takes a buffer of any size if it has any room, so the size is limited here.
Transfer send_some(int socket, base::ByteView data, More) {
    constexpr std::size_t kSendMax = 256U * 1024U;
    return transfer_of(::send(socket, base::as_text(data).data(), length_of(std::min(data.size(), kSendMax)), 0));
}

void finish_sending(int socket) {
    ::shutdown(socket, SD_SEND);
}

Transfer send_gathered(int socket, std::span<const base::ByteView> pieces) {
    std::array<WSABUF, kGatheredPiecesMax> buffers{};
    const std::size_t count = std::min(pieces.size(), buffers.size());
    for (std::size_t i = 0; i < count; ++i)
        buffers[i] = {static_cast<ULONG>(pieces[i].size()), const_cast<char*>(base::as_text(pieces[i]).data())};
    DWORD sent = 0;
    const int result = ::WSASend(socket, buffers.data(), static_cast<DWORD>(count), &sent, 0, nullptr, nullptr);
    return transfer_of(result == 0 ? static_cast<int>(sent) : -1);
}

Transfer read_some(int fd, std::span<char> buffer) {
    const int socket = socket_for(fd);
    if (is_socket(socket)) return transfer_of(::recv(socket, buffer.data(), length_of(buffer.size()), 0));
    DWORD got = 0;
    if (::ReadFile(handle_of(fd), buffer.data(), static_cast<DWORD>(length_of(buffer.size())), &got, nullptr))
        return {got};
    const int error = ::GetLastError() == ERROR_HANDLE_EOF ? 0 : last_errno();
    return {.error = error == EPIPE ? 0 : error};
}

Transfer write_some(int fd, std::string_view data) {
    if (is_socket(fd)) return send_some(fd, base::as_bytes(data));
    const int error = FullDisk::is_active() && ::GetFileType(handle_of(fd)) == FILE_TYPE_DISK ? ENOSPC
                      : fd == kStdout || fd == kStderr ? write_standard_stream(fd, data)
                                                       : write_handle(handle_of(fd), data);
    return {error == 0 ? data.size() : 0, false, error};
}

std::size_t unread_bytes(int fd) {
    u_long bytes = 0;
    return ::ioctlsocket(socket_for(fd), FIONREAD, &bytes) == 0 ? bytes : 0;
}

// Standard input is read through a socket of our own, so its mode matters to nobody else.
bool is_blocking(int fd) {
    return fd == kStdin || !is_socket(fd);
}

void make_blocking(int fd) {
    u_long off = 0;
    if (is_socket(fd)) ::ioctlsocket(fd, static_cast<long>(FIONBIO), &off);
}

// Not WSAPoll(), which before 2020 did not report a connection that failed.
bool wait_for(std::span<Awaited> all, std::chrono::milliseconds limit) {
    SelectSet reading, writing, failing;
    bool has_socket = false, has_other = false;
    for (Awaited& one : all) {
        const int socket = socket_for(one.fd);
        one.is_ready = one.fd >= 0 && !is_socket(socket);
        has_other |= one.is_ready;
        if (one.fd < 0 || one.is_ready) continue;
        has_socket = true;
        if (one.to_read) reading.add(socket);
        if (one.to_write) writing.add(socket);
        if (one.to_write || !one.to_read) failing.add(socket);
    }
    const auto ms = has_other ? 0 : static_cast<long>(std::clamp<std::int64_t>(limit.count(), -1, LONG_MAX));
    if (!has_socket) {
        ::Sleep(ms < 0 ? INFINITE : static_cast<DWORD>(ms));
        return has_other;
    }
    timeval time{ms / 1000, ms % 1000 * 1000};
    if (::select(0, reading.get(), writing.get(), failing.get(), ms < 0 ? nullptr : &time) <= 0) return has_other;
    for (Awaited& one : all) {
        const int socket = socket_for(one.fd);
        one.is_ready |= reading.has(socket) || writing.has(socket) || failing.has(socket);
    }
    return true;
}

bool wait_for(Awaited one, std::chrono::milliseconds limit) {
    return wait_for(std::span(&one, 1), limit);
}

}  // namespace grapevine::io
