#pragma once

// Measures how late the event loop runs, and why. Peers suspect a node that is briefly silent
// (docs/concepts/failure-detection.md), so a stalled loop does harm.
//
//  1. A *slow turn* is a callback that took kNoticed or more, including the work that it deferred. Its CPU time shows
//     whether it computed or blocked.
//  2. A *pause* is an idle loop that woke up kNoticed late. The process was stopped (SIGSTOP, a frozen container), or
//     got no CPU. A sleep of the machine is a pause only where the loop's clock goes on (clock.hpp).

#include <cstdint>
#include <optional>
#include <string>

#include "base/time.hpp"

namespace grapevine::io {

class LoopLag {
public:
    static constexpr base::Duration kNoticed = base::Duration(std::chrono::milliseconds(100));
    static constexpr base::Duration kHarmful = base::Duration(std::chrono::milliseconds(500));

    // Returns this thread's CPU time. That costs a system call, so LoopLag calls it at most once per kNoticed.
    using ProcessorClock = base::Duration (*)();
    explicit LoopLag(ProcessorClock processor) : processor_(processor) {}

    struct Delay {
        base::TimePoint ended;
        base::Duration length{};
        base::Duration processor{};  // CPU time during the delay; overestimated by up to kNoticed.
    };
    struct Count {
        std::uint64_t seen = 0;  // Delays of kNoticed or more.
        base::Duration longest{};
        std::optional<Delay> harmful;  // The last delay of kHarmful or more.
    };

    // Called when the loop starts. Earlier time does not count as lag.
    void start(base::TimePoint now);
    // `due` is when the loop should have woken, if it had a timer. Returns true if there was a harmful pause.
    bool begin_turn(base::TimePoint now, std::optional<base::TimePoint> due);
    void end_turn(base::TimePoint now);

    [[nodiscard]] const Count& slow_turns() const { return slow_turns_; }
    [[nodiscard]] const Count& pauses() const { return pauses_; }
    // These describe the last harmful slow turn or pause, if there was one.
    [[nodiscard]] std::string describe_slow_turn() const;
    [[nodiscard]] std::string describe_pause() const;

private:
    void note(Count& count, base::Duration length, base::TimePoint now);

    ProcessorClock processor_;
    base::TimePoint began_{};
    base::TimePoint ended_{};
    base::TimePoint sampled_{};
    base::Duration used_{};  // The thread's CPU time at sampled_.
    Count slow_turns_;
    Count pauses_;
};

}  // namespace grapevine::io
