#include "platform/loop/loop_lag.hpp"

#include <gtest/gtest.h>

namespace grapevine::io {
namespace {

using namespace std::chrono_literals;

constexpr base::TimePoint kLagStart{1h};

base::Duration used{};
base::Duration processor_time() {
    return used;
}

TEST(LoopLag, ASlowTurnIsTheProgramsOwn) {
    LoopLag lag(processor_time);
    lag.start(kLagStart);
    lag.begin_turn(kLagStart, std::nullopt);
    used += 650ms;
    lag.end_turn(kLagStart + 700ms);
    EXPECT_EQ(lag.slow_turns().seen, 1U);
    EXPECT_EQ(lag.slow_turns().longest, 700ms);
    ASSERT_TRUE(lag.slow_turns().harmful);
    EXPECT_EQ(lag.slow_turns().harmful->length, 700ms);
    EXPECT_EQ(lag.slow_turns().harmful->processor, 650ms);
    EXPECT_EQ(lag.pauses().seen, 0U);
}

TEST(LoopLag, AProcessThatWasStoppedHadAPause) {
    LoopLag lag(processor_time);
    lag.start(kLagStart);
    EXPECT_TRUE(lag.begin_turn(kLagStart + 4s, kLagStart + 1s));
    lag.end_turn(kLagStart + 4s);
    EXPECT_EQ(lag.slow_turns().seen, 0U);
    ASSERT_TRUE(lag.pauses().harmful);
    EXPECT_EQ(lag.pauses().harmful->length, 3s);
    EXPECT_EQ(lag.pauses().harmful->processor, 0s);
}

// What was due during a slow turn is late through that turn, and no pause besides.
TEST(LoopLag, LatenessIsCountedOnce) {
    LoopLag lag(processor_time);
    lag.start(kLagStart);
    lag.begin_turn(kLagStart, std::nullopt);
    lag.end_turn(kLagStart + 2s);
    EXPECT_FALSE(lag.begin_turn(kLagStart + 2s, kLagStart + 1s));
    EXPECT_EQ(lag.slow_turns().seen, 1U);
    EXPECT_EQ(lag.pauses().seen, 0U);
}

TEST(LoopLag, ALoopThatWaitsForNothingIsNotLate) {
    LoopLag lag(processor_time);
    lag.start(kLagStart);
    EXPECT_FALSE(lag.begin_turn(kLagStart + 1h, std::nullopt));
    EXPECT_FALSE(lag.begin_turn(kLagStart + 2h, kLagStart + 2h - 5ms));
    EXPECT_EQ(lag.pauses().seen, 0U);
    EXPECT_EQ(lag.slow_turns().seen, 0U);
}

}  // namespace
}  // namespace grapevine::io
