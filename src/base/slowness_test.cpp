#include "base/slowness.hpp"

#include <gtest/gtest.h>

namespace grapevine::base {
namespace {

TEST(Slowness, FollowsTheWorstLagForAWhile) {
    using namespace std::chrono_literals;
    Slowness slowness;
    slowness.on_timer(2ms, TimePoint(0s));
    EXPECT_EQ(slowness.at(TimePoint(0s)), 0s);
    slowness.on_timer(53ms, TimePoint(1s));
    slowness.on_timer(4ms, TimePoint(2s));
    EXPECT_EQ(slowness.at(TimePoint(2499ms)), 1s);
    EXPECT_EQ(slowness.at(TimePoint(2500ms)), 0s);
    slowness.on_timer(8h, TimePoint(9h));
    EXPECT_EQ(slowness.at(TimePoint(9h)), Slowness::kMax);
}

}  // namespace
}  // namespace grapevine::base
