// When a node says that it is not in its mesh, or not as it was told to be; and
// that it keeps quiet when all is well.

#include "host/stack/mesh_health.hpp"

#include <map>
#include <string>

#include <gtest/gtest.h>

#include "host/stack/admission_testing.hpp"
#include "host/stack/cluster_testing.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::stack {
namespace {

using namespace std::chrono_literals;
using telemetry::HealthBoard;
using telemetry::HealthCode;
using telemetry::HealthIssue;

constexpr base::Duration kStep = 250ms;  // About as often as an idle node wakes.

// Whole nodes, each with its board, as an event loop would keep them.
class Watched {
public:
    explicit Watched(TestCluster& cluster) : cluster_(cluster) {}

    void run_for(base::Duration duration) {
        for (const base::TimePoint end = cluster_.now() + duration; cluster_.now() < end;) {
            cluster_.run_for(kStep);
            for (std::size_t i = 0; i < cluster_.size(); ++i)
                look(i);
        }
    }
    const HealthIssue* issue(std::size_t node, HealthCode code) {
        for (const HealthIssue& held : boards_[node].issues())
            if (held.code == code) return boards_[node].find(code, held.subject);
        return nullptr;
    }
    std::string text(std::size_t node, HealthCode code) {
        const HealthIssue* held = issue(node, code);
        return held == nullptr ? "" : held->text;
    }
    std::size_t issues(std::size_t node) { return boards_[node].issues().size(); }
    JoinState join_state(std::size_t node) { return healths_[node].join_state(); }
    // A new incarnation knows nothing of the former one's troubles.
    void forget(std::size_t node) {
        boards_.erase(node);
        healths_.erase(node);
    }

    std::vector<std::string> began;  // Everything that anybody complained of.

private:
    void look(std::size_t i) {
        healths_[i].check(cluster_.stack(i), boards_[i], cluster_.now());
        while (const auto news = boards_[i].poll_news(cluster_.now()))
            if (news->kind == telemetry::HealthNews::Kind::began)
                began.push_back("node " + std::to_string(i) + ": " + news->issue.text);
    }

    TestCluster& cluster_;
    std::map<std::size_t, HealthBoard> boards_;
    std::map<std::size_t, MeshHealth> healths_;
};

wire::EndpointAddr somewhere(const base::EndpointId& id, const base::SocketAddr& addr) {
    return {id, {addr}};
}
base::EndpointId stranger() {
    return base::SecretKey::from_seed(base::Bytes(32, 7))->id();
}
// Adds a seed that is no member.
auto with_seed(const base::EndpointId& id, const base::SocketAddr& addr) {
    return [=](Config& config) { config.mesh->seeds.push_back(somewhere(id, addr)); };
}
const base::SocketAddr kNowhere = base::SocketAddr::v4(10, 9, 9, 9, 4000);

TEST(MeshHealth, AFirstNodeIsFine) {
    TestCluster cluster(1);
    cluster.add("mesh1", "broker", {});
    Watched watched(cluster);
    watched.run_for(5min);
    EXPECT_EQ(watched.join_state(0), JoinState::first);
    EXPECT_EQ(watched.began, std::vector<std::string>{});
}

TEST(MeshHealth, ANodeThatLosesEverybodyAtOnceBlamesNoSeed) {
    TestCluster cluster(2);
    cluster.add("mesh1", "broker", {});
    for (int i = 0; i < 3; ++i)
        cluster.add("mesh1", "broker", {0});
    Watched watched(cluster);
    watched.run_for(20s);
    for (std::size_t i = 0; i < 3; ++i)
        cluster.silence(i);
    watched.run_for(20s);
    const std::string text = watched.text(3, telemetry::kNoNeighbor);
    EXPECT_NE(text.find("this host is cut off from them"), std::string::npos) << text;
    EXPECT_EQ(text.find("ticket"), std::string::npos) << text;
}

TEST(MeshHealth, ANodeWhoseSeedsAreSilentSaysSoOnceAndWhenItIsOver) {
    TestCluster cluster(2);
    cluster.add("mesh1", "broker", {});
    cluster.silence(0);
    cluster.add("mesh1", "broker", {0});
    Watched watched(cluster);
    watched.run_for(9s);
    EXPECT_EQ(watched.join_state(1), JoinState::joining);
    EXPECT_EQ(watched.issues(1), 0U);
    watched.run_for(3s);
    EXPECT_EQ(watched.join_state(1), JoinState::alone);
    const std::string text = watched.text(1, telemetry::kNoNeighbor);
    const std::string seed = "seed " + cluster.stack(0).id().short_hex() + " does not answer at 10.0.0.1:4000";
    EXPECT_NE(text.find(seed), std::string::npos) << text;
    EXPECT_NE(text.find("its ticket may have changed"), std::string::npos) << text;
    watched.run_for(5min);
    EXPECT_EQ(watched.issues(1), 1U);
    EXPECT_EQ(watched.began.size(), 1U);
    cluster.unsilence(0);
    watched.run_for(40s);
    EXPECT_EQ(watched.issues(1), 0U);
    EXPECT_EQ(watched.join_state(1), JoinState::joined);
}

TEST(MeshHealth, AnotherKeyThanTheSeedsIsNamed) {
    TestCluster cluster(3);
    cluster.add("mesh1", "broker", {});
    cluster.add("mesh1", "broker", {}, with_seed(stranger(), cluster.member(0).addr));
    Watched watched(cluster);
    watched.run_for(12s);
    const std::string text = watched.text(1, telemetry::kNoNeighbor);
    EXPECT_NE(text.find("another key than seed " + stranger().short_hex()), std::string::npos) << text;
}

TEST(MeshHealth, ASeedOfAnotherMeshIsNotCalledSilent) {
    TestCluster cluster(4);
    cluster.add("mesh2", "broker", {});
    cluster.add("mesh1", "broker", {0});
    Watched watched(cluster);
    watched.run_for(12s);
    const std::string text = watched.text(1, telemetry::kNoNeighbor);
    EXPECT_NE(text.find("does not take this node into its mesh"), std::string::npos) << text;
}

TEST(MeshHealth, WhoIsNotAdmittedReadsWhy) {
    testing::ClosedCluster cluster(5);
    cluster.add_members(2);
    const auto bad = [](Config& config, const base::EndpointId& id) {
        testing::close_mesh(config, testing::signed_by(testing::foreign_authority(), testing::ticket_for(id, 9)));
    };
    cluster.add("mesh1", "broker", {0}, TestCluster::Configure(bad));
    Watched watched(cluster);
    watched.run_for(15s);
    const std::string text = watched.text(2, telemetry::kNoNeighbor);
    EXPECT_NE(text.find("does not take this node into its mesh: "), std::string::npos) << text;
    EXPECT_NE(text.find("admitted"), std::string::npos) << text;
}

TEST(MeshHealth, InTheMeshAMissingSeedIsAWarningAfterAMinute) {
    TestCluster cluster(6);
    cluster.add("mesh1", "broker", {});
    cluster.add("mesh1", "broker", {0});
    const std::size_t asker = cluster.add("mesh1", "broker", {0, 1}, with_seed(stranger(), kNowhere));
    Watched watched(cluster);
    watched.run_for(55s);
    EXPECT_EQ(watched.began, std::vector<std::string>{});
    watched.run_for(10s);
    const std::string text = watched.text(asker, telemetry::kSeedSilent);
    EXPECT_NE(text.find("does not answer at 10.9.9.9:4000"), std::string::npos) << text;
    EXPECT_EQ(watched.began.size(), 1U);
}

// Each for itself would be well.
TEST(MeshHealth, WhereMembersNeedARelayAndThereIsNoneTheHelpIsNamed) {
    TestCluster cluster(8);
    cluster.put_behind(1, paths::kSymmetric);
    cluster.put_behind(2, paths::kSymmetric);
    const auto of_today = [](Config& config) { config.mesh->release = wire::Release{{0, 3, 0}}; };
    cluster.add("mesh1", "gateway", {}, of_today);
    cluster.add("mesh1", "broker", {0}, of_today);
    cluster.add("mesh1", "broker", {0}, of_today);
    Watched watched(cluster);
    watched.run_for(5s);
    (void)cluster.stack(1).ping(cluster.stack(2).id(), cluster.now());
    cluster.settle(1);
    watched.run_for(30s);
    const std::string text = watched.text(1, telemetry::kNoRelay);
    EXPECT_NE(text.find(cluster.stack(2).node().own_name()), std::string::npos) << text;
    EXPECT_NE(text.find("--serve-relay"), std::string::npos) << text;
    EXPECT_EQ(watched.issues(0), 0U);
    for (const std::size_t node : {0U, 1U, 2U})
        cluster.use_relay(node, "https://relay.example/");
    watched.run_for(20s);
    EXPECT_EQ(watched.issue(1, telemetry::kNoRelay), nullptr);
}

TEST(MeshHealth, WhoLosesEverybodyAtOnceMayBeCutOff) {
    TestCluster cluster(7);
    for (std::size_t i = 0; i < 4; ++i)
        cluster.add("mesh1", "broker", i == 0 ? std::vector<std::size_t>{} : std::vector<std::size_t>{0});
    Watched watched(cluster);
    watched.run_for(10s);
    cluster.apart = {0};
    watched.run_for(30s);
    EXPECT_NE(watched.issue(0, telemetry::kMeshLost), nullptr);
    cluster.apart = {};
    watched.run_for(60s);
    EXPECT_EQ(watched.issues(0), 0U);
}

TEST(MeshHealth, TheSmallSideOfAPartitionSaysSoAndTheLargeOneDoesNot) {
    TestCluster cluster(8);
    for (std::size_t i = 0; i < 30; ++i)
        cluster.add("mesh1", "broker", i == 0 ? std::vector<std::size_t>{} : std::vector<std::size_t>{0});
    Watched watched(cluster);
    watched.run_for(20s);
    std::size_t neighbor = 1;
    while (cluster.stack(neighbor).id() != cluster.stack(0).node().mesh_neighbors().front())
        ++neighbor;
    cluster.apart = {0, neighbor};
    watched.run_for(12s);
    const std::string text = watched.text(0, telemetry::kMeshCutOff);
    EXPECT_NE(text.find("members are cut off"), std::string::npos) << text;
    EXPECT_EQ(watched.began.size(), 2U);
    cluster.apart = {};
    watched.run_for(20s);
    EXPECT_EQ(watched.issues(0), 0U);
    EXPECT_EQ(cluster.stack(0).node().directory_size(), 30U);
}

TEST(MeshHealth, NodesThatHaveJustJoinedALargeMeshWarnOfAPartitionToo) {
    TestCluster cluster(9);
    for (std::size_t i = 0; i < 40; ++i)
        cluster.add("mesh1", "broker", i == 0 ? std::vector<std::size_t>{} : std::vector<std::size_t>{(i - 1) / 4});
    Watched watched(cluster);
    watched.run_for(1s);
    cluster.apart = {9, 39};
    watched.run_for(20s);
    EXPECT_TRUE(std::ranges::any_of(watched.began, [](const std::string& text) {
        return text.starts_with("node 39") && text.find("members are cut off") != std::string::npos;
    })) << ::testing::PrintToString(watched.began);
}

TEST(MeshHealth, StartsRestartsLossAndLeavesAreNoIssue) {
    for (std::uint64_t seed = 10; seed < 16; ++seed) {
        TestCluster cluster(seed);
        cluster.loss = seed % 2 == 0 ? 0.0 : 0.05;
        for (std::size_t i = 0; i < 9; ++i)
            cluster.add("mesh1", i % 3 == 0 ? "gateway" : "broker",
                        i == 0 ? std::vector<std::size_t>{} : std::vector<std::size_t>{0, i / 2});
        Watched watched(cluster);
        watched.run_for(60s);
        for (const std::size_t restarted : {0UL, 4UL, 8UL, 0UL}) {
            cluster.silence(restarted);  // As a process that is killed, and started
                                         // again after a while.
            watched.run_for(8s);
            watched.forget(restarted);
            cluster.restart(restarted, {(restarted + 1) % 9, (restarted + 2) % 9});
            watched.run_for(30s);
        }
        EXPECT_EQ(watched.began, std::vector<std::string>{}) << "seed " << seed;
    }
}

}  // namespace
}  // namespace grapevine::stack
