#pragma once

// A function that runs in a copy of this process, and sends text to its parent.

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace grapevine::io {

class ForkedProcess {
public:
    // The child ends when `work` returns. Fails on Windows.
    static base::Result<std::unique_ptr<ForkedProcess>> start(const std::function<void()>& work);
    virtual ~ForkedProcess() = default;  // Kills the child.

    // What the child has sent, after waiting up to `limit` for it. Nothing once it has ended.
    virtual std::optional<std::string> read(std::chrono::milliseconds limit) = 0;
    // Waits for the end. Returns the signal that has caused it, or 0.
    virtual int await_end() = 0;
};

// These are for the child. tell_parent() is safe in a signal handler, and ends the child if the parent has gone.
void tell_parent(std::string_view text);
// Calls `tick` as a signal handler after each second of CPU time.
void on_each_cpu_second(void (*tick)(int));

}  // namespace grapevine::io
