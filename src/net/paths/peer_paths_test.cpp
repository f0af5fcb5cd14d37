#include "net/paths/peer_paths.hpp"

#include "net/paths/peer_paths_testing.hpp"

namespace grapevine::paths::peer_paths_testing {
namespace {

using namespace std::chrono_literals;

TEST_F(PeerPathsTest, WhileAllIsWellNothingIsSentAndNothingIsDue) {
    connect(at(2));
    EXPECT_TRUE(out_.empty());
    EXPECT_EQ(paths_.next_deadline(), std::nullopt);
    EXPECT_EQ(paths_.active(kPeer), at(2));
}

TEST_F(PeerPathsTest, BehindARelayABetterPathIsSoughtAtOnceAndThenMoreAndMoreSeldom) {
    connect(relay_);
    pass(0s);
    EXPECT_EQ(take<SeekPaths>(), (std::vector{SeekPaths{kPeer, SearchEffort::light}}));
    EXPECT_EQ(answer(relay_), 1U);
    std::vector<base::Duration> waits;
    for (int i = 0; i < 12; ++i) {
        const base::TimePoint before = now_;
        pass(*paths_.next_deadline() - now_);
        waits.push_back(now_ - before);
        EXPECT_EQ(take<SeekPaths>().size(), 1U);
    }
    EXPECT_EQ(waits.front(), 2s);
    EXPECT_EQ(waits[1], 4s);
    EXPECT_EQ(waits.back(), 10min);
}

TEST_F(PeerPathsTest, FromItsFirstProbeOnAllConnectionsOfAPeerAreSteered) {
    connect(at(2));
    ask_from(at(2));
    EXPECT_EQ(take<UsePath>(), (std::vector{UsePath{kPeer, {{}, at(2)}, kPacketMax}}));
    ask_from(at(2));
    EXPECT_TRUE(take<UsePath>().empty());
    connect(relay_, 2);
    EXPECT_EQ(take<UsePath>(), (std::vector{UsePath{kPeer, {{}, at(2)}, kPacketMax}})) << "the new one as well";
}

TEST_F(PeerPathsTest, ADirectPathThatAnswersReplacesTheRelay) {
    connect(relay_);
    ask_from(relay_);
    out_.clear();
    const std::vector candidates{at(2), at(3)};
    paths_.suggest(kPeer, candidates, now_, out_);
    now_ += 30ms;
    EXPECT_EQ(answer(at(3)), 1U);
    EXPECT_TRUE(take<UsePath>().empty()) << "a small challenge proves nothing";
    EXPECT_TRUE(take<SeenAt>().empty()) << "only the active path tells where this node is";
    now_ += 30ms;
    EXPECT_EQ(answer(at(3)), 2U) << "a large one, and a small one behind it";
    EXPECT_EQ(take<SeenAt>(), (std::vector{SeenAt{kPeer, at(1)}}));
    EXPECT_EQ(take<UsePath>(), (std::vector{UsePath{kPeer, {{}, at(3)}, kPacketMax}}));
    ASSERT_EQ(take<PathChanged>().size(), 1U);
    EXPECT_EQ(paths_.active(kPeer), at(3));
}

TEST_F(PeerPathsTest, AQuietPathIsReplacedByOneThatAnswersAndOnlyIfItStaysSilent) {
    connect(at(2));
    ask_from(at(2));
    out_.clear();
    paths_.suggest(kPeer, std::vector{relay_}, now_, out_);
    now_ += 80ms;
    EXPECT_EQ(answer(relay_), 1U);
    EXPECT_TRUE(take<UsePath>().empty()) << "a relay is no better";
    now_ += 10s;
    paths_.on_quiet(kPeer, now_, out_);
    EXPECT_EQ(take<SeekPaths>(), (std::vector{SeekPaths{kPeer, SearchEffort::none}})) << "a slow peer is not burdened";
    now_ += 40ms;
    EXPECT_EQ(answer(at(2)), kDoubtCopies) << "one datagram may be lost";
    pass(1s);
    EXPECT_TRUE(take<UsePath>().empty()) << "it was no more than a lost packet";

    paths_.on_quiet(kPeer, now_, out_);
    now_ += 20ms;
    answer(relay_);
    EXPECT_TRUE(take<UsePath>().empty()) << "the other one has its time, too";
    pass(100ms);
    EXPECT_EQ(take<UsePath>(), (std::vector{UsePath{kPeer, {{}, relay_}, kPacketMax}}));
    const auto changed = take<PathChanged>();
    ASSERT_EQ(changed.size(), 1U);
    EXPECT_EQ(changed[0].cause, PathCause::lost);
    EXPECT_EQ(changed[0].silence, 120ms);
}

// The routers of both sides may have other addresses, and only others can see them.
TEST_F(PeerPathsTest, TheRelayIsKeptLongerEachTimeThatADirectPathFailsSoon) {
    connect(relay_);
    ask_from(relay_);
    const auto is_taken = [&] {
        out_.clear();
        paths_.suggest(kPeer, std::vector{at(2)}, now_, out_);
        answer_all(at(2));
        return paths_.active(kPeer) == at(2);
    };
    const auto fail_after = [&](base::Duration time) {
        pass(time);
        paths_.on_quiet(kPeer, now_, out_);
        answer(relay_);
        pass(300ms);
        ASSERT_EQ(paths_.active(kPeer), relay_);
    };
    ASSERT_TRUE(is_taken());
    for (const base::Duration kept : {1s, 4s, 16s}) {
        fail_after(5s);
        pass(kept - 500ms);
        EXPECT_FALSE(is_taken());
        pass(1s);
        ASSERT_TRUE(is_taken());
    }
    fail_after(2min);
    pass(1s);
    EXPECT_TRUE(is_taken());
}

TEST_F(PeerPathsTest, WhereADirectPathIsLostOthersAreAskedHowTheySeeUs) {
    const base::EndpointId other = id(3);
    const wire::ProbeKeys keys = wire::probe_keys({7}, wire::ProbeSide::dialled);
    connect(at(2));
    paths_.on_connected(9, other, keys, {{}, at(3)}, now_, out_);
    out_.clear();
    paths_.on_quiet(kPeer, now_, out_);
    for (const SendProbe& sent : take<SendProbe>())
        EXPECT_EQ(sent.route.remote, at(2)) << "it may be no more than a lost packet";
    pass(1s);
    std::size_t asked = 0;
    for (const SendProbe& sent : take<SendProbe>())
        asked += sent.route.remote == at(3) ? 1 : 0;
    EXPECT_EQ(asked, 1U);
}

TEST_F(PeerPathsTest, AChallengeOverAnotherPathLetsUsVerifyOurs) {
    connect(at(2));
    ask_from(relay_);
    std::set<base::SocketAddr> asked;
    std::size_t answers = 0;
    for (const SendProbe& sent : take<SendProbe>()) {
        const auto probe = wire::decode_path_probe(sent.datagram, peer_keys_.theirs);
        ASSERT_TRUE(probe);
        if (probe->kind == wire::ProbeKind::challenge)
            asked.insert(sent.route.remote);
        else
            ++answers;
    }
    EXPECT_EQ(answers, 1U);
    EXPECT_EQ(asked, (std::set{relay_, at(2)}));
}

TEST_F(PeerPathsTest, AnUnverifiedAddressGetsTwoChallengesAndItsHostABudget) {
    connect(at(2));
    ask_from(at(2));
    out_.clear();
    std::map<std::uint16_t, std::size_t> sent;
    std::size_t all = 0;
    for (std::uint16_t round = 0; round < 100; ++round) {
        std::vector<base::SocketAddr> victim;
        for (std::uint16_t port = 0; port < 12; ++port)
            victim.push_back(at(99, static_cast<std::uint16_t>(1000 + port + 12 * round)));
        paths_.suggest(kPeer, victim, now_, out_);
        for (int i = 0; i < 10; ++i) {
            pass(1ms);
            for (const SendProbe& probe : take<SendProbe>()) {
                ++sent[probe.route.remote.port];
                ++all;
            }
        }
    }
    EXPECT_LE(all, 40U + 10U) << "in a second, whoever asks for it";
    for (const auto& [port, times] : sent)
        EXPECT_LE(times, 2U);
    EXPECT_GT(paths_.counters().refused_unverified, 0U);
}

TEST_F(PeerPathsTest, NothingIsSentToAGroupOfHosts) {
    connect(at(2));
    const std::vector groups{base::SocketAddr::v4(224, 0, 0, 251, 5353), base::SocketAddr::v6({0xff, 0x02}, 5353)};
    paths_.suggest(kPeer, groups, now_, out_);
    paths_.open_nats(groups, now_, out_);
    EXPECT_TRUE(take<SendProbe>().empty());
}

// A socket that listens everywhere sends from the address that it is told, and not at all if that is gone.
TEST_F(PeerPathsTest, AfterAChangeOfTheNetworkNothingIsSentFromTheFormerAddress) {
    const base::SocketAddr before = base::SocketAddr::v4(192, 168, 1, 5, 4000);
    const base::SocketAddr after = base::SocketAddr::v4(10, 20, 0, 7, 4000);
    connect(relay_);
    paths_.suggest(kPeer, std::vector{at(2)}, now_, out_);
    EXPECT_EQ(answer(at(2), kPacketMax, before), 1U);
    EXPECT_EQ(answer(at(2), kPacketMax, before), 2U) << "a large one, and a small one behind it";
    ASSERT_EQ(take<UsePath>().back().route, (Route{before, at(2)}));
    now_ += 10s;
    paths_.on_network_changed(now_, out_);
    const base::SocketAddr any = base::SocketAddr::v4(0, 0, 0, 0, 4000);
    EXPECT_EQ(take<UsePath>(), (std::vector{UsePath{kPeer, {any, at(2)}, kPacketMax}}));
    EXPECT_GE(answer(at(2), kPacketMax, after), 1U);
    EXPECT_EQ(take<UsePath>(), (std::vector{UsePath{kPeer, {after, at(2)}, kPacketMax}}));
}

// A peer whose direct paths are all closed answers through the relay alone. It is not of an older release for that.
TEST_F(PeerPathsTest, WhoAnswersThroughTheRelayAloneIsSoughtOnAndOn) {
    connect(relay_);
    const std::vector closed{at(2), at(3), at(4), at(5), at(6), at(7)};
    for (int minute = 0; minute < 60; ++minute) {
        pass(60s);
        if (!take<SeekPaths>().empty()) paths_.suggest(kPeer, closed, now_, out_);
        (void)answer(relay_);
        pass(200ms);
    }
    pass(20min);
    EXPECT_EQ(take<SeekPaths>().size(), 1U);
}

// Two connections are dialled at the same time, and the relay answers the second one faster.
TEST_F(PeerPathsTest, AConnectionThatCameThroughARelayJoinsOneThatDidNot) {
    connect(at(2), 1);
    connect(relay_, 2);
    now_ += 20ms;
    EXPECT_GE(answer(at(2)), 1U);
    EXPECT_EQ(take<UsePath>(), (std::vector{UsePath{kPeer, {{}, at(2)}, kPacketMax}}));
}

// Its former connections do not know yet that they are dead.
TEST_F(PeerPathsTest, APeerThatComesBackElsewhereIsFollowedBeforeAnythingIsMissed) {
    connect(at(2), 1);
    ask_from(at(2));
    out_.clear();
    now_ += 5s;
    connect(at(3), 2);
    now_ += 20ms;
    EXPECT_GE(answer(at(3)), 1U);
    pass(150ms);
    EXPECT_EQ(paths_.active(kPeer), at(3));
}

TEST_F(PeerPathsTest, AnAnswerCountsAlthoughItsChallengeWasRepeated) {
    connect(relay_);
    paths_.suggest(kPeer, std::vector{at(2)}, now_, out_);
    const PathEffects first = out_;
    pass(2s);
    out_ = first;
    answer(at(2));
    EXPECT_EQ(paths_.rows(kPeer).back().rtt, 2s);
}

TEST_F(PeerPathsTest, APathThatLosesAFifthOfAllPacketsIsSeldomLeft) {
    connect(at(2));
    ask_from(at(2));
    paths_.suggest(kPeer, std::vector{relay_}, now_, out_);
    std::size_t left = 0;
    for (int i = 0; i < 300; ++i) {
        now_ += 1min;  // No damping.
        out_.clear();
        paths_.on_quiet(kPeer, now_, out_);
        const PathEffects asked = out_;
        now_ += 20ms;
        answer(relay_);
        out_ = asked;
        std::erase_if(out_, [&](const PathEffect&) { return rng_.chance(0.2) || rng_.chance(0.2); });
        answer(at(2));
        out_.clear();
        pass(130ms);
        left += take<PathChanged>().size();
        out_.clear();
        paths_.suggest(kPeer, std::vector{at(2)}, now_ += 1s, out_);
        answer_all(at(2));
        ASSERT_EQ(paths_.active(kPeer), at(2));
    }
    EXPECT_LE(left, 12U);
}

TEST_F(PeerPathsTest, AllAddressesOfAnIpv6NetworkShareABudget) {
    std::size_t sent = 0;
    for (std::uint8_t host = 0; host < 200; ++host) {
        const auto victim = base::SocketAddr::v6({0x20, 0x01, 0x0d, 0xb8, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, host}, 443);
        paths_.open_nats(std::vector{victim}, now_, out_);
        sent += take<SendProbe>().size();
    }
    EXPECT_EQ(sent, PeerPathsConfig{}.unverified.burst);
}

// Of authentic challenges from thousands of addresses, each would get one back.
TEST_F(PeerPathsTest, APeerWithManyAddressesStopsNoHolePunchOfOthers) {
    connect(at(2));
    ask_from(at(2));
    out_.clear();
    std::size_t caused = 0;
    for (std::uint32_t n = 0; n < 12'000; ++n) {
        now_ += 83us;
        ask_from(base::SocketAddr::v4(198, 18, static_cast<std::uint8_t>(n >> 8U), static_cast<std::uint8_t>(n), 4000));
        for (const SendProbe& sent : take<SendProbe>()) {
            const auto probe = wire::decode_path_probe(sent.datagram, peer_keys_.theirs);
            const bool is_challenge = probe && probe->kind == wire::ProbeKind::challenge;
            caused += is_challenge && sent.route.remote != at(2) ? 1U : 0U;
        }
    }
    EXPECT_LE(caused, 60U + 10U + 1U);
    paths_.open_nats(std::vector{at(77)}, now_, out_);
    EXPECT_EQ(take<SendProbe>().size(), 1U);
}

// Whoever causes that.
TEST_F(PeerPathsTest, ABudgetThatIsUsedUpIsNotForgottenForOthers) {
    const auto asks = [&](const base::SocketAddr& addr) {
        paths_.open_nats(std::vector{addr}, now_, out_);
        return take<SendProbe>().size();
    };
    std::size_t victim = 0;
    for (int n = 0; n < 100; ++n)
        victim += asks(at(99));
    for (std::uint32_t n = 0; n < 5000; ++n)
        EXPECT_EQ(
            asks(base::SocketAddr::v4(198, 18, static_cast<std::uint8_t>(n >> 8U), static_cast<std::uint8_t>(n), 1)),
            1U);
    victim += asks(at(99));
    EXPECT_EQ(victim, PeerPathsConfig{}.unverified.burst);
}

TEST_F(PeerPathsTest, WhoNeverSpeaksIsNotAskedForEver) {
    connect(at(2));
    std::size_t sent = 0;
    for (int i = 0; i < 1000; ++i) {
        paths_.on_quiet(kPeer, now_, out_);
        pass(200ms);
        sent += take<SendProbe>().size();
    }
    EXPECT_LE(sent, kDoubtCopies * kDeafChallenges);
    EXPECT_TRUE(take<UsePath>().empty());
    EXPECT_EQ(paths_.next_deadline(), std::nullopt);
}

TEST_F(PeerPathsTest, WhatIsForgedOrComesFromStrangersIsCountedAndChangesNothing) {
    connect(at(2));
    const wire::PathProbe word{wire::ProbeKind::challenge, 1, {}};
    base::Bytes forged = wire::encode(word, peer_keys_.ours);
    forged.back() ^= 1;
    paths_.on_datagram({{}, at(3)}, forged, now_, out_);
    const wire::PathSecret other{1};
    const auto strange = wire::encode(word, wire::probe_keys(other, wire::ProbeSide::accepted).ours);
    paths_.on_datagram({{}, at(3)}, strange, now_, out_);
    paths_.on_datagram({{}, at(3)}, wire::empty_path_probe(), now_, out_);
    EXPECT_TRUE(out_.empty());
    EXPECT_EQ(paths_.counters().dropped_forged, 1U);
    EXPECT_EQ(paths_.counters().dropped_stranger, 2U);
}

TEST_F(PeerPathsTest, AnOpenChallengeFindsAPathByWhicheverAddressItIsAnswered) {
    connect(relay_);
    const auto challenge = paths_.open_challenge(kPeer, OpenUse::path);
    ASSERT_TRUE(challenge);
    const auto probe = wire::decode_path_probe(*challenge, peer_keys_.theirs);
    ASSERT_TRUE(probe);
    const wire::PathProbe word{wire::ProbeKind::answer, probe->nonce, at(1)};
    now_ += 3s;
    EXPECT_EQ(paths_.on_datagram({{}, at(2, 41234)}, wire::encode(word, peer_keys_.ours), now_, out_), kPeer);
    EXPECT_EQ(paths_.rows(kPeer).back().rtt, base::Duration{}) << "nobody knows when it was asked";
    answer_all(at(2, 41234));
    EXPECT_EQ(take<UsePath>().back(), (UsePath{kPeer, {{}, at(2, 41234)}, kPacketMax}));
    EXPECT_EQ(paths_.open_challenge(id(9), OpenUse::path), std::nullopt);
}

TEST_F(PeerPathsTest, AChallengeForAnotherViewOpensNoPath) {
    connect(at(2));
    const auto probe = wire::decode_path_probe(*paths_.open_challenge(kPeer, OpenUse::view), peer_keys_.theirs);
    const wire::PathProbe word{wire::ProbeKind::answer, probe->nonce, at(1, 7)};
    paths_.on_datagram({{}, at(2, 41234)}, wire::encode(word, peer_keys_.ours), now_, out_);
    EXPECT_EQ(take<SeenAt>(), (std::vector{SeenAt{kPeer, at(1, 7), OpenUse::view}}));
    EXPECT_EQ(paths_.rows(kPeer).size(), 1U);
    paths_.on_datagram({{}, at(2)}, wire::encode(word, peer_keys_.ours), now_, out_);
    EXPECT_EQ(take<SeenAt>(), (std::vector{SeenAt{kPeer, at(1, 7), OpenUse::path}})) << "seen from its own port";
}

TEST_F(PeerPathsTest, AtALentPortChallengesAreAnsweredAndNoMore) {
    connect(at(2));
    const wire::PathProbe word{wire::ProbeKind::challenge, 1, {}};
    const Route there{at(1, 50000), at(2, 41234)};
    paths_.on_datagram(there, wire::encode(word, peer_keys_.ours), now_, out_, PortUse::lent);
    const auto sent = take<SendProbe>();
    ASSERT_EQ(sent.size(), 1U);
    EXPECT_EQ(sent[0].route, there);
    EXPECT_EQ(paths_.rows(kPeer).size(), 1U);
}

TEST_F(PeerPathsTest, ASidePortIsPartOfItsPath) {
    connect(relay_);
    paths_.suggest(kPeer, std::vector{at(2)}, now_, out_);
    out_.clear();
    const base::SocketAddr side = at(1, 50000);
    const wire::PathProbe word{wire::ProbeKind::challenge, 1, {}};
    paths_.on_datagram({side, at(2)}, wire::encode(word, peer_keys_.ours), now_, out_, PortUse::side);
    EXPECT_FALSE(paths_.uses_port(kPeer, 50000));
    EXPECT_EQ(answer(at(2), wire::kProbeBytesMin, side), 1U) << "it was just asked, but from the other port";
    answer_all(at(2), kPacketMax, side);
    EXPECT_EQ(take<UsePath>().back(), (UsePath{kPeer, {side, at(2)}, kPacketMax}));
    EXPECT_TRUE(paths_.uses_port(kPeer, 50000));
    paths_.on_network_changed(now_, out_);
    EXPECT_EQ(take<UsePath>().back().route.local.port, 50000);
    paths_.on_port_closed(kPeer, 50000);
    EXPECT_FALSE(paths_.uses_port(kPeer, 50000));
}

TEST_F(PeerPathsTest, ThePeerIsForgottenWithItsLastConnection) {
    connect(relay_, 1);
    connect(relay_, 2);
    paths_.on_closed(1);
    EXPECT_EQ(paths_.size(), 1U);
    paths_.on_closed(2);
    paths_.on_closed(2);
    EXPECT_EQ(paths_.size(), 0U);
    EXPECT_EQ(paths_.next_deadline(), std::nullopt);
    ask_from(at(2));
    EXPECT_EQ(paths_.counters().dropped_stranger, 1U);
}

}  // namespace
}  // namespace grapevine::paths::peer_paths_testing
