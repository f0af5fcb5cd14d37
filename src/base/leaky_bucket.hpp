#pragma once

// How much has happened lately, in one time point (Turner: "New directions in communications", 1986). Each event adds
// some time, and the level falls as time passes. So it rises while events come faster than one in that time.

#include <algorithm>

#include "base/time.hpp"

namespace grapevine::base {

class LeakyBucket {
public:
    // What is above `capacity` spills.
    void add(Duration amount, Duration capacity, TimePoint now) {
        empty_at_ = now + std::min(level(now) + amount, capacity);
    }
    [[nodiscard]] Duration level(TimePoint now) const { return now < empty_at_ ? empty_at_ - now : Duration{}; }

private:
    TimePoint empty_at_ = TimePoint::min();
};

}  // namespace grapevine::base
