#pragma once

/// An event loop. Any number of endpoints and nodes can run on one loop.
///
/// The thread that runs a loop needs 256 KiB of stack for assembling packets, plus what your callbacks use.
///
/// Threads: a loop, the objects on it and all callbacks belong to the thread that runs it. While it does not run, one
/// thread at a time may use them. Other threads may call only Loop::post(), Loop::stop(), a NodeHandle (Node::handle())
/// and an Answerer. Any other call from another thread ends the program with a message that names the function.
///
/// Exceptions: an exception from one of your callbacks ends only that callback. It is logged and counted
/// (`loop.exceptions`). If a handler throws, its message fails.

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>

#include "grapevine/result.hpp"

namespace grapevine {

namespace io {
class Runtime;
}

class Loop {
public:
    /// Throws std::runtime_error if the process has no descriptors left.
    Loop();
    ~Loop();
    Loop(const Loop&) = delete;
    Loop& operator=(const Loop&) = delete;

    /// Runs until stop().
    void run();

    /// To embed this loop in another event loop, do not call run(). Wait until descriptor() is readable, and then call
    /// run_ready(). Timers also make it readable, so no timeout is needed. The loop owns the descriptor, which never
    /// changes. Errors: failed (the process has no descriptor left, or /proc is not mounted).
    Result<int> descriptor();
    /// Runs all ready work without blocking. Call it once before the first wait. Returns false after stop().
    bool run_ready();

    /// Ends run() as soon as the current callback returns. Safe from any thread and from a signal handler's thread.
    void stop();
    /// Runs `work` on the loop's thread, in order. Safe from any thread.
    void post(std::function<void()> work);
    /// Runs `work` once after `delay` on the loop's thread. In a callback, `delay` counts from when the loop woke up.
    void after(std::chrono::nanoseconds delay, std::function<void()> work);
    /// Calls `handler` on the loop's thread for SIGINT and SIGTERM, instead of terminating. If a callback blocks the
    /// loop for 5 s after the signal, the process reports that on stderr and terminates anyway.
    void on_terminate(std::function<void(int signal)> handler);

    /// For the library itself.
    io::Runtime& runtime();

private:
    std::unique_ptr<io::Runtime> runtime_;
};

}  // namespace grapevine
