#pragma once

// The local health multiplier of Lifeguard (Dadgar, Phillips, Currey 2018, section IV-A): how many times longer than
// usual this node waits before it blames a peer (base/timeout.hpp).
//
// It is 1 on a healthy node. Three things raise it: a timer that runs late, by one for each kLagPerStep; a queue on the
// way to its relay, by one for each kQueueingPerStep; and losing all neighbours at once, to the maximum. It then falls
// by one in each kRecoveryPerStep.

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/timeout.hpp"

namespace grapevine::node {

inline constexpr int kMultiplierMax = 8;  // From Lifeguard. The other values are our own choice.
inline constexpr base::Duration kLagPerStep = std::chrono::milliseconds(50);
inline constexpr base::Duration kQueueingPerStep = std::chrono::milliseconds(100);
inline constexpr base::Duration kRecoveryPerStep = std::chrono::seconds(1);
inline constexpr base::Duration kOverloadLag = 4 * kLagPerStep;  // A lag this large is reported to the operator.

class LocalHealth {
public:
    void on_timer_lag(base::Duration lag, base::TimePoint now) {
        raise(lag / kLagPerStep, now);
        if (lag < kOverloadLag) return;
        ++late_timers_;
        overload_ = lag;
        overloaded_until_ = healthy_at_;
    }
    // Queueing at the relay also raises the multiplier. That slows overlay repairs, whose handshakes are not
    // congestion-controlled and could keep a slow link saturated.
    void on_relay_queueing(base::Duration delay, base::TimePoint now) { raise(delay / kQueueingPerStep, now); }
    void on_isolated(base::TimePoint now) { raise(kMultiplierMax, now); }

    [[nodiscard]] base::Now at(base::TimePoint now) const {
        if (now >= healthy_at_) return now;
        const auto steps = (healthy_at_ - now - base::Duration(1)) / kRecoveryPerStep + 1;
        return {now, 1 + static_cast<int>(std::min<base::Duration::rep>(steps, kMultiplierMax - 1))};
    }
    // The last lag of kOverloadLag or more, until the multiplier has recovered from it.
    [[nodiscard]] std::optional<base::Duration> overload(base::TimePoint now) const {
        return now < overloaded_until_ ? std::optional(overload_) : std::nullopt;
    }
    [[nodiscard]] std::uint64_t late_timers() const { return late_timers_; }  // Late by kOverloadLag or more.

private:
    void raise(base::Duration::rep steps, base::TimePoint now) {
        const base::Duration recovery = kRecoveryPerStep * std::min<base::Duration::rep>(steps, kMultiplierMax - 1);
        if (steps > 0) healthy_at_ = std::max(healthy_at_, now + recovery);
    }

    base::TimePoint healthy_at_ = base::TimePoint::min();
    base::TimePoint overloaded_until_ = base::TimePoint::min();
    base::Duration overload_{};
    std::uint64_t late_timers_ = 0;
};

}  // namespace grapevine::node
