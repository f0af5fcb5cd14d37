#include <gtest/gtest.h>

#include "net/quic/traversal.hpp"

namespace grapevine::quic {
namespace {

using namespace std::chrono_literals;

constexpr base::TimePoint kBegin{base::Duration(100s)};

ExtensionNews told(std::uint64_t sequence, std::string_view address) {
    ExtensionNews news;
    news.added.push_back({sequence, *base::SocketAddr::parse(address)});
    return news;
}

TEST(Traversal, TellsOurAddressesAndKnocksARoundTripLater) {
    Traversal traversal;
    EXPECT_FALSE(traversal.next_deadline());
    EXPECT_EQ(traversal.learn(told(0, "203.0.113.1:4000"), kBegin), 0U);
    ASSERT_TRUE(traversal.may_reach_out(kBegin));
    EXPECT_EQ(traversal.next_round(), 1U);
    traversal.wait(kBegin);
    EXPECT_EQ(traversal.next_deadline(), kBegin + Traversal::kPause);
    traversal.begin_round(40ms, kBegin);
    EXPECT_FALSE(traversal.may_reach_out(kBegin));
    EXPECT_EQ(traversal.next_deadline(), kBegin + 60ms);
    ASSERT_TRUE(traversal.may_knock(kBegin + 60ms));
    traversal.knocked();
    EXPECT_EQ(traversal.next_deadline(), kBegin + 60ms + 1s);
}

TEST(Traversal, GivesUpAfterSomeRoundsUntilAnAddressChanges) {
    Traversal traversal;
    traversal.learn(told(0, "203.0.113.1:4000"), kBegin);
    base::TimePoint now = kBegin;
    int rounds = 0;
    for (; traversal.next_deadline() && rounds < 100; now = *traversal.next_deadline()) {
        if (traversal.may_reach_out(now)) {
            traversal.begin_round(40ms, now);
            ++rounds;
        }
        if (traversal.may_knock(now)) traversal.knocked();
        if (!traversal.next_deadline()) break;
    }
    EXPECT_EQ(rounds, Traversal::kRoundsMax);
    traversal.learn(told(0, "203.0.113.1:4000"), now);
    EXPECT_FALSE(traversal.next_deadline());
    traversal.learn(told(0, "203.0.113.9:4000"), now);
    EXPECT_TRUE(traversal.may_reach_out(now + Traversal::kGap));
    EXPECT_EQ(traversal.next_round(), 5U);
}

TEST(Traversal, BeginsAnewSomeTimeAfterADirectPathWasLost) {
    Traversal traversal;
    traversal.learn(told(0, "203.0.113.1:4000"), kBegin);
    traversal.stop();
    EXPECT_FALSE(traversal.next_deadline());
    traversal.resume(kBegin + 60s);
    EXPECT_EQ(traversal.next_deadline(), kBegin + 60s + Traversal::kReturn);
    traversal.resume(kBegin + 61s);
    EXPECT_EQ(traversal.next_deadline(), kBegin + 60s + Traversal::kReturn);
}

TEST(Traversal, APeerThatTakesNoSuchFramesIsLeftAlone) {
    Traversal traversal;
    traversal.learn(told(0, "203.0.113.1:4000"), kBegin);
    traversal.give_up();
    EXPECT_FALSE(traversal.next_deadline());
    traversal.learn(told(1, "203.0.113.2:4000"), kBegin + 1s);
    traversal.stop();
    traversal.resume(kBegin + 60s);
    EXPECT_FALSE(traversal.next_deadline());
}

TEST(Traversal, AnAddressOfManyIsPassedOver) {
    Traversal traversal;
    traversal.learn(told(0, "224.0.0.1:4000"), kBegin);
    traversal.learn(told(1, "[ff02::1]:4000"), kBegin);
    EXPECT_FALSE(traversal.next_deadline());
}

TEST(Traversal, APeerThatTellsOtherAddressesAllTheTimeGetsFewRounds) {
    Traversal traversal;
    int rounds = 0;
    for (int i = 0; i < 60'000; ++i) {  // A minute, an address each millisecond.
        const base::TimePoint now = kBegin + i * 1ms;
        traversal.learn(told(0, "203.0.113.1:" + std::to_string(4000 + i % 1000)), now);
        if (!traversal.may_reach_out(now)) continue;
        traversal.begin_round(40ms, now);
        ++rounds;
    }
    EXPECT_GE(rounds, 16);
    EXPECT_LE(rounds, 29);
}

TEST(Traversal, FollowsOnlyToAnIpAddressThatWasTold) {
    Traversal traversal;
    traversal.learn(told(7, "203.0.113.1:4000"), kBegin);
    EXPECT_TRUE(traversal.is_told(*base::SocketAddr::parse("203.0.113.1:61234")));
    EXPECT_FALSE(traversal.is_told(*base::SocketAddr::parse("203.0.113.2:4000")));
    ExtensionNews gone;
    gone.removed.push_back(7);
    traversal.learn(gone, kBegin);
    EXPECT_FALSE(traversal.is_told(*base::SocketAddr::parse("203.0.113.1:4000")));
}

TEST(Traversal, KeepsALimitedNumberOfAddresses) {
    Traversal traversal;
    std::size_t refused = 0;
    for (std::uint64_t i = 0; i < 40; ++i)
        refused += traversal.learn(told(i, "203.0.113.1:" + std::to_string(4000 + i)), kBegin);
    EXPECT_EQ(refused, 8U);
    EXPECT_EQ(traversal.addresses().size(), kPeerAddressesMax);
    EXPECT_EQ(traversal.learn(told(99, "0.0.0.0:1"), kBegin) + traversal.learn(told(99, "203.0.113.1:0"), kBegin), 0U);
}

}  // namespace
}  // namespace grapevine::quic
