// Renewal, removal and stolen issuers, on whole nodes.

#include "services/admission/core/authority.hpp"
#include "services/admission/health_codes.hpp"
#include "telemetry/health_codes.hpp"
#include "tools/sim/closed_testing.hpp"
#include "tools/sim/closed_year.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;

class Issuers : public ClosedMeshTest {
protected:
    void revoke(std::size_t issuer, std::size_t through, const std::vector<std::size_t>& kept) {
        std::vector<wire::AdmissionTicket> tickets;
        for (const std::size_t node : kept)
            tickets.push_back(ticket(node));
        const auto signed_records = admission::revoke_issuer(
            w.authority_of(hub), ticket(issuer).issuance->certificate.value, tickets, {}, world.wall());
        for (const wire::SignedRecord& record : *signed_records)
            ASSERT_TRUE(w.on(through, [&](auto& all, auto now) { return all.records.publish(record.envelope, now); }));
    }
    // Lets so much time pass that all tickets are due, and none has expired.
    void renew_all() {
        world.skip(13h);
        w.run_for(kSoon);
    }
    std::vector<stack::AdmissionNews> news_of(std::size_t node, base::Duration time) {
        std::vector<stack::AdmissionNews> all;
        world.on_event([&](std::size_t who, const stack::Event& event) {
            if (const auto* news = std::get_if<stack::AdmissionNews>(&event); news != nullptr && who == node)
                all.push_back(*news);
        });
        w.run_for(time);
        world.on_event({});
        return all;
    }
};

TEST_F(Issuers, TicketsAreRenewedAtDifferentTimesAndNoLinkNotices) {
    std::vector<std::size_t> nodes(8);
    std::ranges::generate(nodes, [&] { return member(hub); });
    w.run_for(30s);
    std::set<int> hours;
    int hour = 0, renewals = 0, disturbances = 0;
    world.on_event([&](std::size_t, const stack::Event& event) {
        if (std::holds_alternative<stack::TicketReplaced>(event)) renewals += (hours.insert(hour), 1);
        const auto* changed = std::get_if<stack::DirectoryChanged>(&event);
        if (std::holds_alternative<stack::MeshNeighborChanged>(event) ||
            std::holds_alternative<stack::AdmissionNews>(event) ||
            (changed != nullptr && changed->change != stack::EntryChange::updated))
            ++disturbances;
    });
    for (hour = 1; hour <= 13; ++hour, w.run_for(2s))
        world.skip(1h);
    world.on_event({});
    EXPECT_EQ(renewals, 8) << "all but the issuer";
    EXPECT_EQ(disturbances, 0);
    EXPECT_GE(*hours.begin(), 8);
    EXPECT_GE(hours.size(), 3U);
}

TEST_F(Issuers, WithoutAnyTheMeshRunsOnAndSaysForHowLong) {
    const std::size_t one = member(hub), other = member(hub);
    EXPECT_TRUE(news_of(one, 60s).empty());
    w.crash(hub);
    const auto news = news_of(one, 60s);
    ASSERT_EQ(news.size(), 1U);
    EXPECT_EQ(news[0].event, stack::AdmissionEvent::no_issuer);
    EXPECT_TRUE(news[0].text.starts_with("2026-01-02T00:00")) << news[0].text;
    world.skip(23h);
    w.run_for(90s);
    EXPECT_TRUE(w.knows(one, other));
    world.skip(48h);
    w.run_for(90s);
    EXPECT_FALSE(w.knows(one, other));
    world.start(hub);
    EXPECT_TRUE(meet(one, other, 60s)) << "all are back when an issuer is";
}

TEST_F(Issuers, ASleeperFindsAnIssuerThatItHasNeverHeardOf) {
    const std::size_t stays = member(hub), sleeper = member(hub);
    w.run_for(kSoon);
    w.crash(sleeper);
    const std::size_t successor = second_issuer();
    w.crash(hub);
    for (int turn = 0; turn < 6; ++turn)
        renew_all();
    world.start(sleeper);
    EXPECT_TRUE(meet(sleeper, stays, 60s));
    EXPECT_EQ(*ticket(sleeper).issuer(), id(successor));
}

TEST_F(Issuers, AfterTheGraceASleeperStaysOut) {
    const std::size_t sleeper = member(hub);
    w.crash(sleeper);
    world.skip(8 * 24h + 1min);
    world.start(sleeper);
    EXPECT_EQ(verdict(sleeper), wire::Verdict::lapsed);
    EXPECT_FALSE(w.knows(hub, sleeper));
}

TEST_F(Issuers, ARemovalReachesAllWithinASecondAndThoseThatWereOffWhenTheyAreBack) {
    std::vector<std::size_t> nodes(12);
    std::ranges::generate(nodes, [&] { return member(hub); });
    const std::size_t stolen = member(hub), off = member(hub);
    w.run_for(30s);
    w.crash(off);
    ASSERT_TRUE(remove(hub, stolen));
    w.run_for(1s);
    for (const std::size_t node : nodes)
        EXPECT_FALSE(w.knows(node, stolen)) << node;
    w.crash(hub);
    world.start(off);
    ASSERT_TRUE(meet(off, nodes[0], 60s));
    w.run_for(kSoon);
    EXPECT_EQ(records(off).size(), 1U);
    EXPECT_FALSE(w.knows(off, stolen));
}

TEST_F(Issuers, OneThatRenewsARemovedNodeBehindAPartitionProlongsTheRemoval) {
    const std::size_t other = second_issuer(), stolen = member(hub);
    w.run_for(kSoon);
    world.network().partition({{hub}, {other, stolen}});
    // As one of two years is in its last ten days.
    const std::uint64_t now_ms = world.wall().unix_ms;
    const auto removal = wire::sign_record(w.authority_of(hub),
                                           {"home", now_ms / 1000 + 864'000, {}, wire::Removal{id(stolen), now_ms}});
    ASSERT_TRUE(w.on(hub, [&](auto& all, auto now) { return all.records.publish(removal->envelope, now); }));
    for (int turn = 0; turn < 16; ++turn) {
        renew_all();
        w.run_for(kSoon);
    }
    ASSERT_TRUE(w.knows(other, stolen));
    world.network().heal();
    ASSERT_TRUE(meet(hub, other, 90s));
    ASSERT_TRUE(w.run_until([&] { return !w.knows(other, stolen); }, kSoon));
    for (int turn = 0; turn < 24; ++turn) {
        renew_all();
        w.disk(stolen).contents.erase("records");
        w.disk(stolen).contents.erase("records.copy");
        restart(stolen);
        w.run_for(70s);
        ASSERT_FALSE(w.knows(hub, stolen) || w.knows(other, stolen)) << turn;
    }
    EXPECT_EQ(records(hub).size(), 0U);
}

TEST_F(Issuers, ThousandsOfRemovalsReachANewcomerAndAreForgottenInTime) {
    for (std::uint8_t high = 0; high < 8; ++high, w.run_for(1ms))
        for (std::uint8_t low = 0; low < 250; ++low)
            ASSERT_TRUE(w.on(hub, [&](auto& all, auto now) { return all.issuing.remove({{high, low, 1}}, now); }));
    const std::size_t node = member(hub);
    EXPECT_TRUE(w.run_until([&] { return records(node).size() == 2000; }, kSoon));
    world.skip(std::chrono::seconds(wire::kHandSignedLifeMaxS + 2 * wire::kClockSkewMaxS));
    w.run_for(61s);
    EXPECT_EQ(records(hub).size() + records(node).size(), 0U);
}

TEST_F(Issuers, ANarrowerTicketVoidsTheFormerOneEverywhere) {
    const std::size_t node = member(hub), other = member(hub);
    const wire::AdmissionTicket wide = ticket(node);
    const base::SecretKey& authority = w.authority_of(hub);
    for (const bool is_narrower : {false, true}) {
        wire::AdmissionTicket next = wide;
        next.issuance.reset();
        if (is_narrower) next.topics = {{wire::TopicRight::publish, "cam/**"}};
        const auto given = admission::make_ticket(authority, next, world.wall());
        ASSERT_TRUE(w.on(node, [&](auto& all, auto now) { return all.admission.take_ticket(*given, now); }));
        w.run_for(kSoon);
        EXPECT_EQ(records(other).voiding(authority.id(), wide) != nullptr, is_narrower);
        EXPECT_TRUE(meet(node, other, kSoon));
    }
}

TEST_F(Issuers, AStolenOneGoesWithWhomItAdmittedAlsoIfAnotherHasRenewedThem) {
    const std::size_t stolen = second_issuer(), early = member(stolen), unrelated = member(hub);
    const std::size_t laundered = member(stolen), late = member(stolen);
    w.crash(late);
    w.crash(stolen);
    w.run_for(10s);
    renew_all();
    ASSERT_EQ(*ticket(laundered).issuer(), id(hub));
    world.start(stolen);
    world.start(late);
    ASSERT_TRUE(meet(late, hub, 60s));
    revoke(stolen, hub, {early});
    w.run_for(1s);
    for (int turn = 0; turn < 4; ++turn, renew_all()) {
        EXPECT_FALSE(w.knows(hub, stolen) || w.knows(hub, laundered) || w.knows(hub, late)) << turn;
        EXPECT_TRUE(meet(hub, early, 40s) && meet(hub, unrelated, 40s)) << turn;
    }
}

TEST_F(Issuers, OneHasTheTopicsOfItsCertificateWhateverItHadBefore) {
    const std::size_t node = w.join(w.invite(hub, {"worker"}));
    ASSERT_TRUE(meet(node, hub, kSoon));
    ASSERT_TRUE(ticket(node).topics.empty());
    w.delegate(node, w.usual_limits());
    EXPECT_EQ(ticket(node).topics, wire::all_topics());
}

TEST_F(Issuers, ARemovedNodeWithAnExpiredTicketExpectsNoRenewal) {
    const std::size_t node = member(hub), other = member(hub);
    w.run_for(1min);
    world.network().partition({{hub}, {node, other}});  // The other confirms the time.
    ASSERT_TRUE(remove(hub, node));
    world.skip(25h);
    const telemetry::HealthBoard& health = world.process(node).health;
    ASSERT_TRUE(w.run_until([&] { return health.find(services::kTicketExpired) != nullptr; }, 2min));
    world.network().heal();
    ASSERT_TRUE(w.run_until([&] { return health.find(services::kExpelled) != nullptr; }, 2min));
    EXPECT_EQ(health.find(services::kTicketExpired), nullptr);
}

TEST_F(Issuers, ARevokedOneBlamesNoNetwork) {
    const std::size_t other = second_issuer();
    revoke(hub, other, {});
    w.run_for(5min);
    const telemetry::HealthBoard& health = world.process(hub).health;
    EXPECT_NE(health.find(services::kExpelled), nullptr);
    EXPECT_EQ(health.find(telemetry::kMeshLost), nullptr);
    EXPECT_EQ(health.find(telemetry::kNoNeighbor), nullptr);
}

class ChangesInARow : public Issuers, public ::testing::WithParamInterface<int> {};

TEST_P(ChangesInARow, TheMemberOfARevokedIssuerIsBackSoon) {
    base::Rng rng(static_cast<std::uint64_t>(GetParam()));
    const std::size_t node = member(hub), other = member(hub);
    w.delegate(other, w.usual_limits());
    ASSERT_TRUE(meet(node, other, kSoon));
    const auto pause = [&] { w.run_for(rng.between(0ms, rng.index(2) == 0 ? 50ms : 1500ms)); };
    const auto amend = [&](const admission::Amendment& amendment) {
        return w.on(other, [&](auto& all, auto now) { return all.issuing.amend(id(node), amendment, now); });
    };
    w.run_for(100ms);
    pause();
    w.crash(hub);
    world.network().hurt_link(node, other, {rng.between(0ms, 200ms), rng.index(2) == 0 ? 0.0 : 0.2});
    revoke(hub, other, {node});
    pause();
    for (int stall = 0; stall < 3 * (GetParam() % 2); ++stall) {  // An overloaded node looks for no new neighbours.
        world.pause(node);
        w.run_for(1100ms);
        world.resume(node);
        w.run_for(10ms);
    }
    ASSERT_TRUE(amend({"attic"}));
    pause();
    ASSERT_TRUE(amend({.type = "db"}));
    pause();
    world.network().heal_link(node, other);
    EXPECT_TRUE(w.run_until([&] { return ticket(node).types.front() == "db"; }, 20s));
    EXPECT_TRUE(meet(node, other, 20s));
    w.run_for(kSoon);
    EXPECT_TRUE(meet(node, other, 1s));
    EXPECT_TRUE(world.stack(other).node().resolve("attic"));
}

INSTANTIATE_TEST_SUITE_P(Seeds, ChangesInARow, ::testing::Range(0, 16));

TEST_F(Issuers, WhomAThiefHasRemovedIsBackOnceTheIssuerIsRevoked) {
    const std::size_t stolen = second_issuer(), one = member(hub), other = member(hub);
    w.run_for(kSoon);
    EXPECT_FALSE(remove(stolen, hub)) << "an issuer cannot remove another";
    ASSERT_TRUE(remove(stolen, one) && remove(stolen, other));
    w.run_for(60s);
    ASSERT_FALSE(w.knows(hub, one) || w.knows(other, one));
    revoke(stolen, hub, {});
    EXPECT_TRUE(meet(one, other, 120s));
    EXPECT_FALSE(w.services(one).admission.state().gatekeeper().has_lost_own());
}

TEST_F(Issuers, AThiefTalksNoNodeIntoAnotherAdmission) {
    const std::size_t worker = member(hub);
    const base::SecretKey key = *base::SecretKey::from_seed(base::Bytes(base::kIdBytes, 1));
    wire::IssuerCertificate limits = ticket(hub).issuance->certificate.value;
    limits.issuer = key.id();
    const wire::SignedCertificate certificate = *wire::sign_certificate(w.authority_of(hub), limits);
    const admission::Issuer thief(key, certificate);
    world.skip(1h);
    const auto is_taken = [&](std::size_t node, std::uint64_t later_ms) {
        wire::AdmissionTicket forged = ticket(node);
        forged.issuance->admitted_unix_ms += later_ms;
        const wire::TicketAnswer answer = thief.renew(forged, world.wall());
        wire::Refused refusal;
        refusal.detail = wire::encode_admission_message(answer);
        w.on(node, [&](auto& all, auto) {
            static_cast<node::Service&>(all.renewal).on_refused(key.id(), refusal);
            return true;
        });
        w.run_for(1s);
        return w.saved_ticket(node) == answer.evidence;
    };
    EXPECT_FALSE(is_taken(hub, 0));
    EXPECT_FALSE(is_taken(worker, 1));
    EXPECT_TRUE(is_taken(worker, 0)) << "a plain renewal";
}

TEST_F(Issuers, ANewAuthorityTakesOverOnlyTheMembersThatWereThere) {
    const std::size_t leaked = second_issuer(), early = member(hub);
    const base::EndpointId next = w.authority_of(w.init("home", "unused", w.usual_limits())).id();
    for (const std::size_t node : {hub, leaked, early})
        ASSERT_TRUE(w.on(node, [&](auto& all, auto now) { return all.admission.trust(next, now); }));
    w.run_for(kSoon);
    world.installed(hub).admission.authority = next.hex();
    w.delegate(hub, w.usual_limits());
    w.run_for(kSoon);
    const std::size_t late = member(leaked);
    ASSERT_TRUE(w.on(late, [&](auto& all, auto now) { return all.admission.trust(next, now); }));
    ASSERT_TRUE(meet(late, hub, 60s));
    w.crash(leaked);
    w.run_for(10s);
    renew_all();
    EXPECT_EQ(wire::read_ticket(w.saved_ticket(early))->authority, next);
    EXPECT_NE(wire::read_ticket(w.saved_ticket(late))->authority, next);
    EXPECT_FALSE(remove(hub, late)) << "its ticket is of the former authority";
}

TEST_F(Issuers, AnIssuerThatHasMissedARemovalDoesNotUndoItUnderANewAuthority) {
    const std::size_t behind = second_issuer(), stolen = member(hub);
    const base::EndpointId next = w.authority_of(w.init("home", "unused", w.usual_limits())).id();
    const auto trust = [&](auto& all, auto now) { return all.admission.trust(next, now); };
    const auto take_over = [&](std::size_t issuer) {
        ASSERT_TRUE(w.on(issuer, trust));
        world.installed(issuer).admission.authority = next.hex();
        w.delegate(issuer, w.usual_limits());
        w.run_for(kSoon);
    };
    w.run_for(1min);
    for (const std::size_t node : {behind, stolen})
        w.crash(node);
    ASSERT_TRUE(remove(hub, stolen));
    take_over(hub);
    w.crash(hub);
    for (const std::size_t node : {behind, stolen})
        world.start(node);
    take_over(behind);
    ASSERT_TRUE(w.on(stolen, trust));
    ASSERT_TRUE(meet(stolen, behind, 1min));
    renew_all();
    ASSERT_EQ(wire::read_ticket(w.saved_ticket(stolen))->authority, next);
    world.start(hub);  // Its settings name only the new authority.
    EXPECT_TRUE(meet(hub, behind, 2min));
    EXPECT_TRUE(w.run_until([&] { return !w.knows(behind, stolen) && !w.knows(hub, stolen); }, 1min));
}

TEST_F(Issuers, OneThatIsLateForAChangeOfAuthorityGetsTheRemovalsOfTheFormer) {
    const std::size_t late = second_issuer(), stolen = member(hub);
    const base::EndpointId former = w.authority_of(hub).id();
    const base::EndpointId next = w.authority_of(w.init("home", "unused", w.usual_limits())).id();
    const auto take_over = [&](std::size_t issuer) {
        ASSERT_TRUE(w.on(issuer, [&](auto& all, auto now) { return all.admission.trust(next, now); }));
        world.installed(issuer).admission.authority = next.hex();
        w.delegate(issuer, w.usual_limits());
    };
    w.run_for(1min);
    for (const std::size_t node : {late, stolen})
        w.crash(node);
    ASSERT_TRUE(remove(hub, stolen));
    take_over(hub);
    ASSERT_TRUE(w.on(hub, [&](auto& all, auto now) { return all.admission.distrust(former, now); }));
    w.run_for(10min);  // Gossip has forgotten the removal.
    world.start(late);
    take_over(late);
    ASSERT_TRUE(meet(hub, late, 2min));
    w.run_for(kSoon);
    EXPECT_NE(records(late).voiding(former, ticket(stolen)), nullptr);
}

TEST(ClosedYear, InAMonthNoHonestNodeIsShutOutAndNoRemovedOneComesBack) {
    const ClosedYearReport report = run_closed_year({1, 16, 30});
    EXPECT_EQ(report.findings, std::vector<std::string>());
    EXPECT_GT(report.returns_after_expiry, 0U);
    EXPECT_GT(report.records_most, 0U);
    EXPECT_LE(report.records_most, report.removals);
}

TEST(ClosedYear, WithoutAGraceItFindsASleeperThatIsShutOut) {
    const ClosedYearReport report = run_closed_year({1, 8, 30, false});
    ASSERT_FALSE(report.findings.empty());
    EXPECT_NE(report.findings.front().find("is shut out"), std::string::npos) << report.findings.front();
}

}  // namespace
}  // namespace grapevine::sim
