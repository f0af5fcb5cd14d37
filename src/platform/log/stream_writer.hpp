#pragma once

// Writes to an inherited descriptor, such as a standard stream, without blocking.
//
// Setting O_NONBLOCK would affect the shell and every other program that shares the open file. So the descriptor is
// left unchanged:
//
//  1. A pipe or a terminal is reopened, which gives a private, non-blocking open file. Only Linux can reopen a pipe.
//  2. A socket is written with a non-blocking send(2).
//  3. A pipe or a terminal that cannot be reopened, for example because another user owns it, is polled for room, and
//     gets only as much as surely fits.
//  4. A regular file is written directly.
//
// Windows cannot write to a pipe or a console without blocking, so a thread does that, from a bounded queue.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::io {

// Opens /dev/null in place of a closed stdin, stdout or stderr, in a mode in which using it still fails. Call this
// first in a program. Otherwise the next file or socket would get that number, and receive the stream's output. On
// Windows it makes the streams binary instead, and lets the console understand escape sequences.
void occupy_standard_streams();

class StreamWriter {
public:
    // `fd` must stay open while this object lives. Nothing is opened before the first write.
    explicit StreamWriter(int fd) : fd_(fd) {}

    // Returns the number of bytes written. After a short write, wait for room, unless error() is set.
    [[nodiscard]] std::size_t write(std::string_view data);
    [[nodiscard]] int error() const { return error_; }  // errno of the last write; 0 if it only lacked room.
    // Returns an epoll(7) descriptor that is readable while there is room. A loop watches this instead of the output,
    // which it would make non-blocking. Invalid for regular files, and on other systems than Linux.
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
    std::size_t piece_ = 0;  // For Mode::shared: the bytes that surely fit when the descriptor is writable.
    int error_ = 0;
};

// Writes whole lines or nothing, for logs. A line is refused if there is no room for it.
class LineWriter {
public:
    explicit LineWriter(int fd) : writer_(fd) {}
    // The rest of a partly written line is buffered, and written before the next line.
    [[nodiscard]] bool write(std::string_view line) {
        rest_.erase(0, writer_.write(rest_));
        if (!rest_.empty()) return false;
        const std::size_t taken = writer_.write(line);
        if (taken > 0) rest_ = line.substr(taken);
        return taken > 0;
    }

private:
    StreamWriter writer_;
    std::string rest_;
};

// Reopens a pipe or a terminal for reading, as a private, non-blocking open file. Invalid if that cannot be done.
Fd open_input_again(int fd);

}  // namespace grapevine::io
