#include "host/faults/packet_faults.hpp"

#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace grapevine::host {
namespace {

using namespace std::chrono_literals;

base::TimePoint at(base::Duration time) {
    return base::TimePoint(time);
}

base::EndpointId peer(std::uint8_t number) {
    base::EndpointId id;
    id.bytes.fill(number);
    return id;
}

const base::SocketAddr kOne = base::SocketAddr::v4(192, 0, 2, 1, 1000);
const base::SocketAddr kTwo = base::SocketAddr::v4(192, 0, 2, 2, 1000);

// What came through, as text; batches with their size of segment.
struct PacketFaultsTest : ::testing::Test {
    void receive(const base::SocketAddr& from, std::string_view payload, base::TimePoint now, std::size_t segment = 0,
                 const base::EndpointId* relayed = nullptr) {
        faults.receive({{}, from, {}, base::as_bytes(payload), segment}, relayed, now, received);
    }
    void send(const base::SocketAddr& to, std::string_view payload, base::TimePoint now, std::size_t segment = 0) {
        faults.send({{}, to, {}, base::as_bytes(payload), segment}, nullptr, now, sent);
    }
    std::vector<std::string> taken(std::vector<std::string>& from) { return std::exchange(from, {}); }

    std::vector<std::string> in, out;
    PacketFaults::ReceiveSink received = [this](const quic::ReceivedDatagram& datagram) {
        in.push_back(base::to_text(datagram.payload) + (datagram.segment_bytes == 0 ? "" : "..."));
    };
    PacketFaults::SendSink sent = [this](const quic::Transmit& datagram) {
        out.push_back(base::to_text(datagram.payload) + (datagram.segment_bytes == 0 ? "" : "..."));
    };
    PacketFaultCounters counters;
    PacketFaults faults{counters};
};

using Texts = std::vector<std::string>;

TEST_F(PacketFaultsTest, APeerIsCutOffAtAllItsAddressesAndNobodyElseIs) {
    faults.add(1, {.peers = {peer(1)}, .loss = 1}, at(0s));
    const std::vector<base::SocketAddr> addrs{kOne};
    faults.learn(peer(1), addrs);
    receive(kOne, "one", at(1s));
    receive(kTwo, "two", at(1s));
    send(kOne, "one", at(1s));
    send(kTwo, "ab", at(1s), 1);
    EXPECT_EQ(in, Texts{"two"});
    EXPECT_EQ(out, Texts{"ab..."}) << "a batch that no rule concerns stays one";
    EXPECT_EQ(counters, (PacketFaultCounters{.dropped_in = 1, .dropped_out = 1}));

    const std::vector<base::SocketAddr> moved{kTwo};
    faults.learn(peer(1), moved);
    receive(kOne, "old", at(2s));
    receive(kTwo, "new", at(2s));
    EXPECT_EQ(in, Texts{"two"}) << "what was learned first still counts";
    faults.remove(1);
    receive(kOne, "back", at(3s));
    EXPECT_EQ(in, (Texts{"two", "back"}));
    EXPECT_FALSE(faults.has_rules());
}

TEST_F(PacketFaultsTest, APeerBehindARelayIsKnownByItsId) {
    faults.add(1, {.peers = {peer(1)}, .loss = 1}, at(0s));
    const base::EndpointId one = peer(1);
    const base::EndpointId two = peer(2);
    receive(kOne, "one", at(1s), 0, &one);
    receive(kOne, "two", at(1s), 0, &two);
    EXPECT_EQ(in, Texts{"two"});
}

TEST_F(PacketFaultsTest, EachDirectionCanBeLostAlone) {
    faults.add(1, {.direction = FaultDirection::in, .loss = 1}, at(0s));
    receive(kOne, "lost", at(1s));
    send(kOne, "sent", at(1s));
    EXPECT_EQ(in, Texts{});
    EXPECT_EQ(out, Texts{"sent"});
    faults.remove(1);
    faults.add(2, {.direction = FaultDirection::out, .loss = 1}, at(1s));
    receive(kOne, "received", at(2s));
    send(kOne, "lost", at(2s));
    EXPECT_EQ(in, Texts{"received"});
    EXPECT_EQ(out, Texts{"sent"});
}

TEST_F(PacketFaultsTest, AShareIsLostOfEachTrainAndTheSeedSaysWhich) {
    const std::string batch = "abcdefghijklmnopqrstuvwxyz";
    const auto survivors = [&](std::uint32_t seed) {
        PacketFaults some(counters);
        some.add(1, {.loss = 0.5, .seed = seed}, at(0s));
        std::string all;
        for (int round = 0; round < 40; ++round)
            some.receive({{}, kOne, {}, base::as_bytes(batch), 1}, nullptr, at(1s), [&](const auto& datagram) {
                EXPECT_EQ(datagram.payload.size(), 1U);
                all += base::to_text(datagram.payload);
            });
        return all;
    };
    const std::string first = survivors(7);
    EXPECT_GT(first.size(), 420U);  // Of 1,040; the deviation is 16.
    EXPECT_LT(first.size(), 620U);
    EXPECT_EQ(survivors(7), first);
    EXPECT_NE(survivors(8), first);
}

TEST_F(PacketFaultsTest, LateOnesComeInOrderAndWhenTheyAreDue) {
    faults.add(1, {.delay = 100ms}, at(0s));
    faults.add(2, {.direction = FaultDirection::in, .delay = 50ms}, at(0s));
    send(kOne, "s1", at(1s));
    send(kOne, "s2", at(1s));
    receive(kOne, "r", at(1s));
    EXPECT_EQ(faults.next_deadline(), at(1100ms));
    faults.release(at(1099ms), received, sent);
    EXPECT_EQ(out, Texts{});
    faults.release(at(1100ms), received, sent);
    EXPECT_EQ(out, (Texts{"s1", "s2"}));
    EXPECT_EQ(in, Texts{});
    EXPECT_EQ(faults.next_deadline(), at(1150ms));
    faults.remove(1);
    faults.remove(2);
    faults.release(at(1101ms), received, sent);
    EXPECT_EQ(in, Texts{"r"}) << "without a rule nothing waits";
    EXPECT_EQ(faults.next_deadline(), std::nullopt);
    EXPECT_EQ(counters.delayed, 3U);
}

TEST_F(PacketFaultsTest, WhatWaitsIsBounded) {
    faults.add(1, {.delay = 1s}, at(0s));
    const std::string large(60'000, 'x');
    const std::size_t fit = PacketFaults::kWaitingBytesMax / large.size();
    for (std::size_t i = 0; i < fit + 3; ++i)
        send(kOne, large, at(1s));
    EXPECT_EQ(counters.delayed, fit);
    EXPECT_EQ(counters.dropped_waiting, 3U);
    faults.release(at(2s), received, sent);
    EXPECT_EQ(out.size(), fit);
    send(kOne, "room", at(2s));
    EXPECT_EQ(counters.delayed, fit + 1);
}

TEST_F(PacketFaultsTest, AFirewallLetsInAnswersOnly) {
    faults.add(1, {.firewall = Firewall::stateful}, at(0s));
    receive(kOne, "stranger", at(1s));
    EXPECT_EQ(in, Texts{});
    send(kOne, "hello", at(1s));
    receive(kOne, "answer", at(31s));
    receive(kTwo, "stranger", at(31s));
    receive(kOne, "late", at(31s + 1ns));
    EXPECT_EQ(in, Texts{"answer"});
    const base::EndpointId one = peer(1);
    receive(kTwo, "relayed", at(40s), 0, &one);
    EXPECT_EQ(in, (Texts{"answer", "relayed"}));
    send(kTwo, "", at(40s));  // As who opens a NAT does.
    receive(kTwo, "let in", at(41s));
    EXPECT_EQ(in.back(), "let in");
}

TEST_F(PacketFaultsTest, AFullTableOfFlowsForgetsTheOldest) {
    faults.add(1, {.firewall = Firewall::stateful}, at(0s));
    send(kOne, "first", at(1s));
    for (std::size_t i = 0; i < PacketFaults::kFlowsMax; ++i)
        send(base::SocketAddr::v4(198, 51, 100, 1, static_cast<std::uint16_t>(i + 1)), "x", at(2s));
    receive(kOne, "forgotten", at(3s));
    EXPECT_EQ(in, Texts{});
    EXPECT_EQ(counters.dropped_places, 1U);
}

TEST_F(PacketFaultsTest, AFlappingLinkIsDownFirstAndUpForGoodAtLast) {
    faults.add(1, {.loss = 1, .flapping = Flapping{2, 3s, 1s}}, at(10s));
    std::string seen;
    for (int second = 10; second < 20; ++second) {
        receive(kOne, "x", at(std::chrono::seconds(second)));
        seen += taken(in).empty() ? '-' : 'x';
    }
    EXPECT_EQ(seen, "---x---xxx");
}

TEST_F(PacketFaultsTest, RulesAddUp) {
    faults.add(1, {.peers = {peer(1)}, .delay = 10ms}, at(0s));
    faults.add(2, {.direction = FaultDirection::out, .loss = 1}, at(0s));
    const std::vector<base::SocketAddr> addrs{kOne};
    faults.learn(peer(1), addrs);
    send(kOne, "lost", at(1s));
    receive(kOne, "late", at(1s));
    EXPECT_EQ(counters, (PacketFaultCounters{.dropped_out = 1, .delayed = 1}));
    faults.remove(2);
    receive(kTwo, "at once", at(1s));
    EXPECT_EQ(in, Texts{"at once"});
}

}  // namespace
}  // namespace grapevine::host
