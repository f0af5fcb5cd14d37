#pragma once

// Writes to an inherited descriptor, such as a standard stream, without blocking.
//
// Setting O_NONBLOCK would affect the shell and every other program that shares the open file. So the descriptor is
// left unchanged:
//
//  1. A pipe or a terminal is reopened through /proc/self/fd, which gives a private, non-blocking open file.
//  2. A socket is written with a non-blocking send(2).
//  3. A pipe or a terminal that cannot be reopened, because another user owns it, is polled for room, and gets only as
//     much as surely fits.
//  4. A regular file is written directly.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::io {

// First thing in a program: where standard input, output or error is closed, the next file or socket would get its
// number, and what is written there would land in it. /dev/null takes the number, opened so that using it is still an
// error.
void occupy_standard_streams();

// The same pipe or terminal as `fd`, opened for reading or writing (O_RDONLY, O_WRONLY) without O_NONBLOCK changing it
// for others. Invalid for anything else, and where the system refuses.
Fd open_again(int fd, int access);

class StreamWriter {
public:
    // `fd` stays open while this lives. Nothing is opened before the first write.
    explicit StreamWriter(int fd) : fd_(fd) {}

    // Bytes taken. Fewer than given: the rest has to wait for room, or error() says why it can never be written.
    [[nodiscard]] std::size_t write(std::string_view data);
    [[nodiscard]] int error() const { return error_; }  // errno of the last write; 0 if there was or will be room.
    // A descriptor that is readable while there is room (epoll(7)): to wait for it on a loop, which would make the one
    // that is written non-blocking. Invalid for files, which never lack room.
    [[nodiscard]] Fd watch_room() const;
    // Waits until there may be room, or until `limit` has passed.
    void wait(base::Duration limit) const;

private:
    enum class Mode : std::uint8_t { unknown, plain, socket, shared };
    void choose_way();
    long put(std::string_view data) const;

    int fd_;
    Fd own_;
    Mode way_ = Mode::unknown;
    std::size_t piece_ = 0;  // What surely fits where there is room at all; for Way::shared.
    int error_ = 0;
};

// Whole lines or nothing, for logs: a line for which there is no room is refused.
class LineWriter {
public:
    explicit LineWriter(int fd) : writer_(fd) {}
    // Of a line that was taken in part the rest is kept, and goes out before the next.
    [[nodiscard]] bool write(std::string_view line);

private:
    StreamWriter writer_;
    std::string rest_;
};

}  // namespace grapevine::io
