#include "tools/chaos/soak.hpp"

#include <gtest/gtest.h>

#include "tools/chaos/ideal_cluster_testing.hpp"
#include "tools/chaos/report.hpp"

namespace grapevine::chaos {
namespace {

using namespace std::chrono_literals;

PlanOptions options_of(std::uint64_t seed) {
    PlanOptions options;
    options.seed = seed;
    options.at_once = 3;
    return options;
}

std::vector<Step> steps_of(const SoakReport& report) {
    std::vector<Step> steps;
    for (const StepResult& done : report.steps)
        steps.push_back(done.step);
    return steps;
}

std::string failures(const SoakReport& report) {
    std::string text;
    for (const StepResult& done : report.steps) {
        if (done.result.verdict == Verdict::passed || done.result.verdict == Verdict::skipped) continue;
        for (const Fault& fault : done.step.faults)
            text += to_text(fault) + "; ";
        text += std::string(name(done.result.verdict)) + ": " + done.result.why + "\n";
    }
    return text;
}

TEST(Plan, DependsOnTheSeedAndTheNodesAlone) {
    IdealCluster cluster;
    std::vector<Node> nodes = cluster.nodes();
    Plan plan(options_of(7), nodes, cluster.relays());
    std::reverse(nodes.begin(), nodes.end());
    Plan same(options_of(7), nodes, {"https://relay1/", "https://relay0/"});
    Plan other(options_of(8), nodes, cluster.relays());
    std::size_t different = 0;
    std::set<Primitive> seen;
    for (int i = 0; i < 200; ++i) {
        const Step step = plan.next();
        EXPECT_EQ(step, same.next());
        different += step == other.next() ? 0 : 1;
        std::set<std::string> hit;
        for (const Fault& fault : step.faults) {
            seen.insert(fault.primitive);
            EXPECT_EQ(parse_fault(to_text(fault)), fault);
            for (const std::string& target : fault.targets)
                EXPECT_TRUE(hit.insert(target).second) << "hit twice: " << target;
        }
    }
    EXPECT_GT(different, 190U);
    EXPECT_EQ(seen.size(), kPrimitives);
}

TEST(Plan, NeverHitsWhoIsSpared) {
    IdealCluster cluster;
    PlanOptions options = options_of(7);
    options.spared = {"mesh1.broker.aa0001"};
    Plan plan(options, cluster.nodes(), cluster.relays());
    for (int i = 0; i < 200; ++i)
        for (const Fault& fault : plan.next().faults)
            EXPECT_EQ(std::ranges::count(fault.targets, options.spared[0]), 0) << to_text(fault);
}

TEST(Plan, WhereNobodyFitsThereIsNoTarget) {
    IdealCluster cluster;
    PlanOptions options;
    options.primitives = {Primitive::burst_kill};
    std::vector<Node> few = cluster.nodes();
    few.resize(4);
    EXPECT_TRUE(Plan(options, few, {}).next().faults.front().targets.empty()) << "three, and two who notice";
    options.primitives = {Primitive::relay_killed};
    EXPECT_TRUE(Plan(options, cluster.nodes(), {}).next().faults.front().targets.empty());
}

TEST(Soak, GoesOnForItsTimeAndPassesWhereAllDoes) {
    IdealCluster cluster;
    std::size_t heard = 0;
    SoakOptions options;
    options.on_step = [&](const StepResult&) { ++heard; };
    const SoakReport report = run_soak(cluster, options_of(7), 10min, options);
    EXPECT_TRUE(report.passed()) << failures(report);
    EXPECT_GE(report.lasted, 10min);
    EXPECT_EQ(report.steps.size(), heard);
    EXPECT_GT(report.count(Verdict::passed), 20U);
    EXPECT_EQ(report.usage.size(), 9 * (1 + report.steps.size()));
}

TEST(Soak, AsAControlItDoesNothingAndSaysSo) {
    IdealCluster cluster;
    SoakOptions options;
    options.trial.injection = Injection::nothing;
    const SoakReport report = run_soak(cluster, options_of(7), 10min, options);
    EXPECT_TRUE(report.passed()) << failures(report);
    EXPECT_TRUE(cluster.applied.empty());
    EXPECT_NE(to_json(report).find(R"("control":true)"), std::string::npos);
}

TEST(Soak, NothingButSkippedStepsIsNoSuccess) {
    IdealCluster cluster;
    PlanOptions options;
    options.primitives = {Primitive::disk_full};
    cluster.refusal = base::Error{base::ErrorCode::failed, "there is no disk"};
    const SoakReport report = run_soak(cluster, options, 1min);
    EXPECT_GT(report.count(Verdict::skipped), 0U);
    EXPECT_EQ(report.count(Verdict::passed), 0U);
    EXPECT_FALSE(report.passed());
}

TEST(Soak, AReplayHitsTheSameNodeWhileItIsThere) {
    IdealCluster cluster;
    SoakReport earlier;
    earlier.nodes = {cluster.truth[1]};  // The broker whose name comes before its own has joined since.
    earlier.relays = {"https://former/"};
    for (const char* fault : {"kill-node mesh1.broker.aa0002", "relay-killed https://former/"})
        earlier.steps.push_back({{}, {{}, {*parse_fault(fault)}}, {}});
    const SoakReport again = replay(cluster, earlier);
    EXPECT_EQ(to_text(again.steps.at(0).step.faults[0]), "kill-node mesh1.broker.aa0002");
    EXPECT_EQ(to_text(again.steps.at(1).step.faults[0]), "relay-killed https://relay0/");
}

TEST(Soak, OneFlakeIsTooMany) {
    IdealCluster cluster;
    const base::TimePoint began = cluster.now();
    cluster.distort = [&](const std::string& name, View& view) {
        if (name == "mesh1.broker.aa0001" && cluster.now() > began + 2min && view.declared_dead.empty())
            view.declared_dead.emplace_back("mesh1.registry.aa0005");
    };
    PlanOptions options;
    options.primitives = {Primitive::slow_link};
    const SoakReport report = run_soak(cluster, options, 5min);
    EXPECT_EQ(report.count(Verdict::noticed_falsely), 1U);
    EXPECT_FALSE(report.passed());
}

TEST(Soak, AReportIsReplayedFromItsJson) {
    IdealCluster cluster;
    SoakReport report = run_soak(cluster, options_of(3), 3min);
    report.build = "0.4.0-dev";
    const auto read = read_report(to_json(report));
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(read->build, "0.4.0-dev");
    EXPECT_EQ(read->plan.seed, 3U);
    EXPECT_EQ(steps_of(*read), steps_of(report));
    IdealCluster again;
    const SoakReport second = replay(again, *read);
    EXPECT_EQ(steps_of(second), steps_of(report));
    EXPECT_EQ(again.applied, cluster.applied);
    EXPECT_EQ(second.steps.back().at, report.steps.back().at);
}

// A demo that was started again has the same places, and other names.
TEST(Soak, OthersTakeThePlacesOfThoseWhoAreGone) {
    IdealCluster cluster;
    PlanOptions options;
    options.primitives = {Primitive::kill_node};
    const SoakReport report = run_soak(cluster, options, 1min);
    IdealCluster renamed;
    const auto other = [](std::string name) { return name.replace(name.rfind('.') + 1, 2, "cc"); };
    for (Node& node : renamed.truth)
        node.name = other(node.name);
    const SoakReport second = replay(renamed, report);
    ASSERT_EQ(renamed.applied.size(), cluster.applied.size());
    for (std::size_t i = 0; i < cluster.applied.size(); ++i)
        EXPECT_EQ(renamed.applied[i].targets.front(), other(cluster.applied[i].targets.front()));
}

TEST(Report, RefusesWhatItCannotReplay) {
    const auto refusal = [](std::string_view text) {
        const auto report = read_report(text);
        return report ? std::string("taken") : report.error().message;
    };
    const std::string head = R"({"build":"x","seed":1,"nodes":[],"relays":[],"steps":)";
    EXPECT_EQ(refusal(head + "[]}"), "taken");
    EXPECT_EQ(refusal("[]"), "report: is not a JSON object");
    EXPECT_EQ(refusal(R"({"verdict":"passed"})"), "report: has no steps; expected a file from chaos soak --report");
    EXPECT_EQ(refusal(R"({"build":"x","steps":[]})"), "report: seed: must be a whole number, 0 or more");
    EXPECT_EQ(refusal(head + "7}"), "report: steps: must be an array of at most 100000 items");
    EXPECT_EQ(refusal(head + "[7]}"), "report: steps: want objects");
    EXPECT_EQ(refusal(head + R"([{"pause_ms":-1,"faults":[]}]})"),
              "report: pause_ms: must be a whole number, 0 or more");
    EXPECT_EQ(refusal(head + R"([{"pause_ms":1,"faults":["kill-node a b"]}]})"),
              "report: faults: kill-node: has 2 targets: want 1");
    const std::string whole = head + R"([{"pause_ms":1,"faults":["kill-node a"]}]})";
    EXPECT_EQ(refusal(whole), "taken");
    for (std::size_t cut = 0; cut < whole.size(); ++cut)
        EXPECT_NE(refusal(whole.substr(0, cut)), "taken");
}

}  // namespace
}  // namespace grapevine::chaos
