#include "tools/chaos/meanwhile.hpp"

#include <stdexcept>

#include <gtest/gtest.h>

#include "tools/chaos/ideal_cluster_testing.hpp"

namespace grapevine::chaos {
namespace {

TEST(Meanwhile, SoManyFaultsAreAtWorkWhileTheWorkIsDone) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        IdealCluster cluster;
        std::size_t during = 0;
        int reverts = 0;
        const Meanwhile done = run_under_faults(cluster, seed, 3, [&] {
            during = cluster.applied.size();
            reverts = cluster.reverts;
        });
        EXPECT_EQ(done.verdict, Verdict::passed) << done.why;
        EXPECT_EQ(during, 3U);
        EXPECT_EQ(reverts, 0);
        EXPECT_EQ(cluster.reverts, 1);
        EXPECT_EQ(done.faults, cluster.applied);
        EXPECT_TRUE(done.healed_after);
    }
}

TEST(Meanwhile, TheSeedChoosesTheFaults) {
    const auto faults = [](std::uint64_t seed) {
        IdealCluster cluster;
        return run_under_faults(cluster, seed, 3, [] {}).faults;
    };
    EXPECT_EQ(faults(7), faults(7));
    EXPECT_NE(faults(7), faults(8));
}

TEST(Meanwhile, WorkThatThrowsLeavesNothingHurt) {
    IdealCluster cluster;
    EXPECT_THROW((void)run_under_faults(cluster, 1, 3, [] { throw std::runtime_error("no"); }), std::runtime_error);
    EXPECT_EQ(cluster.reverts, 1);
}

TEST(Meanwhile, WhatCannotBeHurtIsSkipped) {
    IdealCluster cluster;
    cluster.refusal = base::Error{base::ErrorCode::denied, "faults are not allowed"};
    bool is_worked = false;
    const Meanwhile refused = run_under_faults(cluster, 1, 3, [&] { is_worked = true; });
    EXPECT_EQ(refused.verdict, Verdict::skipped);
    EXPECT_NE(refused.why.find("faults are not allowed"), std::string::npos) << refused.why;
    for (Node& node : cluster.truth)
        node.accepts_faults = false;
    EXPECT_EQ(run_under_faults(cluster, 1, 3, [&] { is_worked = true; }).verdict, Verdict::skipped);
    EXPECT_FALSE(is_worked);
}

TEST(Meanwhile, WhatDoesNotHealIsSaid) {
    IdealCluster cluster;
    const Meanwhile done = run_under_faults(
        cluster, 1, 3, [&] { cluster.distort = [](const std::string&, View& view) { view.members.pop_back(); }; });
    EXPECT_EQ(done.verdict, Verdict::not_healed);
    EXPECT_NE(done.why.find("does not list"), std::string::npos) << done.why;
    EXPECT_FALSE(done.healed_after);
}

}  // namespace
}  // namespace grapevine::chaos
