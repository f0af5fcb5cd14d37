#include "tools/sim/cpu.hpp"

#include <gtest/gtest.h>

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;

TEST(Core, WorkWaitsForEarlierWork) {
    const base::TimePoint start{1h};
    Core core({}, start);
    core.spend(250ms, start);
    EXPECT_EQ(core.free_at(start), start + 250ms);
    EXPECT_EQ(core.free_at(start + 1s), start + 1s);
}

TEST(Core, WithATenthOfTheTimeWorkTakesTenTimesAsLong) {
    const base::TimePoint start{1h};
    Core core({10ms, 100ms}, start);
    EXPECT_EQ(core.free_at(start + 10ms), start + 100ms);
    core.spend(35ms, start + 5ms);
    EXPECT_EQ(core.free_at(start), start + 400ms);
}

}  // namespace
}  // namespace grapevine::sim
