// Host names, changes of rights, and what one member's word is worth, on whole nodes.

#include "host/stack/state/saved_admission.hpp"
#include "services/common/access_rules.hpp"
#include "tools/sim/closed_testing.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;

class MemberRights : public ClosedMeshTest {
protected:
    base::Status amend(std::size_t issuer, std::size_t node, const admission::Amendment& amendment) {
        return w.on(issuer, [&](auto& all, auto now) { return all.issuing.amend(id(node), amendment, now); });
    }
};

TEST_F(MemberRights, AChangeSurvivesRenewalsAndRestarts) {
    const std::size_t node = member(hub), witness = member(hub);
    ASSERT_TRUE(amend(hub, node, {"nas", "db", std::vector<wire::TopicGrant>()}));
    w.run_for(kSoon);
    world.skip(13h);
    w.run_for(kSoon);
    restart(node);
    restart(witness);
    ASSERT_TRUE(meet(node, witness, 30s));
    EXPECT_EQ(ticket(node).rights(), (wire::Rights{{"db"}, {}}));
    EXPECT_EQ(world.stack(witness).node().resolve("nas").value_or(base::EndpointId()), id(node));
}

TEST_F(MemberRights, AChangeAtAnIssuerThatIsCutOffDoesNotUndoARemoval) {
    const std::size_t other = second_issuer(), node = member(hub);
    ASSERT_TRUE(meet(other, node, kSoon));
    w.run_for(kSoon);
    w.crash(other);
    ASSERT_TRUE(remove(hub, node));
    w.run_for(kSoon);
    w.crash(hub);
    w.crash(node);
    world.start(other);
    w.run_for(kSoon);
    ASSERT_TRUE(amend(other, node, {"nas"}));
    world.start(hub);
    world.start(node);
    ASSERT_TRUE(meet(hub, other, 1min));
    w.run_for(1min);
    EXPECT_FALSE(w.knows(hub, node));
    EXPECT_FALSE(w.knows(other, node));
}

TEST_F(MemberRights, ChangesAtTwoIssuersInTheSameMomentBothHold) {
    const std::size_t other = second_issuer(), node = member(hub, "admin"), witness = member(hub);
    w.run_for(kSoon);
    ASSERT_TRUE(amend(hub, node, {.type = "guest"}));
    ASSERT_TRUE(amend(other, node, {.host = "bob", .topics = std::vector<wire::TopicGrant>()}));
    w.run_for(kSoon);
    ASSERT_TRUE(meet(node, witness, kSoon));
    EXPECT_EQ(ticket(node).rights(), (wire::Rights{{"guest"}, {}}));
    EXPECT_EQ(ticket(node).host(), "bob");
    const std::size_t kept = records(witness).size();
    EXPECT_LE(kept, 4U) << "each issuer merges at most once";
    w.run_for(10min);
    EXPECT_EQ(records(witness).size(), kept);
}

TEST_F(MemberRights, ARenamingByAnIssuerThatHasMissedANewTokenKeepsItsRights) {
    const std::size_t other = second_issuer(), node = member(hub, "admin");
    w.run_for(2 * kSoon);
    w.crash(other);
    w.crash(node);
    const wire::JoinToken token = w.invite(hub, {"admin", {}});
    w.disk(node) = Disk();
    w.install(node, token);
    world.start(node);
    ASSERT_TRUE(w.run_until([&] { return !w.saved_ticket(node).empty(); }, 30s));
    w.run_for(kSoon);
    w.crash(hub);
    w.crash(node);
    world.start(other);
    w.run_for(kSoon);
    ASSERT_TRUE(amend(other, node, {"bob"}));
    world.start(hub);
    world.start(node);
    w.run_for(1min);
    ASSERT_TRUE(meet(node, other, 1min));
    EXPECT_EQ(ticket(node).rights(), (wire::Rights{{"admin"}, {}}));
    EXPECT_EQ(ticket(node).host(), "bob");
}

class RestoredHub : public MemberRights {
protected:
    // Removes `stolen` after the backup, and leaves all members switched off.
    void lose_and_restore(std::size_t stolen, const std::vector<std::size_t>& honest) {
        w.run_for(2 * kSoon);
        const Disk backup = w.disk(hub);
        w.crash(stolen);
        ASSERT_TRUE(remove(hub, stolen));
        w.run_for(kSoon);
        for (const std::size_t node : honest)
            w.crash(node);
        w.crash(hub);
        w.disk(hub) = backup;
        ASSERT_TRUE(
            stack::write_stored(w.disk(hub), services::kRestoredStore, base::as_bytes(services::kCatchingUpMark)));
        world.start(hub);
    }
    bool is_catching_up() { return w.services(hub).admission.is_catching_up(); }
};

TEST_F(RestoredHub, ServesNoEventsUntilItsOperatorSaysSoAlsoIfAllThatItKnowsHaveCome) {
    const std::size_t laptop = member(hub);
    lose_and_restore(laptop, {});
    world.start(laptop);
    ASSERT_TRUE(w.on(hub, [](auto& all, auto now) { return all.topics.publish("a/b", {}, {}, std::nullopt, now); }));
    const auto reading = w.on(
        laptop, [](auto& all, auto now) { return all.topics.subscribe({"a/b"}, wire::ReaderRole::subscriber, now); });
    ASSERT_TRUE(reading);
    const auto has_read = [&] { return w.services(laptop).topics.engine().counters().bytes_received > 0; };
    EXPECT_FALSE(w.run_until([&] { return !is_catching_up() || has_read(); }, 30min));
    const auto awaited = w.services(laptop).topics.engine().status(*reading).awaited;
    ASSERT_EQ(awaited.size(), 1U);
    EXPECT_EQ(awaited.front().why, services::kCatchingUpRefusal);
    w.services(hub).records.finish_restore(world.now());
    EXPECT_TRUE(w.run_until(has_read, 1min));
}

TEST_F(RestoredHub, ReadsAtOnceWhenItsOperatorSaysSo) {
    const std::size_t laptop = member(hub), sensor = member(hub);
    lose_and_restore(laptop, {sensor});
    world.start(sensor);
    ASSERT_TRUE(w.on(sensor, [](auto& all, auto now) { return all.topics.publish("a/b", {}, {}, std::nullopt, now); }));
    ASSERT_TRUE(w.on(
        hub, [](auto& all, auto now) { return all.topics.subscribe({"a/b"}, wire::ReaderRole::subscriber, now); }));
    const auto has_read = [&] { return w.services(hub).topics.engine().counters().bytes_received > 0; };
    EXPECT_FALSE(w.run_until(has_read, 5min));
    w.on(hub, [](auto& all, auto now) { return all.records.finish_restore(now), true; });
    EXPECT_TRUE(w.run_until(has_read, 500ms));
}

TEST_F(RestoredHub, LearnsOfARemovalFromAMemberAndKeepsItsStateOverARestart) {
    const std::size_t laptop = member(hub), nas = member(hub);
    lose_and_restore(laptop, {nas});
    world.start(laptop);
    world.start(nas);
    w.run_for(5min);
    EXPECT_FALSE(w.knows(hub, laptop));
    restart(hub);
    ASSERT_TRUE(is_catching_up());
    w.services(hub).records.finish_restore(world.now());
    restart(hub);
    EXPECT_FALSE(is_catching_up());
}

TEST_F(MemberRights, ANameIsNeitherAnotherMembersNorATypeNorTheMesh) {
    const std::size_t first = member(hub), second = member(hub, "db");
    ASSERT_TRUE(amend(hub, first, {"nas"}));
    for (const std::string name : {"nas", "worker", "home", "No Name"})
        EXPECT_FALSE(amend(hub, second, {name})) << name;
    EXPECT_FALSE(amend(hub, second, {.type = "nas"}));
}

TEST_F(MemberRights, TheTicketOfALeafMakesNoFullMember) {
    const std::size_t sensor = leaf(hub);
    world.on_configure([](std::size_t, stack::Config& config) { config.mesh->is_leaf = false; });
    restart(sensor);
    EXPECT_FALSE(w.run_until([&] { return w.knows(hub, sensor) || world.stack(hub).has_neighbor(); }, 1min));
}

TEST_F(MemberRights, AHubOfLeavesThatWasOffSignsTicketsThatAreValid) {
    const std::size_t sensor = leaf(hub);
    w.crash(hub);
    w.crash(sensor);
    world.skip(std::chrono::days(3));
    world.start(hub);
    world.start(sensor);
    EXPECT_TRUE(w.run_until([&] { return ticket(sensor).expires_unix_s > world.wall().unix_ms / 1000; }, 1min));
}

TEST_F(MemberRights, ANodeThatTrustsAnAuthorityLateGetsItsRemovals) {
    const std::size_t late = member(hub), stolen = member(hub);
    const base::SecretKey next = *base::SecretKey::from_seed(base::Bytes(base::kIdBytes, 1));
    const auto trust = [&](auto& all, auto now) { return all.admission.trust(next.id(), now); };
    ASSERT_TRUE(w.on(hub, trust));
    const auto removal = *wire::sign_record(next, {"home", wire::kExpiryMax, {}, wire::Removal{id(stolen), 1}});
    ASSERT_TRUE(w.on(hub, [&](auto& all, auto now) { return all.records.publish(removal.envelope, now); }));
    w.run_for(kSoon);
    ASSERT_FALSE(records(late).has(removal.envelope));
    ASSERT_TRUE(w.on(late, trust));
    EXPECT_TRUE(w.run_until([&] { return records(late).has(removal.envelope); }, 1s));
}

TEST_F(MemberRights, OneMemberCannotDirectPlainHttpToAnAddressOfItsChoice) {
    const std::size_t camera = member(hub);
    for (const std::string text : {"http://169.254.169.254/", "http://db.example/", "https://10.9.9.9/"}) {
        const wire::RelayUrl url = *wire::RelayUrl::parse(text);
        world.stack(camera).set_relays({url}, world.now());
        world.turn(camera);
        w.run_for(kSoon);
        const stack::RelayPlan& plan = world.process(hub).plan;
        EXPECT_FALSE(plan.may_use(url, id(camera))) << text;
        EXPECT_EQ(std::ranges::count(plan.candidate_links(), url), 0) << text;
    }
}

}  // namespace
}  // namespace grapevine::sim
