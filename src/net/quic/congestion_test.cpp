// What loss costs a stream, in virtual time.

#include <gtest/gtest.h>

#include "net/quic/link_testing.hpp"

namespace grapevine::quic::testing {
namespace {

using namespace std::chrono_literals;

class Congestion : public ::testing::Test {
protected:
    void SetUp() override {
        connection_ = client_.dial(server_);
        ASSERT_TRUE(world_.run([&] { return !client_.seen<Connected>().empty(); }));
        stream_ = client_.endpoint->open_stream(connection_, Direction::unidirectional).value();
    }
    bool arrives(std::size_t bytes, base::Duration within) {
        client_.send_all(connection_, stream_, random_bytes(world_.rng, bytes));
        const auto& received = server_.received;
        return world_.run([&] { return !received.empty() && received.begin()->second.data.size() >= bytes; }, within);
    }

    World world_;
    Host& client_ = world_.add();
    Host& server_ = world_.add();
    ConnectionRef connection_;
    StreamRef stream_;
};

// CUBIC takes 20 s.
TEST_F(Congestion, OnePercentOfLossDoesNotThrottleAStream) {
    world_.link.loss = 0.01;
    EXPECT_TRUE(arrives(20'000'000, 3s));
}

// Sessions are idle for most of their life. What they measure then must not become their rate.
TEST_F(Congestion, LossOfLightTrafficDoesNotSlowALaterTransfer) {
    world_.link.loss = 0.3;
    for (int i = 1; i <= 600; ++i) {
        ASSERT_TRUE(client_.endpoint->write(connection_, stream_, random_bytes(world_.rng, 100), false));
        world_.run_for(i % 30 == 0 ? 300ms : 1ms);
    }
    world_.link.loss = 0;
    world_.run_for(5s);
    EXPECT_TRUE(arrives(3'000'000, 1s));
}

// Each retransmission can fall into another outage, while the peer is heard in between.
TEST(Outages, ShortOnesNeitherEndNorStallAStream) {
    for (base::Duration outage = 1200ms; outage <= 2400ms; outage += 150ms) {
        World world;
        Host& client = world.add();
        Host& server = world.add();
        const ConnectionRef connection = client.dial(server);
        ASSERT_TRUE(world.run([&] { return !client.seen<Connected>().empty() && !server.seen<Connected>().empty(); }));
        const StreamRef stream = client.endpoint->open_stream(connection, Direction::bidirectional).value();
        client.endpoint->isolate(connection, stream);
        const base::Bytes piece = random_bytes(world.rng, 10'000);
        const auto send_for = [&](base::Duration time) {
            for (const base::TimePoint end = world.now + time; world.now < end; world.run_for(50ms))
                (void)client.endpoint->write(connection, stream, piece, false);
        };
        send_for(1s);
        const auto& received = server.received.begin()->second.data;
        for (int round = 0; round < 8; ++round) {
            world.link.loss = 1;
            send_for(outage);
            world.link.loss = 0;
            const std::size_t before = received.size();
            server.endpoint->ping(server.connected());
            send_for(1s);
            ASSERT_GT(received.size(), before) << outage / 1ms << " ms, round " << round;
        }
    }
}

}  // namespace
}  // namespace grapevine::quic::testing
