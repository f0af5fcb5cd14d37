// Two running nodes with one key: both are told, and nobody else is disturbed.

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "host/stack/cluster_testing.hpp"
#include "host/stack/mesh_health.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::stack {
namespace {

using namespace std::chrono_literals;

// Whether the node would tell of it, by its health.
std::string told_by(TestCluster& cluster, std::size_t node) {
    telemetry::HealthBoard board;
    MeshHealth health;
    health.check(cluster.stack(node), board, cluster.now());
    const auto* issue = board.find(telemetry::kDuplicateKey);
    return issue == nullptr ? "" : issue->text;
}

class DuplicateKeyTest : public ::testing::Test {
protected:
    explicit DuplicateKeyTest(std::size_t size = 6) {
        std::vector<std::size_t> all;
        for (std::size_t i = 0; i < size; ++i) {
            cluster_.add("mesh1", "broker", i == 0 ? std::vector<std::size_t>{} : std::vector<std::size_t>{0});
            all.push_back(i);
        }
        EXPECT_TRUE(cluster_.run_until([&] { return cluster_.converged(all); }, 20s));
        cluster_.run_for(10s);
    }

    std::string told(std::size_t node) { return told_by(cluster_, node); }

    // Of all but the two: what they heard of members and neighbours since the last call.
    std::size_t changes_of_others() {
        std::size_t changes = 0;
        for (const std::size_t i : {1UL, 2UL, 3UL, 4UL}) {
            for (const Event& event : cluster_.member(i).events)
                changes += std::holds_alternative<DirectoryChanged>(event) ||
                           std::holds_alternative<MeshNeighborChanged>(event) ||
                           std::holds_alternative<SuspicionChanged>(event);
            cluster_.member(i).events.clear();
        }
        return changes;
    }

    TestCluster cluster_{11};
};

TEST_F(DuplicateKeyTest, BothAreToldAndNobodyElseIsDisturbed) {
    const std::size_t copy = cluster_.add_copy(5, {0, 1});
    EXPECT_TRUE(cluster_.run_until([&] { return !told(5).empty() && !told(copy).empty(); }, 15s));
    EXPECT_NE(told(5).find("at 10.1.0.7:4000 has this node's key"), std::string::npos) << told(5);
    EXPECT_NE(told(copy).find("at 10.0.0.6:4000 has this node's key"), std::string::npos) << told(copy);
    cluster_.run_for(20s);
    EXPECT_TRUE(cluster_.converged({0, 1, 2, 3, 4, 5})) << "the one that was there first stays";
    changes_of_others();
    cluster_.run_for(30min);
    const std::size_t changes = changes_of_others();
    RecordProperty("changes", static_cast<int>(changes));
    EXPECT_LT(changes, 4U * 50U);
    EXPECT_FALSE(told(5).empty());
    EXPECT_FALSE(told(copy).empty());
}

struct DuplicateKeyInAPairTest : DuplicateKeyTest {
    DuplicateKeyInAPairTest() : DuplicateKeyTest(2) {}
};

// The only other node hears both, and sends to one of them.
TEST_F(DuplicateKeyInAPairTest, BothAreTold) {
    const std::size_t copy = cluster_.add_copy(1, {0});
    EXPECT_TRUE(cluster_.run_until([&] { return !told(1).empty() && !told(copy).empty(); }, 60s));
    cluster_.run_for(20s);
    EXPECT_TRUE(cluster_.converged({0, 1})) << "the one that was there first stays";
}

// Their digests then count alike, so that neither is newer than the other.
TEST(ClonesThatStartTogether, AreToldAndStayTold) {
    for (std::uint64_t offset_ms = 3; offset_ms <= 60; offset_ms += 3) {
        TestCluster cluster{97 + offset_ms};
        cluster.add("mesh1", "broker", {});
        cluster.run_for(1s);
        cluster.add("mesh1", "broker", {0});
        cluster.run_for(std::chrono::milliseconds(offset_ms));
        const std::size_t copy = cluster.add_copy(1, {0});
        cluster.run_for(2min);
        for (int i = 0; i < 30; ++i) {
            cluster.run_for(10s);
            EXPECT_FALSE(told_by(cluster, 1).empty()) << offset_ms << " ms, at " << i;
            EXPECT_FALSE(told_by(cluster, copy).empty()) << offset_ms << " ms, at " << i;
        }
    }
}

TEST_F(DuplicateKeyTest, WhoIsAloneWithItsKeyAgainIsBack) {
    const std::size_t copy = cluster_.add_copy(5, {0, 1});
    EXPECT_TRUE(cluster_.run_until([&] { return !told(copy).empty(); }, 15s));
    cluster_.silence(5);
    cluster_.run_for(4min);
    EXPECT_EQ(told(copy), "") << "its first silence ended, and nobody contested";
    EXPECT_TRUE(cluster_.converged({0, 1, 2, 3, 4, copy}));
}

TEST_F(DuplicateKeyTest, ARestartAtAnotherAddressTellsNobodyAnything) {
    for (int i = 0; i < 3; ++i) {
        cluster_.restart_elsewhere(5, {0, 1});
        cluster_.run_for(20s);
        EXPECT_EQ(told(5), "");
    }
    EXPECT_TRUE(cluster_.converged({0, 1, 2, 3, 4, 5}));
}

}  // namespace
}  // namespace grapevine::stack
