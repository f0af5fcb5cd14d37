#include "kernel/node/local_health.hpp"

#include <gtest/gtest.h>

namespace grapevine::node {
namespace {

using namespace std::chrono_literals;

constexpr base::TimePoint kStart{1h};

TEST(LocalHealth, RisesWithTheLagAndFallsByOneEachSecond) {
    LocalHealth health;
    health.on_timer_lag(49ms, kStart);
    EXPECT_EQ(health.at(kStart).multiplier, 1);
    health.on_timer_lag(100ms, kStart);
    EXPECT_EQ(health.at(kStart).multiplier, 3);
    EXPECT_EQ(health.at(kStart + 1s).multiplier, 2);
    EXPECT_EQ(health.at(kStart + 2s).multiplier, 1);
    EXPECT_FALSE(health.overload(kStart));
}

TEST(LocalHealth, RisesWithAQueueAtTheRelayWhichIsNoOverloadOfThisNode) {
    LocalHealth health;
    health.on_relay_queueing(kQueueingPerStep - 1ms, kStart);
    EXPECT_EQ(health.at(kStart).multiplier, 1);
    health.on_relay_queueing(4 * kQueueingPerStep, kStart);
    EXPECT_EQ(health.at(kStart).multiplier, 5);
    EXPECT_FALSE(health.overload(kStart));
}

TEST(LocalHealth, HasAMaximum) {
    LocalHealth health;
    health.on_timer_lag(1h, kStart);
    EXPECT_EQ(health.at(kStart).multiplier, kMultiplierMax);
    EXPECT_EQ(health.overload(kStart + 6s), 1h);
    EXPECT_FALSE(health.overload(kStart + 7s));
}

TEST(LocalHealth, IsolationIsNotReportedAsOverload) {
    LocalHealth health;
    health.on_isolated(kStart);
    EXPECT_EQ(health.at(kStart).multiplier, kMultiplierMax);
    EXPECT_FALSE(health.overload(kStart));
}

}  // namespace
}  // namespace grapevine::node
