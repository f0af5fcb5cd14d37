#include "net/paths/relay_addrs.hpp"

#include <gtest/gtest.h>

#include "base/strangers.hpp"

namespace grapevine::paths {
namespace {

base::EndpointId peer(std::size_t n) {
    base::EndpointId id;
    id.bytes[0] = static_cast<std::uint8_t>(n);
    id.bytes[1] = static_cast<std::uint8_t>(n >> 8U);
    return id;
}

const wire::RelayUrl kRelay{"https://relay.example/"};
const wire::RelayUrl kSecondRelay{"http://other.example/"};

TEST(RelayAddrs, EachPeerBehindEachRelayHasItsOwnAndKeepsIt) {
    RelayAddrs addrs;
    const auto first = addrs.of({kRelay, peer(1)});
    const auto second = addrs.of({kSecondRelay, peer(1)});
    EXPECT_NE(first, second);
    EXPECT_EQ(addrs.of({kRelay, peer(1)}), first);
    EXPECT_TRUE(is_relayed(first));
    ASSERT_NE(addrs.find(second), nullptr);
    EXPECT_EQ(*addrs.find(second), (RelayedPeer{kSecondRelay, peer(1)}));
}

TEST(RelayAddrs, OthersReadTheRelayAndPeopleToo) {
    RelayAddrs addrs;
    const auto relayed = addrs.of({kRelay, peer(1)});
    const auto direct = base::SocketAddr::v4(192, 0, 2, 1, 4433);
    EXPECT_FALSE(is_relayed(direct));
    EXPECT_EQ(addrs.transport_addr(relayed), wire::TransportAddr(kRelay));
    EXPECT_EQ(addrs.transport_addr(direct), wire::TransportAddr(direct));
    EXPECT_EQ(addrs.text(relayed), "relay https://relay.example/");
    EXPECT_EQ(addrs.text(direct), "192.0.2.1:4433");
}

TEST(RelayAddrs, StrangersOfOneRelayShareNoBudgetWithItsMembersOrWithAnotherRelay) {
    const auto strangers = base::network_of(source_behind(kRelay, RelayClient::stranger));
    EXPECT_NE(strangers, base::network_of(source_behind(kRelay, RelayClient::member)));
    EXPECT_NE(strangers, base::network_of(source_behind({"https://other.example/"}, RelayClient::stranger)));
}

TEST(RelayAddrs, TheOneNotUsedForLongestMakesRoom) {
    RelayAddrs addrs;
    const auto first = addrs.of({kRelay, peer(0)});
    const auto second = addrs.of({kRelay, peer(1)});
    for (std::size_t n = 2; n < kRelayedPeersMax; ++n)
        (void)addrs.of({kRelay, peer(n)});
    EXPECT_EQ(addrs.of({kRelay, peer(0)}), first);
    (void)addrs.of({kRelay, peer(kRelayedPeersMax)});
    EXPECT_EQ(addrs.find(second), nullptr);
    EXPECT_EQ(addrs.transport_addr(second), std::nullopt);
    EXPECT_NE(addrs.find(first), nullptr);
}

}  // namespace
}  // namespace grapevine::paths
