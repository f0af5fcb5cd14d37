#pragma once

// The wall clock for spans and log records. It is read from the system once and then advanced by the monotonic clock,
// so a step of the system's clock cannot make a span end before it began. A node calls realign() at the end of each
// turn, to catch up with the system's clock.
//
// Tests can add an offset to simulate clock skew.

#include <cstdint>

#include "base/time.hpp"
#include "telemetry/recorder.hpp"

namespace grapevine::io {

class WallClock final : public telemetry::Clock {
public:
    explicit WallClock(base::Duration offset = {});
    [[nodiscard]] std::uint64_t unix_ns() const override;
    // Smaller differences are noise from reading the two clocks one after the other.
    static constexpr base::Duration kRealignMin = std::chrono::milliseconds(1);
    // `skew` is added to the system's clock.
    void realign(base::Duration skew = {});

private:
    base::Duration offset_;
    std::int64_t base_ns_ = 0;  // Wall minus monotonic.
};

}  // namespace grapevine::io
