// Members that are kept by their links: probes, anti-entropy, staleness, and timeouts under load.

#include <gtest/gtest.h>

#include "kernel/directory/directory_testing.hpp"
#include "kernel/directory/reconcile.hpp"

namespace grapevine::directory {
namespace {

using namespace testing;

Bytes linked_digest(std::uint32_t n, std::uint64_t sequence, std::initializer_list<std::uint32_t> neighbors) {
    wire::Digest said = digest(sequence);
    said.upkeep = wire::Upkeep::by_links;
    for (const std::uint32_t neighbor : neighbors)
        said.neighbors.push_back(id(neighbor));
    return wire::sign(key(n), said).envelope;
}

Config quiet_config() {
    Config c = config();
    c.upkeep = wire::Upkeep::by_links;
    return c;
}

// 4 - 0 - 1 - 2 - 3, seen by node 0.
struct Chain : Node {
    explicit Chain(Config c = quiet_config()) : Node(0, std::move(c)) {
        start();
        run([&] { directory.set_neighbors({id(1), id(4)}, at(0s), out); });
        hear(linked_digest(1, 1, {0, 2}), at(0s));
        hear(linked_digest(2, 1, {1, 3}), at(0s));
        hear(linked_digest(3, 1, {2}), at(0s));
        hear(linked_digest(4, 1, {0}), at(0s));
        run_until(at(10s));
    }
    // Runs until `until`, and those answer their probes for whom `answers` says so. Returns all effects.
    template <typename Answers>
    Effects live_until(TimePoint until, Answers answers) {
        out.clear();
        for (std::size_t seen = 0; *directory.next_deadline() <= until;) {
            directory.on_deadline({*directory.next_deadline(), multiplier}, out);
            for (; seen < out.size(); ++seen)
                if (const auto* probe = std::get_if<ProbeMember>(&out[seen]); probe && answers(probe->id))
                    directory.on_member_answered(probe->id);
        }
        return out;
    }
    Effects live_until(TimePoint until) {
        return live_until(until, [](const EndpointId&) { return true; });
    }

    int multiplier = 1;
};

TEST(Upkeep, LinkedMembersStayForADayWithoutAWordAndAreProbedOnceAMinute) {
    Chain node;
    const Effects effects = node.live_until(at(24h));
    EXPECT_EQ(node.directory.size(), 5U);
    EXPECT_TRUE(pick<BroadcastSignedMessage>(effects).empty());
    EXPECT_TRUE(pick<CompareWith>(effects).empty());
    EXPECT_NEAR(static_cast<double>(pick<ProbeMember>(effects).size()), 24 * 60, 60);
    EXPECT_EQ(node.directory.unheard_for(*node.directory.find(id(3)), at(24h)), 0s);
}

TEST(Upkeep, MembersBehindALostLinkAreProbedAndAccused) {
    Chain node;
    node.hear(linked_digest(1, 2, {0}), at(10s));
    node.live_until(at(24s), [](const EndpointId&) { return false; });
    EXPECT_EQ(node.directory.counters().died, 2U);
    EXPECT_EQ(node.directory.size(), 3U);
}

TEST(Upkeep, OfTheProofsThatSyncPeersSignOnlyTheFirstIsBroadcast) {
    Chain node;
    const auto passes_on = [&](std::uint32_t accuser, TimePoint now) {
        node.hear(signed_accusation(accuser, id(3), 1, wire::AccusationPhase::confirmed), now, Source::sync);
        EXPECT_EQ(pick<Suspected>(node.out).size(), 1U);
        node.deadline(now);
        return !node.accused().empty();
    };
    EXPECT_TRUE(passes_on(4, at(10s)));
    EXPECT_FALSE(passes_on(1, at(10100ms)));
    EXPECT_TRUE(passes_on(2, at(10200ms))) << "its neighbour's word shortens the timeout";
}

TEST(Upkeep, ALostMemberCausesASyncInEachPeriod) {
    Chain node;
    node.hear(linked_digest(1, 2, {0}), at(10s));
    EXPECT_EQ(pick<CompareWith>(node.live_until(at(19s))).size(), 5U);
    node.live_until(at(35s));
    EXPECT_TRUE(pick<CompareWith>(node.live_until(at(1h))).empty());
}

// Node 0 asks node 4, for which 2 and 3 are dead, and 1 as well.
void compare_with_mourner(Chain& node, TimePoint now) {
    Config c = quiet_config();
    c.contests = {1, 1};
    Node mourner(4, c);
    mourner.start();
    for (const std::uint32_t n : {1U, 2U, 3U}) {
        mourner.hear(linked_digest(n, 2, {}), at(0s));
        mourner.hear(signed_leaving(n, 3), at(0s));
    }
    ASSERT_TRUE(mourner.directory.contest(id(1), wire::Sequence{1}, now)) << "so that it has no proof left to give";
    SyncSession asker(node.directory, id(4), node.ledger);
    SyncSession asked(mourner.directory, id(0), mourner.ledger);
    wire::SyncTurn turn = asker.start();
    turn.wanted.push_back(id(1));
    const auto answer = asked.on_turn(turn, now, mourner.out);
    ASSERT_TRUE(answer && answer->reply);
    node.run([&] { ASSERT_TRUE(asker.on_turn(*answer->reply, now, node.out)); });
}

TEST(Upkeep, LostMembersThatASyncPeerHasBuriedGoStaleAtOnce) {
    Chain node;
    node.hear(linked_digest(1, 2, {0}), at(10s));
    node.live_until(at(15s));
    compare_with_mourner(node, at(15s));
    EXPECT_EQ(node.directory.counters().stale, 2U);
    EXPECT_FALSE(node.directory.is_suspected(id(1)));
    EXPECT_NE(node.directory.find(id(1)), nullptr) << "it is linked";
    EXPECT_TRUE(pick<BroadcastSignedMessage>(node.out).empty());
    node.hear(linked_digest(3, 1, {2}), at(16s), Source::sync);
    EXPECT_NE(node.directory.find(id(3)), nullptr) << "if the peer lied, the same digest brings it back";
}

TEST(Upkeep, AFalseTombstoneSpreadsNoFurtherAndMakesItsVictimAccuseNobody) {
    Chain node;
    node.hear(linked_digest(1, 2, {0}), at(10s));
    node.live_until(at(15s));
    SyncSession session(node.directory, id(4), node.ledger);
    wire::SyncTurn turn;
    turn.tombstones = {{id(3), wire::Sequence{1}}};
    node.run([&] { ASSERT_TRUE(session.on_turn(turn, at(15s), node.out)); });
    EXPECT_EQ(node.directory.find(id(3)), nullptr);
    EXPECT_TRUE(pick<BroadcastSignedMessage>(node.out).empty());
    EXPECT_FALSE(node.directory.tombstone(id(3), at(15s)));
    EXPECT_FALSE(node.directory.contest(id(3), wire::Sequence{0}, at(15s)));
}

TEST(Upkeep, ATombstoneOfASuspectIsItsDeath) {
    Chain node;
    node.hear(linked_digest(1, 2, {0}), at(10s));
    node.live_until(at(15s));
    node.hear(signed_accusation(2, id(3), 1), at(15s));
    ASSERT_TRUE(node.directory.is_suspected(id(3)));
    SyncSession session(node.directory, id(4), node.ledger);
    wire::SyncTurn turn;
    turn.tombstones = {{id(3), wire::Sequence{1}}};
    node.run([&] { ASSERT_TRUE(session.on_turn(turn, at(15s), node.out)); });
    EXPECT_EQ(node.directory.counters().died, 1U);
    EXPECT_EQ(node.directory.counters().stale, 0U);
}

TEST(Upkeep, WhoStaysCutOffGoesStaleAndComesBackWithTheSameDigest) {
    Chain node;
    node.hear(linked_digest(1, 2, {0}), at(10s));
    node.live_until(at(29s));
    EXPECT_EQ(node.directory.cut_off(), 2U);
    EXPECT_FALSE(node.directory.vouches_for(*node.directory.find(id(3)), at(29s)));
    node.live_until(at(31s));
    EXPECT_EQ(node.directory.counters().stale, 2U);
    EXPECT_FALSE(node.directory.contest(id(3), wire::Sequence{1}, at(31s)));
    node.hear(linked_digest(3, 1, {2}), at(32s), Source::sync);
    EXPECT_NE(node.directory.find(id(3)), nullptr);
}

TEST(Upkeep, WhoComesBackWithTheSameDigestIsNotPassedOnAndStaysOnlyIfItIsLinked) {
    Chain node;
    node.hear(linked_digest(1, 2, {0}), at(10s));
    node.live_until(at(31s));
    node.hear(linked_digest(2, 1, {1, 3}), at(32s), Source::sync);
    node.hear(linked_digest(3, 1, {2}), at(32s));
    EXPECT_FALSE(node.directory.vouches_for(*node.directory.find(id(3)), at(32s)));
    node.live_until(at(52s));
    EXPECT_EQ(node.directory.size(), 3U);
    node.hear(linked_digest(2, 1, {1, 3}), at(53s), Source::sync);
    node.hear(linked_digest(3, 1, {2}), at(53s));
    node.hear(linked_digest(1, 3, {0, 2}), at(54s));
    node.live_until(at(100s));
    EXPECT_EQ(node.directory.size(), 5U);
}

TEST(Upkeep, ADigestAloneBuysNoProbeAndNoPlace) {
    Chain node;
    node.hear(linked_digest(7, 1, {1}), at(10s));  // Node 1 does not name it.
    for (const ProbeMember& probe : pick<ProbeMember>(node.live_until(at(41s))))
        EXPECT_NE(probe.id, id(7));
    EXPECT_EQ(node.directory.find(id(7)), nullptr);
}

TEST(Upkeep, AMismatchCausesSyncsUntilItIsMendedOrOld) {
    for (const bool is_mended : {true, false}) {
        Chain node;
        node.hear(linked_digest(3, 2, {2, 8}), at(10s));
        EXPECT_TRUE(pick<CompareWith>(node.live_until(at(12s))).empty()) << "its digest may be on its way";
        EXPECT_EQ(pick<CompareWith>(node.live_until(at(16s))).size(), 2U);
        if (is_mended) node.hear(linked_digest(8, 1, {3}), at(16s), Source::sync);
        EXPECT_EQ(pick<CompareWith>(node.live_until(at(1h))).size(), is_mended ? 0U : 13U);
    }
}

TEST(Upkeep, TheDeadWhomALiarNamesAreFoundByRandomProbes) {
    Chain node;
    node.live_until(at(1h), [](const EndpointId& probed) { return probed != id(3); });
    EXPECT_EQ(node.directory.find(id(3)), nullptr);
    EXPECT_EQ(node.directory.size(), 4U);
}

TEST(Upkeep, AMemberBehindAFirewallRefutesOnceAnHourAtMost) {
    Chain node;
    std::uint64_t sequence = 1;
    for (TimePoint now = at(11s); now < at(3h); now += 1s) {
        node.live_until(now, [](const EndpointId& probed) { return probed != id(3); });
        if (node.directory.is_suspected(id(3))) node.hear(linked_digest(3, ++sequence, {2}), now);
    }
    EXPECT_GE(sequence, 2U);
    EXPECT_LE(sequence, 4U);
    EXPECT_EQ(node.directory.size(), 5U);
}

TEST(Upkeep, ItRefreshesWhileANeighbourHasNoEntry) {
    Chain node;
    node.run([&] { node.directory.set_neighbors({id(1), id(4), id(20)}, at(10s), node.out); });
    node.live_until(at(70s));
    EXPECT_GE(node.directory.counters().emitted_refresh, 5U);
}

TEST(Upkeep, AnObservedMeshReportsItsLoadWhileItIsSmall) {
    Chain node;
    node.directory.set_observers(Observers::some, at(10s));
    node.live_until(at(70s));
    ASSERT_GE(node.said().size(), 6U);
    EXPECT_TRUE(node.said().back().is_observed);
    EXPECT_EQ(node.said().back().upkeep, wire::Upkeep::by_links);
    for (std::uint32_t n = 10; n < 10 + kSmallMeshMax; ++n)
        node.hear(linked_digest(n, 1, {}), at(70s));
    node.live_until(at(71s));
    EXPECT_TRUE(pick<BroadcastSignedMessage>(node.live_until(at(99s))).empty());
}

TEST(Upkeep, TheMultiplierStretchesASuspicion) {
    Chain node;
    node.multiplier = 4;
    node.hear(signed_accusation(2, id(3), 1), at(10s));
    node.live_until(at(19999ms));
    EXPECT_NE(node.directory.find(id(3)), nullptr);
    node.live_until(at(20s));
    EXPECT_EQ(node.directory.find(id(3)), nullptr);
}

TEST(Upkeep, ANodeThatStaysOverloadedStillDropsThoseWhoAreCutOff) {
    Chain node;
    node.multiplier = 8;
    node.hear(linked_digest(1, 2, {0}), at(10s));
    node.live_until(at(47s));
    EXPECT_EQ(node.directory.size(), 5U);
    node.live_until(at(48s));
    EXPECT_EQ(node.directory.size(), 3U);
}

TEST(Upkeep, WhoHangsOnAMemberThatRefreshesStaysAsLongAsThatOne) {
    Chain node;
    node.hear(linked_digest(8, 1, {7}), at(10s));
    wire::Digest refreshing = digest(1);
    refreshing.upkeep = wire::Upkeep::refresh;
    refreshing.neighbors = {id(8)};
    for (; refreshing.sequence.value <= 10; ++refreshing.sequence.value) {
        node.live_until(at(10s * refreshing.sequence.value));
        node.hear(wire::sign(key(7), refreshing).envelope, at(10s * refreshing.sequence.value));
    }
    node.live_until(at(129s));
    EXPECT_EQ(node.directory.size(), 7U);
    node.live_until(at(130s));
    EXPECT_EQ(node.directory.size(), 5U);
}

TEST(Upkeep, WordsOfLoadDoNotGrowWithTheMesh) {
    const Config settings = quiet_config();
    const base::SecretKey secret = key(0);
    for (const std::size_t members : {std::size_t{10}, std::size_t{1000}, std::size_t{10'000}}) {
        base::Rng rng(members);
        OwnDigest own(settings, secret, rng);
        own.start(at(0s));
        own.set_members(members);
        std::size_t words = 0;
        const std::uint32_t seconds = 100 * static_cast<std::uint32_t>(members);
        for (std::uint32_t second = 0; second < seconds; ++second) {
            own.set_load({.cpu_millicores = 0, .memory_kib = 0, .cpu_budget_millicores = second}, at(1s * second));
            if (const auto due = own.due(at(1s * second))) {
                own.speak(*due, {}, at(1s * second));
                ++words;
            }
        }
        EXPECT_NEAR(static_cast<double>(words * members) / seconds, 2.0, 0.5) << members;
    }
}

TEST(Upkeep, NodesThatShareAPoolHoldADigestOnce) {
    SignedMessagePool pool;
    Config shared = quiet_config();
    shared.signed_messages = &pool;
    {
        Chain a(shared), b(shared);
        EXPECT_EQ(a.directory.find(id(3))->signed_message, b.directory.find(id(3))->signed_message);
        Bytes forged = linked_digest(5, 1, {});
        a.hear(forged, at(10s));
        forged[forged.size() - 70] ^= 1U;  // The same signature.
        b.hear(forged, at(10s));
        EXPECT_EQ(b.directory.find(id(5)), nullptr);
    }
    EXPECT_EQ(pool.size(), 1U);
}

}  // namespace
}  // namespace grapevine::directory
