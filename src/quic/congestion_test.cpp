// What random loss costs a stream, in virtual time.

#include <gtest/gtest.h>

#include "quic/link_testing.hpp"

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

}  // namespace
}  // namespace grapevine::quic::testing
