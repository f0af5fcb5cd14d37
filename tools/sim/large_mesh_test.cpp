// What a mesh promises without a heartbeat, on whole nodes. bench/scale.cpp measures the same at larger sizes.

#include "tools/sim/large_mesh.hpp"

#include <gtest/gtest.h>

#include "base/units.hpp"
#include "kernel/directory/directory_types.hpp"
#include "kernel/node/local_health.hpp"
#include "net/paths/link_monitor.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kLargeMeshNodes = 48;  // Over directory::kSmallMeshMax.

struct SettledMesh : LargeMesh {
    explicit SettledMesh(std::size_t nodes = kLargeMeshNodes, std::uint64_t seed = 1) : LargeMesh(nodes, seed) {
        EXPECT_TRUE(boot(5s));
        idle(20s);
    }
};

TEST(LargeMesh, AnIdleMeshSaysNothingAndANodeCostsWhatOneAmongTenDoes) {
    SettledMesh ten(10);
    SettledMesh many;
    many.idle(60s);
    const IdleCost small = ten.idle(300s);
    const IdleCost large = many.idle(120s);
    EXPECT_LT(large.digests, 0.001);
    EXPECT_LT(large.packets, 1.3 * small.packets);
    EXPECT_LT(large.bytes, 1.3 * small.bytes);
    EXPECT_LT(large.wakeups, 1.3 * small.wakeups);
    EXPECT_GT(many.total("directory.probes"), kLargeMeshNodes) << "random members are probed all the same";
    EXPECT_EQ(many.wait_until_whole(0s), 0s);
    EXPECT_EQ(many.false_removals(), 0U);
}

TEST(LargeMesh, IdleTopicsCostNothing) {
    SettledMesh mesh;
    mesh.idle(60s);
    const IdleCost without = mesh.idle(60s);
    EXPECT_TRUE(mesh.fill_topics(10, 3, 30s));
    mesh.idle(120s);
    const IdleCost with = mesh.idle(60s);
    EXPECT_LT(with.packets, 1.05 * without.packets);
    EXPECT_LT(with.wakeups, 1.05 * without.wakeups);
}

TEST(LargeMesh, AMassJoinCostsFewHandshakesAndDigestsAndLeavesFullViews) {
    constexpr std::size_t kNodes = 80;
    SettledMesh mesh(kNodes);
    EXPECT_LT(mesh.total("quic.handshakes_completed") / 2, 7 * kNodes);
    EXPECT_LT(mesh.total("directory.accepted"), 5 * kNodes * kNodes / 2);
    EXPECT_LT(mesh.total("gossip.evictions"), kNodes / 4);
    EXPECT_GE(mesh.total("gossip.active_view"), node::kNeighborsWanted * kNodes);
}

TEST(LargeMesh, ThoseWhoDieTogetherWithTheirNeighboursAreFound) {
    SettledMesh half;
    EXPECT_TRUE(half.kill(kLargeMeshNodes / 2, 10s));
    EXPECT_EQ(half.false_removals(), 0U);
    SettledMesh most(kLargeMeshNodes, 2);
    EXPECT_TRUE(most.kill(kLargeMeshNodes * 4 / 5, 15s)) << "waiting until they are stale takes 20 s";
    EXPECT_EQ(most.false_removals(), 0U);
}

TEST(LargeMesh, ANodeThatIsCutOffForgetsEverybodyWithinTheStalenessAndAccusesNobodyWhenItIsBack) {
    SettledMesh mesh;
    EXPECT_TRUE(mesh.split(1, 30s));
    const std::uint64_t refutations = mesh.total("directory.refutations");
    EXPECT_TRUE(mesh.heal(10s));
    mesh.idle(10s);
    EXPECT_LE(mesh.total("directory.refutations") - refutations, 1U);
    EXPECT_EQ(mesh.false_removals(), 0U);
}

// Gossip still knows the digests from the boot, and does not carry them again.
TEST(LargeMesh, ASplitSoonAfterTheBootHeals) {
    for (const std::size_t apart : {std::size_t{4}, kLargeMeshNodes / 2}) {
        SettledMesh mesh;
        EXPECT_TRUE(mesh.split(apart, 30s)) << apart;
        EXPECT_TRUE(mesh.heal(10s)) << apart;
        mesh.idle(40s);
        EXPECT_EQ(mesh.wait_until_whole(0s), 0s) << apart;
    }
}

// All run for a twentieth of the time only, each at moments of its own.
TEST(LargeMesh, NodesThatAreShortOfTimeTakeNobodyForDead) {
    SettledMesh mesh(24);
    StackWorld& world = mesh.world();
    for (std::size_t node = 0; node < world.size(); ++node)
        world.pause(node);
    for (std::size_t turn = 0; turn < 40 * world.size(); ++turn) {
        world.resume(turn % world.size());
        world.run_until(world.now() + 60ms);
        world.pause(turn % world.size());
    }
    for (std::size_t node = 0; node < world.size(); ++node)
        world.resume(node);
    mesh.idle(10s);
    EXPECT_GT(mesh.total("node.late_timers"), 0U);
    EXPECT_EQ(mesh.false_removals(), 0U);
    EXPECT_TRUE(mesh.kill(1, 5s)) << "and they notice deaths again";
}

TEST(LargeMesh, NobodyDiesWhenATenthOfTheNodesGetATenthOfACoreForTwoMinutes) {
    SettledMesh mesh(40);
    StackWorld& world = mesh.world();
    const std::size_t core = world.add_core({50ms, 500ms});
    for (std::size_t node = 0; node < world.size(); node += 10)
        world.set_core(node, core);
    mesh.idle(2min);
    EXPECT_GT(mesh.total("node.late_timers"), 0U);
    EXPECT_EQ(mesh.false_removals(), 0U);
    EXPECT_EQ(mesh.wait_until_whole(0s), 0s);
}

TEST(LargeMesh, AMeshBootsOnOneStarvedCore) {
    LargeMesh mesh(kLargeMeshNodes, 1);
    mesh.share_core({5ms, 100ms});
    EXPECT_TRUE(mesh.boot(2min));
    mesh.idle(1min);
    EXPECT_GT(mesh.total("node.late_timers"), 0U);
    EXPECT_EQ(mesh.false_removals(), 0U);
    EXPECT_EQ(mesh.wait_until_whole(0s), 0s);
}

// The bound of docs/concepts/failure-detection.md, which include/grapevine/node.hpp promises.
TEST(LargeMesh, TheTimeToAVerdictFollowsItsFormula) {
    const paths::LinkMonitorConfig links;
    const base::Duration suspicion = directory::Config{}.suspicion_max;
    for (const base::Duration lag : {0ms, 120ms, 400ms}) {
        SettledMesh mesh(18);
        StackWorld& world = mesh.world();
        for (std::size_t node = 0; node < world.size() && lag > 0ms; ++node)
            world.set_core(node, world.add_core({10ms, 10ms + lag}));
        mesh.idle(10s);
        const auto multiplier = std::min<std::int64_t>(1 + lag / node::kLagPerStep, node::kMultiplierMax);
        const base::Duration gossip = 5 * (20ms + lag);  // Hops, each with its latency.
        const base::Duration bound = links.period * 3 / 2 + multiplier * (links.verdict + suspicion + 2 * lag) + gossip;
        for (int death = 0; death < 4; ++death) {
            EXPECT_TRUE(mesh.kill(1, bound)) << base::in_ms(lag);
            mesh.idle(10s);
        }
        EXPECT_EQ(mesh.false_removals(), 0U) << base::in_ms(lag);
    }
}

}  // namespace
}  // namespace grapevine::sim
