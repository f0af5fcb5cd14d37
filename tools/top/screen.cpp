#include "tools/top/screen.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "cli/shared/terminal.hpp"
#include "cli/shared/text.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/process/raw_terminal.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

// kEnter switches to the alternate screen, hides the cursor and disables wrapping. kLeave undoes that.
constexpr std::string_view kEnter = "\x1b[?1049h\x1b[?25l\x1b[?7l\x1b[0m\x1b[2J";
constexpr std::string_view kLeave = "\x1b[0m\x1b[?7h\x1b[?25h\x1b[?1049l";
constexpr std::chrono::milliseconds kLeaveWithin{200};
constexpr std::size_t kReadBytes = 4096;
constexpr std::size_t kColumnsMax = 1000, kRowsMax = 1000;

std::string_view code_of(Look look, bool color) {
    switch (look) {
        case Look::plain: return "";
        case Look::dim: return color ? "\x1b[2m" : "";
        case Look::bold:
        case Look::title: return "\x1b[1m";
        case Look::good: return color ? "\x1b[32m" : "";
        case Look::warn: return color ? "\x1b[33m" : "";
        case Look::bad: return color ? "\x1b[1;31m" : "\x1b[1m";
        case Look::unknown: return color ? "\x1b[35m" : "";
        case Look::chosen: return "\x1b[7m";
        case Look::loud: return color ? "\x1b[1;30;43m" : "\x1b[1;7m";
    }
    return "";
}

}  // namespace

base::Result<std::unique_ptr<TopScreen>> TopScreen::open(io::Runtime& runtime, Handlers handlers) {
    if (!io::is_terminal(io::kStdin) || !inspect_terminal(io::kStdout).live) {
        return base::invalid(
            "no terminal to draw on: `grapevine top --once` prints one frame, `--once --json` one object");
    }
    auto terminal = io::open_terminal();
    if (!terminal) return tl::unexpected(terminal.error());
    std::unique_ptr<TopScreen> screen(new TopScreen(std::move(*terminal), std::move(handlers)));
    auto watch = runtime.watch(screen->terminal_.input.get(), [raw = screen.get()] { raw->on_readable(); });
    if (!watch) return tl::unexpected(watch.error());
    screen->watch_ = std::move(*watch);
    screen->enter();
    return screen;
}

TopScreen::TopScreen(io::OpenTerminal terminal, Handlers handlers)
    : handlers_(std::move(handlers)), terminal_(std::move(terminal)) {
    utf8_ = io::terminal_shows_utf8();
    color_ = inspect_terminal(io::kStdout).color;
}

TopScreen::~TopScreen() {
    if (std::exchange(watch_, {})) leave();
}

void TopScreen::enter() {
    io::enter_raw_mode(terminal_, kLeave);
    pending_.clear();
    forget();
    write(std::string(kEnter));
}

// Flushes pending output and restores the terminal, waiting only briefly for it.
void TopScreen::leave() {
    pending_ += kLeave;
    while (!pending_.empty() &&
           io::wait_for(io::Awaited{.fd = terminal_.output.get(), .to_read = false, .to_write = true}, kLeaveWithin)) {
        const std::size_t written = io::write_some(terminal_.output.get(), pending_).bytes;
        if (written == 0) break;
        pending_.erase(0, written);
    }
    pending_.clear();
    io::leave_raw_mode(terminal_);
}

TopSize TopScreen::size() const {
    const auto size = io::terminal_size(terminal_.output.get());
    if (!size || size->columns == 0 || size->rows == 0) return {};
    return {std::min(size->columns, kColumnsMax), std::min(size->rows, kRowsMax)};
}

std::string TopScreen::line_text(const TopLine& line) const {
    std::string out;
    for (const TopSpan& span : line) {
        const std::string_view code = code_of(span.look, color_);
        out += code;
        out += utf8_ ? span.text : ascii_only(span.text);
        if (!code.empty()) out += "\x1b[0m";
    }
    return out;
}

void TopScreen::show(const std::vector<TopLine>& lines) {
    if (!pending_.empty()) {
        missed_ = true;
        return;
    }
    const TopSize now = size();
    std::string out;
    if (now != shown_size_) {
        shown_.clear();
        shown_size_ = now;
        out += "\x1b[0m\x1b[2J";
    }
    shown_.resize(lines.size(), std::string());
    for (std::size_t i = 0; i < lines.size(); ++i) {
        std::string text = line_text(lines[i]);
        if (text == shown_[i]) continue;
        const bool full = width_of(lines[i]) >= now.columns;  // Erase-to-end-of-line would delete its last character.
        out += "\x1b[" + std::to_string(i + 1) + ";1H" + text + (full ? "" : "\x1b[K");
        shown_[i] = std::move(text);
    }
    write(std::move(out));
}

void TopScreen::forget() {
    shown_.clear();
    shown_size_ = {0, 0};
}

void TopScreen::suspend() {
    leave();
    io::stop_this_process();
    enter();
}

void TopScreen::resume() {
    enter();
}

void TopScreen::on_readable() {
    std::array<char, kReadBytes> bytes{};
    std::vector<TopKey> keys;
    for (;;) {
        const io::Transfer got = io::read_some(terminal_.input.get(), bytes);
        if (got.would_block) break;
        if (got.is_end()) return handlers_.gone();
        keys_.feed({bytes.data(), got.bytes}, keys);
    }
    if (!keys.empty()) handlers_.keys(keys);
}

void TopScreen::write(std::string bytes) {
    pending_ += bytes;
    flush();
}

void TopScreen::flush() {
    while (!pending_.empty()) {
        const io::Transfer put = io::write_some(terminal_.output.get(), pending_);
        if (put.would_block) return watch_.when_writable([this] { flush(); });
        if (put.is_end()) return handlers_.gone();
        pending_.erase(0, put.bytes);
    }
    if (std::exchange(missed_, false)) handlers_.ready();
}

}  // namespace grapevine::apps
