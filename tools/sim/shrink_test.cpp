#include "tools/sim/shrink.hpp"

#include <algorithm>
#include <numeric>

#include <gtest/gtest.h>

namespace grapevine::sim {
namespace {

using Steps = std::vector<std::size_t>;

Steps up_to(std::size_t count) {
    Steps steps(count);
    std::iota(steps.begin(), steps.end(), 1U);
    return steps;
}

bool has(const Steps& steps, std::size_t step) {
    return std::find(steps.begin(), steps.end(), step) != steps.end();
}

TEST(Shrink, WhatIsNeededStays) {
    const auto fails = [](const Steps& steps) { return has(steps, 3) && has(steps, 19) && has(steps, 44); };
    EXPECT_EQ(shrink(up_to(60), 1000, fails), (Steps{3, 19, 44}));
}

TEST(Shrink, WhatFailsAnywayNeedsNothing) {
    EXPECT_TRUE(shrink(up_to(60), 1000, [](const Steps&) { return true; }).empty());
}

TEST(Shrink, AStepThatOnlyHidesAnotherGoesToo) {
    // 7 is needed while 9 is there.
    const auto fails = [](const Steps& steps) { return has(steps, 2) && (has(steps, 7) || !has(steps, 9)); };
    EXPECT_EQ(shrink(up_to(12), 1000, fails), (Steps{2}));
}

TEST(Shrink, ItStopsAtItsLimit) {
    std::size_t tries = 0;
    const Steps left = shrink(up_to(60), 5, [&](const Steps& steps) {
        ++tries;
        return has(steps, 1);
    });
    EXPECT_EQ(tries, 5U);
    EXPECT_TRUE(has(left, 1));
}

}  // namespace
}  // namespace grapevine::sim
