#include "platform/log/output.hpp"

#include <algorithm>
#include <utility>

#include "platform/loop/end_guard.hpp"

namespace grapevine::io {

namespace {

constexpr std::size_t kCompactAt = 64 * 1024;  // The buffer is compacted once this much of it has been written.
constexpr base::Duration kWait = std::chrono::milliseconds(100);
constexpr base::Duration kRetryMin = std::chrono::milliseconds(1), kRetryMax = std::chrono::seconds(1);
constexpr int kIdleWaitsMax = 10;

}  // namespace

std::size_t Output::put(std::string_view data) {
    const std::size_t written = broken() ? 0 : writer_.write(data);
    error_ = broken() ? error_ : writer_.error();
    if (written > 0) stalled_since_ = runtime_.now();
    return written;
}

void Output::write(std::string_view data) {
    if (pending() == 0) data.remove_prefix(put(data));
    if (data.empty() || broken()) return;
    buffer_.append(data);
    wait_for_room();
}

void Output::wait_for_room() {
    if (waiting_ || pending() == 0 || broken()) return;
    waiting_ = true;
    if (watch_) return watch_.resume_reading();
    room_ = writer_.watch_room();
    if (auto watch = runtime_.watch(room_.get(), [this] { pump(); })) {
        watch_ = std::move(*watch);
        return;
    }
    // Poll instead: often while the reader keeps taking data, and rarely once it has stalled.
    const base::Duration pause = std::clamp((runtime_.now() - stalled_since_) / 8, kRetryMin, kRetryMax);
    retry_.after(runtime_, pause, {}, [this] { pump(); });
}

void Output::pump() {
    waiting_ = false;
    watch_.pause_reading();
    sent_ += put(std::string_view(buffer_).substr(sent_));
    if (broken() || pending() == 0 || sent_ >= kCompactAt) {
        buffer_.erase(0, broken() ? buffer_.size() : sent_);
        sent_ = 0;
    }
    wait_for_room();
    if (progress_) progress_();
}

void Output::finish() {
    for (int idle = 0; pending() > 0 && !broken() && (idle < kIdleWaitsMax || !end_was_asked()); ++idle) {
        const std::size_t written = put(std::string_view(buffer_).substr(sent_));
        sent_ += written;
        idle = written > 0 ? 0 : idle;
        if (pending() > 0 && !broken()) writer_.wait(kWait);
    }
    buffer_.clear();
    sent_ = 0;
}

}  // namespace grapevine::io
