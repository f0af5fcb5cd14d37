#include "tools/sim/middleboxes.hpp"

#include <gtest/gtest.h>

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;

constexpr base::TimePoint kNow{};

// Machine 0 is in the public network.
class MiddleboxesTest : public ::testing::Test {
protected:
    static base::SocketAddr addr(std::size_t node) {
        return base::SocketAddr::v4(10, 0, 0, static_cast<std::uint8_t>(node), 4433);
    }
    static std::optional<std::size_t> machine_at(const base::SocketAddr& addr_) {
        for (std::size_t node = 0; node < 8; ++node)
            if (addr(node) == addr_) return node;
        return std::nullopt;
    }
    std::optional<Middleboxes::Departure> send(std::size_t from, const base::SocketAddr& to) {
        return boxes_.depart(from, addr(from), to, kNow);
    }
    // As whom machine 0 sees a node.
    base::SocketAddr seen(std::size_t node) { return send(node, addr(0))->from; }
    // Who gets what a node sends; absent: nobody.
    std::optional<std::size_t> receiver(std::size_t from, const base::SocketAddr& to) {
        const auto hop = send(from, to);
        if (!hop || !hop->nat) return hop ? std::optional(hop->to) : std::nullopt;
        const auto arrival = boxes_.arrive(*hop->nat, to, hop->from, kNow);
        return arrival ? std::optional(arrival->node) : std::nullopt;
    }

    Middleboxes boxes_{1, machine_at};
};

TEST_F(MiddleboxesTest, WhereThereIsNothingEveryAddressLeadsToItsMachine) {
    EXPECT_EQ(seen(1), addr(1));
    EXPECT_EQ(receiver(1, addr(2)), 2U);
    EXPECT_EQ(receiver(1, addr(9)), std::nullopt);
}

TEST_F(MiddleboxesTest, ANatLetsInOnlyWhoWasSpokenTo) {
    boxes_.put_behind(1, boxes_.add_nat(paths::kPortRestricted));
    EXPECT_EQ(receiver(0, addr(1)), std::nullopt) << "nobody outside reaches an inner address";
    const auto outer = seen(1);
    EXPECT_NE(outer, addr(1));
    EXPECT_EQ(receiver(0, outer), 1U);
    EXPECT_EQ(receiver(2, outer), std::nullopt);
    EXPECT_EQ(receiver(1, addr(2)), 2U);
    EXPECT_EQ(receiver(2, outer), 1U);
}

TEST_F(MiddleboxesTest, WhetherItIsLetInIsDecidedAtTheArrival) {
    boxes_.put_behind(1, boxes_.add_nat(paths::kPortRestricted));
    const auto outer = seen(1);
    const auto early = send(2, outer);
    ASSERT_TRUE(early && early->nat);
    EXPECT_EQ(early->to, 1U);
    (void)send(1, addr(2));
    EXPECT_TRUE(boxes_.arrive(*early->nat, outer, early->from, kNow));
}

TEST_F(MiddleboxesTest, MachinesBehindOneNatReachEachOtherWithinAndNotByItsOuterAddress) {
    const std::size_t nat = boxes_.add_nat(paths::kFullCone);
    boxes_.put_behind(1, nat);
    boxes_.put_behind(2, nat);
    EXPECT_EQ(receiver(1, addr(2)), 2U);
    EXPECT_EQ(send(1, addr(2))->from, addr(1));
    const auto outer = seen(2);
    EXPECT_EQ(receiver(0, outer), 2U);
    EXPECT_EQ(receiver(1, outer), std::nullopt);
}

TEST_F(MiddleboxesTest, ACarriersNatIsPassedAsWell) {
    const std::size_t carrier = boxes_.add_nat(paths::kFullCone);
    boxes_.put_behind(1, boxes_.add_nat(paths::kFullCone, carrier));
    boxes_.put_behind(2, boxes_.add_nat(paths::kFullCone, carrier));
    const auto outer = seen(1);
    EXPECT_TRUE(outer.text().starts_with("81.7.")) << outer.text();
    EXPECT_EQ(receiver(0, outer), 1U);
    EXPECT_EQ(receiver(0, seen(2)), 2U);
    EXPECT_EQ(receiver(2, outer), std::nullopt) << "two customers of a carrier do not reach each other by it";
}

TEST_F(MiddleboxesTest, ARouterThatStartsAgainKnowsNobodyAndMayBeElsewhere) {
    const std::size_t nat = boxes_.add_nat(paths::kFullCone);
    boxes_.put_behind(1, nat);
    const auto before = seen(1);
    boxes_.restart_router(nat, RouterAddress::same);
    EXPECT_EQ(receiver(0, before), std::nullopt);
    const auto after = seen(1);
    boxes_.restart_router(nat, RouterAddress::other);
    const auto elsewhere = seen(1);
    EXPECT_FALSE(elsewhere.ip == after.ip);
    EXPECT_EQ(receiver(0, elsewhere), 1U);
    EXPECT_EQ(receiver(0, after), std::nullopt);
}

TEST_F(MiddleboxesTest, AFirewallDropsAllUdpOfAMachine) {
    boxes_.block_udp(1);
    EXPECT_EQ(receiver(1, addr(2)), std::nullopt);
    EXPECT_FALSE(boxes_.has_udp(1));
    boxes_.unblock_udp(1);
    EXPECT_EQ(receiver(1, addr(2)), 2U);
}

}  // namespace
}  // namespace grapevine::sim
