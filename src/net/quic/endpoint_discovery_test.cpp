// QUIC address discovery between two endpoints.

#include <gtest/gtest.h>

#include "net/quic/link_testing.hpp"

namespace grapevine::quic {
namespace {

using namespace std::chrono_literals;

Config telling_config() {
    Config config = testing::World::default_config();
    config.alpns.emplace_back(kAddressDiscoveryAlpn);
    config.awaits_proof = true;
    return config;
}

std::optional<base::SocketAddr> discovered(testing::World& world, testing::Host& client, const testing::Host& server) {
    EXPECT_TRUE(client.endpoint->discover_address(server.addrs, world.now));
    std::optional<base::SocketAddr> seen;
    world.run([&] { return seen || (seen = client.endpoint->take_observed()); });
    return seen;
}

TEST(AddressDiscovery, TheClientLearnsItsAddressAndLeavesNothingBehind) {
    testing::World world;
    testing::Host& client = world.add();
    testing::Host& server = world.add(telling_config());
    EXPECT_EQ(discovered(world, client, server), client.addrs.front());
    world.run_for(1s);
    EXPECT_TRUE(server.endpoint->connections().empty());
    EXPECT_TRUE(server.seen<Connected>().empty());
    EXPECT_FALSE(server.seen<Closed>().at(0).failed_handshake);
    client.dial(server);
    ASSERT_TRUE(world.run([&] { return !server.seen<Connected>().empty(); }));
    EXPECT_EQ(server.seen<Connected>().front().peer, client.key.id()) << "other protocols still need a key";
}

TEST(AddressDiscovery, ALostAnswerIsSentAgain) {
    for (int lost = 1; lost <= 4; ++lost) {
        testing::World world;
        testing::Host& client = world.add();
        testing::Host& server = world.add(telling_config());
        int sent = 0;
        world.filter = [&](const testing::Host& from, const auto&, auto) { return &from != &server || ++sent != lost; };
        EXPECT_EQ(discovered(world, client, server), client.addrs.front()) << lost;
    }
}

TEST(AddressDiscovery, AClientThatAcknowledgesNothingIsGoneAfterTheTimeOfAHandshake) {
    testing::World world;
    testing::Host& client = world.add();
    testing::Host& server = world.add(telling_config());
    int sent = 0;
    world.filter = [&](const testing::Host& from, const auto&, auto) { return &from != &client || ++sent <= 2; };
    ASSERT_TRUE(discovered(world, client, server));
    EXPECT_EQ(server.endpoint->connections().size(), 1U);
    world.run_for(Config{}.handshake_timeout);
    EXPECT_TRUE(server.endpoint->connections().empty());
}

TEST(AddressDiscovery, AClientThatDoesNotAskOrOpensAStreamIsNeverAnnounced) {
    testing::World world;
    testing::Host& client = world.add();
    testing::Host& server = world.add(telling_config());
    client.dial(server, kAddressDiscoveryAlpn);
    const ConnectionRef asking = client.endpoint->discover_address(server.addrs, world.now).value();
    base::Result<StreamRef> stream = base::fail("not yet");
    ASSERT_TRUE(
        world.run([&] { return stream || (stream = client.endpoint->open_stream(asking, Direction::bidirectional)); }));
    client.send_all(asking, *stream, base::to_bytes("let me in"));
    world.run_for(1s);
    EXPECT_EQ(server.seen<Closed>().size(), 2U);
    EXPECT_EQ(server.events.size(), 2U);
    EXPECT_TRUE(server.received.empty());
}

TEST(AddressDiscovery, AnEndpointThatDoesNotServeItTellsNothing) {
    testing::World world;
    testing::Host& client = world.add();
    EXPECT_EQ(discovered(world, client, world.add()), std::nullopt);
}

}  // namespace
}  // namespace grapevine::quic
