// A mesh whose nodes all ended finds itself again by what they knew, without seeds.

#include <algorithm>
#include <numeric>

#include <gtest/gtest.h>

#include "host/stack/cluster_testing.hpp"
#include "host/stack/services.hpp"
#include "kernel/transport/gossip_links.hpp"

namespace grapevine::stack {
namespace {

using namespace std::chrono_literals;

std::vector<std::size_t> all_of(const TestCluster& cluster) {
    std::vector<std::size_t> indices(cluster.size());
    std::iota(indices.begin(), indices.end(), 0);
    return indices;
}

// Members that begin with what they knew at the last save().
struct Kept {
    void add(const std::string& mesh, const std::string& type, std::vector<std::size_t> seeds) {
        cluster.add(mesh, type, std::move(seeds), TestCluster::Configure([this](Config& config, const auto& id) {
                        if (const auto known = disks.find(id); known != disks.end()) config.mesh->known = known->second;
                    }));
    }
    void save() {
        for (std::size_t i = 0; i < cluster.size(); ++i)
            disks[cluster.stack(i).id()] = cluster.stack(i).known_peers(cluster.now());
    }
    std::map<base::EndpointId, KnownPeers> disks;
    TestCluster cluster{21};
};

TEST(Reboot, AMeshComesBackInWhateverOrder) {
    Kept kept;
    TestCluster& cluster = kept.cluster;
    for (std::size_t i = 0; i < 9; ++i)
        kept.add("mesh1", "broker", i == 0 ? std::vector<std::size_t>{} : std::vector<std::size_t>{0});
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(all_of(cluster)); }, 5s));
    kept.save();
    for (std::size_t i = 0; i < 9; ++i)
        cluster.silence(i);
    cluster.run_for(60h);
    for (std::size_t i = 9; i-- > 0;) {
        cluster.restart(i, {});
        cluster.run_for(i % 3 == 0 ? 4s : 0s);
    }
    EXPECT_TRUE(cluster.run_until([&] { return cluster.converged(all_of(cluster)); }, 20s));
}

// The seed refuses the last hellos for their rate.
TEST(Reboot, ANodeInARestartLoopGetsTheDirectoryInTheEnd) {
    for (std::uint64_t seed = 1; seed <= 6; ++seed) {  // Which side begins a sync depends on the ids.
        TestCluster cluster{seed};
        for (std::size_t i = 0; i < 2; ++i)
            cluster.add("mesh1", "broker", i == 0 ? std::vector<std::size_t>{} : std::vector<std::size_t>{0});
        ASSERT_TRUE(cluster.run_until([&] { return cluster.converged({0, 1}); }, 5s));
        for (int i = 0; i < 20; ++i) {
            cluster.restart(1, {0});
            cluster.run_for(20ms);
        }
        EXPECT_TRUE(cluster.run_until([&] { return !cluster.stack(1).node().is_joining(); }, 15s)) << seed;
    }
}

// Each pair knows each other's other half, too: islands must not be enough.
TEST(Reboot, ANodeThatGotAnotherPortFindsTheOthers) {
    Kept kept;
    TestCluster& cluster = kept.cluster;
    for (std::size_t i = 0; i < 4; ++i)
        kept.add("mesh1", "broker", i == 0 ? std::vector<std::size_t>{} : std::vector<std::size_t>{0});
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged(all_of(cluster)); }, 5s));
    kept.save();
    for (std::size_t i = 0; i < 4; ++i)
        cluster.silence(i);
    cluster.run_for(60s);
    cluster.restart_elsewhere(0, {});
    for (std::size_t i = 1; i < 4; ++i)
        cluster.restart(i, {});
    EXPECT_TRUE(cluster.run_until([&] { return cluster.converged(all_of(cluster)); }, 20s));
}

TEST(Reboot, WhoIsAloneFindsThoseWhoLeftAndCameBack) {
    Kept kept;
    TestCluster& cluster = kept.cluster;
    kept.add("mesh1", "broker", {});
    kept.add("mesh1", "broker", {0});
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged({0, 1}); }, 5s));
    cluster.stack(1).leave(cluster.now());
    cluster.settle(1);
    ASSERT_TRUE(cluster.run_until([&] { return cluster.converged({0}); }, 5s));
    cluster.run_for(10s);
    cluster.restart(1, {});  // It lost its disk, and has no seed.
    EXPECT_TRUE(cluster.run_until([&] { return cluster.converged({0, 1}); }, 40s));
}

TEST(Reboot, AFabricComesBack) {
    Kept kept;
    TestCluster& cluster = kept.cluster;
    kept.add("mesh1", "gateway", {});
    kept.add("mesh1", "broker", {0});
    cluster.add("mesh2", "gateway", {}, TestCluster::Configure([&](Config& config, const auto& id) {
                    const auto known = kept.disks.find(id);
                    if (known != kept.disks.end())
                        config.mesh->known = known->second;
                    else
                        config.mesh->fabric_seeds = {cluster.stack(0).addr()};
                }));
    kept.add("mesh2", "broker", {2});
    const auto know_each_other = [&] {
        return cluster.stack(0).services()->lookup.meshes(cluster.now()).size() == 1 &&
               cluster.stack(2).services()->lookup.meshes(cluster.now()).size() == 1;
    };
    ASSERT_TRUE(cluster.run_until(know_each_other, 30s));
    cluster.run_for(5s);
    kept.save();
    for (std::size_t i = 0; i < 4; ++i)
        cluster.silence(i);
    cluster.run_for(60s);
    for (std::size_t i = 0; i < 4; ++i)
        cluster.restart(i, {});
    EXPECT_TRUE(cluster.run_until(know_each_other, 60s));
}

TEST(Reboot, ANodeInACrashLoopIsNeverRefused) {
    TestCluster cluster{1};
    cluster.add("mesh1", "broker", {});
    cluster.add("mesh1", "broker", {0});
    for (std::size_t i = 0; i < 2 * quic::Limits().connections_per_peer_max; ++i) {
        cluster.restart(1, {0});
        ASSERT_TRUE(cluster.run_until([&] { return cluster.converged({0, 1}); }, 2s)) << i;
        cluster.run_for(400ms);
    }
    const auto counters = cluster.stack(0).named_counters();
    EXPECT_EQ(std::ranges::find(counters, "quic.dropped_peer_limit", &node::NamedCounter::name)->value, 0U);
}

// The other one had just dialled its former incarnation, and takes the new connection for one that crossed the old.
TEST(Reboot, WhoRestartsRightAfterItJoinedHearsWhatIsSaid) {
    for (std::uint64_t seed = 0; seed < 8; ++seed) {  // Which of two connections is kept depends on the keys.
        TestCluster cluster{seed};
        constexpr std::size_t restarted = 0;
        constexpr std::size_t other = 1;
        cluster.add("mesh1", "broker", {});
        cluster.add("mesh1", "broker", {0});
        ASSERT_TRUE(cluster.run_until([&] { return cluster.converged({0, 1}); }, 5s));
        cluster.restart_elsewhere(restarted, {other});
        ASSERT_TRUE(cluster.run_until([&] { return cluster.converged({0, 1}); }, 20s));
        cluster.run_for(2 * transport::kDrainMax);
        ASSERT_EQ(cluster.stack(other).services()->delivery.serve("/new", {}, cluster.now()), base::Admitted::yes);
        cluster.settle(other);
        const auto heard = [&] {
            const auto rows = cluster.stack(restarted).node().directory(cluster.now());
            return std::ranges::any_of(rows, [](const auto& row) { return !row.services.empty(); });
        };
        EXPECT_TRUE(cluster.run_until(heard, 5s)) << seed;
    }
}

}  // namespace
}  // namespace grapevine::stack
