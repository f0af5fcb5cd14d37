#include "base/strangers.hpp"

#include <gtest/gtest.h>

namespace grapevine::base {
namespace {

using namespace std::chrono_literals;

constexpr TimePoint kArrival{Duration(100s)};

SocketAddr host_in(std::uint8_t network, std::uint8_t host, std::uint16_t port = 1) {
    return SocketAddr::v4(10, 0, network, host, port);
}

int take_all(SourceBudget& budget, const SocketAddr& source, TimePoint now) {
    int taken = 0;
    while (budget.take(source, now))
        ++taken;
    return taken;
}

TEST(Strangers, AreCountedByHostAndNetwork) {
    EXPECT_EQ(host_of(host_in(1, 2, 3)).text(), "10.0.1.2:0");
    EXPECT_EQ(network_of(host_in(1, 2, 3)).text(), "10.0.1.0:0");
    const SocketAddr six = *SocketAddr::parse("[2001:db8:1:2:3:4:5:6]:7");
    EXPECT_EQ(host_of(six).text(), "[2001:db8:1:2::]:0");
    EXPECT_EQ(network_of(six).text(), "[2001:db8:1::]:0");
}

TEST(SourceBudget, AnotherPortIsNoWayToMore) {
    SourceBudget budget({1, 10});
    EXPECT_EQ(take_all(budget, host_in(1, 1), kArrival), 10);
    EXPECT_EQ(take_all(budget, host_in(1, 1, 2), kArrival), 0);
    EXPECT_EQ(take_all(budget, host_in(1, 1), kArrival + 3s), 3);
    budget.refund(host_in(1, 1), 2);
    EXPECT_EQ(take_all(budget, host_in(1, 1), kArrival + 3s), 2);
}

TEST(SourceBudget, ANetworkHasTheBudgetOfAFewHosts) {
    SourceBudget budget({1, 10});
    int taken = 0;
    for (std::uint8_t host = 1; host < 100; ++host)
        taken += take_all(budget, host_in(1, host), kArrival);
    EXPECT_EQ(taken, 10 * strangers::kHostsOfNetwork);
    EXPECT_EQ(take_all(budget, host_in(2, 1), kArrival), 10);
}

TEST(SourceBudget, SourcesBeyondTheTableShareOneBucketUntilOthersAreForgotten) {
    SourceBudget budget({1, 10});
    const auto source = [](std::size_t n) {
        return SocketAddr::v4(11, static_cast<std::uint8_t>(n >> 8U), static_cast<std::uint8_t>(n), 1, 1);
    };
    for (std::size_t n = 0; n < strangers::kSourcesMax; ++n)
        ASSERT_TRUE(budget.take(source(n), kArrival));
    EXPECT_EQ(take_all(budget, host_in(1, 1), kArrival), 10);
    EXPECT_EQ(take_all(budget, host_in(2, 1), kArrival), 0);
    EXPECT_EQ(take_all(budget, host_in(2, 1), kArrival + 2s), 10);
}

TEST(FairShare, TheOldestOfWhoHoldsTheMostMakesRoom) {
    FairShare<int> table;
    table.add(1, host_in(1, 1), kArrival);
    table.add(2, host_in(2, 1), kArrival);
    table.add(3, host_in(2, 2), kArrival);
    table.add(4, host_in(2, 2), kArrival);
    EXPECT_EQ(table.next_victim().key, 3);
    EXPECT_TRUE(table.owes_room(host_in(2, 2), host_in(1, 1)));
    EXPECT_TRUE(table.owes_room(host_in(2, 2), host_in(2, 3)));
    EXPECT_FALSE(table.owes_room(host_in(2, 2), host_in(2, 1)));
    EXPECT_FALSE(table.owes_room(host_in(2, 2), host_in(2, 2)));
    table.erase(3);
    table.erase(4);
    EXPECT_EQ(table.next_victim().key, 1);
}

TEST(FairShare, ManySmallOnesOfOneNetworkGoBeforeALargeOneOfAnother) {
    FairShare<int> held;
    held.add(0, SocketAddr::v4(10, 0, 0, 1, 1), {}, 250);
    for (std::uint8_t key = 1; key <= 3; ++key)
        held.add(key, SocketAddr::v4(10, 0, 1, key, 1), {}, 100U + key);
    EXPECT_EQ(held.evict(), 3);
    EXPECT_EQ(held.evict(), 0);
    EXPECT_EQ(held.weight(), 203U);
}

}  // namespace
}  // namespace grapevine::base
