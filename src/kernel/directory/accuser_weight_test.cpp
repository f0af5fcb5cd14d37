// What false accusations can do.

#include <gtest/gtest.h>

#include "kernel/directory/directory_testing.hpp"

namespace grapevine::directory::testing {
namespace {

// Member 1 names 2 as its neighbour. 3 to 40 are members that it does not name.
class AccuserWeight : public ::testing::Test {
protected:
    AccuserWeight() {
        node_.start();
        for (std::uint32_t n = 2; n <= 40; ++n)
            node_.hear(signed_digest(n, 1), at(0s));
        speak(10, 0s);
    }
    void speak(std::uint64_t sequence, base::Duration when) {
        wire::Digest own = digest(sequence);
        own.neighbors = {id(2)};
        node_.hear(wire::sign(key(1), own).envelope, at(when));
    }
    static Bytes confirmed(std::uint32_t by, std::uint64_t sequence) {
        return signed_accusation(by, id(1), sequence, wire::AccusationPhase::confirmed);
    }
    bool is_dead_at(base::Duration when) {
        node_.run_until(at(when));
        return node_.directory.find(id(1)) == nullptr;
    }
    [[nodiscard]] bool is_suspected() const { return node_.directory.is_suspected(id(1)); }
    Node node_;
};

TEST_F(AccuserWeight, LaterAccusationsDoNotGetAheadOfTheRefutation) {
    node_.hear(confirmed(2, 10), at(1s));
    node_.hear(confirmed(2, 500), at(1s));
    speak(11, 1100ms);
    EXPECT_FALSE(is_suspected());
}

TEST_F(AccuserWeight, OthersThanNeighborsNeedTheLongestTimeout) {
    for (std::uint32_t n = 3; n < 10; ++n)
        node_.hear(confirmed(n, 10), at(1s));
    EXPECT_FALSE(is_dead_at(3400ms));
    EXPECT_TRUE(is_dead_at(3500ms));
}

TEST_F(AccuserWeight, AnyNewerDigestRefutesThemAndThenTheyAreNotHeardForAWhile) {
    node_.hear(confirmed(3, 5000), at(1s));
    speak(12, 1100ms);
    node_.hear(confirmed(4, 12), at(2s));
    EXPECT_FALSE(is_suspected());
    EXPECT_EQ(node_.refused(Refusal::no_standing), 1U);
    node_.hear(confirmed(5, 12), at(7s));
    EXPECT_TRUE(is_suspected());
}

TEST_F(AccuserWeight, ARestartGivesNoGrace) {
    node_.hear(confirmed(2, 10), at(1s));
    wire::Digest again = digest(5000);
    again.started_unix_ms += 5000;
    again.neighbors = {id(2)};
    node_.hear(wire::sign(key(1), again).envelope, at(1100ms));
    ASSERT_FALSE(is_suspected());
    node_.hear(confirmed(3, 5000), at(2s));
    EXPECT_TRUE(is_dead_at(4500ms));
}

TEST_F(AccuserWeight, ANeighborThatWasRefutedNeedsTheLongestTimeout) {
    node_.hear(confirmed(2, 10), at(1s));
    speak(11, 1100ms);
    node_.hear(confirmed(2, 11), at(2s));
    EXPECT_FALSE(is_dead_at(4400ms));
    EXPECT_TRUE(is_dead_at(4500ms));
}

TEST_F(AccuserWeight, GossipPassesOnFewAccusationsOfOthersAndNoForgedOne) {
    std::size_t passed = 0;
    for (std::uint32_t n = 3; n <= 40; ++n) {
        if (node_.directory.validate(confirmed(n, 10), at(1s)) != ValidationResult::good) continue;
        ++passed;
        node_.hear(confirmed(n, 10), at(1s));
    }
    EXPECT_EQ(passed, kUnverifiedAccusationsMax);
    EXPECT_EQ(node_.directory.validate(confirmed(2, 10), at(1s)), ValidationResult::good);
    EXPECT_EQ(node_.directory.validate(confirmed(2, 9), at(1s)), ValidationResult::doubtful);
    Bytes forged = confirmed(2, 10);
    forged.back() ^= 1U;
    EXPECT_EQ(node_.directory.validate(forged, at(1s)), ValidationResult::junk);
    EXPECT_TRUE(node_.directory.may_refute(signed_digest(1, 11)));
    EXPECT_FALSE(node_.directory.may_refute(signed_digest(1, 10)));
}

TEST_F(AccuserWeight, NobodyCanMakeOneNodeDeafToItsAccusations) {
    for (int copy = 0; copy < 200; ++copy)
        node_.hear(confirmed(3, 10), at(1s), Source::sync);
    EXPECT_EQ(node_.directory.validate(confirmed(3, 11), at(1s)), ValidationResult::good);
    for (int copy = 0; copy < 200; ++copy)
        node_.hear(signed_accusation(4, id(5), 1), at(1s));
    node_.hear(signed_accusation(4, id(0), node_.directory.sequence().value), at(1s));
    EXPECT_EQ(node_.said().size(), 1U) << "it refutes, also if the accuser is beyond its limit";
}

}  // namespace
}  // namespace grapevine::directory::testing
