#pragma once

// Tracks which thread owns a loop, so that a call from another thread is reported instead of corrupting memory.
//
// A loop belongs to the thread that runs it. While it does not run, any one thread may use it, and the application
// orders such threads. A loop that is driven by run_ready() belongs to the last thread that called it, until that
// thread ends or another one calls it.

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <source_location>
#include <thread>

namespace grapevine::io {

class LoopOwner {
public:
    enum class After : std::uint8_t { free, kept };

    // Call these around each run of the loop. Running it on two threads at once is an application bug.
    void begin_run();
    void end_run(After after);

    // Aborts if the loop belongs to another thread. The message names the function given by `where`.
    void check(const std::source_location& where) const;
    // Whether the calling thread may use what lives on the loop. Safe from any thread.
    [[nodiscard]] bool allows_this_thread() const;

private:
    [[nodiscard]] bool has_ended() const;

    std::atomic<std::thread::id> thread_{};  // The owner; a default id if there is none.
    std::atomic<std::uint32_t> runs_{0};     // Runs in progress; a callback may re-enter the loop.
    mutable std::mutex mutex_;
    std::weak_ptr<const bool> alive_;  // Expires when the owning thread ends.
};

}  // namespace grapevine::io
