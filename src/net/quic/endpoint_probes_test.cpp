// What an endpoint does not send: probes that are echoes, and acknowledgements that wait.

#include <gtest/gtest.h>

#include "net/quic/connection.hpp"
#include "net/quic/link_testing.hpp"

namespace grapevine::quic::testing {
namespace {

using namespace std::chrono_literals;

class SparingTest : public ::testing::Test {
protected:
    void SetUp() override {
        ours = client.dial(server);
        ASSERT_TRUE(world.run([&] { return !server.seen<Connected>().empty(); }));
        theirs = server.connected();
        world.run_for(1s);
        world.filter = [this](const Host& from, const base::SocketAddr&, base::ByteView payload) {
            if (&from == &server) ++from_server;
            ++(is_echo(payload) ? echoes : packets);
            if (is_echo(payload)) last_echo[&from].assign(payload.begin(), payload.end());
            return !(is_echo(payload) && drops_echoes);
        };
    }
    // True: it was answered within a second.
    bool probe() {
        const base::TimePoint sent = world.now;
        client.endpoint->probe(ours, {world.now, multiplier});
        world.run_for(1s);
        return client.endpoint->last_answered(ours) > sent;
    }
    void forget() { echoes = packets = from_server = 0; }
    // How long it took until the client knew that they have arrived.
    base::Duration send(StreamRef stream, std::size_t bytes, bool fin = false) {
        const base::TimePoint sent = world.now;
        EXPECT_TRUE(client.endpoint->write(ours, stream, base::Bytes(bytes), fin));
        EXPECT_TRUE(world.run([&] { return client.endpoint->send_state(ours, stream).unacknowledged == 0; }));
        return world.now - sent;
    }
    StreamRef open() { return client.endpoint->open_stream(ours, Direction::unidirectional).value(); }

    World world;
    Host& client = world.add();
    Host& server = world.add();
    ConnectionRef ours, theirs;
    std::size_t echoes = 0, packets = 0, from_server = 0;
    std::map<const Host*, base::Bytes> last_echo;
    bool drops_echoes = false;
    int multiplier = 1;
};

TEST_F(SparingTest, MostProbesAreEchoesAndTheConnectionLasts) {
    for (int second = 0; second < 100; ++second) {
        ASSERT_TRUE(probe());
        ASSERT_GT(server.endpoint->last_answered(theirs), world.now - 1s);
    }
    EXPECT_GE(echoes, 2 * 88U);
    EXPECT_LE(packets, 36U);
    world.run_for(2min);
    EXPECT_TRUE(client.seen<Closed>().empty());
    EXPECT_TRUE(client.seen<PeerQuiet>().empty());
}

TEST(RareProbes, KeepAConnectionToAPeerWithAShorterIdleTimeout) {
    World world;
    Config patient = World::default_config();
    patient.idle_timeout = 5min;
    Config silent = World::default_config();
    silent.keep_alive = 0s;
    Host& client = world.add(patient);
    Host& server = world.add(silent);
    const ConnectionRef ours = client.dial(server);
    ASSERT_TRUE(world.run([&] { return !server.seen<Connected>().empty(); }));
    for (int probes = 0; probes < 30; ++probes) {
        world.run_for(4s);
        client.endpoint->probe(ours, world.now);
    }
    world.run_for(2min);
    EXPECT_TRUE(client.seen<Closed>().empty());
}

TEST_F(SparingTest, APeerThatKnowsNoEchoesGetsPings) {
    drops_echoes = true;
    for (int second = 0; second < 20; ++second)
        ASSERT_TRUE(probe());
    EXPECT_EQ(echoes, kUnansweredEchoesMax);
    EXPECT_TRUE(client.seen<PeerQuiet>().empty());
}

TEST_F(SparingTest, ALostEchoIsFollowedByAPing) {
    ASSERT_TRUE(probe());
    drops_echoes = true;
    forget();
    EXPECT_TRUE(probe());
    EXPECT_EQ(echoes, 1U);
    EXPECT_EQ(client.seen<PeerQuiet>().size(), 1U);
}

TEST_F(SparingTest, AnEchoNeedsNoFlush) {
    std::vector<base::Bytes> sent;
    const Endpoint::TransmitSink sink = [&](const Transmit& t) {
        sent.emplace_back(t.payload.begin(), t.payload.end());
    };
    const auto takes = [&](Host& host, const Host& from, base::Bytes payload) {
        return host.endpoint->take_echo({host.addrs[0], from.addrs[0], Ecn::not_ect, payload, 0}, world.now, sink);
    };
    const auto ask = [&] {
        sent.clear();
        client.endpoint->probe(ours, world.now);
        client.endpoint->flush(world.now, sink);
        return sent.at(0);
    };
    ASSERT_TRUE(probe());
    const base::Bytes challenge = ask();
    const auto answer_due = client.endpoint->next_deadline();
    ASSERT_TRUE(takes(server, client, challenge));
    ASSERT_EQ(sent.size(), 2U);
    ASSERT_TRUE(takes(client, server, sent[1]));
    EXPECT_EQ(server.endpoint->last_answered(theirs), world.now);
    EXPECT_EQ(client.endpoint->last_answered(ours), world.now);
    EXPECT_GT(client.endpoint->next_deadline(), answer_due) << "no wake-up for an answer that has come";

    base::Bytes forged = ask();
    forged.back() ^= 1U;
    EXPECT_TRUE(takes(server, client, forged));
    EXPECT_TRUE(takes(server, client, challenge));
    EXPECT_EQ(sent.size(), 1U) << "neither a forged challenge is answered, nor an old one";
    forged[1] ^= 1U;
    EXPECT_FALSE(takes(server, client, forged)) << "it may be a stateless reset";
    server.endpoint->ping(theirs);
    EXPECT_FALSE(takes(server, client, sent[0])) << "the connection waits for a flush";
}

TEST_F(SparingTest, EchoesThatAreSentAgainOrSentBackKeepNoDeadPeerAlive) {
    ASSERT_TRUE(probe());
    const base::Bytes answer = last_echo[&server];
    server.endpoint->probe(theirs, world.now);
    world.run_for(1s);
    const base::Bytes challenge = last_echo[&server];
    server.silent = true;
    const base::TimePoint died = world.now;
    client.endpoint->probe(ours, world.now);
    world.run_for(1ms);
    base::Bytes own = last_echo[&client];
    std::copy_n(answer.begin() + 1, kCidBytes, own.begin() + 1);
    for (const base::Bytes& packet : {answer, challenge, own})
        world.inject(server.addrs.front(), client.addrs.front(), packet);
    world.run_for(1s);
    EXPECT_LT(client.endpoint->last_answered(ours), died);
    EXPECT_EQ(client.endpoint->counters().dropped_malformed, 3U);
}

TEST_F(SparingTest, AClientThatHasMovedIsFollowed) {
    ASSERT_TRUE(probe());
    client.addrs = {base::SocketAddr::v4(10, 7, 7, 7, 4000)};
    EXPECT_TRUE(probe());
    EXPECT_EQ(server.endpoint->stats(theirs)->remote, client.addrs.front());
}

TEST_F(SparingTest, TheRoundTripFollowsTheLink) {
    ASSERT_TRUE(probe());
    world.link.delay = 40ms;
    for (int second = 0; second < 30; ++second)
        ASSERT_TRUE(probe());
    EXPECT_GT(client.endpoint->stats(ours)->smoothed_rtt, 70ms);
    world.link.delay = 1ms;
    for (int second = 0; second < 40; ++second)
        ASSERT_TRUE(probe());
    EXPECT_LT(client.endpoint->stats(ours)->smoothed_rtt, 5ms);
}

TEST_F(SparingTest, OneSlowEchoCausesNoPing) {
    ASSERT_TRUE(probe());
    forget();
    const base::Duration usual = std::exchange(world.link.delay, world.link.delay + 5ms);
    ASSERT_TRUE(probe());
    world.link.delay = usual;
    for (int second = 0; second < 4; ++second)
        ASSERT_TRUE(probe());
    EXPECT_EQ(packets, 0U);
}

TEST_F(SparingTest, EchoesThatWaitForALaggingEndpointCauseNoPing) {
    ASSERT_TRUE(probe());
    forget();
    multiplier = 8;
    world.link.delay += 50ms;
    for (int second = 0; second < 5; ++second)
        ASSERT_TRUE(probe());
    EXPECT_EQ(packets, 0U);
}

TEST_F(SparingTest, ALaggingEndpointWaitsForItsEchoAndThenSendsAPing) {
    ASSERT_TRUE(probe());
    forget();
    multiplier = 8;
    drops_echoes = true;
    client.endpoint->probe(ours, {world.now, multiplier});
    world.run_for(150ms);
    EXPECT_EQ(echoes + packets, 1U);
    EXPECT_TRUE(probe());
}

TEST_F(SparingTest, OnlyALittleDataInTheMidstOfAStreamWaitsForItsAcknowledgement) {
    const StreamRef stream = open();
    EXPECT_EQ(send(stream, 100), 20ms + kAckWait);
    EXPECT_EQ(std::chrono::floor<std::chrono::milliseconds>(send(stream, 1300)), 20ms);  // Pacing may add to it.
    EXPECT_EQ(std::chrono::floor<std::chrono::milliseconds>(send(stream, 100, true)), 20ms);
    EXPECT_LT(client.endpoint->stats(ours)->smoothed_rtt, 21ms) << "the wait is not part of the round trip";
}

TEST_F(SparingTest, OneAcknowledgementCoversSeveralSmallMessages) {
    const StreamRef stream = open();
    for (int message = 0; message < 100; ++message) {
        ASSERT_TRUE(client.endpoint->write(ours, stream, base::Bytes(100), false));
        world.run_for(2ms);
    }
    world.run_for(1s);
    EXPECT_LE(from_server, 25U);
    EXPECT_EQ(client.endpoint->send_state(ours, stream).unacknowledged, 0U);
    EXPECT_EQ(client.endpoint->stats(ours)->packets_lost, 0U);
}

}  // namespace
}  // namespace grapevine::quic::testing
