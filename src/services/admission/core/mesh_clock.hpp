#pragma once

// The time by which a node of a closed mesh judges and signs tickets. The system clock is only a hint: a host may boot
// in 1970 or a year ahead. docs/design/0013-time.md gives the reasons.
//
// Rules
//  1. The *running time* is the last trusted time plus the monotonic time since. It is never ahead of the true time
//     unless a wrong clock was trusted, but it lags after the host was off or asleep.
//  2. The system clock is trusted if it is within kTolerance of the running time, or if other members confirm it: at
//     least one of their clocks agrees with it, and no more disagree than agree. Otherwise the running time is used.
//  3. If the system clock and most witnesses are both ahead of the running time, or both behind it, that moves to the
//     nearer of the two. So other members cannot set the time beyond what this host's own clock says.
//  4. Expiry is judged by the earlier of the two. A node whose running time is wrong therefore still admits the members
//     that can correct it.
//  5. Leaves are no witnesses: a token may admit thousands, and many boot in 1970. But a node without any witness lets
//     a leaf confirm a system clock that is ahead of the running time. Otherwise a hub of leaves would lag for ever.

#include <map>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace grapevine::admission {

class MeshClock {
public:
    // Twice the skew that Kerberos allows (RFC 4120, section 1.6), and far below the lifetime of a ticket.
    static constexpr base::Duration kTolerance = std::chrono::minutes(10);
    static constexpr std::size_t kWitnessesMax = 16;  // When full, a new witness replaces an arbitrary one.

    // One reading of this host's two clocks.
    struct Reading {
        base::WallTime system;
        base::TimePoint monotonic;
    };

    // Sets the running time. Until then, the system clock is trusted.
    void start(base::WallTime known, base::TimePoint now) { offset_ms_ = offset_of({known, now}); }
    // Moves the running time by rules 2 and 3.
    void update(const Reading& now);

    // Records what another member's system clock says.
    void hear(const base::EndpointId& witness, base::WallTime theirs, base::TimePoint now);
    void hear_leaf(base::WallTime theirs, const Reading& now);
    void forget(const base::EndpointId& witness) { witnesses_.erase(witness); }
    [[nodiscard]] bool has_heard(const base::EndpointId& witness) const { return witnesses_.contains(witness); }
    [[nodiscard]] std::size_t witnesses() const { return witnesses_.size(); }

    [[nodiscard]] bool is_trusted(const Reading& now) const;
    // The best estimate of the time, for signing and for scheduling.
    [[nodiscard]] base::WallTime estimate(const Reading& now) const;
    // The time for judging expiry.
    [[nodiscard]] base::WallTime earliest(const Reading& now) const;

    struct Dissent {
        base::EndpointId witness;
        base::WallTime theirs;
    };
    // Returns the witnesses that disagree with the system clock, if they outnumber those that agree.
    [[nodiscard]] std::vector<Dissent> dissent(const Reading& now) const;

    // Whether the system clock was set between two readings, or the host slept.
    [[nodiscard]] static bool has_jumped(const Reading& before, const Reading& after);

private:
    // A clock is stored as its offset from the monotonic clock, in milliseconds.
    [[nodiscard]] static std::int64_t offset_of(const Reading& reading);
    [[nodiscard]] std::size_t agreeing(const Reading& now) const;

    std::optional<std::int64_t> offset_ms_;  // Of the running time.
    std::map<base::EndpointId, std::int64_t> witnesses_;
};

}  // namespace grapevine::admission
