#pragma once

// The event loop, a single-threaded Boost.Asio context. Everything on it belongs to the thread that calls run(). Other
// threads may call only post() and stop().
//
// A *turn* is one callback and the work that it defers. The clock is read once per turn. Deferred work runs at the end
// of the turn, so that inputs are gathered first and their output is written once.
//
// *Quiet* work runs just before the loop would sleep, so it does not delay input. Under load it waits at most
// kQuietMax. It never causes a wake-up.
//
// A timer has a slack: it may run that much late, but never early, so that timers share wake-ups (timer_table.hpp). All
// timers share one kernel timer. That is moved only if the next deadline comes closer, or recedes by more than
// kRearmSlack.
//
// Callbacks are held by id. Cancelling an unknown id does nothing, and a callback may cancel itself. An object that
// schedules work for itself holds a Task (task.hpp) instead of the id.

#include <atomic>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <source_location>
#include <string_view>
#include <utility>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "platform/files/fd.hpp"
#include "platform/log/log.hpp"
#include "platform/loop/loop_lag.hpp"
#include "platform/loop/loop_owner.hpp"
#include "platform/process/signals.hpp"
#include "telemetry/ledger.hpp"

namespace boost::asio {
class io_context;
}

namespace grapevine::host {
class LoopShare;
}

namespace grapevine::io {

struct TaskId {
    std::uint64_t value = 0;
    friend auto operator<=>(const TaskId&, const TaskId&) = default;
};
class Runtime;

// Owns the watch of one descriptor (Runtime::watch()). Destroy or reset it before the descriptor is closed and before
// the runtime is destroyed. On an empty FdWatch, all methods do nothing.
class FdWatch {
public:
    FdWatch() = default;
    FdWatch(FdWatch&& other) noexcept : runtime_(std::exchange(other.runtime_, nullptr)), id_(other.id_) {}
    FdWatch& operator=(FdWatch&& other) noexcept;
    ~FdWatch() { reset(); }

    explicit operator bool() const { return runtime_ != nullptr; }
    void reset();
    // Calls `writable` once, when the descriptor can take data.
    void when_writable(std::function<void()> writable) const;
    // Calls `failed` once, when the descriptor has an error, a hang-up or urgent data, even while reading is paused.
    // On other systems than Linux that takes up to a second.
    void when_failed(std::function<void()> failed) const;
    // Stops or resumes the calls of `readable`: back-pressure.
    void pause_reading() const;
    void resume_reading() const;

private:
    friend class Runtime;
    FdWatch(Runtime& runtime, std::uint64_t id) : runtime_(&runtime), id_(id) {}

    Runtime* runtime_ = nullptr;
    std::uint64_t id_ = 0;
};

class Runtime {
public:
    static constexpr base::Duration kRearmSlack = base::Duration(std::chrono::milliseconds(1));
    static constexpr base::Duration kQuietMax = base::Duration(std::chrono::milliseconds(1));

    using Work = std::function<void()>;

    Runtime();
    ~Runtime();
    Runtime(const Runtime&) = delete;
    Runtime& operator=(const Runtime&) = delete;

    // Runs until stop(), which may also have been called beforehand. May be called again.
    void run();
    // Ends run() when the present turn is over. Safe from any thread.
    void stop();
    // Runs `work` in a turn of its own, in order. Safe from any thread.
    void post(Work work);

    // For embedding in another event loop. descriptor() is readable when there is work, and run_ready() runs it without
    // blocking. Under load, run_ready() returns after some turns and leaves the descriptor readable. It returns false
    // if stop() was called. descriptor() fails on other systems than Linux.
    base::Result<int> descriptor();
    bool run_ready();

    // Aborts if the loop belongs to another thread (loop_owner.hpp).
    void check_thread(const std::source_location& where) const { owner_.check(where); }
    [[nodiscard]] bool allows_this_thread() const { return owner_.allows_this_thread(); }

    // Logs and counts an exception that escaped from an application callback.
    void note_exception(std::string_view callback, std::string_view what);
    [[nodiscard]] std::uint64_t exceptions() const { return exceptions_; }

    // Runs `work` at the end of this turn or, if called outside a turn, at the end of the next one.
    TaskId defer(Work work);
    // Runs `work` once nothing else is ready to run, at most about kQuietMax from now.
    TaskId when_quiet(Work work);
    // Runs `work` once, between `when` and `when + slack`, or later if the machine is too busy. The ledger counts the
    // timer as `kind`.
    TaskId at(base::TimePoint when, base::Duration slack, Work work, telemetry::Kind kind = telemetry::Kind::timer);
    void cancel(TaskId task);

    // Calls `readable` whenever `fd` has data or an error. The callback must consume that, or end the watch. The
    // descriptor becomes non-blocking, and the caller still owns it. A file that the kernel cannot watch counts as
    // always readable. On Windows it must be a socket or standard input. Errors: bad descriptor, or already watched.
    base::Result<FdWatch> watch(int fd, Work readable);

    // Calls `handler` in a turn for each of the signals, instead of their default action. Call at most once per
    // runtime. SIGINT and SIGHUP stay ignored if they were at process start (nohup). After SIGINT or SIGTERM the
    // process ends even if the loop is stuck (end_guard.hpp).
    void on_signal(std::initializer_list<Signal> signals, std::function<void(Signal)> handler);

    // The time at which this turn began; outside a turn, the time now.
    [[nodiscard]] base::TimePoint now() const;
    [[nodiscard]] base::WallTime wall_now() const;
    // Shifts the wall clock by `by`, for tests on a running process. The log keeps the machine's time, so that it can
    // be compared with other logs.
    void skew_wall(base::Duration by) { wall_skew_ += by; }
    [[nodiscard]] base::Duration wall_skew() const { return wall_skew_; }
    // The number of turns so far. It should grow slowly in an idle process.
    [[nodiscard]] std::uint64_t turns() const;
    [[nodiscard]] const LoopLag& lag() const;

    [[nodiscard]] Log& log();
    // Counts the timers and watches of all nodes on this loop.
    [[nodiscard]] const telemetry::Ledger& ledger() const;
    // Returns at least `bytes` of scratch memory for reading sockets. All readers in this runtime share it, and it is
    // valid until the turn ends. Untouched pages cost nothing.
    [[nodiscard]] std::span<std::uint8_t> scratch(std::size_t bytes);
    // For LoopShare::of().
    [[nodiscard]] std::weak_ptr<host::LoopShare>& share() { return share_; }
    // For services that are written on Asio itself.
    [[nodiscard]] boost::asio::io_context& context();

private:
    friend class FdWatch;
    class Impl;
    std::pair<Fd, Fd> wake_;        // Sockets that descriptor() creates on first use; they outlive their watch.
    std::atomic<int> wake_fd_{-1};  // The number of the writing one, for other threads to read.
    std::unique_ptr<Impl> impl_;
    LoopOwner owner_;
    std::weak_ptr<host::LoopShare> share_;
    std::uint64_t exceptions_ = 0;
    base::Duration wall_skew_{};
};

}  // namespace grapevine::io
