#include "net/quic/flow_control.hpp"

#include <gtest/gtest.h>

namespace grapevine::quic {
namespace {

using namespace std::chrono_literals;

// A whole window comes in each round trip, and is read after `delay`.
std::uint64_t window_after(int trips, base::Duration delay, std::uint64_t bytes_per_trip_max) {
    ReceiveWindow window(kFirstStreamWindow);
    base::TimePoint now{1s};
    for (int trip = 0; trip < trips; ++trip, now += 100ms + delay) {
        const std::uint64_t bytes = std::min(window.wanted(), bytes_per_trip_max);
        window.on_received(bytes, now, [] { return base::Duration(100ms); });
        window.on_consumed(bytes, now + delay);
    }
    return window.wanted();
}

TEST(ReceiveWindow, GrowsToAMultipleOfWhatThePathCarries) {
    EXPECT_EQ(window_after(3, 0ms, 1'000'000), 4'000'000U);
    EXPECT_EQ(window_after(30, 0ms, 1'000'000), 4'000'000U);
    EXPECT_EQ(window_after(30, 0ms, 1000), kFirstStreamWindow);
}

TEST(ReceiveWindow, DoesNotGrowForASlowReader) {
    EXPECT_EQ(window_after(30, 1s, 1'000'000), kFirstStreamWindow);
}

TEST(ReceiveWindow, GrantsCreditInQuartersAndNeverTakesItBack) {
    ReceiveWindow window(1000);
    window.on_received(1000, {}, [] { return base::Duration(1s); });
    window.on_consumed(249, {});
    EXPECT_EQ(window.grant(1000), 0U);
    window.on_consumed(1, {});
    EXPECT_EQ(window.grant(1000), 250U);
    EXPECT_EQ(window.grant(100), 0U);
    window.on_consumed(750, {});
    EXPECT_EQ(window.grant(3000), 2750U);
}

TEST(StreamBudget, SharesShrinkAsItFills) {
    std::uint64_t used = 0;
    StreamBudget budget(64U << 20U, used);
    EXPECT_EQ(budget.share(), 2U << 20U);
    budget.change(0, 32U << 20U);
    EXPECT_EQ(budget.share(), 1U << 20U);
    budget.change(32U << 20U, 65U << 20U);
    EXPECT_EQ(budget.share(), kStreamShareMin);
}

}  // namespace
}  // namespace grapevine::quic
