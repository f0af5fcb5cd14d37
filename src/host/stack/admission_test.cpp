// A closed mesh of whole stacks: who is in it, who is not, and what becomes of those who no longer are.

#include <gtest/gtest.h>

#include "host/stack/admission_testing.hpp"
#include "host/stack/services.hpp"

namespace grapevine::stack {
namespace {

using namespace std::chrono_literals;
using testing::authority;
using testing::ClosedCluster;
using testing::foreign_authority;
using testing::kWallStartS;
using testing::removal_of;
using testing::signed_by;
using testing::ticket_for;

constexpr base::Duration kLong = 20s;

TEST(ClosedMesh, ItsMembersFindEachOther) {
    ClosedCluster cluster(1);
    const auto all = cluster.add_members(9);
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(all); }, kLong));
    cluster.run_for(30s);
    EXPECT_TRUE(cluster.converged(all)) << "and stay together";
    for (const std::size_t i : all) {
        EXPECT_EQ(cluster.counter(i, "admission.members"), all.size() - 1) << "each by its ticket";
        EXPECT_EQ(cluster.counter(i, "admission.strangers"), 0U);
        EXPECT_EQ(cluster.counter(i, "admission.held_dropped"), 0U);
        EXPECT_EQ(cluster.counter(i, "mesh.refused_outsider"), 0U);
    }
}

TEST(ClosedMesh, AMemberThatRestartsIsBackAtOnce) {
    ClosedCluster cluster(2);
    const auto all = cluster.add_members(6);
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(all); }, kLong));
    cluster.run_for(15s);
    cluster.restart(3, {0});
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(all); }, kLong));
    cluster.restart(0, {1});
    EXPECT_TRUE(cluster.run_until([&] { return cluster.converged(all); }, kLong));
}

struct Bad {
    std::string name;
    std::string cause;
    std::function<base::Bytes(const base::EndpointId&)> ticket;
};

class Outsiders : public ::testing::TestWithParam<Bad> {};

TEST_P(Outsiders, LearnNothingAndAreCounted) {
    ClosedCluster cluster(3);
    const auto all = cluster.add_members(4);
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(all); }, kLong));
    const auto before = cluster.counter(0, "admission.denied." + GetParam().cause);
    const std::size_t outsider = cluster.add(
        "mesh1", "compute", {0, 1},
        [&](Config& config, const base::EndpointId& id) { testing::close_mesh(config, GetParam().ticket(id)); });
    cluster.run_for(60s);
    EXPECT_EQ(cluster.stack(outsider).node().directory(cluster.now()).size(), 1U) << "it knows itself alone";
    EXPECT_TRUE(cluster.stack(outsider).neighbors(cluster.now()).empty());
    EXPECT_TRUE(cluster.converged(all)) << "nobody knows it";
    EXPECT_GT(cluster.counter(0, "admission.denied." + GetParam().cause), before);
    EXPECT_GT(cluster.counter(0, "mesh.refused_outsider"), 0U);
    bool told = false;
    for (const auto& event : cluster.member(0).events)
        if (const auto* news = std::get_if<AdmissionNews>(&event)) told = told || news->event == AdmissionEvent::denied;
    EXPECT_TRUE(told) << "whoever runs the mesh can read why";
}

base::Bytes altered(base::Bytes ticket) {
    ticket.back() ^= 1U;
    return ticket;
}

template <typename Change>
auto ticket_with(Change change) {
    return [change](const base::EndpointId& id) {
        wire::AdmissionTicket ticket = ticket_for(id, 77);
        change(ticket);
        return signed_by(authority(), std::move(ticket));
    };
}

INSTANTIATE_TEST_SUITE_P(
    Tickets, Outsiders,
    ::testing::Values(
        Bad{"none", "no_ticket", [](const base::EndpointId&) { return base::Bytes{}; }},
        Bad{"garbage", "unknown_kind", [](const base::EndpointId&) { return base::Bytes{1, 2, 3}; }},
        Bad{"foreign", "foreign_authority",
            [](const base::EndpointId& id) { return signed_by(foreign_authority(), ticket_for(id, 77)); }},
        Bad{"altered", "bad_signature",
            [](const base::EndpointId& id) { return altered(signed_by(authority(), ticket_for(id, 77))); }},
        Bad{"expired", "expired", ticket_with([](auto& ticket) { ticket.expires_unix_s = kWallStartS - 1; })},
        Bad{"of_another_node", "other_node", ticket_with([](auto& ticket) { ticket.node.bytes[0] ^= 1U; })},
        Bad{"of_another_mesh", "other_mesh", ticket_with([](auto& ticket) { ticket.mesh = "mesh2"; })},
        Bad{"of_another_type", "wrong_type", ticket_with([](auto& ticket) { ticket.types = {"broker"}; })},
        Bad{"of_a_visitor", "wrong_use", ticket_with([](auto& ticket) { ticket.use = wire::AdmissionUse::visitor; })}),
    [](const auto& bad) { return bad.param.name; });

TEST(ClosedMesh, RevocationPutsAMemberOutEverywhereAtOnce) {
    ClosedCluster cluster(4);
    const auto all = cluster.add_members(8);
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(all); }, kLong));
    const base::EndpointId out = cluster.stack(5).id();
    EXPECT_TRUE(cluster.stack(0).services()->records.publish(removal_of(out, 6), cluster.now()));
    cluster.settle(0);
    const auto gone = [&] {
        for (const std::size_t i : all)
            if (i != 5 && cluster.knows(i, out)) return false;
        return true;
    };
    EXPECT_TRUE(cluster.run_until(gone, 1s));
    cluster.run_for(60s);
    EXPECT_TRUE(gone()) << "it does not come back";
    EXPECT_EQ(cluster.stack(5).neighbors(cluster.now()).size(), 0U);
    std::vector<std::size_t> rest = all;
    std::erase(rest, 5U);
    EXPECT_TRUE(cluster.converged(rest));
    for (const std::size_t i : rest)
        EXPECT_EQ(cluster.counter(i, "admission.records"), 1U);
}

TEST(ClosedMesh, ANewcomerLearnsWhoIsRevokedWithItsFirstSession) {
    ClosedCluster cluster(5);
    const auto all = cluster.add_members(3);
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(all); }, kLong));
    EXPECT_TRUE(cluster.stack(0).services()->records.publish(removal_of({{99}}, 99), cluster.now()));
    cluster.settle(0);
    cluster.run_for(1s);
    const std::size_t late = cluster.add_member("broker", {2});
    EXPECT_TRUE(cluster.run_until([&] { return cluster.counter(late, "admission.records") == 1; }, 5s));
}

TEST(ClosedMesh, ATicketThatExpiresEndsItsHoldersStay) {
    ClosedCluster cluster(6);
    const auto all = cluster.add_members(4);
    const std::size_t brief = cluster.add("mesh1", "broker", {0}, [&](Config& config, const base::EndpointId& id) {
        wire::AdmissionTicket ticket = ticket_for(id, 50);
        ticket.expires_unix_s = testing::wall_of(cluster.now()).unix_ms / 1000 + 60;
        testing::close_mesh(config, signed_by(authority(), ticket));
    });
    std::vector<std::size_t> everybody = all;
    everybody.push_back(brief);
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(everybody); }, kLong));
    EXPECT_TRUE(cluster.run_until([&] { return cluster.converged(all); }, 125s));
    EXPECT_GT(cluster.counter(0, "admission.expired"), 0U);
    cluster.run_for(30s);
    EXPECT_TRUE(cluster.converged(all));
}

TEST(ClosedMesh, ANewTicketInTimeIsAsIfNothingHadBeen) {
    ClosedCluster cluster(7);
    std::vector<std::size_t> all = cluster.add_members(4);
    const std::size_t brief = cluster.add("mesh1", "broker", {0}, [&](Config& config, const base::EndpointId& id) {
        wire::AdmissionTicket ticket = ticket_for(id, 50);
        ticket.expires_unix_s = testing::wall_of(cluster.now()).unix_ms / 1000 + 60;
        testing::close_mesh(config, signed_by(authority(), ticket));
    });
    all.push_back(brief);
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(all); }, kLong));
    cluster.run_for(20s);
    const base::Bytes fresh = signed_by(authority(), ticket_for(cluster.stack(brief).id(), 51));
    ASSERT_TRUE(cluster.stack(brief).services()->admission.set_admission(authority().id(), fresh, cluster.now()));
    cluster.settle(brief);
    cluster.run_for(150s);
    EXPECT_TRUE(cluster.converged(all));
    EXPECT_EQ(cluster.counter(0, "admission.put_out"), 0U);
    EXPECT_FALSE(cluster.stack(brief).services()->admission.set_admission(authority().id(), {1, 2}, cluster.now()))
        << "all or nothing";
}

TEST(ClosedMesh, ClosingAnOpenMeshKeepsThoseWithTickets) {
    ClosedCluster cluster(8);
    std::vector<std::size_t> all;
    for (std::size_t i = 0; i < 5; ++i)
        all.push_back(cluster.add("mesh1", "broker", i == 0 ? std::vector<std::size_t>{} : std::vector<std::size_t>{0},
                                  [](Config& config) { config.mesh->admission.wall = testing::wall_of; }));
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(all); }, kLong));
    std::vector<std::size_t> members{0, 1, 2, 3};
    for (const std::size_t i : members) {
        const base::Bytes ticket = signed_by(authority(), ticket_for(cluster.stack(i).id(), i + 1));
        ASSERT_TRUE(cluster.stack(i).services()->admission.set_admission(authority().id(), ticket, cluster.now()));
        cluster.settle(i);
    }
    const auto closed = [&] { return cluster.converged(members); };
    EXPECT_TRUE(cluster.run_until(closed, 60s));
    cluster.run_for(60s);
    EXPECT_TRUE(closed());
    EXPECT_EQ(cluster.stack(4).node().directory(cluster.now()).size(), 1U) << "in time it forgets the others";
}

// It has had two tickets; both are void, and the next one is good.
TEST(ClosedMesh, ARevokedNodeIsOutWithAllItsTicketsUntilItIsAdmittedAnew) {
    ClosedCluster cluster(9);
    const auto all = cluster.add_members(5);
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(all); }, kLong));
    const base::EndpointId out = cluster.stack(3).id();
    ASSERT_TRUE(cluster.stack(3).services()->admission.take_ticket(wire::sign_ticket(authority(), ticket_for(out, 51)),
                                                                   cluster.now()));
    cluster.settle(3);
    cluster.run_for(5s);
    ASSERT_TRUE(cluster.converged(all));
    EXPECT_TRUE(cluster.stack(0).services()->records.publish(removal_of(out, 51), cluster.now()));
    cluster.settle(0);
    const std::vector<std::size_t> rest{0, 1, 2, 4};
    EXPECT_TRUE(cluster.run_until([&] { return cluster.converged(rest); }, 1s));
    cluster.run_for(30s);
    EXPECT_TRUE(cluster.converged(rest)) << "it stays out";
    EXPECT_TRUE(cluster.was_told(3, AdmissionEvent::own_revoked, "revoked")) << "and knows it";
    wire::AdmissionTicket anew = ticket_for(out, 52);
    ASSERT_TRUE(
        cluster.stack(3).services()->admission.take_ticket(wire::sign_ticket(authority(), anew), cluster.now()));
    cluster.settle(3);
    EXPECT_TRUE(cluster.run_until([&] { return cluster.converged(all); }, 60s));
}

// The link between them stays, since another swarm needs it.
TEST(ClosedMesh, ANodeThatIsAdmittedAnewComesBackOverALinkThatWasKept) {
    ClosedCluster cluster(12);
    const auto all = cluster.add_members(2);
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(all); }, kLong));
    base::SwarmId swarm;
    swarm.bytes[0] = 7;
    for (const std::size_t i : all) {
        ASSERT_TRUE(cluster.stack(i).join_swarm(swarm, {cluster.stack(1 - i).addr()}, cluster.now()));
        cluster.settle(i);
    }
    cluster.run_for(3s);
    const base::EndpointId out = cluster.stack(1).id();
    EXPECT_TRUE(cluster.stack(0).services()->records.publish(removal_of(out, 2), cluster.now()));
    cluster.settle(0);
    cluster.run_for(3s);
    ASSERT_EQ(cluster.stack(0).node().directory(cluster.now()).size(), 1U);
    ASSERT_TRUE(cluster.stack(1).services()->admission.take_ticket(wire::sign_ticket(authority(), ticket_for(out, 51)),
                                                                   cluster.now()));
    cluster.settle(1);
    EXPECT_TRUE(cluster.run_until(
        [&] { return cluster.converged(all) && !cluster.stack(1).neighbors(cluster.now()).empty(); }, 30s));
}

// Looks at every directory all the time.
TEST(ClosedMesh, ChangesItsAuthorityWhileEverybodyKnowsEverybody) {
    ClosedCluster cluster(10);
    const auto all = cluster.add_members(7);
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(all); }, kLong));
    const auto on_each = [&](const char* step, auto change) {
        for (const std::size_t i : all) {
            const base::Status done = change(cluster.stack(i), i);
            ASSERT_TRUE(done) << step << ": " << done.error().message;
            cluster.settle(i);
            for (int look = 0; look < 20; ++look) {
                cluster.run_for(100ms);
                ASSERT_TRUE(cluster.converged(all)) << step << ", after node " << i;
            }
        }
    };
    on_each("trust", [&](Stack& stack, std::size_t) {
        return stack.services()->admission.trust(foreign_authority().id(), cluster.now());
    });
    on_each("ticket", [&](Stack& stack, std::size_t i) {
        return stack.services()->admission.take_ticket(
            wire::sign_ticket(foreign_authority(), ticket_for(stack.id(), 100 + i)), cluster.now());
    });
    on_each("distrust", [&](Stack& stack, std::size_t) {
        return stack.services()->admission.distrust(authority().id(), cluster.now());
    });
    cluster.run_for(60s);
    EXPECT_TRUE(cluster.converged(all));
    for (const std::size_t i : all)
        EXPECT_EQ(cluster.counter(i, "admission.put_out"), 0U);
    const std::size_t late = cluster.add_member("broker", {0});
    cluster.run_for(30s);
    EXPECT_TRUE(cluster.converged(all)) << "a ticket of the former authority is worth nothing";
    EXPECT_TRUE(cluster.was_told(late, AdmissionEvent::refused, "not admitted"));
}

TEST(ClosedMesh, ANodeDoesNotDistrustTheAuthorityOfItsOwnTicket) {
    ClosedCluster cluster(11);
    cluster.add_members(1);
    EXPECT_FALSE(cluster.stack(0).services()->admission.distrust(authority().id(), cluster.now()));
    ASSERT_TRUE(cluster.stack(0).services()->admission.trust(foreign_authority().id(), cluster.now()));
    EXPECT_FALSE(cluster.stack(0).services()->admission.distrust(authority().id(), cluster.now()));
    EXPECT_FALSE(cluster.stack(0).services()->admission.trust(base::SecretKey::generate().id(), cluster.now()))
        << "a third one";
    EXPECT_TRUE(cluster.stack(0).services()->admission.distrust(foreign_authority().id(), cluster.now()));
}

// Each side reads why, and whoever has nothing to show reads two words.
TEST(ClosedMesh, WhoIsRefusedReadsWhatItMayKnow) {
    ClosedCluster cluster(12);
    const auto all = cluster.add_members(3);
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(all); }, kLong));
    const std::size_t open = cluster.add("mesh1", "broker", {0}, [](Config& config) {
        config.mesh->started_unix_ms = kWallStartS * 1000;
        config.mesh->admission.wall = testing::wall_of;
    });
    const std::size_t expired = cluster.add("mesh1", "broker", {0}, [&](Config& config, const base::EndpointId& id) {
        wire::AdmissionTicket ticket = ticket_for(id, 77);
        ticket.expires_unix_s = kWallStartS + 1;
        testing::close_mesh(config, signed_by(authority(), ticket));
    });
    cluster.run_for(20s);
    EXPECT_TRUE(cluster.was_told(open, AdmissionEvent::refused, "not admitted"));
    EXPECT_FALSE(cluster.was_told(open, AdmissionEvent::refused, "not admitted:"));
    EXPECT_TRUE(cluster.was_told(expired, AdmissionEvent::refused, "not admitted: "));
    EXPECT_TRUE(cluster.was_told(expired, AdmissionEvent::refused, "expired 2027-01-15T08:00:01Z"));
    EXPECT_TRUE(cluster.was_told(0, AdmissionEvent::denied, "expired 2027-01-15T08:00:01Z"));
}

}  // namespace
}  // namespace grapevine::stack
