#include "platform/net/side_sockets.hpp"

#include <gtest/gtest.h>

#include "platform/loop/runtime_testing.hpp"

namespace grapevine::io {
namespace {

using base::SocketAddr;

SocketAddr loopback_at(std::uint16_t port) {
    return SocketAddr::v4(127, 0, 0, 1, port);
}

// A port that nobody has at this moment.
std::uint16_t free_port() {
    return (*UdpSocket::bind(loopback_at(0)))->local().port;
}

TEST(SideSockets, WhatIsSentByAPortLeavesFromThereAndAnswersComeBack) {
    Runtime runtime;
    std::vector<SocketAddr> came_to;
    SideSockets side(runtime, [&](UdpSocket& socket) {
        socket.receive(
            runtime.scratch(UdpSocket::kScratchBytes),
            [&](const quic::ReceivedDatagram& datagram) { came_to.push_back(datagram.local); },
            [](const auto&, auto) {});
    });
    const std::uint16_t port = free_port();
    side.open_only({port}, loopback_at(4000));
    const auto other = UdpSocket::bind(loopback_at(0));
    ASSERT_TRUE(other);
    const base::Bytes payload{1};
    EXPECT_TRUE(side.send(port, {loopback_at(port), (*other)->local(), quic::Ecn::not_ect, payload, 0}));
    EXPECT_FALSE(side.send(1, {{}, (*other)->local(), quic::Ecn::not_ect, payload, 0})) << "there is none";
    std::vector<std::uint8_t> scratch(UdpSocket::kScratchBytes);
    std::vector<SocketAddr> came_from;
    const auto arrived = [&] {
        (*other)->receive(
            scratch, [&](const quic::ReceivedDatagram& datagram) { came_from.push_back(datagram.remote); },
            [](const auto&, auto) {});
        return !came_from.empty();
    };
    ASSERT_TRUE(run_until(runtime, arrived));
    EXPECT_EQ(came_from.front(), loopback_at(port));
    (*other)->send({{}, came_from.front(), quic::Ecn::not_ect, payload, 0});
    ASSERT_TRUE(run_until(runtime, [&] { return !came_to.empty(); }));
    EXPECT_EQ(came_to.front(), loopback_at(port));
    side.open_only({}, loopback_at(4000));
    EXPECT_EQ(side.size(), 0U);
    EXPECT_EQ(side.counters().datagrams_sent, 1U) << "those of closed sockets count as well";
    EXPECT_TRUE(UdpSocket::bind(loopback_at(port))) << "the port is free again";
}

TEST(SideSockets, APortThatIsTakenIsNoErrorAndCounted) {
    Runtime runtime;
    SideSockets side(runtime, [](UdpSocket&) {});
    const auto other = UdpSocket::bind(loopback_at(0));
    ASSERT_TRUE(other);
    const std::uint16_t port = (*other)->local().port;
    side.open_only({port}, loopback_at(4000));
    side.open_only({port}, loopback_at(4000));
    EXPECT_EQ(side.refused(), 1U);
    EXPECT_FALSE(side.send(port, {{}, loopback_at(1), quic::Ecn::not_ect, {}, 0}));
}

}  // namespace
}  // namespace grapevine::io
