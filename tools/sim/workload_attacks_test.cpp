// Each attack of the table by itself, on a fabric that nothing else hurts.

#include <algorithm>

#include <gtest/gtest.h>

#include "tools/sim/hostile_peer.hpp"
#include "tools/sim/workload.hpp"

namespace grapevine::sim {
namespace {

constexpr std::uint64_t kSeedOfSmallFabric = 44;

// The operation draws the node, and then the attack.
std::uint64_t choices_for(std::size_t attack, std::size_t nodes) {
    for (std::uint64_t choices = 0;; ++choices) {
        base::Rng rng(choices);
        (void)rng.index(nodes);
        if (rng.index(attacks().size()) == attack) return choices;
    }
}

class WorkloadAttack : public testing::TestWithParam<std::size_t> {};
INSTANTIATE_TEST_SUITE_P(Each, WorkloadAttack, testing::Range(std::size_t{0}, attacks().size()), [](const auto& one) {
    std::string name(attacks()[one.param].name);
    std::ranges::replace(name, '-', '_');
    return name;
});

TEST_P(WorkloadAttack, LeavesWhatTheHonestArePromised) {
    WorkloadOptions options;
    options.seed = kSeedOfSmallFabric;
    options.features.emplace();
    const std::size_t nodes = spare_nodes(options).back() + 1;
    options.steps = {{1, std::chrono::seconds(2), "attack", choices_for(GetParam(), nodes)},
                     {2, std::chrono::seconds(12), "look", 0}};
    const WorkloadReport report = run_workload(options);
    EXPECT_EQ(report.findings, std::vector<std::string>{});
    ASSERT_FALSE(report.done.empty());
    EXPECT_NE(report.done.front().find(attacks()[GetParam()].name), std::string::npos) << report.done.front();
}

}  // namespace
}  // namespace grapevine::sim
