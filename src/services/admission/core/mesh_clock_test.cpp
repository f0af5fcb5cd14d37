#include "services/admission/core/mesh_clock.hpp"

#include <gtest/gtest.h>

#include "services/admission/core/admission_testing.hpp"

namespace grapevine::admission {
namespace {

using namespace std::chrono_literals;

class MeshClockTest : public ::testing::Test {
protected:
    MeshClockTest() { clock.start(testing::wall(1000h), testing::at(0s)); }
    // An hour after the start, the system clock says `system`.
    static MeshClock::Reading says(base::Duration system) { return {testing::wall(system), testing::at(1h)}; }
    void hear(std::uint8_t witness, base::Duration theirs) {
        clock.hear(testing::id(witness), testing::wall(theirs), testing::at(1h));
    }
    MeshClock clock;
};

TEST_F(MeshClockTest, FollowsASystemClockThatAgreesWithTheRunningTime) {
    EXPECT_EQ(clock.estimate(says(1001h + 9min)).unix_ms, testing::wall(1001h + 9min).unix_ms);
}

TEST_F(MeshClockTest, AJumpCountsOnlyWhenMembersConfirmIt) {
    clock.update(says(9000h));
    EXPECT_EQ(clock.earliest(says(9000h)).unix_ms, testing::wall(1001h).unix_ms);
    hear(1, 1001h);
    EXPECT_FALSE(clock.is_trusted(says(9000h)));
    EXPECT_EQ(clock.dissent(says(9000h)).size(), 1U);
    hear(2, 9000h);
    EXPECT_EQ(clock.earliest(says(9000h)).unix_ms, testing::wall(9000h).unix_ms);
    EXPECT_TRUE(clock.dissent(says(9000h)).empty());
    hear(3, 1001h);
    EXPECT_FALSE(clock.is_trusted(says(9000h))) << "two against one";
}

TEST_F(MeshClockTest, AfterALongSleepItMovesAsFarAsItsClockAndMostMembersSay) {
    hear(1, 1998h);
    hear(2, 2002h);
    hear(3, 0h);
    clock.update(says(2000h));
    EXPECT_EQ(clock.estimate(says(2000h)).unix_ms, testing::wall(1998h).unix_ms);
}

TEST_F(MeshClockTest, ALeafConfirmsOnlyALaterTimeAndOnlyWithoutWitnesses) {
    const auto is_confirmed = [&](base::Duration own, base::Duration theirs) {
        clock.hear_leaf(testing::wall(theirs), says(own));
        return clock.is_trusted(says(own));
    };
    EXPECT_FALSE(is_confirmed(0h, 0h));
    EXPECT_FALSE(is_confirmed(2000h, 3000h));
    EXPECT_TRUE(is_confirmed(2000h, 2000h));
    hear(1, 2000h);
    EXPECT_FALSE(is_confirmed(9000h, 9000h));
}

TEST_F(MeshClockTest, MembersCannotSetTheTime) {
    for (std::uint8_t liar = 1; liar < 100; ++liar)
        clock.hear(testing::id(liar), {UINT64_MAX}, testing::at(1h));
    EXPECT_EQ(clock.witnesses(), MeshClock::kWitnessesMax);
    for (const base::Duration own : {base::Duration(1001h), base::Duration(0h)}) {
        clock.update(says(own));
        EXPECT_EQ(clock.estimate(says(own)).unix_ms, testing::wall(1001h).unix_ms);
    }
}

TEST_F(MeshClockTest, WithAClockBehindItSignsByTheRunningTimeAndExpiresNothing) {
    EXPECT_EQ(clock.estimate(says(0h)).unix_ms, testing::wall(1001h).unix_ms);
    EXPECT_EQ(clock.earliest(says(0h)).unix_ms, testing::wall(0h).unix_ms);
}

}  // namespace
}  // namespace grapevine::admission
