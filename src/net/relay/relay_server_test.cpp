#include "net/relay/relay_server.hpp"

#include <gtest/gtest.h>

#include "net/relay/relay_testing.hpp"

namespace grapevine::relay {
namespace {

using namespace std::chrono_literals;
using testing::datagrams_to;
using testing::MemoryRelay;
using testing::test_key;
using Strings = std::vector<std::string>;
using Statuses = std::vector<wire::RelayStatus>;

std::string ask(RelayServer& server, std::string request, base::TimePoint now = base::TimePoint(1s)) {
    const RelayClientRef ref = *server.connect(now);
    server.put(ref, {reinterpret_cast<std::uint8_t*>(request.data()), request.size()}, now);
    server.settle();
    std::array<base::ByteView, 8> pieces;
    std::string answer;
    for (std::size_t i = 0, count = server.gather(ref, pieces); i < count; ++i)
        answer += base::as_text(pieces[i]);
    server.sent(ref, answer.size());
    for (const RelayClientRef ended : server.take_ended())
        server.disconnect(ended, now);
    return answer;
}

TEST(RelayServerTest, ForwardsAndWritesTheSource) {
    MemoryRelay relay;
    auto& a = relay.connect(1);
    auto& b = relay.connect(2);
    a.client.send(datagrams_to(b.key.id(), "one"));
    a.client.send(datagrams_to(b.key.id(), "twothrees", 3));
    a.client.send(datagrams_to(b.key.id(), ""));
    a.client.send(datagrams_to(test_key(9).id(), "nobody"));
    relay.pump();
    EXPECT_EQ(b.received, (Strings{"one", "two", "thr", "ees", ""}));
    EXPECT_EQ(relay.server.counters().dropped_unknown, 1U);
    relay.hang_up(a);
    EXPECT_EQ(b.gone, std::vector{a.key.id()});
    EXPECT_EQ(relay.server.clients(), 1U);
}

TEST(RelayServerTest, TheNewestConnectionOfAKeyGetsTheDatagrams) {
    MemoryRelay relay;
    auto& first = relay.connect(1);
    auto& other = relay.connect(2);
    auto& second = relay.connect(1);
    EXPECT_EQ(first.status, Statuses{wire::RelayStatus::connected_elsewhere});
    other.client.send(datagrams_to(first.key.id(), "new"));
    second.client.send(datagrams_to(other.key.id(), "hi"));
    relay.pump();
    EXPECT_EQ(second.received, Strings{"new"});
    relay.hang_up(second);
    EXPECT_EQ(first.status.back(), wire::RelayStatus::healthy);
    EXPECT_EQ(other.gone.size(), 0U);
    other.client.send(datagrams_to(first.key.id(), "old"));
    relay.pump();
    EXPECT_EQ(first.received, Strings{"old"});
    relay.hang_up(first);
    EXPECT_EQ(other.gone, std::vector{first.key.id()});
}

TEST(RelayServerTest, OneKeyHasFewConnections) {
    MemoryRelay relay;
    auto& oldest = relay.connect(1);
    for (int i = 0; i < 3; ++i)
        relay.connect(1);
    EXPECT_TRUE(oldest.open);
    relay.connect(1);
    EXPECT_FALSE(oldest.open);
    EXPECT_EQ(relay.server.connections(), 4U);
}

TEST(RelayServerTest, AClientThatDoesNotReadLosesItsOwnDatagramsOnly) {
    RelayServerConfig config;
    config.queue_bytes_max = 10'000;
    MemoryRelay relay(config);
    auto& sender = relay.connect(1);
    auto& deaf = relay.connect(2);
    auto& good = relay.connect(3);
    deaf.reads = false;
    for (int i = 0; i < 100; ++i) {
        sender.client.send(datagrams_to(deaf.key.id(), std::string(1000, 'd')));
        sender.client.send(datagrams_to(good.key.id(), std::string(1000, 'g')));
    }
    relay.pump();
    EXPECT_EQ(good.received.size(), 100U);
    EXPECT_EQ(relay.server.counters().dropped_full, 91U);
    EXPECT_LE(relay.server.queued_bytes(), 10'000U);
    deaf.reads = true;
    relay.pump();
    EXPECT_EQ(deaf.received.size(), 9U);
    EXPECT_EQ(relay.server.queued_bytes(), 0U);
}

TEST(RelayServerTest, ManyThatDoNotReadShareTheMemory) {
    RelayServerConfig config;
    config.queued_bytes_max = 100'000;
    MemoryRelay relay(config);
    auto& sender = relay.connect(1);
    std::vector<MemoryRelay::Peer*> deaf;
    for (std::uint8_t i = 0; i < 10; ++i) {
        deaf.push_back(&relay.connect(static_cast<std::uint8_t>(10 + i)));
        deaf.back()->reads = false;
        for (int j = 0; j < 100; ++j)
            sender.client.send(datagrams_to(deaf.back()->key.id(), std::string(100, 'd')));
        relay.pump();
    }
    EXPECT_LE(relay.server.queued_bytes(), 100'000U);
    for (const auto* peer : deaf)
        EXPECT_GT(relay.server.waiting_bytes(peer->ref), 0U) << "room is left for the last one, too";
}

TEST(RelayServerTest, AClientThatAsksButNeverReadsCostsNoMoreThanOthers) {
    RelayServerConfig config;
    config.queued_bytes_max = 100'000;
    MemoryRelay relay(config);
    auto& deaf = relay.connect(1);
    deaf.reads = false;
    base::Bytes frames;
    const std::string text(1000, 'd');
    for (const wire::RelayFrame& frame :
         {wire::RelayFrame(datagrams_to(deaf.key.id(), text)), wire::RelayFrame(wire::RelayPing{})}) {
        base::Bytes body;
        wire::append_relay_frame(frame, wire::RelaySide::client, body);
        append_masked(WebSocketOpcode::binary, {}, body, {}, frames);
    }
    for (int i = 0; i < 2000; ++i) {
        base::Bytes input = frames;
        relay.server.put(deaf.ref, input, relay.now);
        relay.server.settle();
    }
    EXPECT_LE(relay.server.queued_bytes(), 100'000U);
    EXPECT_GT(relay.server.counters().dropped_full, 1800U);
}

TEST(RelayServerTest, SilentClientsArePingedAndThenGone) {
    MemoryRelay relay;
    auto& peer = relay.connect(1);
    relay.advance(1h);
    EXPECT_TRUE(peer.open);
    RelayClientConfig mute;
    mute.ping_interval = 10h;
    auto& silent = relay.connect(2, mute);
    relay.advance(1min);
    EXPECT_TRUE(silent.open) << "it answers pings";
    silent.reads = false;
    relay.advance(24s);
    EXPECT_FALSE(silent.open);
    EXPECT_EQ(relay.server.counters().silent, 1U);
}

TEST(RelayServerTest, WhoTalksButDoesNotReadIsGone) {
    MemoryRelay relay;
    auto& deaf = relay.connect(1);
    auto& good = relay.connect(2);
    deaf.reads = false;
    good.client.send(datagrams_to(deaf.key.id(), "unread"));
    relay.pump();
    for (int i = 0; i < 5; ++i) {
        base::Bytes pong;
        append_masked(WebSocketOpcode::pong, {}, {}, {}, pong);
        if (deaf.open) relay.server.put(deaf.ref, pong, relay.now);
        relay.server.settle();
        relay.advance(5s);
    }
    EXPECT_FALSE(deaf.open);
    EXPECT_TRUE(good.open);
    EXPECT_EQ(relay.server.queued_bytes(), 0U);
}

TEST(RelayServerTest, SaysForWhomThereIsNoRoom) {
    RelayServerConfig config;
    config.queued_bytes_max = 1000;
    MemoryRelay relay(config);
    auto& peer = relay.connect(1);
    for (const std::size_t bytes : {400U, 600U}) {
        base::Bytes body, input;
        const std::string text(bytes, 'x');
        wire::append_relay_frame(datagrams_to(peer.key.id(), text), wire::RelaySide::client, body);
        append_masked(WebSocketOpcode::binary, {}, body, {}, input);
        relay.server.put(peer.ref, input, relay.now);
        EXPECT_EQ(relay.server.lacks_room(peer.ref), bytes == 600U);
        relay.server.sent(peer.ref, relay.server.waiting_bytes(peer.ref));
        relay.server.settle();
    }
    EXPECT_EQ(relay.server.counters().dropped_full, 0U);
}

TEST(RelayServerTest, ConnectionsWithoutAProofMakeRoom) {
    RelayServerConfig config;
    config.greeting_max = 3;
    MemoryRelay relay(config);
    auto& member = relay.connect(1);
    std::vector<RelayClientRef> idle;
    for (int i = 0; i < 500; ++i) {
        idle.push_back(*relay.server.connect(relay.now));
        for (const RelayClientRef ref : relay.server.take_ended())
            relay.server.disconnect(ref, relay.now);
    }
    EXPECT_EQ(relay.server.connections(), 4U);
    EXPECT_EQ(relay.server.counters().greetings_dropped, 497U);
    EXPECT_TRUE(relay.connect(2).accepted);
    EXPECT_TRUE(member.open);
    relay.advance(10s);
    EXPECT_EQ(relay.server.connections(), 2U);
    EXPECT_EQ(relay.server.counters().greetings_failed, 2U);
}

TEST(RelayServerTest, FewBytesAreReadBeforeAProof) {
    RelayServer server({}, base::Rng(1));
    const base::TimePoint now(1s);
    const RelayClientRef ref = *server.connect(now);
    std::string request =
        upgrade_request(wire::relay_place(wire::RelayUrl{"http://127.0.0.1/"}), {}, {}, ClientVersions::v3_and_v2);
    server.put(ref, {reinterpret_cast<std::uint8_t*>(request.data()), request.size()}, now);
    server.settle();
    std::size_t taken = 0;
    for (; server.take_ended().empty() && !server.is_paused(ref) && taken < 100'000; taken += 600) {
        base::Bytes pongs;
        for (int i = 0; i < 100; ++i)
            append_masked(WebSocketOpcode::pong, {}, {}, {}, pongs);
        server.put(ref, pongs, now);
        server.settle();
    }
    EXPECT_EQ(taken, (wire::kHttpHeadMax / 600 + 1) * 600);
    EXPECT_EQ(server.counters().greetings_failed, 1U);
}

TEST(RelayServerTest, WhoDoesNotReadIsGoneSoonIfAllMemoryIsTaken) {
    RelayServerConfig config;
    config.queued_bytes_max = 10'000;
    MemoryRelay relay(config);
    auto& good = relay.connect(1);
    std::vector<MemoryRelay::Peer*> deaf;
    for (std::uint8_t i = 0; i < 4; ++i) {
        deaf.push_back(&relay.connect(static_cast<std::uint8_t>(10 + i)));
        deaf.back()->reads = false;
        base::Bytes body, input;
        const std::string text(5000, 'd');
        wire::append_relay_frame(datagrams_to(deaf.back()->key.id(), text), wire::RelaySide::client, body);
        append_masked(WebSocketOpcode::binary, {}, body, {}, input);
        relay.server.put(deaf.back()->ref, input, relay.now);
        relay.server.sent(deaf.back()->ref, 1);  // So the rest has to follow.
        relay.server.settle();
    }
    EXPECT_GT(relay.server.queued_bytes(), 10'000U);
    relay.advance(5s);
    for (const auto* peer : deaf)
        EXPECT_FALSE(peer->open);
    EXPECT_TRUE(good.open);
    EXPECT_EQ(relay.server.queued_bytes(), 0U);
}

// The beginning of a message with 1000 bytes.
void put_half_message(MemoryRelay& relay, const MemoryRelay::Peer& peer) {
    base::Bytes frame;
    append_masked(WebSocketOpcode::binary, {}, base::Bytes(1000), {}, frame);
    relay.server.put(peer.ref, std::span(frame).first(900), relay.now);
    relay.server.settle();
}

TEST(RelayServerTest, AMessageHasToEnd) {
    MemoryRelay relay;
    auto& slow = relay.connect(1);
    auto& good = relay.connect(2);
    put_half_message(relay, slow);
    EXPECT_GE(relay.server.unfinished_bytes(), 900U);
    for (int i = 0; i < 4; ++i) {
        relay.advance(4s);
        base::Bytes byte(1);
        relay.server.put(slow.ref, byte, relay.now);
        relay.server.settle();
    }
    EXPECT_TRUE(slow.open);
    relay.advance(4s);
    EXPECT_FALSE(slow.open);
    EXPECT_TRUE(good.open);
    EXPECT_EQ(relay.server.unfinished_bytes(), 0U);
    EXPECT_EQ(relay.server.counters().unfinished, 1U);
}

TEST(RelayServerTest, HalfMessagesShareTheMemoryAndTheOldestMakesRoom) {
    RelayServerConfig config;
    config.queued_bytes_max = 10'000;
    MemoryRelay relay(config);
    std::vector<MemoryRelay::Peer*> peers;
    for (std::uint8_t i = 0; i < 20; ++i) {
        peers.push_back(&relay.connect(static_cast<std::uint8_t>(10 + i)));
        put_half_message(relay, *peers.back());
        relay.pump();
        relay.advance(1ms);
        EXPECT_LE(relay.server.unfinished_bytes(), 5000U);
    }
    EXPECT_FALSE(peers.front()->open);
    EXPECT_TRUE(peers.back()->open);
    EXPECT_EQ(relay.server.connections() + relay.server.counters().unfinished, 20U);
}

TEST(RelayServerTest, AHostWithManyConnectionsMakesRoomForOthers) {
    RelayServerConfig config;
    config.clients_max = 10;
    RelayServer server(config, base::Rng(1));
    const base::TimePoint now(1s);
    const auto connect = [&](const char* from) {
        const bool taken = server.connect(now, *base::SocketAddr::parse(from)).has_value();
        for (const RelayClientRef ref : server.take_ended())
            server.disconnect(ref, now);
        return taken;
    };
    for (const char* from : {"[2001:db8::1]:1", "[2001:db8::2]:1", "[2001:db8::3:0:0:1]:2", "[2001:db8::4]:1"})
        EXPECT_TRUE(connect(from));
    for (int i = 0; i < 6; ++i)
        EXPECT_TRUE(connect("192.0.2.1:1"));
    EXPECT_FALSE(connect("192.0.2.1:2")) << "it has the most";
    EXPECT_TRUE(connect("192.0.2.2:1"));
    EXPECT_TRUE(connect("[2001:db8:1::1]:1"));
    EXPECT_FALSE(connect("[2001:db8::5]:1")) << "the same network as the first four";
    EXPECT_EQ(server.connections(), 10U);
    EXPECT_EQ(server.counters().crowded_out, 2U);
    EXPECT_EQ(server.counters().refused_full, 2U);
}

TEST(RelayServerTest, ARateMakesAClientWait) {
    RelayServerConfig config;
    config.client_rate = {10'000, 0};
    MemoryRelay relay(config);
    auto& fast = relay.connect(1);
    auto& other = relay.connect(2);
    fast.client.send(datagrams_to(other.key.id(), std::string(11'000, 'a')));
    relay.pump();
    EXPECT_TRUE(relay.server.is_paused(fast.ref));
    EXPECT_FALSE(relay.server.is_paused(other.ref));
    relay.advance(900ms);
    EXPECT_TRUE(relay.server.is_paused(fast.ref));
    relay.advance(200ms);
    EXPECT_FALSE(relay.server.is_paused(fast.ref));
    EXPECT_EQ(relay.server.take_resumed(), std::vector{fast.ref});
}

TEST(RelayServerTest, AccessIsForTokensIdsAndWhomTheOwnerAdmits) {
    RelayServerConfig config;
    config.access.tokens = {"secret"};
    config.access.ids = {test_key(1).id()};
    MemoryRelay relay(config);
    EXPECT_TRUE(relay.connect(1).accepted);
    EXPECT_EQ(relay.connect(2).failure,
              "denies access: this key may not use the relay, and no valid token came with it");
    RelayClientConfig client;
    client.token = "secret";
    EXPECT_TRUE(relay.connect(2, client).accepted);
    config.access.judge = [](const base::EndpointId& id, std::string_view) {
        return id == test_key(3).id() ? base::Status{} : base::invalid("not admitted");
    };
    MemoryRelay judging(config);
    EXPECT_TRUE(judging.connect(3).accepted);
    EXPECT_EQ(judging.connect(4).failure, "denies access: not admitted");
}

TEST(RelayServerTest, WhoMayNotUseItAnyMoreIsDisconnected) {
    MemoryRelay relay;
    auto& stays = relay.connect(1);
    auto& goes = relay.connect(2);
    RelayAccess access;
    access.ids = {test_key(1).id()};
    relay.server.set_access(access);
    relay.pump();
    EXPECT_TRUE(stays.open);
    EXPECT_FALSE(goes.open);
}

TEST(RelayServerTest, ARestartIsAnnounced) {
    MemoryRelay relay;
    auto& peer = relay.connect(1);
    relay.server.restart(relay.now);
    relay.pump();
    EXPECT_EQ(peer.restarts.size(), 1U);
    EXPECT_FALSE(peer.open);
    EXPECT_EQ(relay.server.connections(), 0U);
}

TEST(RelayServerTest, AnswersOtherRequests) {
    RelayServer server({}, base::Rng(1));
    EXPECT_NE(ask(server, "GET /ping HTTP/1.1\r\n\r\n").find("Access-Control-Allow-Origin: *"), std::string::npos);
    EXPECT_TRUE(ask(server, "GET /healthz HTTP/1.1\r\n\r\n").ends_with("\r\n\r\nok\n"));
    EXPECT_TRUE(ask(server, "GET /metrics HTTP/1.1\r\n\r\n").ends_with("# EOF\n"));
    EXPECT_NE(
        ask(server, "GET /generate_204 HTTP/1.1\r\nX-Iroh-Challenge: a1\r\n\r\n").find("X-Iroh-Response: response a1"),
        std::string::npos);
    EXPECT_TRUE(ask(server, "GET /x HTTP/1.1\r\n\r\n").starts_with("HTTP/1.1 404"));
    EXPECT_TRUE(ask(server, "nonsense\r\n\r\n").starts_with("HTTP/1.1 400"));
    EXPECT_EQ(server.connections(), 0U);
}

TEST(RelayServerTest, WhoBreaksTheProtocolIsToldAndPutOut) {
    MemoryRelay relay;
    auto& peer = relay.connect(1);
    base::Bytes frame;
    append_masked(WebSocketOpcode::binary, {}, base::as_bytes("\x0c"), {}, frame);  // Only relays restart.
    relay.server.put(peer.ref, frame, relay.now);
    relay.server.settle();
    relay.pump();
    EXPECT_EQ(peer.failure, "closes the connection: relay frame: type 12 is not one that a client sends");
    EXPECT_FALSE(peer.open);
    EXPECT_EQ(relay.server.counters().broken, 1U);
}

}  // namespace
}  // namespace grapevine::relay
