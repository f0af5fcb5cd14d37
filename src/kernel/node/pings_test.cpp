#include "kernel/node/pings.hpp"

#include <gtest/gtest.h>

namespace grapevine::node {
namespace {

using namespace std::chrono_literals;

base::EndpointId id(std::uint8_t n) {
    base::EndpointId id;
    id.bytes[0] = n;
    return id;
}
base::SocketAddr address(std::uint8_t n) {
    return base::SocketAddr::v4(192, 0, 2, n, 4433);
}

class PingsTest : public ::testing::Test {
protected:
    void receive(const Peer& from, ExchangeId exchange, wire::MeshFrame frame) {
        ASSERT_TRUE(pings_.terms(frame));
        pings_.on_frame(from, exchange, frame, now_, work_);
    }
    template <typename T>
    const T* last() {
        return out_.empty() ? nullptr : effect_of<T>(out_.back());
    }

    base::Rng rng_{1};
    Tracer tracer_{nullptr, id(1), {}, {}};
    paths::ObservedAddresses observed_;
    Pings pings_{id(1), nullptr, tracer_, rng_, observed_};
    Effects out_;
    Work work_{out_};
    base::TimePoint now_ = base::TimePoint{} + 1s;
};

TEST_F(PingsTest, APongEndsItsPingOnce) {
    const RequestId request = pings_.ask(id(2), now_, work_);
    const auto* begun = last<BeginExchange>();
    ASSERT_NE(begun, nullptr);
    EXPECT_EQ(begun->by, now_ + kPingMax);
    const ExchangeId exchange = begun->exchange;
    const std::uint64_t nonce = std::get<wire::Ping>(begun->frame).nonce;
    now_ += 30ms;
    receive({id(2), PeerRole::member}, exchange, wire::Pong{nonce});
    const auto* done = last<PingDone>();
    ASSERT_NE(done, nullptr);
    EXPECT_EQ(done->request, request);
    EXPECT_EQ(done->rtt, 30ms);
    out_.clear();
    pings_.on_exchange_over(id(2), exchange, {}, now_, work_);
    EXPECT_TRUE(out_.empty());
    receive({id(2), PeerRole::member}, exchange, wire::Pong{nonce});
    ASSERT_NE(last<EndExchange>(), nullptr);
    EXPECT_EQ(last<EndExchange>()->cause, EndCause::violated);
}

TEST_F(PingsTest, APingWithoutAnAnswerSaysWhy) {
    (void)pings_.ask(id(2), now_, work_);
    pings_.on_exchange_over(id(2), last<BeginExchange>()->exchange, "deadline passed", now_, work_);
    ASSERT_NE(last<PingDone>(), nullptr);
    EXPECT_FALSE(last<PingDone>()->rtt);
    EXPECT_EQ(last<PingDone>()->error, "deadline passed");
}

TEST_F(PingsTest, EachSideTellsTheOtherWhereItSeesIt) {
    pings_.on_peer_up({id(2), PeerRole::visitor, address(2), 1ms}, now_, work_);
    const auto* said = last<BeginExchange>();
    ASSERT_NE(said, nullptr);
    EXPECT_EQ(said->frame, wire::MeshFrame(wire::ObservedAddress{address(2)}));
    EXPECT_EQ(said->session, SessionChoice::existing) << "nobody is dialled for it";
    receive({id(2), PeerRole::visitor, address(2), 1ms}, ExchangeId{1}, wire::ObservedAddress{address(9)});
    EXPECT_EQ(observed_.all(), (std::deque<paths::ObservedAddresses::Observation>{{id(2), address(9)}}));
    ASSERT_NE(last<EndExchange>(), nullptr);
    EXPECT_EQ(last<EndExchange>()->cause, EndCause::finished);
}

}  // namespace
}  // namespace grapevine::node
