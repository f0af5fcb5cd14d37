#pragma once

// A leaky bucket that measures recent activity, stored as one time point (Turner: "New directions in communications",
// 1986). Each event adds some time to the level, and the level falls as time passes.

#include <algorithm>

#include "base/time.hpp"

namespace grapevine::base {

class LeakyBucket {
public:
    // The level is capped at `capacity`.
    void add(Duration amount, Duration capacity, TimePoint now) {
        empty_at_ = now + std::min(level(now) + amount, capacity);
    }
    [[nodiscard]] Duration level(TimePoint now) const { return now < empty_at_ ? empty_at_ - now : Duration{}; }

private:
    TimePoint empty_at_ = TimePoint::min();
};

}  // namespace grapevine::base
