#include "tools/chaos/trial.hpp"

#include <gtest/gtest.h>

#include "tools/chaos/broken_cluster_testing.hpp"
#include "tools/chaos/ideal_cluster_testing.hpp"
#include "tools/chaos/plan.hpp"

namespace grapevine::chaos {
namespace {

using namespace std::chrono_literals;

Fault some(Cluster& cluster, Primitive primitive) {
    PlanOptions options;
    options.primitives = {primitive};
    Fault fault = Plan(options, cluster.nodes(), cluster.relays()).complete(usual(primitive));
    if (primitive == Primitive::relay_killed || primitive == Primitive::relay_drops)
        fault.targets = {"https://relay0/"};  // The one that is used.
    return fault;
}

TrialResult attempt(Cluster& cluster, const Fault& fault, Injection injection = Injection::apply) {
    return run_trial(cluster, std::span(&fault, 1), {injection, 100ms});
}

class EachPrimitive : public ::testing::TestWithParam<PrimitiveSpec> {
protected:
    IdealCluster cluster;
    Fault fault = some(cluster, GetParam().primitive);
};

TEST_P(EachPrimitive, IsNoticedByAllWhoMustAndHeals) {
    const TrialResult result = attempt(cluster, fault);
    EXPECT_EQ(result.verdict, Verdict::passed) << result.why;
    EXPECT_FALSE(result.notices.empty());
    ASSERT_TRUE(result.noticed_after());
    EXPECT_LE(*result.noticed_after(), GetParam().notice.within);
    EXPECT_TRUE(result.healed_after);
    EXPECT_EQ(result.running_before.size(), 9U);
    EXPECT_EQ(result.running_after, result.running_before);
    EXPECT_EQ(cluster.applied, std::vector{fault});
    EXPECT_GE(cluster.reverts, 1);
}

TEST_P(EachPrimitive, NobodyNoticesWhereNothingWasDone) {
    const base::TimePoint began = cluster.now();
    const TrialResult result = attempt(cluster, fault, Injection::nothing);
    EXPECT_EQ(result.verdict, Verdict::passed) << result.why;
    EXPECT_TRUE(cluster.applied.empty());
    EXPECT_FALSE(result.notices.empty());
    EXPECT_FALSE(result.noticed_after());
    EXPECT_GE(cluster.now() - began, GetParam().notice.within) << "the same clock";
}

TEST_P(EachPrimitive, FailsIfItDoesNothing) {
    BrokenCluster broken(cluster, Broken::faults);
    const TrialResult result = attempt(broken, fault);
    EXPECT_EQ(result.verdict, Verdict::not_noticed);
    EXPECT_FALSE(result.why.empty());
}

TEST_P(EachPrimitive, FailsIfNothingIsDetected) {
    BrokenCluster broken(cluster, Broken::detectors);
    EXPECT_EQ(attempt(broken, fault).verdict, Verdict::not_noticed);
}

TEST_P(EachPrimitive, IsRevertedEvenIfTheTrialDies) {
    BrokenCluster broken(cluster, Broken::questions);
    EXPECT_THROW((void)attempt(broken, fault), std::runtime_error);
    EXPECT_EQ(broken.reverts, 1);
    EXPECT_EQ(cluster.reverts, 1);
}

INSTANTIATE_TEST_SUITE_P(Trial, EachPrimitive, ::testing::ValuesIn(primitives().begin(), primitives().end()),
                         [](const auto& primitive) {
                             std::string name(primitive.param.name);
                             std::replace(name.begin(), name.end(), '-', '_');
                             return name;
                         });

TEST(Trial, WhoDeclaresSomebodyElseDeadFailsIt) {
    IdealCluster cluster;
    const Fault fault = *parse_fault("kill-node mesh1.broker.aa0001");
    const base::TimePoint began = cluster.now();
    cluster.distort = [&](const std::string& name, View& view) {
        if (name == "mesh1.gateway.aa0004" && cluster.now() > began + 1s)
            view.declared_dead.emplace_back("mesh1.broker.aa0002");
    };
    const TrialResult result = attempt(cluster, fault);
    EXPECT_EQ(result.verdict, Verdict::noticed_falsely);
    EXPECT_EQ(result.why, "mesh1.gateway.aa0004 declared mesh1.broker.aa0002 dead, which runs");
    EXPECT_EQ(cluster.reverts, 1);
    EXPECT_EQ(attempt(cluster, fault, Injection::nothing).verdict, Verdict::passed) << "what was before is no news";
}

TEST(Trial, WhoLosesSomebodyElseForAMomentFailsIt) {
    IdealCluster cluster;
    const base::TimePoint began = cluster.now();
    cluster.distort = [&](const std::string& name, View& view) {
        if (name == "mesh1.gateway.aa0004" && cluster.now() > began + 1s && cluster.now() < began + 1200ms)
            std::erase_if(view.members, [](const Member& one) { return one.name == "mesh1.compute.aa0003"; });
    };
    const TrialResult result = attempt(cluster, *parse_fault("kill-node mesh1.broker.aa0001"));
    EXPECT_EQ(result.why, "mesh1.gateway.aa0004 does not list mesh1.compute.aa0003, which runs");
}

TEST(Trial, ADeathThatAnOverloadedNodeNoticesLateIsInconclusive) {
    const auto verdict = [](base::Duration overloaded_for, base::Duration notices_after) {
        IdealCluster cluster;
        const base::TimePoint began = cluster.now();
        std::vector<Member> members;
        cluster.distort = [&](const std::string& name, View& view) {
            if (name != "mesh1.gateway.aa0004") return;
            if (members.empty()) members = view.members;
            if (cluster.now() < began + notices_after) view.members = members;
            if (cluster.now() > began && cluster.now() < began + overloaded_for) view.issues.emplace_back("overloaded");
        };
        return attempt(cluster, *parse_fault("kill-node mesh1.broker.aa0001")).verdict;
    };
    EXPECT_EQ(verdict(0s, 9s), Verdict::not_noticed);
    EXPECT_EQ(verdict(5s, 3s), Verdict::passed);
    EXPECT_EQ(verdict(5s, 9s), Verdict::inconclusive);
    EXPECT_EQ(verdict(1h, 1h), Verdict::inconclusive);
}

TEST(Trial, WhatDoesNotHealIsNamed) {
    IdealCluster cluster;
    cluster.distort = [&](const std::string& name, View& view) {
        if (cluster.reverts > 0 && name == "mesh1.broker.aa0002")
            std::erase_if(view.members, [](const Member& one) { return one.name == "mesh1.broker.aa0001"; });
    };
    const TrialResult result = attempt(cluster, *parse_fault("kill-node mesh1.broker.aa0001"));
    EXPECT_EQ(result.verdict, Verdict::not_healed);
    EXPECT_EQ(result.why, "mesh1.broker.aa0002 does not list mesh1.broker.aa0001");
    EXPECT_FALSE(result.healed_after);
}

TEST(Trial, IsSkippedWhereItMakesNoSense) {
    IdealCluster cluster;
    const auto why = [&](std::string_view line) {
        const TrialResult result = attempt(cluster, *parse_fault(line));
        EXPECT_EQ(result.verdict, Verdict::skipped);
        return result.why;
    };
    EXPECT_EQ(why("kill-node"), "kill-node: has no target: no mesh has enough nodes for the targets and two observers");
    EXPECT_EQ(why("kill-node mesh9.broker.000000"), "mesh9.broker.000000: no such node");
    EXPECT_EQ(why("relay-killed https://nobody/"), "https://nobody/: no such relay");
    EXPECT_EQ(why("relay-killed https://relay1/"), "no node could observe this fault");
    cluster.truth[0].accepts_faults = false;
    EXPECT_EQ(why("kill-node mesh1.broker.aa0001"), "mesh1.broker.aa0001: was started without permission for faults");
    cluster.refusal = base::Error{base::ErrorCode::failed, "disk-full: there is no disk"};
    EXPECT_EQ(why("disk-full mesh2.broker.bb0001"), "disk-full: there is no disk");
    cluster.truth[1].is_running = false;
    EXPECT_EQ(why("kill-node mesh1.broker.aa0002"), "mesh1.broker.aa0002: does not run");
    EXPECT_TRUE(cluster.applied.empty());
    EXPECT_GE(cluster.reverts, 1) << "after a refusal: the faults before it";
}

TEST(Trial, BeginsOnlyWhereAllIsWell) {
    IdealCluster cluster;
    cluster.distort = [](const std::string& name, View& view) {
        if (name == "mesh2.broker.bb0001") view.members.front().is_suspected = true;
    };
    const TrialResult result = attempt(cluster, *parse_fault("kill-node mesh1.broker.aa0001"));
    EXPECT_EQ(result.verdict, Verdict::not_healed) << "or a soak would pass whose cluster broke between two steps";
    EXPECT_EQ(result.why,
              "the cluster was unhealthy before any fault: mesh2.broker.bb0001 suspects mesh2.broker.bb0001");
    EXPECT_TRUE(cluster.applied.empty());
}

TEST(Trial, HasNotHealedWhileTheIssueOfAFullDiskLasts) {
    IdealCluster cluster;
    cluster.distort = [&](const std::string&, View& view) {
        if (!cluster.applied.empty()) view.issues = {"cannot_write"};
    };
    const TrialResult result = attempt(cluster, *parse_fault("disk-full mesh1.broker.aa0001"));
    EXPECT_EQ(result.verdict, Verdict::not_healed);
    EXPECT_EQ(result.why, "mesh1.broker.aa0001 still has the issue cannot_write");
}

TEST(Trial, FailsIfABystanderWasStartedAgainMeanwhile) {
    IdealCluster cluster;
    cluster.distort = [&](const std::string&, View&) {
        if (!cluster.applied.empty()) cluster.truth.back().process = 2;
    };
    const TrialResult result = attempt(cluster, *parse_fault("kill-node mesh1.broker.aa0001"));
    EXPECT_EQ(result.verdict, Verdict::not_healed);
    EXPECT_TRUE(result.why.starts_with(cluster.truth.back().name)) << result.why;
}

// What an observer heard, a word each.
struct Heard final : TrialObserver {
    void on_applied(std::span<const Fault> faults, Injection) override {
        words.push_back("applied " + to_text(faults[0]));
    }
    void on_noticed(const Notice& notice) override { words.push_back(notice.observer); }
    void on_reverted() override { words.emplace_back("reverted"); }
    void on_healed(base::Duration after) override { words.emplace_back(after >= kHealTime ? "healed" : "too early"); }
    std::vector<std::string> words;
};

TEST(Trial, TellsWhatHappensInItsOrder) {
    IdealCluster cluster;
    Heard heard;
    TrialOptions options;
    options.observer = &heard;
    const Fault fault = *parse_fault("kill-node mesh1.broker.aa0001");
    EXPECT_EQ(run_trial(cluster, std::span(&fault, 1), options).verdict, Verdict::passed);
    EXPECT_EQ(heard.words, (std::vector<std::string>{"applied kill-node mesh1.broker.aa0001", "mesh1.broker.aa0002",
                                                     "mesh1.compute.aa0003", "mesh1.gateway.aa0004",
                                                     "mesh1.registry.aa0005", "reverted", "healed"}));
    cluster.refusal = base::Error{base::ErrorCode::failed, "no"};
    heard.words.clear();
    (void)run_trial(cluster, std::span(&fault, 1), options);
    EXPECT_TRUE(heard.words.empty()) << "what was refused was not applied";
}

TEST(Trial, IsRevertedAtOnceWhenItIsCancelled) {
    IdealCluster cluster;
    Heard heard;
    TrialOptions options;
    options.observer = &heard;
    const base::TimePoint end = cluster.now() + 1s;
    options.is_cancelled = [&] { return cluster.now() >= end; };
    const Fault fault = *parse_fault("kill-node mesh1.broker.aa0001");
    const TrialResult result = run_trial(cluster, std::span(&fault, 1), options);
    EXPECT_EQ(result.verdict, Verdict::skipped);
    EXPECT_EQ(result.why, "was interrupted");
    EXPECT_LT(cluster.now(), end + kHealTime + 1s) << "does not wait for those who would have noticed";
    EXPECT_EQ(heard.words.back(), "healed");
    EXPECT_EQ(result.running_after, result.running_before);
}

TEST(Trial, TakesSeveralFaultsAtOnce) {
    IdealCluster cluster;
    const std::vector<Fault> faults{*parse_fault("kill-node mesh1.broker.aa0001"),
                                    *parse_fault("slow-link mesh1.broker.aa0002 mesh1.compute.aa0003"),
                                    *parse_fault("wedge-node mesh1.gateway.aa0004")};
    const TrialResult result = run_trial(cluster, faults);
    EXPECT_EQ(result.verdict, Verdict::passed) << result.why;
    for (const Notice& notice : result.notices)
        EXPECT_FALSE(notice.observer == "mesh1.broker.aa0001" || notice.observer == "mesh1.gateway.aa0004")
            << "who was hurt so much is not asked";
    EXPECT_EQ(result.notices.size(), 2U + 3 + 3) << "the ends of the link, and three survivors of each of the others";
}

}  // namespace
}  // namespace grapevine::chaos
