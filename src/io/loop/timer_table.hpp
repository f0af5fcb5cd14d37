#pragma once

// The timers of a loop, without a clock.
//
// A timer runs between `when` and `when + slack`. Two orders keep that cheap: by the latest time, which says when the
// loop has to wake up, and, for those with a slack of kPatient or more, by the earliest, so that they run on a wake-up
// that the loop has anyway. A patient timer therefore hardly ever costs a wake-up of its own.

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
    void add(std::uint64_t id, base::TimePoint when, base::Duration slack, Work work, telemetry::Life life);
    // False if there is none.
    bool cancel(std::uint64_t id);
    // By when the loop has to wake up.
    [[nodiscard]] std::optional<base::TimePoint> next() const;
    // Takes out one that may run at `now`, among those up to `newest`, so that a timer that re-arms itself cannot keep
    // the loop.
    std::optional<Work> take_due(base::TimePoint now, std::uint64_t newest);

private:
    using Key = std::pair<base::TimePoint, std::uint64_t>;  // A time and the id.
    struct Timer {
        base::TimePoint when;
        Work work;
        telemetry::Life life;
    };
    std::optional<Work> take(std::uint64_t id);

    std::map<Key, Timer> by_latest_;
    std::set<Key> patient_;                                                    // By `when`.
    std::unordered_map<std::uint64_t, std::map<Key, Timer>::iterator> by_id_;  // Never iterated.
};

}  // namespace grapevine::io
