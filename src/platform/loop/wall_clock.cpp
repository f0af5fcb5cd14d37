#include "platform/loop/wall_clock.hpp"

#include "platform/loop/clock.hpp"

namespace grapevine::io {

namespace {

std::int64_t monotonic_ns() {
    return read_clock().time_since_epoch().count();
}

}  // namespace

WallClock::WallClock(base::Duration offset) : offset_(offset), base_ns_(read_wall_clock().count() - monotonic_ns()) {}

std::uint64_t WallClock::unix_ns() const {
    return static_cast<std::uint64_t>(base_ns_ + monotonic_ns() + offset_.count());
}

void WallClock::realign(base::Duration skew) {
    const std::int64_t before = monotonic_ns();
    const std::int64_t fresh = (read_wall_clock() + skew).count() - before;
    if (monotonic_ns() - before > kRealignMin.count() / 2) return;  // Preempted between the readings.
    const std::int64_t gained = fresh - base_ns_;
    if (gained > kRealignMin.count() || gained < -kRealignMin.count()) base_ns_ = fresh;
}

}  // namespace grapevine::io
