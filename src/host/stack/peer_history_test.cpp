// PeerHistory by themselves: what is kept, how repeats are told, and every bound.

#include <string>

#include <gtest/gtest.h>

#include "host/stack/peer_history.hpp"
#include "kernel/wire/gossip.hpp"
#include "kernel/wire/mesh.hpp"
#include "net/paths/relay_addrs.hpp"

namespace grapevine::stack {
namespace {

using namespace std::chrono_literals;

base::EndpointId peer(std::uint8_t number) {
    base::EndpointId id;
    id.bytes.fill(number);
    return id;
}

base::SocketAddr addr(std::uint16_t port) {
    return *base::SocketAddr::parse("127.0.0.1:" + std::to_string(port));
}

base::TimePoint at(base::Duration since) {
    return base::TimePoint{1h} + since;
}

quic::Connected connected(std::uint64_t connection, std::uint16_t port, quic::Origin origin = quic::Origin::outgoing) {
    return {{connection}, peer(1), std::string(wire::kGossipAlpn), origin, addr(port), {}};
}

quic::Closed closed(std::uint64_t connection, quic::CloseCause cause, std::string text = {}) {
    return {{connection}, {cause, 0, std::move(text)}};
}

DirectoryChanged changed(EntryChange change, std::vector<base::EndpointId> accusers = {}) {
    return {change, peer(1), "mesh1.broker.010101", std::move(accusers), "gossip", peer(9)};
}

delivery::Finished failure(std::optional<base::EndpointId> to, std::string name) {
    return {{7}, delivery::Ending::deadline, delivery::Handled::maybe, to, 1, {}, std::move(name)};
}

TEST(PeerHistory, AMemberIsKnownSinceItJoinedUntilItIsGone) {
    PeerHistory histories;
    histories.on(changed(EntryChange::joined), at(0s));
    histories.on(changed(EntryChange::updated), at(1s));
    const History* history = histories.of(peer(1));
    ASSERT_NE(history, nullptr);
    ASSERT_TRUE(history->known);
    EXPECT_EQ(history->known->at, at(0s));
    EXPECT_EQ(history->known->via, "gossip");
    EXPECT_EQ(history->known->told_by, peer(9));
    EXPECT_EQ(history->events.size(), 1U) << "what changes all the time is no story";

    histories.on(SuspicionChanged{SuspicionStep::suspected, peer(1), "mesh1.broker.010101", peer(2),
                                  wire::AccusationReason::connection_lost},
                 at(2s));
    histories.on(changed(EntryChange::died, {peer(2)}), at(5s));
    EXPECT_FALSE(history->known);
    ASSERT_EQ(history->events.size(), 3U);
    EXPECT_EQ(history->events[1].kind, HistoryKind::suspected);
    EXPECT_EQ(history->events[1].text, "connection lost");
    EXPECT_EQ(history->events[1].who, std::vector<base::EndpointId>{peer(2)});
    EXPECT_EQ(history->events[2].kind, HistoryKind::died);
    EXPECT_EQ(history->events[2].who, std::vector<base::EndpointId>{peer(2)});
    EXPECT_EQ(histories.called("mesh1.broker.010101"), std::vector<base::EndpointId>{peer(1)});
    EXPECT_EQ(histories.beginning_with("0101"), std::vector<base::EndpointId>{peer(1)});
    EXPECT_TRUE(histories.beginning_with("02").empty());
}

TEST(PeerHistory, OfADialThatSucceedsTheAddressThatAnsweredIsKnown) {
    PeerHistory histories;
    histories.dialled({1}, peer(1), wire::kGossipAlpn, {addr(1), addr(2), addr(3), addr(4)}, at(0s));
    ASSERT_EQ(histories.connections_with(peer(1)).size(), 1U);
    EXPECT_FALSE(histories.connections_with(peer(1)).front().up);
    histories.on_unreachable(addr(3), quic::Unreachable::port);
    histories.on_unreachable(addr(4), quic::Unreachable::host);
    histories.on_connected(connected(1, 2), at(5ms));
    const History& history = *histories.of(peer(1));
    ASSERT_EQ(history.tried.size(), 4U);
    EXPECT_EQ(history.tried[0].fate, AddressFate::passed_over);
    EXPECT_EQ(history.tried[1].fate, AddressFate::answered);
    EXPECT_EQ(history.tried[2].fate, AddressFate::nobody_listens);
    EXPECT_EQ(history.tried[3].fate, AddressFate::no_route);
    EXPECT_EQ(history.events.back().text, "gossip link: 127.0.0.1:2 answered after 5 ms");
    EXPECT_TRUE(histories.connections_with(peer(1)).front().up);

    histories.on_closed(closed(1, quic::CloseCause::idle_timeout), at(30s));
    EXPECT_EQ(history.events.back().kind, HistoryKind::closed);
    EXPECT_EQ(history.events.back().text, "gossip link after 29 s: idle timeout");
    EXPECT_TRUE(histories.connections_with(peer(1)).empty());
}

TEST(PeerHistory, OfADialThatFailsNoneDid) {
    PeerHistory histories;
    histories.dialled({1}, peer(1), wire::kMeshAlpn, {addr(1), addr(2)}, at(0s));
    histories.on_closed(closed(1, quic::CloseCause::handshake_timeout), at(10s));
    const History& history = *histories.of(peer(1));
    EXPECT_EQ(history.tried[0].fate, AddressFate::no_answer);
    EXPECT_EQ(history.tried[1].fate, AddressFate::no_answer);
    EXPECT_EQ(history.events.back().kind, HistoryKind::dial_failed);
    EXPECT_EQ(history.events.back().text, "session: handshake timeout, tried 127.0.0.1:1, 127.0.0.1:2");
    histories.no_session(peer(1), transport::SessionEnd::unreachable, "unreachable", at(10s));
    EXPECT_EQ(history.events.size(), 1U) << "the end of the dial said it";
    histories.no_session(peer(1), transport::SessionEnd::unreachable, "no address is known", at(11s));
    EXPECT_EQ(history.events.back().text, "no session: no address is known");

    histories.dialled({2}, peer(1), wire::kMeshAlpn, {addr(1)}, at(20s));
    histories.on_closed(closed(2, quic::CloseCause::wrong_peer), at(21s));
    EXPECT_EQ(history.tried[0].fate, AddressFate::wrong_peer);
    EXPECT_EQ(history.tried[1].fate, AddressFate::no_answer) << "as it was";
}

TEST(PeerHistory, APeerThatDialsIsWatchedUntilItGoes) {
    PeerHistory histories;
    histories.on_connected(connected(5, 4000, quic::Origin::incoming), at(0s));
    EXPECT_EQ(histories.of(peer(1))->events.back().text, "gossip link: it dialled, from 127.0.0.1:4000");
    EXPECT_EQ(histories.connections_with(peer(1)).size(), 1U);
    histories.on_closed(closed(5, quic::CloseCause::application_remote, "bye\n"), at(1s));
    EXPECT_EQ(histories.of(peer(1))->events.back().text, "gossip link after 1000 ms: application remote: bye\\x0a");
    histories.on_closed(closed(6, quic::CloseCause::idle_timeout), at(2s));
    EXPECT_EQ(histories.of(peer(1))->events.size(), 2U) << "one that never was";
}

TEST(PeerHistory, TheSameAgainIsOneEntry) {
    PeerHistory histories;
    for (int i = 0; i < 5; ++i)
        histories.on(SeedRetry{peer(1), static_cast<std::uint32_t>(i), 1s, "unreachable"}, at(i * 2s));
    const History& history = *histories.of(peer(1));
    ASSERT_EQ(history.events.size(), 1U);
    EXPECT_EQ(history.events[0].times, 5U);
    EXPECT_EQ(history.events[0].first, at(0s));
    EXPECT_EQ(history.events[0].last, at(8s));
}

TEST(PeerHistory, OnlyADirectWayIsCalledSlowerThanAnother) {
    PeerHistory histories;
    paths::RelayAddrs relays;
    const auto relay = relays.of({wire::RelayUrl{"https://relay.example/"}, peer(1)});
    histories.path_changed({peer(1), relay, addr(1), paths::PathCause::better, {}}, "127.0.0.1:1", at(0s));
    EXPECT_EQ(histories.of(peer(1))->events.back().text, "now by 127.0.0.1:1, before by a relay");
    histories.path_changed({peer(1), addr(1), addr(2), paths::PathCause::better, {}}, "127.0.0.1:2", at(1s));
    EXPECT_EQ(histories.of(peer(1))->events.back().text, "now by 127.0.0.1:2, before by 127.0.0.1:1, which was slower");
}

TEST(PeerHistory, AFailedMessageIsToldOfItsPeerAndOfTheName) {
    PeerHistory histories;
    histories.on(changed(EntryChange::joined), at(0s));
    histories.on(failure(peer(1), "mesh1.broker.010101"), at(1s));
    EXPECT_EQ(histories.of(peer(1))->events.back().kind, HistoryKind::send_failed);
    EXPECT_EQ(histories.of(std::string("mesh1.broker.010101")), nullptr) << "that is the peer itself";
    histories.on(failure(peer(1), "mesh1.broker"), at(2s));
    EXPECT_EQ(histories.of(peer(1))->events.back().text,
              "a message to 'mesh1.broker' ended: deadline, perhaps handled");
    ASSERT_NE(histories.of(std::string("mesh1.broker")), nullptr);
    EXPECT_EQ(histories.of(std::string("mesh1.broker"))->events.back().who, std::vector<base::EndpointId>{peer(1)});
    histories.on(failure(std::nullopt, "mesh7.broker"), at(3s));
    ASSERT_NE(histories.of(std::string("mesh7.broker")), nullptr);
    delivery::Finished well = failure(peer(1), "");
    well.ending = delivery::Ending::acknowledged;
    const std::uint64_t before = histories.counters().events;
    histories.on(well, at(4s));
    EXPECT_EQ(histories.counters().events, before);
}

TEST(PeerHistory, ManyAttemptsDoNotPushOutWhyTheFirstWasRefused) {
    const PeerHistoryConfig narrow{2, 4, 2, 2};
    PeerHistory histories(narrow);
    histories.on(AdmissionNews{AdmissionEvent::denied, peer(1), "its ticket is revoked"}, at(0s));
    for (std::uint16_t i = 0; i < 10; ++i)
        histories.on(SeedRetry{peer(1), 1, 1s, "reason " + std::to_string(i)}, at(i * 1s));
    const auto& events = histories.of(peer(1))->events;
    EXPECT_EQ(events.size(), 4U);
    EXPECT_EQ(events.front().text, "its ticket is revoked");
    EXPECT_NE(events.back().text.find("reason 9"), std::string::npos);
}

TEST(PeerHistory, AMassJoinLeavesRoomForWhatMatters) {
    PeerHistory histories;
    for (std::uint8_t i = 0; i < 200; ++i)
        histories.on(DirectoryChanged{EntryChange::joined, peer(i), {}, {}, "gossip", {}}, at(0s));
    EXPECT_EQ(histories.size(), 128U);
    histories.on(DirectoryChanged{EntryChange::died, peer(199), {}, {}, {}, {}}, at(1s));
    EXPECT_NE(histories.of(peer(199)), nullptr);
}

TEST(PeerHistory, NothingGrowsBeyondItsBound) {
    const PeerHistoryConfig narrow{2, 3, 2, 2};
    PeerHistory histories(narrow);
    for (std::uint16_t i = 0; i < 10; ++i)
        histories.on(SeedRetry{peer(1), 1, 1s, "reason " + std::to_string(i)}, at(i * 1s));
    EXPECT_EQ(histories.of(peer(1))->events.size(), 3U);
    EXPECT_EQ(histories.of(peer(1))->forgotten, 7U);
    EXPECT_EQ(histories.counters().events_forgotten, 7U);
    for (std::uint8_t i = 2; i < 6; ++i) {
        histories.on(SeedRetry{peer(i), 1, 1s, "late"}, at(20s));
        histories.on(failure(std::nullopt, "name" + std::to_string(i)), at(20s));
    }
    EXPECT_EQ(histories.size(), 4U) << "two peers and two names";
    EXPECT_EQ(histories.of(peer(1)), nullptr) << "silent for longest";
    EXPECT_NE(histories.of(peer(5)), nullptr);
    EXPECT_EQ(histories.counters().subjects_forgotten, 5U);
    for (std::uint64_t i = 1; i <= 3; ++i)
        histories.dialled({i}, peer(5), wire::kMeshAlpn, {addr(1), addr(2), addr(3)}, at(30s));
    EXPECT_EQ(histories.of(peer(5))->tried.size(), 2U);
    EXPECT_EQ(histories.connections_with(peer(5)).size(), 2U);
    EXPECT_EQ(histories.counters().dials_unwatched, 1U);
}

}  // namespace
}  // namespace grapevine::stack
