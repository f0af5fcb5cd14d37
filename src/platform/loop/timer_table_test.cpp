#include "platform/loop/timer_table.hpp"

#include <string>

#include <gtest/gtest.h>

namespace grapevine::io {
namespace {

using namespace std::chrono_literals;

constexpr base::TimePoint kStart{};

class Timers {
public:
    void add(char name, base::Duration when, base::Duration slack) {
        table.add(++last, kStart + when, slack, [this, name] { ran += name; }, {ledger, telemetry::Kind::timer});
    }
    std::string run(base::Duration now) {
        ran.clear();
        const std::uint64_t newest = last;
        while (const auto work = table.take_due(kStart + now, newest))
            (*work)();
        return ran;
    }
    telemetry::Ledger ledger;
    TimerTable table;
    std::uint64_t last = 0;
    std::string ran;
};

TEST(TimerTable, RunsInOrderAndNeverEarly) {
    Timers timers;
    timers.add('b', 20ms, 0ms);
    timers.add('a', 10ms, 0ms);
    EXPECT_EQ(timers.table.next(), kStart + 10ms);
    EXPECT_EQ(timers.run(9ms), "");
    EXPECT_EQ(timers.run(20ms), "ab");
    EXPECT_FALSE(timers.table.next());
}

// The wake-up at 1.5 s is somebody else's. Without this a patient timer waits for its latest time, and costs its own.
TEST(TimerTable, APatientTimerRunsOnAWakeUpOfOthers) {
    Timers timers;
    timers.add('p', 1s, 5s);
    timers.add('x', 1500ms, 0ms);
    timers.add('y', 2s, 0ms);
    EXPECT_EQ(timers.run(900ms), "");
    EXPECT_EQ(timers.run(1500ms), "xp");
    EXPECT_EQ(timers.table.next(), kStart + 2s);
}

TEST(TimerTable, APatientTimerRunsByItsLatestTimeAllTheSame) {
    Timers timers;
    timers.add('p', 1s, 5s);
    EXPECT_EQ(timers.table.next(), kStart + 6s);
    EXPECT_EQ(timers.run(6s), "p");
}

TEST(TimerTable, WhatIsCancelledIsGoneFromBothOrders) {
    Timers timers;
    timers.add('p', 1s, 5s);
    timers.add('x', 1s, 0ms);
    EXPECT_TRUE(timers.table.cancel(1));
    EXPECT_TRUE(timers.table.cancel(2));
    EXPECT_FALSE(timers.table.cancel(2));
    EXPECT_EQ(timers.run(10s), "");
    EXPECT_EQ(timers.ledger[telemetry::Kind::timer].alive(), 0U);
}

}  // namespace
}  // namespace grapevine::io
