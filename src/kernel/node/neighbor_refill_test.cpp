#include "kernel/node/neighbor_refill.hpp"

#include <gtest/gtest.h>

namespace grapevine::node {
namespace {

using namespace std::chrono_literals;

class NeighborRefillTest : public testing::Test {
protected:
    [[nodiscard]] base::Duration wait() const { return *refill_.next_deadline() - now_; }

    base::TimePoint now_{1h};
    base::Rng rng_{1};
    NeighborRefill refill_{rng_};
};

TEST_F(NeighborRefillTest, AsksWhileItHasTooFewNeighboursAndKnowsAMember) {
    refill_.restart(0, 1, now_);
    EXPECT_FALSE(refill_.next_deadline());
    refill_.restart(0, 2, now_);
    EXPECT_TRUE(refill_.next_deadline());
    refill_.restart(1, 20, now_);
    EXPECT_FALSE(refill_.take_turn(now_));
    EXPECT_EQ(refill_.take_turn(now_ + 300ms), 0U);
    refill_.restart(kNeighborsWanted, 20, now_ + 300ms);
    EXPECT_FALSE(refill_.next_deadline());
}

TEST_F(NeighborRefillTest, BacksOffUntilSomethingChanges) {
    refill_.restart(1, 20, now_);
    for (std::uint32_t attempt = 0; attempt < 20; ++attempt) {
        now_ += wait();
        EXPECT_EQ(refill_.take_turn(now_), attempt);
    }
    EXPECT_GE(wait(), kRefillWaitMax / 2);
    EXPECT_LE(wait(), kRefillWaitMax * 3 / 2);
    refill_.restart(1, 21, now_);
    EXPECT_LT(wait(), 1s);
}

TEST_F(NeighborRefillTest, AStreamOfJoinsDoesNotPutItOff) {
    refill_.restart(1, 20, now_);
    const auto due = refill_.next_deadline();
    refill_.restart(1, 21, now_ + 50ms);
    EXPECT_EQ(refill_.next_deadline(), due);
}

TEST_F(NeighborRefillTest, AsksNobodyWhileOverloaded) {
    refill_.restart(1, 20, now_);
    now_ += wait();
    EXPECT_FALSE(refill_.take_turn({now_, 2}));
    now_ += wait();
    EXPECT_EQ(refill_.take_turn(now_), 0U);
}

TEST_F(NeighborRefillTest, WaitsLongerInALargeMeshAndUnderLoad) {
    refill_.restart(1, 1000, {now_, 8});
    EXPECT_GE(wait(), 8 * kRefillFirstWaitMax / 2);
}

}  // namespace
}  // namespace grapevine::node
