#include "tools/sim/eclipse.hpp"

#include <gtest/gtest.h>

namespace grapevine::sim {
namespace {

EclipseFigures after_two_minutes(std::size_t networks) {
    EclipseOptions options;
    options.honest = options.hostile = 100;
    options.networks = networks;
    options.looks = {std::chrono::minutes(2)};
    return run_eclipse(options).front();
}

TEST(EclipseAttack, HalfOfAllKeysInOneNetworkCutNobodyOff) {
    const EclipseFigures figures = after_two_minutes(1);
    EXPECT_EQ(figures.reached, 1.0);
    EXPECT_GT(figures.hostile_places, 0.2);
}

TEST(EclipseAttack, HalfOfAllKeysInANetworkEachCutFewOff) {
    const EclipseFigures figures = after_two_minutes(100);
    EXPECT_GT(figures.reached, 0.9);
    EXPECT_GT(figures.hostile_places, 0.3);
}

}  // namespace
}  // namespace grapevine::sim
