#pragma once

// Lossless output on the event loop, for data that must arrive even if its reader is slow, such as a ready line or the
// bytes of a stream.

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "platform/log/stream_writer.hpp"
#include "platform/loop/task.hpp"

namespace grapevine::io {

// Writes what it can without blocking, and buffers the rest. The caller must bound the buffer by checking pending().
class Output {
public:
    // `runtime` outlives this.
    Output(Runtime& runtime, int fd) : runtime_(runtime), writer_(fd) {}
    Output(const Output&) = delete;
    Output& operator=(const Output&) = delete;

    void write(std::string_view data);
    // The number of buffered bytes.
    [[nodiscard]] std::size_t pending() const { return buffer_.size() - sent_; }
    // Whether the reader has gone away or the disk is full. Further output is then discarded. error() is the errno.
    [[nodiscard]] bool broken() const { return error_ != 0; }
    [[nodiscard]] int error() const { return error_; }
    // `progress` is called after each attempt to write buffered data, and when the reader goes away.
    void on_progress(std::function<void()> progress) { progress_ = std::move(progress); }
    // Blocks until the buffer is written; for use at exit. After a termination signal, it gives up if the reader
    // accepts nothing for a second.
    void finish();

private:
    std::size_t put(std::string_view data);
    void wait_for_room();
    void pump();

    Runtime& runtime_;
    StreamWriter writer_;
    std::function<void()> progress_;
    std::string buffer_;
    std::size_t sent_ = 0;
    Fd room_;  // Readable while there is room.
    FdWatch watch_;
    Task retry_;
    base::TimePoint stalled_since_ = runtime_.now();
    bool waiting_ = false;
    int error_ = 0;  // The first error. It is permanent, because later output would follow a gap.
};

}  // namespace grapevine::io
