#include "net/paths/remembered.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <gtest/gtest.h>

#include "net/paths/paths_testing.hpp"

namespace grapevine::paths {
namespace {

using namespace testing;

struct Memory {
    explicit Memory(RememberedConfig config = {}) : rng(3), peers(config, rng, ledger) {}
    telemetry::Ledger ledger;
    base::Rng rng;
    RememberedPeers peers;
    std::vector<TryRemembered> out;
};

TEST(Remembered, NobodyCostsNoTimer) {
    Memory m;
    EXPECT_EQ(m.peers.next_deadline(), std::nullopt);
    m.peers.remember({id(1), {}}, at(0s));  // No address, nothing to try.
    EXPECT_EQ(m.peers.next_deadline(), std::nullopt);
}

TEST(Remembered, TheMembersOfALargeMeshShareTheSearch) {
    Memory m;
    const auto tries_in_1000_turns = [&] {
        for (int turn = 0; turn < 1000; ++turn)
            m.peers.on_deadline(*m.peers.next_deadline(), m.out);
        return static_cast<double>(std::exchange(m.out, {}).size());
    };
    m.peers.set_members(10 * RememberedConfig{}.seekers);
    m.peers.remember(endpoint(1), at(0s));
    EXPECT_EQ(tries_in_1000_turns(), 1000) << "a node without neighbours relies on nobody";
    m.peers.set_connectivity(Connectivity::connected, *m.peers.next_deadline());
    EXPECT_NEAR(tries_in_1000_turns(), 100, 30);
}

TEST(Remembered, OneIsTriedAboutEveryThirtySecondsUntilForgotten) {
    Memory m;
    m.peers.set_connectivity(Connectivity::connected, at(0s));
    for (std::uint8_t n = 1; n <= 4; ++n)
        m.peers.remember(endpoint(n), at(0s));
    std::set<EndpointId> tried;
    while (*m.peers.next_deadline() < at(90s))
        m.peers.on_deadline(*m.peers.next_deadline(), m.out);
    TimePoint last = *m.peers.next_deadline();
    m.peers.on_deadline(last, m.out);
    m.out.clear();
    for (int i = 0; i < 60; ++i) {
        const TimePoint due = *m.peers.next_deadline();
        EXPECT_GE(due - last, 22500ms);
        EXPECT_LE(due - last, 37500ms);
        m.peers.on_deadline(due, m.out);
        tried.insert(m.out.back().peer.id);
        last = due;
    }
    EXPECT_EQ(m.out.size(), 60U);
    EXPECT_EQ(tried.size(), 4U);
    for (std::uint8_t n = 1; n <= 4; ++n)
        m.peers.forget(id(n));
    EXPECT_EQ(m.peers.next_deadline(), std::nullopt);
    EXPECT_EQ(m.ledger[telemetry::Kind::remembered_peer].alive(), 0U);
}

TEST(Remembered, ALossHurriesForAsLongAsItIsFresh) {
    Memory m;
    m.peers.set_connectivity(Connectivity::connected, at(0s));
    m.peers.remember(endpoint(1), at(0s));
    TimePoint last = at(0s);
    while (last < at(300s)) {
        const base::Duration wanted = std::clamp<base::Duration>((last - at(0s)) / 2, 2s, 30s);
        const TimePoint due = *m.peers.next_deadline();
        EXPECT_GE(due - last, wanted * 3 / 4);
        EXPECT_LE(due - last, wanted * 5 / 4);
        m.peers.on_deadline(due, m.out);
        last = due;
    }
    m.peers.remember(endpoint(2), last);
    EXPECT_LE(*m.peers.next_deadline() - last, 2500ms) << "another loss";
}

TEST(Remembered, IsolationHurries) {
    Memory m;
    m.peers.set_connectivity(Connectivity::connected, at(0s));
    m.peers.remember(endpoint(1), at(0s));
    m.peers.on_deadline(at(100s), m.out);
    EXPECT_GT(*m.peers.next_deadline(), at(120s));
    m.peers.set_connectivity(Connectivity::isolated, at(101s));
    EXPECT_LE(*m.peers.next_deadline(), at(103500ms));
    m.peers.set_connectivity(Connectivity::connected, at(102s));
    EXPECT_GT(*m.peers.next_deadline(), at(120s));
}

TEST(Remembered, ALonelyNodeTriesLessOftenAsTimeGoesBy) {
    Memory m;
    m.peers.remember(endpoint(1), at(0s));
    TimePoint last = at(0s);
    while (last < at(1h)) {
        const base::Duration wanted = std::clamp<base::Duration>((last - at(0s)) / 10, 2s, 30s);
        const TimePoint due = *m.peers.next_deadline();
        EXPECT_GE(due - last, wanted * 3 / 4);
        EXPECT_LE(due - last, wanted * 5 / 4);
        m.peers.on_deadline(due, m.out);
        last = due;
    }
}

std::vector<KnownPeer> former(std::uint8_t count) {
    std::vector<KnownPeer> peers;
    for (std::uint8_t n = 1; n <= count; ++n)
        peers.push_back({endpoint(n), std::chrono::hours(n)});
    return peers;
}

TEST(Remembered, AfterARestartAllAreTriedWithinSecondsTheLikeliestFirst) {
    Memory m;
    m.peers.restore(former(40), at(0s));
    EXPECT_EQ(*m.peers.next_deadline(), at(0s));
    std::set<EndpointId> tried;
    TimePoint last = at(0s);
    while (tried.size() < 40) {
        last = *m.peers.next_deadline();
        m.peers.on_deadline(last, m.out);
        tried.insert(m.out.back().peer.id);
        ASSERT_EQ(tried.size(), m.out.size()) << "nobody twice before each had his turn";
    }
    EXPECT_LE(m.out.front().peer.id.bytes[0], 8);
    EXPECT_LE(last, at(11s));
    EXPECT_GE(*m.peers.next_deadline() - last, 1500ms);
}

TEST(Remembered, AnotherAddressIsAnotherChance) {
    Memory m;
    m.peers.remember(endpoint(1), at(0s));
    while (*m.peers.next_deadline() < at(1h))
        m.peers.on_deadline(*m.peers.next_deadline(), m.out);
    m.peers.on_new_address(at(1h));
    EXPECT_LE(*m.peers.next_deadline(), at(1h + 250ms));
    m.peers.on_deadline(*m.peers.next_deadline(), m.out);
    EXPECT_GE(*m.peers.next_deadline(), at(1h + 1500ms));
}

TEST(Remembered, WhoLeftBeforeTheRestartIsNotMissedAfterIt) {
    Memory before;
    before.peers.remember(former(1).front().addr, at(0s), Parting::left);
    Memory after;
    after.peers.restore(before.peers.peers(at(1s)), at(10s));
    EXPECT_EQ(after.peers.missed(at(11s)), 0U);
    EXPECT_TRUE(after.peers.next_deadline()) << "a node that is alone tries it all the same";
    after.peers.set_connectivity(Connectivity::connected, at(12s));
    EXPECT_FALSE(after.peers.next_deadline());
}

TEST(Remembered, WhoeverIsMissingIsStillLookedForWhenSomebodyWasFound) {
    Memory m;
    m.peers.restore(former(3), at(0s));
    m.peers.set_connectivity(Connectivity::connected, at(1s));
    m.peers.forget(id(1));
    std::set<EndpointId> tried;
    while (*m.peers.next_deadline() < at(20s)) {
        m.peers.on_deadline(*m.peers.next_deadline(), m.out);
        tried.insert(m.out.back().peer.id);
    }
    EXPECT_EQ(tried, (std::set{id(2), id(3)}));
}

TEST(Remembered, ANodeWithNeighboursGivesUpAfterADayAndForgetsNobody) {
    Memory m;
    m.peers.set_connectivity(Connectivity::connected, at(0s));
    m.peers.remember(endpoint(1), at(0s));
    m.peers.on_deadline(at(23h), m.out);
    EXPECT_EQ(m.out.size(), 1U);
    m.peers.on_deadline(at(24h), m.out);
    EXPECT_EQ(m.out.size(), 1U);
    EXPECT_EQ(m.peers.next_deadline(), std::nullopt) << "it costs nothing any more";
    m.peers.set_connectivity(Connectivity::isolated, at(2000h));
    m.peers.on_deadline(*m.peers.next_deadline(), m.out);
    EXPECT_EQ(m.out.size(), 2U);
}

TEST(Remembered, WhoLeftOnPurposeIsSoughtByTheLonelyOnly) {
    Memory m;
    m.peers.set_connectivity(Connectivity::connected, at(0s));
    m.peers.remember(endpoint(1), at(0s), Parting::left);
    EXPECT_EQ(m.peers.next_deadline(), std::nullopt);
    m.peers.set_connectivity(Connectivity::isolated, at(5s));
    EXPECT_LE(*m.peers.next_deadline(), at(7500ms));
    m.peers.on_deadline(*m.peers.next_deadline(), m.out);
    EXPECT_EQ(m.out, (std::vector{TryRemembered{endpoint(1)}}));
}

TEST(Remembered, TheOldestGoesWhenFull) {
    RememberedConfig config;
    config.peers_max = 2;
    Memory m(config);
    m.peers.remember(endpoint(1), at(0s));
    m.peers.remember(endpoint(2), at(1s));
    m.peers.remember(endpoint(1), at(2s));
    m.peers.remember(endpoint(3), at(3s));
    EXPECT_TRUE(m.peers.contains(id(1)));
    EXPECT_FALSE(m.peers.contains(id(2)));
    EXPECT_EQ(m.peers.counters().displaced, 1U);
    EXPECT_EQ(m.ledger[telemetry::Kind::remembered_peer].alive(), 2U);
}

}  // namespace
}  // namespace grapevine::paths
