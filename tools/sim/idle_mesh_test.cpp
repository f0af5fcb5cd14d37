// An idle mesh comes to rest, whatever its networks are and whatever stays broken.

#include "tools/sim/idle_mesh.hpp"

#include <gtest/gtest.h>

#include "net/paths/relay_addrs.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kIdleMembers = 24;

void expect_rest(IdleMesh& mesh, double handshakes_max, double bytes_max) {
    mesh.owner.run_for(2min);
    const IdleReport report = mesh.measure(2min);
    EXPECT_LE(report.member.handshakes_per_minute, handshakes_max);
    EXPECT_LE(report.member.bytes_per_second, bytes_max);
    EXPECT_LE(report.digests, kIdleMembers);
    EXPECT_EQ(mesh.world.faults(), std::vector<std::string>());
}

std::string issues_in(IdleMesh& mesh) {
    std::string all;
    for (std::size_t node = 0; node < mesh.world.size(); ++node)
        if (mesh.world.power(node) == Power::running)
            for (const auto& issue : mesh.world.process(node).health.issues())
                all += issue.text + '\n';
    return all;
}

class IdleNetworks : public testing::TestWithParam<int> {
protected:
    IdleMesh mesh{kIdleMembers, static_cast<MemberNetwork>(GetParam())};
};
INSTANTIATE_TEST_SUITE_P(Each, IdleNetworks, testing::Range(0, static_cast<int>(kMemberNetworkNames.size())));

TEST_P(IdleNetworks, ComeToRestAndStillNoticeADeath) {
    expect_rest(mesh, 3, 1100);
    EXPECT_EQ(issues_in(mesh), "");
    for (std::size_t node = 0; node <= kIdleMembers; ++node) {
        EXPECT_EQ(mesh.world.stack(node).traffic()[quic::TrafficClass::data].bytes(), 0U);
        if (node == IdleMesh::kHub) continue;
        EXPECT_EQ(mesh.world.stack(node).udp(),
                  mesh.world.middleboxes().has_udp(node) ? stack::UdpState::works : stack::UdpState::blocked)
            << node;
    }
    mesh.owner.crash(kIdleMembers);
    mesh.owner.run_for(5s);
    for (std::size_t node = 0; node < kIdleMembers; ++node)
        EXPECT_FALSE(mesh.owner.knows(node, kIdleMembers)) << node;
}

TEST_P(IdleNetworks, ComeToRestWithoutTheirSeedRelayAndIssuer) {
    mesh.owner.run_for(30s);
    mesh.owner.crash(IdleMesh::kHub);
    expect_rest(mesh, 15, 3000);
}

// The core has about five times what the mesh needs at rest, so gossip falls behind by more than the staleness.
TEST(IdleMesh, ComesToRestAfterAMassJoinOnAStarvedCore) {
    IdleMesh mesh(0, MemberNetwork::symmetric);
    const std::size_t core = mesh.world.add_core({150us, 1ms});
    for (int member = 0; member < 80; ++member, mesh.owner.run_for(100ms))
        mesh.world.set_core(mesh.add_member(MemberNetwork::symmetric), core);
    mesh.owner.run_for(5min);
    EXPECT_LE(mesh.measure(1min).member.bytes_per_second, 1500);
    for (std::size_t node = 0; node < mesh.world.size(); ++node)
        EXPECT_EQ(mesh.world.stack(node).node().directory_size(), mesh.world.size()) << node;
}

TEST(IdleMesh, MembersBlameNoFirewallForAHubThatWasStopped) {
    IdleMesh mesh(4, MemberNetwork::symmetric);
    mesh.owner.run_for(30s);
    mesh.world.leave(IdleMesh::kHub);
    mesh.owner.run_for(2min);
    const std::string issues = issues_in(mesh);
    EXPECT_NE(issues.find("it left the mesh"), std::string::npos) << issues;
    EXPECT_EQ(issues.find("firewall"), std::string::npos) << issues;
    EXPECT_EQ(name(mesh.world.stack(1).why(mesh.world.id(2).hex(), mesh.world.now()).obstacle.kind), "relay_silent");
}

TEST(IdleMesh, AMemberWithoutUdpLearnsOfAChangeThatItHasMissed) {
    IdleMesh mesh(1, MemberNetwork::no_udp);
    mesh.owner.run_for(30s);
    mesh.owner.crash(1);
    ASSERT_TRUE(mesh.owner.on(
        IdleMesh::kHub, [&](auto& all, auto now) { return all.issuing.amend(mesh.world.id(1), {.type = "db"}, now); }));
    mesh.owner.run_for(1min);
    mesh.world.start(1);
    EXPECT_TRUE(mesh.owner.run_until([&] { return mesh.owner.knows(IdleMesh::kHub, 1); }, 1min));
    EXPECT_EQ(mesh.world.stack(1).node().type(), "db");
}

TEST(IdleMesh, LeavesCostOtherMembersNothing) {
    const auto cost_with = [](std::size_t leaves) {
        IdleMesh mesh(4, MemberNetwork::open);
        mesh.add_leaves(leaves);
        mesh.owner.run_for(2min);
        EXPECT_EQ(mesh.owner.services(IdleMesh::kHub).parent.size(), leaves);
        return mesh.measure(4min);
    };
    const IdleReport without = cost_with(0), with = cost_with(100);
    EXPECT_LE(with.member.bytes_per_second, 1.1 * without.member.bytes_per_second);
    EXPECT_EQ(with.member.handshakes_per_minute, without.member.handshakes_per_minute);
}

TEST(IdleMesh, ComesToRestOnSlowLinks) {
    IdleMesh mesh(kIdleMembers, MemberNetwork::mixed);
    for (std::size_t node = 1; node <= kIdleMembers; node += 2)
        mesh.world.network().slow(node, 200ms, 0);
    expect_rest(mesh, 5, 1500);
}

TEST(IdleMesh, ComesToRestBehindOneWayFirewalls) {
    IdleMesh mesh(kIdleMembers, MemberNetwork::mixed);
    for (std::size_t node = 1; node <= 8; ++node)
        for (std::size_t other = 0; other <= kIdleMembers; ++other)
            node <= 4 ? mesh.world.network().block(other, node) : mesh.world.network().block(node, other);
    expect_rest(mesh, 5, 1500);
}

TEST(IdleMesh, ComesToRestBesideRemovedMembersThatStillRun) {
    IdleMesh mesh(kIdleMembers, MemberNetwork::mixed);
    mesh.owner.run_for(30s);
    for (std::size_t node = 1; node <= 4; ++node)
        ASSERT_TRUE(mesh.owner.on(IdleMesh::kHub,
                                  [&](auto& all, auto now) { return all.issuing.remove(mesh.world.id(node), now); }));
    expect_rest(mesh, 5, 1500);
}

TEST(IdleMesh, StreamsToAServiceThatNobodyOffersDoNotDialTheWholeMesh) {
    IdleMesh mesh(kIdleMembers, MemberNetwork::symmetric);
    mesh.owner.run_for(30s);
    for (int second = 0; second < 60; ++second, mesh.owner.run_for(1s))
        for (const char* name : {"farm.sensor/pg", "farm.db/pg", "city.db/pg"})
            ASSERT_TRUE(mesh.owner.on(1, [&](auto& all, auto now) {
                return all.delivery.submit({{name}, delivery::MessageKind::stream, {}, {5s}}, now);
            }));
    EXPECT_LE(mesh.world.stack(1).traffic()[quic::TrafficClass::data].handshakes, 4U);
}

TEST(IdleMesh, SymmetricNatsGiveUpLookingForEachOther) {
    IdleMesh mesh(kIdleMembers, MemberNetwork::symmetric);
    mesh.owner.run_for(3min);
    EXPECT_LE(mesh.measure(8min).searches, kIdleMembers);
}

// Handshakes then succeed only through the relay, as when the hub is too busy to answer the direct ones in time.
TEST(IdleMesh, AHubThatIsReachedThroughItsRelayStillClassifiesRouters) {
    IdleMesh mesh(0, MemberNetwork::symmetric);
    for (int member = 0; member < 8; ++member)
        mesh.add_member(MemberNetwork::symmetric);
    mesh.owner.run_for(500ms);
    mesh.world.network().set_mtu(1000);
    mesh.owner.run_for(3min);
    for (std::size_t node = 1; node < mesh.world.size(); ++node)
        EXPECT_TRUE(mesh.world.stack(node).node().observed().is_symmetric()) << node;
}

// Only a witness can tell where to guess, and the hub is the only node that all reach.
TEST(IdleMesh, TrafficBetweenAHomeAndASymmetricNatGoesDirect) {
    IdleMesh mesh(kIdleMembers, MemberNetwork::symmetric);
    const std::size_t home = mesh.add_member(MemberNetwork::home);
    mesh.owner.run_for(5min);
    for (std::size_t peer = 1; peer <= 4; ++peer) {
        const auto is_direct = [&] {
            mesh.world.stack(home).ping(mesh.world.id(peer), mesh.world.now());
            mesh.world.turn(home);
            return std::ranges::any_of(
                mesh.world.stack(home).why(mesh.world.id(peer).hex(), mesh.world.now()).paths,
                [](const auto& path) { return path.row.is_active && !paths::is_relayed(path.row.remote); });
        };
        EXPECT_TRUE(mesh.owner.run_until(is_direct, 20s)) << peer;
    }
}

TEST(IdleMesh, AMemberThatAsksForDialsWithoutEndIsRefusedAndNamed) {
    constexpr std::size_t kMembers = 12;
    Campaign campaign{find_attack("ask-for-dials"), "farm", {}, {}};
    IdleMesh mesh(kMembers, MemberNetwork::open);
    for (std::size_t node = 0; node <= kMembers; ++node)
        campaign.nodes.push_back(mesh.world.World::addr(node));
    campaign.ticket_of = [&](const base::EndpointId& id) {
        return wire::sign_ticket(mesh.owner.authority_of(0),
                                 {"farm", id, {}, {}, kWallClockStart / 1000 + 3600, kWallClockStart})
            .envelope;
    };
    const std::size_t asker = mesh.world.add_hostile(campaign, base::SocketAddr::v4(198, 51, 100, 1, 4000));
    const auto dials_after = [&](base::Duration time) {
        for (const base::TimePoint end = mesh.world.now() + time; mesh.world.now() < end; mesh.owner.run_for(5ms)) {
            mesh.world.hostile(asker)->act(mesh.world.now());
            mesh.world.turn(asker);
        }
        std::uint64_t dials = 0;
        for (std::size_t node = 0; node <= kMembers; ++node)
            dials += mesh.world.stack(node).traffic()[quic::TrafficClass::paths].handshakes;
        return dials;
    };
    const std::uint64_t first = dials_after(1min);
    EXPECT_GT(first, kMembers);
    EXPECT_EQ(dials_after(1min), first);
    for (std::size_t node = 0; node <= kMembers; ++node) {
        const auto issues = mesh.world.process(node).health.issues();
        ASSERT_EQ(issues.size(), 1U) << node;
        EXPECT_EQ(issues.front().subject, mesh.world.id(asker).hex());
    }
    mesh.owner.crash(asker);
    mesh.owner.run_for(2min);
    EXPECT_EQ(issues_in(mesh), "");
}

}  // namespace
}  // namespace grapevine::sim
