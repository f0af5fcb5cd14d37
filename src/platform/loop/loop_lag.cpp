#include "platform/loop/loop_lag.hpp"

#include <algorithm>

namespace grapevine::io {

namespace {

std::string milliseconds_text(base::Duration time) {
    return std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(time).count()) + " ms";
}

}  // namespace

void LoopLag::start(base::TimePoint now) {
    ended_ = sampled_ = now;
    used_ = processor_();
}

bool LoopLag::begin_turn(base::TimePoint now, std::optional<base::TimePoint> due) {
    began_ = now;
    const base::Duration late = due ? now - std::max(*due, ended_) : base::Duration(0);
    if (late >= kNoticed) note(pauses_, late, now);
    if (now - sampled_ >= kNoticed) {
        sampled_ = now;
        used_ = processor_();
    }
    return late >= kHarmful;
}

void LoopLag::end_turn(base::TimePoint now) {
    ended_ = now;
    const base::Duration length = now - began_;
    slow_turns_.longest = std::max(slow_turns_.longest, length);
    if (length >= kNoticed) note(slow_turns_, length, now);
}

void LoopLag::note(Count& count, base::Duration length, base::TimePoint now) {
    ++count.seen;
    count.longest = std::max(count.longest, length);
    if (length >= kHarmful) count.harmful = Delay{now, length, processor_() - used_};
}

std::string LoopLag::describe_slow_turn() const {
    if (!slow_turns_.harmful) return {};
    const Delay& delay = *slow_turns_.harmful;
    const bool computed = delay.processor * 2 >= delay.length;
    return "the event loop did nothing else for " + milliseconds_text(delay.length) + " while one callback " +
           (computed ? "computed" : "waited for something, such as a disk") +
           "; other nodes suspect a node that is silent for 1200 ms";
}

std::string LoopLag::describe_pause() const {
    return !pauses_.harmful ? std::string()
                            : "this process did not run for " + milliseconds_text(pauses_.harmful->length) +
                                  ": it was stopped, or got no CPU time";
}

}  // namespace grapevine::io
