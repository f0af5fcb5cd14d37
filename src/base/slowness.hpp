#pragma once

// How much longer than usual a message takes through the mesh, judged by how late this node's timers run. Where CPU
// time is short here, it may be so at each node on the way. Whoever waits for an answer adds this to its timeout, so
// that waiting in vain does not make more work. All values are our own choice.

#include <algorithm>

#include "base/time.hpp"

namespace grapevine::base {

class Slowness {
public:
    static constexpr int kHops = 20;                                     // About the depth of a broadcast tree.
    static constexpr Duration kLagUsual = std::chrono::milliseconds(3);  // Timers have some slack.
    static constexpr Duration kMax = std::chrono::seconds(3);
    static constexpr Duration kKept = std::chrono::seconds(1);  // And half of the slowness itself.

    void on_timer(Duration lag, TimePoint now) {
        const Duration slowness = std::clamp(kHops * (lag - kLagUsual), Duration{}, kMax);
        if (slowness < at(now)) return;
        worst_ = slowness;
        until_ = now + kKept + slowness / 2;
    }
    [[nodiscard]] Duration at(TimePoint now) const { return now < until_ ? worst_ : Duration{}; }

private:
    Duration worst_{};
    TimePoint until_ = TimePoint::min();
};

}  // namespace grapevine::base
