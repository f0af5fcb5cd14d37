#pragma once

// A token bucket, stored as one time point: the generic cell rate algorithm (ITU-T I.371). It starts full. The limit is
// passed to each call, so that thousands of buckets can share one.

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/time.hpp"

namespace grapevine::base {

// Allows a burst of `burst` events, and then `per_second`. If either is zero, nothing is allowed.
struct RateLimit {
    std::uint32_t per_second = 0;
    std::uint32_t burst = 0;
    friend bool operator==(const RateLimit&, const RateLimit&) = default;
};

class TokenBucket {
public:
    // True when nothing may be taken at `now`.
    [[nodiscard]] bool empty(const RateLimit& limit, TimePoint now) const {
        if (limit.per_second == 0 || limit.burst == 0) return true;
        const Duration interval = interval_of(limit);
        return std::max(full_at_, now) - now > interval * (limit.burst - 1);
    }
    bool take(const RateLimit& limit, TimePoint now) {
        if (empty(limit, now)) return false;
        charge(limit, 1, now);
        return true;
    }
    // Takes tokens unconditionally, going into debt if necessary. The rate must not be zero.
    void charge(const RateLimit& limit, std::uint32_t tokens, TimePoint now) {
        full_at_ = std::max(full_at_, now) + interval_of(limit) * tokens;
    }
    // Gives back tokens that were taken. The rate must not be zero.
    void refund(const RateLimit& limit, std::uint32_t tokens) { full_at_ -= interval_of(limit) * tokens; }
    // True if the bucket is full. It then equals a new bucket, so its owner may discard it.
    [[nodiscard]] bool full(TimePoint now) const { return full_at_ <= now; }
    // Used to choose which bucket to evict.
    [[nodiscard]] bool is_fuller_than(const TokenBucket& other) const { return full_at_ < other.full_at_; }

private:
    static Duration interval_of(const RateLimit& limit) { return Duration(std::chrono::seconds(1)) / limit.per_second; }
    TimePoint full_at_;  // When the bucket will be full again.
};

}  // namespace grapevine::base
