#pragma once

// A simulated CPU core. Work takes virtual time on it, and nodes that share it wait for each other.
//
// A core may be available for only the first part of each period. That models a cgroup's cpu.max whose quota a busy
// neighbour uses up, or a hypervisor that runs somebody else.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/time.hpp"

namespace grapevine::sim {

// The CPU cost of a node's work, roughly that of a release build on a server core. The cost per received byte models
// signature checks, so a digest takes 60 µs and a handshake half a millisecond at each end.
inline constexpr base::Duration kCostOfTurn = std::chrono::microseconds(20);
inline constexpr base::Duration kCostOfPacket = std::chrono::microseconds(10);  // Received or sent.
inline constexpr base::Duration kCostOfByte = std::chrono::nanoseconds(150);    // Received.

struct CoreShare {
    base::Duration quota = std::chrono::milliseconds(100);  // Above zero, and at most the period.
    base::Duration period = std::chrono::milliseconds(100);
};

class Core {
public:
    // The first period begins at `start`.
    Core(CoreShare share, base::TimePoint start) : share_(share), start_(start), busy_until_(start) {}

    // The first moment from `now` on at which work can begin.
    [[nodiscard]] base::TimePoint free_at(base::TimePoint now) const {
        const base::TimePoint idle = std::max(now, busy_until_);
        const base::Duration into = (idle - start_) % share_.period;
        return into < share_.quota ? idle : idle - into + share_.period;
    }
    void spend(base::Duration work, base::TimePoint now) {
        const base::TimePoint begins = free_at(now);
        const base::Duration into = (begins - start_) % share_.period;
        busy_until_ = begins - into + (into + work) / share_.quota * share_.period + (into + work) % share_.quota;
    }

private:
    CoreShare share_;
    base::TimePoint start_;
    base::TimePoint busy_until_;
};

}  // namespace grapevine::sim
