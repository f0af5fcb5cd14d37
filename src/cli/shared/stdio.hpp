#pragma once

// Standard input and output on the event loop, with back-pressure. Nothing is read while the consumer is paused. The
// producer looks at pending() to bound the output that a slow reader has not taken.
//
// The modes of the descriptors are not changed, because a terminal is shared with the shell
// (platform/log/stream_writer.hpp).

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "platform/log/output.hpp"
#include "platform/loop/runtime.hpp"

namespace grapevine::apps {

// Output that could not be written makes the program fail at its end (cli::closing_code).
class Output : public io::Output {
public:
    Output(io::Runtime& runtime, int fd) : io::Output(runtime, fd), fd_(fd) {}
    ~Output();

private:
    int fd_;
};

// Prints a diagnostic without blocking the loop. The line is dropped if it cannot be written.
void remark(std::string_view message);

class Input {
public:
    static constexpr std::size_t kReadMax = 64 * 1024;  // Bytes handed over at once.

    // `data` is called with each piece of input. An empty view marks the end, and is the last call.
    Input(io::Runtime& runtime, int fd, std::function<void(std::string_view data)> data);
    ~Input();
    Input(const Input&) = delete;
    Input& operator=(const Input&) = delete;

    void pause();
    void resume();
    [[nodiscard]] bool ended() const { return ended_; }

private:
    void on_readable();
    void end();

    io::Runtime& runtime_;
    io::Fd own_;  // A separate descriptor for `fd`, if that is a pipe or a terminal.
    int fd_;
    bool was_blocking_;
    std::function<void(std::string_view)> data_;
    io::FdWatch watch_;
    bool paused_ = false;
    bool ended_ = false;
};

// Splits input into lines of limited length. A longer line is skipped entirely and reported once. A byte order mark at
// the start, which PowerShell writes, is dropped.
class LineSplitter {
public:
    explicit LineSplitter(std::size_t line_bytes_max) : line_bytes_max_(line_bytes_max) {}
    // Calls `line` for each whole line, without its LF or CR LF, and `too_long` for each that was skipped.
    void push(std::string_view data, const std::function<void(std::string_view)>& line,
              const std::function<void()>& too_long);
    // Call at the end of the input. Handles a last line that has no newline.
    void finish(const std::function<void(std::string_view)>& line, const std::function<void()>& too_long);

private:
    void take(std::string_view part);
    void end_line(const std::function<void(std::string_view)>& line, const std::function<void()>& too_long);

    std::size_t line_bytes_max_;
    std::string partial_;
    bool skipping_ = false, is_first_ = true;
};

}  // namespace grapevine::apps
