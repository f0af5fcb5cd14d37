#include "cli/shared/stdio.hpp"

#include <array>

#include "api/toolkit/text.hpp"
#include "base/encoding.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

constexpr std::size_t kRemarkMax = 400;  // Characters; the same limit as in cli::complain().

}  // namespace

void remark(std::string_view message) {
    io::LineWriter writer(io::kStderr);
    static_cast<void>(writer.write("grapevine: " + base::printable(message, kRemarkMax) + "\n"));
}

Input::Input(io::Runtime& runtime, int fd, std::function<void(std::string_view)> data)
    : runtime_(runtime),
      own_(io::open_input_again(fd)),
      fd_(own_.valid() ? own_.get() : fd),
      was_blocking_(io::is_blocking(fd_)),
      data_(std::move(data)) {
    if (auto watch = runtime_.watch(fd_, [this] { on_readable(); }))
        watch_ = std::move(*watch);
    else
        runtime_.post([this] { end(); });  // Treat a closed descriptor as empty input.
}

Input::~Input() {
    watch_.reset();
    if (was_blocking_) io::make_blocking(fd_);
}

void Input::pause() {
    paused_ = true;
    watch_.pause_reading();
}

void Input::resume() {
    paused_ = false;
    watch_.resume_reading();
}

void Input::on_readable() {
    if (paused_ || ended_) return;
    std::array<char, kReadMax> chunk;
    const io::Transfer got = io::read_some(fd_, chunk);
    if (got.bytes > 0)
        data_(std::string_view(chunk.data(), got.bytes));
    else if (got.is_end())
        end();
}

void Input::end() {
    if (std::exchange(ended_, true)) return;
    watch_.reset();
    data_({});
}

Output::~Output() {
    if (broken()) cli::note_output_error(fd_, error());
}

void LineSplitter::take(std::string_view part) {
    skipping_ = skipping_ || partial_.size() + part.size() > line_bytes_max_;
    if (skipping_)
        partial_.clear();
    else
        partial_.append(part);
}

void LineSplitter::push(std::string_view data, const std::function<void(std::string_view)>& line,
                        const std::function<void()>& too_long) {
    for (std::size_t end = data.find('\n'); end != std::string_view::npos; end = data.find('\n')) {
        take(data.substr(0, end));
        data.remove_prefix(end + 1);
        if (partial_.ends_with('\r')) partial_.pop_back();
        end_line(line, too_long);
    }
    take(data);
}

void LineSplitter::finish(const std::function<void(std::string_view)>& line, const std::function<void()>& too_long) {
    if (skipping_ || !partial_.empty()) end_line(line, too_long);
}

void LineSplitter::end_line(const std::function<void(std::string_view)>& line, const std::function<void()>& too_long) {
    if (std::exchange(is_first_, false) && partial_.starts_with("\xef\xbb\xbf")) partial_.erase(0, 3);
    std::exchange(skipping_, false) ? too_long() : line(partial_);
    partial_.clear();
}

}  // namespace grapevine::apps
