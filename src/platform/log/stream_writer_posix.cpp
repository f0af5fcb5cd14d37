#include "platform/log/stream_writer.hpp"

#include <algorithm>
#include <cerrno>
#include <climits>
#include <string>
#include <utility>

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>
#if GRAPEVINE_LINUX
#include <sys/epoll.h>
#endif

namespace grapevine::io {

namespace {

bool has_room(int fd) {
    pollfd asked{.fd = fd, .events = POLLOUT, .revents = 0};
    return ::poll(&asked, 1, 0) > 0;  // An error counts as room, so that write(2) reports it.
}

// Reopens a pipe or terminal as a private, non-blocking open file. Invalid for other kinds of file, or on failure.
Fd open_again(int fd, int access) {
#if GRAPEVINE_LINUX
    struct stat info{};
    if (::fstat(fd, &info) != 0 || (!S_ISFIFO(info.st_mode) && ::isatty(fd) != 1)) return {};
    const std::string name = "/proc/self/fd/" + std::to_string(fd);
#else
    std::string name(256, '\0');
    if (::ttyname_r(fd, name.data(), name.size()) != 0) return {};
#endif
    return Fd(::open(name.c_str(), access | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
}

}  // namespace

void occupy_standard_streams() {
    for (const int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
        if (::fcntl(fd, F_GETFD) < 0 && errno == EBADF) {
            // open() returns the lowest free number, which is `fd`. It stays open, and children inherit it.
            static_cast<void>(::open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY));
        }
    }
}

void StreamWriter::choose_way() {
    struct stat info{};
    way_ = Mode::plain;
    if (::fstat(fd_, &info) != 0) return;
    if (S_ISSOCK(info.st_mode)) {
        way_ = Mode::socket;
        return;
    }
    const bool pipe = S_ISFIFO(info.st_mode);
    own_ = open_again(fd_, O_WRONLY);
    if (!own_.valid() && (pipe || ::isatty(fd_) == 1)) {
        way_ = Mode::shared;
        // A writable pipe has room for PIPE_BUF bytes (pipe(7)). A terminal guarantees only one byte.
        piece_ = pipe ? PIPE_BUF : 1;
    }
}

long StreamWriter::put(std::string_view data) const {
    switch (way_) {
        case Mode::socket: return ::send(fd_, data.data(), data.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
        case Mode::shared:
            if (!has_room(fd_)) {
                errno = EAGAIN;
                return -1;
            }
            return ::write(fd_, data.data(), std::min(data.size(), piece_));
        case Mode::unknown:
        case Mode::plain: break;
    }
    return ::write(own_.valid() ? own_.get() : fd_, data.data(), data.size());
}

std::size_t StreamWriter::write(std::string_view data) {
    if (way_ == Mode::unknown) choose_way();
    error_ = 0;
    std::size_t taken = 0;
    while (taken < data.size()) {
        const long written = put(data.substr(taken));
        if (written > 0) {
            taken += static_cast<std::size_t>(written);
        } else if (written == 0 || errno != EINTR) {
            error_ = written == 0 || errno == EAGAIN ? 0 : errno;
            break;
        }
    }
    return taken;
}

Fd StreamWriter::watch_room() const {
#if GRAPEVINE_LINUX
    const int fd = own_.valid() ? own_.get() : fd_;
    Fd room(::epoll_create1(EPOLL_CLOEXEC));
    epoll_event event{.events = EPOLLOUT, .data = {.fd = fd}};
    return room.valid() && ::epoll_ctl(room.get(), EPOLL_CTL_ADD, fd, &event) == 0 ? std::move(room) : Fd();
#else
    return {};
#endif
}

void StreamWriter::wait(base::Duration limit) const {
    const auto time = std::chrono::duration_cast<std::chrono::milliseconds>(limit);
    pollfd asked{.fd = own_.valid() ? own_.get() : fd_, .events = POLLOUT, .revents = 0};
    ::poll(&asked, 1, static_cast<int>(time.count()));
}

Fd open_input_again(int fd) {
    return open_again(fd, O_RDONLY);
}

}  // namespace grapevine::io
