// Every way of hurting a cluster, on whole simulated nodes: the survivors notice, all heals, and a trial can fail.

#include <algorithm>
#include <sstream>

#include <gtest/gtest.h>

#include "tools/chaos/broken_cluster_testing.hpp"
#include "tools/chaos/report.hpp"
#include "tools/sim/chaos_command.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;
using chaos::Broken;
using chaos::Injection;
using chaos::Primitive;
using chaos::Verdict;

// Simulated nodes have no disk.
std::vector<Primitive> simulated() {
    std::vector<Primitive> all;
    for (const auto& one : chaos::primitives())
        if (one.primitive != Primitive::disk_full) all.push_back(one.primitive);
    return all;
}

class ChaosOf : public ::testing::TestWithParam<Primitive> {
protected:
    static chaos::TrialResult attempt(Broken what) {
        ChaosCluster cluster(chaos_cluster_config(3, GetParam()));
        const chaos::Fault fault = choose_fault(cluster, 3, GetParam());
        chaos::BrokenCluster broken(cluster, what);
        return run_trial(broken, std::span(&fault, 1));
    }
};

TEST_P(ChaosOf, IsNoticedByTheSurvivorsAndHeals) {
    for (std::uint64_t seed = 1; seed <= 2; ++seed) {
        const ChaosRun run = run_chaos(seed, GetParam(), Injection::apply);
        EXPECT_EQ(run.result.verdict, Verdict::passed)
            << "grapevine lab sim chaos --seed " << seed << " --primitive " << spec(GetParam()).name << "\n"
            << to_text(run.fault) << ": " << run.result.why;
        EXPECT_EQ(run.faults, std::vector<std::string>{});
        EXPECT_FALSE(run.result.notices.empty());
        EXPECT_TRUE(run.result.noticed_after() && run.result.healed_after);
    }
}

TEST_P(ChaosOf, IsNotNoticedWhereNothingWasDone) {
    const ChaosRun run = run_chaos(1, GetParam(), Injection::nothing);
    EXPECT_EQ(run.result.verdict, Verdict::passed) << run.result.why;
    EXPECT_FALSE(run.result.notices.empty());
}

TEST_P(ChaosOf, FailsIfItDoesNothing) {
    EXPECT_EQ(attempt(Broken::faults).verdict, Verdict::not_noticed);
}

TEST_P(ChaosOf, FailsIfNothingIsDetected) {
    EXPECT_EQ(attempt(Broken::detectors).verdict, Verdict::not_noticed);
}

INSTANTIATE_TEST_SUITE_P(Chaos, ChaosOf, ::testing::ValuesIn(simulated()), [](const auto& primitive) {
    std::string name(spec(primitive.param).name);
    std::replace(name.begin(), name.end(), '-', '_');
    return name;
});

TEST(Chaos, AFullDiskIsSkippedAndSaysSo) {
    const ChaosRun run = run_chaos(1, Primitive::disk_full, Injection::apply);
    EXPECT_EQ(run.result.verdict, Verdict::skipped);
    EXPECT_EQ(run.result.why, "disk-full: simulated nodes have no disk");
}

TEST(Chaos, ASeedGivesTheSameRun) {
    const ChaosRun first = run_chaos(5, Primitive::lossy_link, Injection::apply);
    const ChaosRun second = run_chaos(5, Primitive::lossy_link, Injection::apply);
    EXPECT_EQ(first.fault, second.fault);
    EXPECT_EQ(first.trace_hash, second.trace_hash);
    EXPECT_NE(run_chaos(6, Primitive::lossy_link, Injection::apply).fault, first.fault);
}

TEST(Chaos, ASoakIsReplayedStepForStep) {
    const ChaosClusterConfig config = chaos_cluster_config(7, Primitive::kill_node);
    chaos::PlanOptions options;
    options.seed = 7;
    options.at_once = 2;
    options.primitives = {Primitive::kill_node,  Primitive::restart_node, Primitive::wedge_node, Primitive::burst_kill,
                          Primitive::clock_skew, Primitive::slow_link,    Primitive::flap_link};
    ChaosCluster cluster(config);
    const chaos::SoakReport report = run_soak(cluster, options, 90s);
    for (const auto& done : report.steps)
        EXPECT_EQ(done.result.verdict, Verdict::passed) << to_text(done.step.faults[0]) << ": " << done.result.why;
    EXPECT_TRUE(report.passed());
    EXPECT_GT(report.steps.size(), 5U);

    const auto read = chaos::read_report(to_json(report));
    ASSERT_TRUE(read) << read.error().message;
    ChaosCluster again(config);
    const chaos::SoakReport second = replay(again, *read);
    ASSERT_EQ(second.steps.size(), report.steps.size());
    for (std::size_t i = 0; i < report.steps.size(); ++i)
        EXPECT_EQ(second.steps[i].step, report.steps[i].step);
    EXPECT_EQ(again.world().trace_hash(), cluster.world().trace_hash()) << "also in what became of it";
}

TEST(ChaosCommand, PrintsATableAndTheCommandThatReplaysAFailure) {
    std::ostringstream out;
    ChaosCommand command;
    command.seeds = {1, 2};
    command.primitive = Primitive::restart_node;
    EXPECT_EQ(run_chaos_command(command, out), 0);
    EXPECT_NE(out.str().find("restart-node          2       0"), std::string::npos) << out.str();
    std::ostringstream lines;
    command.output = Output::json;
    EXPECT_EQ(run_chaos_command(command, lines), 0);
    EXPECT_NE(lines.str().find(R"("primitive": "restart-node", "runs": 2, "failed": 0)"), std::string::npos);
}

}  // namespace
}  // namespace grapevine::sim
