#include "node/top_up.hpp"

#include <gtest/gtest.h>

#include "base/slowness.hpp"

namespace grapevine::node {
namespace {

using namespace std::chrono_literals;

struct TopUpTest : ::testing::Test {
    static base::TimePoint at(base::Duration since) { return base::TimePoint(since); }
    base::Rng rng{1};
    TopUp top_up{20s, rng};
};

TEST_F(TopUpTest, AsksWhileShortOfNeighboursAndEverMoreRarely) {  // Rule 1.
    EXPECT_FALSE(top_up.next_deadline());
    top_up.set_neighbors(1, at(0s));
    EXPECT_FALSE(top_up.take_turn(at(49ms)));
    EXPECT_EQ(top_up.take_turn(at(50ms)), 0U);
    top_up.on_asked();
    EXPECT_EQ(top_up.take_turn(at(550ms)), 1U);
    EXPECT_EQ(top_up.next_deadline(), at(1550ms));
    top_up.set_neighbors(kNeighborsWanted, at(1s));
    EXPECT_FALSE(top_up.next_deadline());
    top_up.set_neighbors(kNeighborsWanted - 1, at(5s));
    EXPECT_EQ(top_up.next_deadline(), at(5s) + kTopUpAfterLoss);
}

TEST_F(TopUpTest, WaitsForAMassJoinButNotForEver) {  // Rule 2.
    top_up.set_neighbors(1, at(0s));
    base::Duration now = 0s;
    for (; now < 60s && !top_up.take_turn(at(now)); now += 10ms)
        top_up.on_member_added(500, at(now));
    EXPECT_EQ(now, 20s);
}

TEST_F(TopUpTest, DoesNotWaitForOrdinaryJoins) {
    top_up.set_neighbors(1, at(0s));
    top_up.on_member_added(1000, at(40ms));
    EXPECT_TRUE(top_up.take_turn(at(200ms)));
}

TEST_F(TopUpTest, OnlyOverloadPutsItOffBeyondItsPatience) {  // Rule 3.
    top_up.set_neighbors(1, at(0s));
    top_up.on_slowness(1s, at(1s));
    EXPECT_FALSE(top_up.take_turn(at(1s)));
    top_up.on_slowness(base::Slowness::kMax, at(30s));
    EXPECT_FALSE(top_up.take_turn(at(30s)));
    top_up.on_slowness(1s, at(40s));
    EXPECT_TRUE(top_up.take_turn(at(40s)));
}

TEST_F(TopUpTest, ANewcomerThatIsAskedGoesOnThoughItIsOverloaded) {  // Rule 4.
    top_up.set_neighbors(1, at(0s));
    top_up.on_slowness(base::Slowness::kMax, at(30s));
    top_up.set_neighbors(2, at(31s));
    top_up.on_member_gained(1000, at(31s));
    EXPECT_FALSE(top_up.take_turn(at(31300ms)));
    top_up.on_slowness(base::Slowness::kMax, at(32100ms));
    EXPECT_TRUE(top_up.take_turn(at(32100ms)));
    top_up.on_slowness(base::Slowness::kMax, at(40s));
    EXPECT_FALSE(top_up.take_turn(at(40s)));
}

TEST_F(TopUpTest, AGainDoesNotEndTheWaitForAMassJoin) {
    top_up.set_neighbors(1, at(0s));
    for (int joins = 0; joins < 100; ++joins)
        top_up.on_member_added(500, at(0s));
    top_up.set_neighbors(2, at(0s));
    top_up.on_member_gained(500, at(0s));
    EXPECT_FALSE(top_up.take_turn(at(1900ms)));
}

}  // namespace
}  // namespace grapevine::node
