// Join tokens on whole nodes, and attacks on them.

#include "tools/sim/closed_testing.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;
using Tokens = ClosedMeshTest;

TEST_F(Tokens, FixTypeAndGrants) {
    const std::vector<wire::TopicGrant> topics{{wire::TopicRight::publish, "acme/**"}};
    const std::size_t node = w.join(w.invite(hub, {"db", topics}));
    ASSERT_TRUE(meet(node, hub, 1s));
    EXPECT_EQ(ticket(node).rights(), (wire::Rights{{"db"}, topics}));
}

TEST_F(Tokens, OfManyThatUseOneAtOnceAsManyGetInAsItIsGoodFor) {
    const wire::JoinToken token = w.invite(hub, {"db", {}, 3600, 2});
    std::vector<std::size_t> nodes(6);
    std::ranges::generate(nodes, [&] { return w.join(token); });
    std::map<std::optional<wire::Verdict>, int> counts;
    for (const std::size_t node : nodes)
        ++counts[verdict(node)];
    EXPECT_EQ(counts, (decltype(counts){{wire::Verdict::granted, 2}, {wire::Verdict::used_up, 4}}));
}

TEST_F(Tokens, OnlyItsOwnIssuerTakesOneAlsoAcrossAPartition) {
    const std::size_t other = second_issuer();
    for (const bool is_partitioned : {false, true}) {
        const wire::JoinToken token = w.invite(hub, {"db"});
        const std::size_t here = w.add(token), there = w.add(token);
        world.installed(there).seeds = {world.addr(other)};
        if (is_partitioned) world.network().partition({{hub, here}, {other, there}});
        world.start(there);
        world.start(here);
        EXPECT_EQ(verdict(here), wire::Verdict::granted);
        EXPECT_EQ(verdict(there), wire::Verdict::unknown);
        world.network().heal();
        world.installed(there).seeds = {world.addr(hub)};
        restart(there);
        EXPECT_EQ(verdict(there), wire::Verdict::used_up);
    }
}

TEST_F(Tokens, AUseOutlastsACrashOfTheIssuerAndALostAnswerIsGivenAgain) {
    const wire::JoinToken token = w.invite(hub, {"db"});
    const std::size_t first = w.join(token);
    ASSERT_EQ(verdict(first), wire::Verdict::granted);
    restart(hub);
    EXPECT_EQ(verdict(w.join(token)), wire::Verdict::used_up);
    w.disk(first).contents.erase("ticket");
    w.disk(first).contents.erase("ticket.copy");
    restart(first);
    EXPECT_EQ(verdict(first), wire::Verdict::granted);
}

TEST_F(Tokens, AnIssuerThatCannotWriteDownAUseGivesNoTicket) {
    const wire::JoinToken token = w.invite(hub, {"db"});
    w.disk(hub).is_full = true;
    const std::size_t node = w.join(token);
    EXPECT_EQ(verdict(node), wire::Verdict::failed);
    w.disk(hub).is_full = false;
    EXPECT_TRUE(meet(node, hub, 40s));
}

TEST_F(Tokens, ExpiredWithdrawnAndAlteredOnesAreRefused) {
    const wire::JoinToken old = w.invite(hub, {"db", {}, 60}), withdrawn = w.invite(hub, {"db"});
    ASSERT_TRUE(
        w.on(hub, [&](auto& all, auto now) { return all.issuing.withdraw(withdrawn.invitation.value.key, now); }));
    world.skip(61s);
    EXPECT_EQ(verdict(w.join(old)), wire::Verdict::expired);
    EXPECT_EQ(verdict(w.join(withdrawn)), wire::Verdict::withdrawn);
    // Its holder knows the secret, and writes a later expiry into the invitation.
    wire::JoinToken altered = old;
    altered.invitation.value.expires_unix_s += 3600;
    altered.invitation.envelope =
        wire::sign_invitation(wire::invitation_key(old.secret), altered.invitation.value)->envelope;
    std::ranges::copy(id(hub).bytes, altered.invitation.envelope.begin() + 1);
    EXPECT_EQ(verdict(w.join(altered)), wire::Verdict::unknown);
}

TEST_F(Tokens, AFalseIssuerAtTheAddressGetsNothingThatItCanUse) {
    const wire::JoinToken token = w.invite(hub, {"db"});
    const std::size_t impostor = w.init("home", "gateway", w.usual_limits());
    const std::size_t victim = w.add(token);
    world.installed(victim).seeds = {{id(hub), world.addr(impostor).addrs}};
    world.start(victim);
    EXPECT_EQ(verdict(victim), std::nullopt);
    EXPECT_EQ(world.counter(impostor, "admission.denied.token"), 0U) << "the handshake fails before any hello";

    // A relay sees the application. It is of no use to another key, and does not have the secret.
    const base::Bytes seen = world.installed(victim).application;
    EXPECT_TRUE(std::ranges::search(seen, token.secret).empty());
    const std::size_t thief = w.add(token);
    world.installed(thief).application = seen;
    world.start(thief);
    EXPECT_EQ(verdict(thief), wire::Verdict::unknown);
    EXPECT_EQ(verdict(w.join(token)), wire::Verdict::granted) << "the token is still unused";
}

TEST_F(Tokens, AnHonestNodeJoinsWhileOthersGuessAtFullSpeed) {
    Campaign campaign{find_attack("guess-token"), "home", {world.addr(hub)}, {}};
    std::vector<std::size_t> guessers;
    for (std::uint8_t n = 0; n < 64; ++n)
        guessers.push_back(world.add_hostile(campaign, base::SocketAddr::v4(198, 51, n % 4, n / 4 + 1, 4000)));
    const auto guess_for = [&](base::Duration time) {
        for (const base::TimePoint end = world.now() + time; world.now() < end; w.run_for(20ms))
            for (const std::size_t guesser : guessers) {
                world.hostile(guesser)->act(world.now());
                world.turn(guesser);
            }
    };
    guess_for(3s);
    const std::size_t node = w.join(w.invite(hub, {"db"}));
    guess_for(2s);
    EXPECT_TRUE(w.knows(hub, node));
    EXPECT_GT(world.counter(hub, "admission.denied.token"), 500U);
    EXPECT_EQ(world.counter(hub, "admission.redeemed"), 1U);
}

TEST_F(Tokens, ARemovedNodeNeedsOneThatWasMadeAfterwards) {
    const wire::JoinToken token = w.invite(hub, {"db", {}, 3600, 5});
    const std::size_t node = w.join(token);
    ASSERT_TRUE(meet(node, hub, kSoon));
    ASSERT_TRUE(remove(hub, node));
    w.disk(node).contents.erase("ticket");
    w.disk(node).contents.erase("ticket.copy");
    restart(node);
    EXPECT_EQ(verdict(node), wire::Verdict::removed);
    world.installed(node).application = wire::sign_application(w.invite(hub, {"db"}), id(node));
    restart(node);
    EXPECT_TRUE(meet(node, hub, 40s));
}

TEST_F(Tokens, AnEphemeralNodeIsForgottenAndHasNoGrace) {
    const std::size_t node = w.join(w.invite(hub, {"job", {}, 3600, 1, admission::Lifetime::ephemeral}));
    ASSERT_TRUE(meet(node, hub, kSoon));
    EXPECT_NE(w.services(hub).issuing.roster().find(id(node)), nullptr);
    world.leave(node);
    w.run_for(kSoon);
    EXPECT_EQ(w.services(hub).issuing.roster().find(id(node)), nullptr);
    world.skip(25h);
    world.start(node);
    EXPECT_EQ(verdict(node), wire::Verdict::lapsed);
}

}  // namespace
}  // namespace grapevine::sim
