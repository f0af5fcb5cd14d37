#pragma once

// Timeouts that grow while this node is overloaded.
//
// A node that is short of CPU time cannot tell a dead peer from an answer that it has not read yet. As in Lifeguard
// (Dadgar, Phillips, Currey 2018, section IV-A), a local health multiplier scales each timeout that would accuse a peer
// or cause more work. kernel/node/local_health.hpp computes it.

#include <algorithm>

#include "base/time.hpp"

namespace grapevine::base {

// The current time, with the local health multiplier. A plain TimePoint converts to it with multiplier 1.
struct Now : TimePoint {
    Now(TimePoint time = {}, int factor = 1) : TimePoint(time), multiplier(factor) {}  // NOLINT(*-explicit-*)

    [[nodiscard]] TimePoint time() const { return *this; }
    [[nodiscard]] Duration stretch(Duration wait) const { return wait * multiplier; }

    int multiplier;
};

// Expires after `multiplier` rounds of one period each. A round begins only when the previous one is seen to have
// ended, so a pause of the process uses up at most one round.
class Timeout {
public:
    Timeout() = default;
    Timeout(TimePoint start, Duration period) : round_began_(start), due_(start + period), period_(period) {}

    // When the current round ends. The owner must call expires() at that time.
    [[nodiscard]] TimePoint due() const { return due_; }
    // Returns true if the timeout has expired. Otherwise due() is later than `now` after the call.
    [[nodiscard]] bool expires(Now now) {
        if (now < due_) return false;
        if (++rounds_ >= now.multiplier) return true;
        round_began_ = now;
        due_ = now + period_;
        return false;
    }
    // Shortens the rounds to at most `period`. The current round is measured from its start, or from `from` if given.
    void shorten(Duration period) { shorten(period, round_began_); }
    void shorten(Duration period, TimePoint from) {
        period_ = std::min(period_, period);
        due_ = std::min(due_, from + period);
    }

private:
    TimePoint round_began_{};
    TimePoint due_{};
    Duration period_{};
    int rounds_ = 0;
};

}  // namespace grapevine::base
