#include "kernel/transport/gossip_links.hpp"

#include <gtest/gtest.h>

namespace grapevine::stack {
namespace {

using namespace std::chrono_literals;

TEST(GossipLinks, ADialThatNobodyNeedsAnyMoreEndsAtOnce) {
    base::Rng rng{1};
    telemetry::Ledger ledger;
    const auto key = *base::SecretKey::from_seed(base::Bytes(32, 1));
    const auto peer = base::SecretKey::from_seed(base::Bytes(32, 2))->id();
    quic::Config config;
    config.alpns = {std::string(wire::kGossipAlpn)};
    quic::Endpoint endpoint(config, key, rng, ledger);
    transport::GossipLinks links(
        endpoint, ledger, [](const auto&) { return std::vector{base::SocketAddr::v4(127, 0, 0, 1, 4433)}; },
        [](const auto&) { return false; });
    base::TimePoint now = base::TimePoint{} + 1s;
    transport::LinkEffects out;
    std::size_t sent = 0;
    const auto flush = [&] { endpoint.flush(now, [&](const quic::Transmit&) { ++sent; }); };

    links.send(peer, base::SwarmId{}, *links.frame_of(wire::MembershipMessage{wire::Disconnect{false, false}}), now,
               out);
    flush();
    ASSERT_GT(sent, 0U);
    links.drop(peer, now);
    EXPECT_EQ(links.peers(), 0U);
    flush();
    sent = 0;
    for (int i = 0; i < 60; ++i) {
        now += 500ms;
        endpoint.on_deadline(now);
        flush();
    }
    EXPECT_EQ(sent, 0U) << "it would reach whoever lives there next";
}

}  // namespace
}  // namespace grapevine::stack
