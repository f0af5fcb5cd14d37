// What strangers may cost an endpoint, and what they can make it send to others.

#include "net/quic/unproven.hpp"

#include <gtest/gtest.h>

#include "net/quic/dial_budget.hpp"
#include "net/quic/link_testing.hpp"

namespace grapevine::quic::testing {
namespace {

using namespace std::chrono_literals;
namespace strangers = base::strangers;

Config awaiting_proof() {
    Config config = World::default_config();
    config.awaits_proof = true;
    config.limits.connections_per_peer_max = 4096;
    return config;
}

TEST(UnprovenConnection, HasASmallWindowUntilItIsProven) {
    World world;
    Host& client = world.add();
    Host& server = world.add(awaiting_proof());
    server.keep_all_unread = true;
    const ConnectionRef ref = client.dial(server);
    world.run_for(1s);
    const StreamRef stream = client.endpoint->open_stream(ref, Direction::unidirectional).value();
    client.send_all(ref, stream, base::Bytes(500'000, 1));
    world.run_for(1s);
    const Host::Received& received = server.received[{server.connected(), stream}];
    EXPECT_EQ(received.data.size(), strangers::kWindowBytes);
    server.endpoint->prove(server.connected(), Proof::protocol);
    world.run_for(2 * strangers::kProofWithin);
    EXPECT_TRUE(received.fin);
    EXPECT_TRUE(server.seen<Closed>().empty());
}

TEST(UnprovenConnection, OfAHostThatMakesManyAreClosedAndThenNotAnswered) {
    World world;
    Host& flooder = world.add(awaiting_proof());
    Host& honest = world.add();
    Host& server = world.add(awaiting_proof());
    honest.dial(server);
    for (int round = 0; round < 14; ++round) {
        world.run_for(100ms);
        for (int i = 0; i < 50; ++i)
            flooder.dial(server);
    }
    const Counters& counters = server.endpoint->counters();
    EXPECT_LE(server.endpoint->connections().size(), strangers::kConnectionsMax + 50);
    EXPECT_GT(counters.dropped_source_limit, 0U);
    EXPECT_TRUE(honest.seen<Closed>().empty()) << "it is the oldest, but holds the fewest places";
    honest.dial(server);
    EXPECT_TRUE(world.run([&] { return honest.seen<Connected>().size() == 2; }, 200ms));
    world.run_for(3 * strangers::kProofWithin);
    EXPECT_TRUE(server.endpoint->connections().empty());
}

TEST(UnprovenHandshake, MakesRoomForAnotherHostOrWhenItHasStalled) {
    const auto one = base::SocketAddr::v4(10, 0, 0, 1, 1), other = base::SocketAddr::v4(10, 0, 0, 2, 1);
    const base::TimePoint now{100s};
    Unproven unproven;
    for (std::uint64_t n = 1; n <= 3; ++n)
        unproven.on_accepted(ConnectionRef{n}, one, Validated::yes, now);
    EXPECT_EQ(unproven.handshake_to_go(other, now), ConnectionRef{1});
    EXPECT_EQ(unproven.handshake_to_go(one, now), std::nullopt);
    EXPECT_EQ(unproven.handshake_to_go(one, now + kHandshakeStalled), ConnectionRef{1});
}

TEST(UnprovenHandshake, FromAForgedAddressCostsThatAddressNothing) {
    const auto victim = base::SocketAddr::v4(10, 0, 0, 1, 1);
    const base::TimePoint now{100s};
    Unproven unproven;
    for (std::uint64_t n = 1; n <= 1000; ++n) {
        unproven.on_accepted(ConnectionRef{n}, victim, Validated::no, now);
        unproven.on_established(ConnectionRef{n}, Validated::no, now);
        unproven.on_closed(ConnectionRef{n});
    }
    EXPECT_TRUE(unproven.can_pay(victim, now));
    EXPECT_FALSE(unproven.takes_unvalidated(now));
}

TEST(UnprovenHandshake, SendsAnAddressThreeTimesWhatCameFromThere) {
    World world;
    Host& client = world.add();
    Host& server = world.add();
    const auto forged = base::SocketAddr::v4(172, 16, 0, 1, 1000);
    base::Bytes initial;
    std::size_t reflected = 0;
    world.filter = [&](const Host& from, const base::SocketAddr& to, base::ByteView payload) {
        if (&from == &client && initial.empty()) initial.assign(payload.begin(), payload.end());
        if (to == forged) reflected += payload.size();
        return false;
    };
    client.dial(server);
    world.run_for(1ms);
    world.inject(forged, server.addrs.front(), initial);
    for (int copy = 0; copy < 20; ++copy)
        world.inject(client.addrs.front(), server.addrs.front(), initial);
    world.run_for(30s);
    EXPECT_GT(reflected, 0U);
    EXPECT_LE(reflected, 3 * initial.size());
}

// Packets that so many dials send to eight ports of a host where nobody listens.
std::size_t packets_to_third_party(Trust trust, int dials) {
    World world;
    Config config = awaiting_proof();
    config.trust_in = [trust](const auto&, const auto&) { return trust; };
    Host& client = world.add(config);
    const Host& named = world.add();
    std::vector<base::SocketAddr> ports;
    for (std::uint16_t port = 1; port <= 8; ++port)
        ports.push_back(base::SocketAddr::v4(172, 16, 0, 1, port));
    std::size_t packets = 0;
    world.filter = [&](const Host&, const base::SocketAddr&, base::ByteView) { return ++packets == 0; };
    for (int dial = 0; dial < dials; ++dial)
        EXPECT_TRUE(client.endpoint->connect(named.key.id(), ports, kAlpn, world.now));
    world.run_for(30s);
    return packets;
}

TEST(DialBudget, LimitsWhatAThirdPartyGets) {
    const std::size_t budget = strangers::kDialPackets.burst + 10 * strangers::kDialPackets.per_second;
    EXPECT_EQ(packets_to_third_party(Trust::unverified, 1), strangers::kUnverifiedPackets);
    EXPECT_LE(packets_to_third_party(Trust::unverified, 100), budget);
    EXPECT_LE(packets_to_third_party(Trust::claimed, 100), budget);
    EXPECT_GE(packets_to_third_party(Trust::given, 100), 100U * 8 * 4);
}

TEST(DialBudget, TriesEachNetworkOfHearsayAndHasNoLimitForHostsThatAnswered) {
    const auto a1 = base::SocketAddr::v4(10, 0, 0, 1, 1), a2 = base::SocketAddr::v4(10, 0, 0, 2, 1);
    const auto b = base::SocketAddr::v4(10, 0, 1, 1, 1);
    const base::TimePoint now{100s};
    using Addresses = std::vector<base::SocketAddr>;
    DialBudget budget;
    Addresses sent;
    const DialBudget::Target unverified[] = {{a1, Trust::unverified}, {a2, Trust::unverified}, {b, Trust::unverified}};
    EXPECT_EQ(budget.choose(unverified, sent, now), (Addresses{a1, b}));
    EXPECT_EQ(budget.choose(unverified, sent, now), (Addresses{a2, b}));
    EXPECT_EQ(budget.choose(unverified, sent, now), Addresses{});
    budget.on_answered(b);
    const DialBudget::Target claimed[] = {{b, Trust::claimed}};
    for (int packet = 0; packet < 1000; ++packet)
        ASSERT_EQ(budget.choose(claimed, sent, now), Addresses{b});
}

}  // namespace
}  // namespace grapevine::quic::testing
