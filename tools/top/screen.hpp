#pragma once

// The terminal of `grapevine top`. It draws whole frames and reads keys.
//
// Rules
//  1. It reopens the terminal, so that its non-blocking mode does not affect the shell.
//  2. The terminal's screen, cursor and settings are restored by the destructor, by suspend(), and on a crash.
//  3. Only changed lines are written. If the terminal is not ready, frames are skipped, and it gets the newest one
//     later. The loop never blocks.
//  4. It uses colours unless NO_COLOR is set. In a locale without UTF-8, non-ASCII characters become question marks.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/runtime.hpp"
#include "platform/process/raw_terminal.hpp"
#include "tools/top/draw.hpp"
#include "tools/top/keys.hpp"

namespace grapevine::apps {

class TopScreen {
public:
    struct Handlers {
        std::function<void(const std::vector<TopKey>&)> keys;
        std::function<void()> ready;  // The terminal is writable again after a skipped frame.
        std::function<void()> gone;   // The terminal was hung up.
    };

    // Fails unless stdin and stdout are a terminal that can be drawn on.
    static base::Result<std::unique_ptr<TopScreen>> open(io::Runtime& runtime, Handlers handlers);
    ~TopScreen();
    TopScreen(const TopScreen&) = delete;
    TopScreen& operator=(const TopScreen&) = delete;

    [[nodiscard]] TopSize size() const;
    void show(const std::vector<TopLine>& lines);
    // Forces the next frame to be redrawn completely.
    void forget();
    // Restores the terminal and stops the process. Sets the terminal up again when the process is continued.
    void suspend();
    // Sets the terminal up again after an external stop.
    void resume();

private:
    TopScreen(io::OpenTerminal terminal, Handlers handlers);
    void enter();
    void leave();
    void on_readable();
    void write(std::string bytes);
    void flush();
    [[nodiscard]] std::string line_text(const TopLine& line) const;

    Handlers handlers_;
    io::OpenTerminal terminal_;
    io::FdWatch watch_;
    TopKeys keys_;
    std::vector<std::string> shown_;
    TopSize shown_size_{0, 0};
    std::string pending_;
    bool missed_ = false;  // A frame was skipped because output was pending.
    bool color_ = true;
    bool utf8_ = true;
};

}  // namespace grapevine::apps
