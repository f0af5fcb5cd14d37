#include "net/paths/observed_addresses.hpp"

#include <gtest/gtest.h>

#include "net/paths/relay_addrs.hpp"

namespace grapevine::paths {
namespace {

base::EndpointId observer(std::uint8_t n) {
    base::EndpointId id;
    id.bytes[0] = n;
    return id;
}
base::SocketAddr outside(std::uint16_t port) {
    return base::SocketAddr::v4(203, 0, 113, 7, port);
}
const std::vector<base::SocketAddr> kOwn{base::SocketAddr::v4(192, 168, 1, 5, 4000)};

class ObservedAddressesTest : public ::testing::Test {
protected:
    ObservedAddressesTest() { observed_.set_own(kOwn); }
    void observe(std::initializer_list<std::uint16_t> ports) {
        for (const std::uint16_t port : ports)
            observed_.observe(observer(++observers_), outside(port));
    }
    ObservedAddresses observed_;
    std::uint8_t observers_ = 0;
};

TEST_F(ObservedAddressesTest, NothingIsKnownUntilSomebodySays) {
    EXPECT_EQ(observed_.mapping(), NatMapping::unknown);
    EXPECT_TRUE(observed_.to_announce().empty());
    EXPECT_EQ(observed_.to_punch(), kOwn);
}

// Otherwise each probe of a peer's other path changes the digest, which causes the next probe.
TEST_F(ObservedAddressesTest, KeepsWhatAPeerSeesByEachIpVersion) {
    const base::SocketAddr v6 = base::SocketAddr::v6({0x20, 0x01, 0x0d, 0xb8, 0, 1}, 4000);
    observed_.observe(observer(1), outside(6000));
    observed_.observe(observer(1), v6);
    EXPECT_EQ(observed_.to_announce(), (std::vector{outside(6000), v6}));
}

// Rule 4.
TEST_F(ObservedAddressesTest, ALateReportOfAnAddressThatTheMachineHasLostIsNoNat) {
    const std::vector moved{base::SocketAddr::v4(192, 168, 7, 5, 4000)};
    observed_.set_local(kOwn);
    observed_.set_local({});
    observed_.set_local(moved);
    observed_.set_own(moved);
    observed_.observe(observer(1), kOwn.front());
    EXPECT_TRUE(observed_.to_announce().empty());

    observed_.set_local(kOwn);
    observed_.observe(observer(1), kOwn.front());
    EXPECT_EQ(observed_.mapping(), NatMapping::none) << "the machine is back";
}

// Five nodes in one home, and one elsewhere.
TEST_F(ObservedAddressesTest, OnePeerOutsideKnowsMoreOfTheNatThanAllInside) {
    observed_.observe(observer(1), outside(6000));
    for (std::uint8_t inside = 2; inside < 7; ++inside)
        observed_.observe(observer(inside), kOwn.front());
    EXPECT_NE(observed_.mapping(), NatMapping::none);
    EXPECT_EQ(observed_.to_announce(), std::vector{outside(6000)});
    observed_.forget(observer(1));
    EXPECT_EQ(observed_.to_announce(), std::vector{outside(6000)}) << "the last from outside";
    observed_.observe(observer(7), outside(6001));
    observed_.forget(observer(1));
    EXPECT_EQ(observed_.to_announce(), std::vector{outside(6001)});
}

// Each would be told to the whole mesh, whose nodes then send there.
TEST_F(ObservedAddressesTest, WhereNoNodeCanBeIsPassedOver) {
    RelayAddrs relays;
    observed_.observe(observer(1), relays.of({wire::RelayUrl{"https://relay.example/"}, observer(1)}));
    observed_.observe(observer(2), outside(0));
    observed_.observe(observer(3), base::SocketAddr::v4(0, 0, 0, 0, 4000));
    observed_.observe(observer(4), base::SocketAddr::v4(224, 0, 0, 1, 4000));
    observed_.observe(observer(5), base::SocketAddr::v4(255, 255, 255, 255, 4000));
    observed_.observe(observer(6), base::SocketAddr::v6({0xff, 0x02}, 4000));
    EXPECT_TRUE(observed_.to_announce().empty());
    EXPECT_TRUE(observed_.all().empty());
}

TEST_F(ObservedAddressesTest, AnAddressOfThisMachineMeansNoNat) {
    observed_.observe(observer(1), kOwn.front());
    EXPECT_EQ(observed_.mapping(), NatMapping::none);
    EXPECT_TRUE(observed_.to_announce().empty()) << "it is announced anyway";
}

// A visitor may be anybody, and could have the whole mesh told an address of somebody else.
TEST(ObservedByMembers, TheWordOfOneMemberCountsBeforeThoseOfAllVisitors) {
    ObservedAddresses observed([](const base::EndpointId& id) { return id == observer(1); });
    const auto lie = base::SocketAddr::v4(198, 51, 100, 66, 5000);
    observed.observe(observer(2), lie);
    EXPECT_EQ(observed.to_announce(), std::vector{lie}) << "nobody else has spoken";
    observed.observe(observer(1), outside(5000));
    for (std::uint8_t visitor = 3; visitor < std::uint8_t{3 + 2 * kObserversMax}; ++visitor)
        observed.observe(observer(visitor), lie);
    EXPECT_EQ(observed.to_announce(), std::vector{outside(5000)});
}

TEST_F(ObservedAddressesTest, OnePeerTellsTheAddressAndTwoTheMapping) {
    observe({5000});
    EXPECT_EQ(observed_.mapping(), NatMapping::unknown);
    EXPECT_EQ(observed_.to_announce(), std::vector{outside(5000)});
    EXPECT_EQ(observed_.to_punch().size(), 1U + kPredictedPorts + kOwn.size()) << "it may count up";
    observe({5000});
    EXPECT_EQ(observed_.mapping(), NatMapping::endpoint_independent);
    EXPECT_EQ(observed_.to_announce(), std::vector{outside(5000)});
    EXPECT_EQ(observed_.to_punch(), (std::vector{outside(5000), kOwn.front()}));
}

TEST_F(ObservedAddressesTest, TheNextPortsOfANatThatCountsAreForetold) {
    observe({5000, 5002, 5004});
    EXPECT_EQ(observed_.mapping(), NatMapping::counted);
    EXPECT_TRUE(observed_.to_announce().empty()) << "a stranger does not come in by any of them";
    EXPECT_EQ(observed_.to_punch(),
              (std::vector{outside(5004), outside(5006), outside(5008), outside(5010), outside(5012), kOwn.front()}));
}

TEST_F(ObservedAddressesTest, PortsThatAreDrawnCannotBeForetold) {
    observe({5000, 41234});
    EXPECT_EQ(observed_.mapping(), NatMapping::random);
    EXPECT_TRUE(observed_.to_announce().empty());
    EXPECT_EQ(observed_.to_punch(), (std::vector{outside(41234), kOwn.front()}));
}

TEST_F(ObservedAddressesTest, OnePeerAtTwoPortsTellsTheMapping) {
    observed_.observe(observer(1), outside(5000));
    observed_.observe(observer(1), outside(5000), Vantage::other_port);
    EXPECT_EQ(observed_.mapping(), NatMapping::endpoint_independent);
    observed_.observe(observer(1), outside(5007), Vantage::other_port);
    EXPECT_EQ(observed_.mapping(), NatMapping::counted);
    observed_.observe(observer(1), outside(5000));
    EXPECT_EQ(observed_.mapping(), NatMapping::counted) << "a word that is repeated changes no order";
    observed_.observe(observer(1), outside(41234), Vantage::other_port);
    EXPECT_EQ(observed_.mapping(), NatMapping::random);
    observed_.observe(observer(2), outside(7));
    observed_.forget(observer(1));
    EXPECT_EQ(observed_.all().size(), 1U) << "both of its words go with it";
}

TEST_F(ObservedAddressesTest, APeerThatSeesThisNodeElsewhereTakesBothOfItsWordsBack) {
    observed_.observe(observer(1), outside(5000));
    observed_.observe(observer(1), outside(5000), Vantage::other_port);
    observed_.observe(observer(2), outside(5000));
    const auto moved = base::SocketAddr::v4(203, 0, 113, 99, 6000);
    observed_.observe(observer(1), moved);
    EXPECT_EQ(observed_.to_announce(), std::vector{moved});
    EXPECT_EQ(observed_.outer_ip(), base::SocketAddr::v4(203, 0, 113, 99, 0));
}

TEST_F(ObservedAddressesTest, ALiarIsOutvoted) {
    observe({5000, 5000});
    const auto victim = base::SocketAddr::v4(198, 51, 100, 1, 53);
    observed_.observe(observer(99), victim);
    EXPECT_EQ(observed_.to_announce(), std::vector{outside(5000)});
    EXPECT_EQ(observed_.mapping(), NatMapping::endpoint_independent);
}

TEST_F(ObservedAddressesTest, ANewAddressIsSeenAsSoonAsAsManySayIt) {
    observe({5000});
    const auto moved = base::SocketAddr::v4(203, 0, 113, 99, 6000);
    observed_.observe(observer(1), moved);
    EXPECT_EQ(observed_.to_announce(), std::vector{moved}) << "one word a peer, the newest";
}

TEST_F(ObservedAddressesTest, AWordGoesWithItsSpeakerButTheLastOneStays) {
    observe({5000, 5000});
    const auto moved = base::SocketAddr::v4(203, 0, 113, 99, 6000);
    observed_.observe(observer(9), moved);
    EXPECT_EQ(observed_.to_announce(), std::vector{outside(5000)});
    observed_.forget(observer(1));
    observed_.forget(observer(2));
    EXPECT_EQ(observed_.to_announce(), std::vector{moved});
    observed_.forget(observer(9));
    EXPECT_EQ(observed_.to_announce(), std::vector{moved});
}

TEST_F(ObservedAddressesTest, TheWordsOfManyAreBounded) {
    for (int n = 0; n < 100; ++n)
        observe({5000});
    EXPECT_EQ(observed_.all().size(), kObserversMax);
}

}  // namespace
}  // namespace grapevine::paths
