#include "platform/loop/wall_clock.hpp"

#include <algorithm>

#include "platform/loop/clock.hpp"

namespace grapevine::io {

namespace {

std::int64_t monotonic_ns() {
    return read_clock().time_since_epoch().count();
}

struct ClockDifference {
    std::int64_t ns = 0;        // Wall minus monotonic.
    std::int64_t error_ns = 0;  // Large if the thread was preempted between the readings.
};

ClockDifference read_difference() {
    const std::int64_t before = monotonic_ns();
    const std::int64_t wall = read_wall_clock().count();
    return {wall - before, monotonic_ns() - before};
}

// The spans of a node's start come before its first realign().
std::int64_t best_difference_ns() {
    return std::ranges::min({read_difference(), read_difference(), read_difference()}, {}, &ClockDifference::error_ns)
        .ns;
}

}  // namespace

WallClock::WallClock(base::Duration offset) : offset_(offset), base_ns_(best_difference_ns()) {}

std::uint64_t WallClock::unix_ns() const {
    return static_cast<std::uint64_t>(base_ns_ + monotonic_ns() + offset_.count());
}

void WallClock::realign(base::Duration skew) {
    const ClockDifference difference = read_difference();
    if (difference.error_ns > kRealignMin.count() / 2) return;
    const std::int64_t fresh = difference.ns + skew.count();
    const std::int64_t gained = fresh - base_ns_;
    if (gained > kRealignMin.count() || gained < -kRealignMin.count()) base_ns_ = fresh;
}

}  // namespace grapevine::io
