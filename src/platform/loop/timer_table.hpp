#pragma once

// The timers of a loop. It reads no clock.
//
// A timer runs between `when` and `when + slack`. All timers are ordered by their latest time, which determines the
// next wake-up. Those with a slack of kPatient or more are also ordered by their earliest time, so that they can run on
// a wake-up that happens anyway.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>

#include "base/time.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::io {

class TimerTable {
public:
    static constexpr base::Duration kPatient = base::Duration(std::chrono::milliseconds(250));

    using Work = std::function<void()>;

    // `id` is larger than all before.
    void add(std::uint64_t id, base::TimePoint when, base::Duration slack, Work work,
             telemetry::LedgerEntry ledger_entry);
    // Returns false if there is no such timer.
    bool cancel(std::uint64_t id);
    // The latest time at which the loop must wake up.
    [[nodiscard]] std::optional<base::TimePoint> next() const;
    // Removes and returns a timer that may run at `now`. Only ids up to `newest` qualify, so that a timer that re-arms
    // itself cannot starve the loop.
    std::optional<Work> take_due(base::TimePoint now, std::uint64_t newest);

private:
    using Key = std::pair<base::TimePoint, std::uint64_t>;  // A time and the id.
    struct Timer {
        base::TimePoint when;
        Work work;
        telemetry::LedgerEntry ledger_entry;
    };
    std::optional<Work> take(std::uint64_t id);

    std::map<Key, Timer> by_latest_;
    std::set<Key> patient_;                                                    // By `when`.
    std::unordered_map<std::uint64_t, std::map<Key, Timer>::iterator> by_id_;  // Never iterated.
};

}  // namespace grapevine::io
