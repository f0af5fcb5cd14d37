// A simulated swarm in which each message has another sender: last delivery hop and redundancy, beside the same swarm
// with nodes that stay in their tree. The model is that of iroh-gossip's simulator (sim/gossip_scenarios.hpp).

#include <string>
#include <vector>

#include "bench/figures.hpp"
#include "sim/gossip_scenarios.hpp"

namespace grapevine::bench {
namespace {

constexpr double kLastHopMax = 11;
constexpr double kRedundancyMax = 0.05;

int run(const Arguments& arguments) {
    Figures figures("many_senders", arguments);
    sim::GossipScenario scenario;
    scenario.traffic = sim::GossipTraffic::multi;
    scenario.nodes = arguments.number("--nodes");
    scenario.rounds = arguments.number("--messages");
    scenario.bootstrap_set = scenario.nodes / 100;
    if (scenario.nodes < 3 || scenario.rounds == 0) {
        figures.fail("at least three nodes and one message are needed");
        return figures.finish();
    }
    const sim::SeedFigures usual = sim::run_gossip_seed(scenario, arguments.number("--seed"));
    scenario.topic.broadcast.pull.is_allowed = false;
    const sim::SeedFigures tree = sim::run_gossip_seed(scenario, arguments.number("--seed"));
    const auto deliveries = static_cast<double>(scenario.rounds * (scenario.nodes - 1));
    for (const auto& [prefix, found] : {std::pair{std::string(), &usual}, std::pair{std::string("tree_"), &tree}}) {
        figures.add(prefix + "last_hop", found->ldh_mean, "");
        figures.add(prefix + "redundancy", found->rmr_mean, "");
        figures.add(prefix + "missed", static_cast<double>(found->missed), "");
        figures.add(prefix + "until_last_ms", found->duration_ms_mean, "ms");
        figures.add(prefix + "control_per_delivery", static_cast<double>(found->control_received) / deliveries, "");
    }
    figures.at_most("budget_last_hop", usual.ldh_mean, kLastHopMax, "");
    figures.at_most("budget_redundancy", usual.rmr_mean, kRedundancyMax, "");
    if (usual.missed > 0) figures.fail("messages were missed");
    return figures.finish();
}

}  // namespace
}  // namespace grapevine::bench

int main(int argc, char** argv) {
    using namespace grapevine::bench;
    return run(parse_arguments(argc, argv, {false, false, {{"--nodes", 10'000}, {"--messages", 400}, {"--seed", 1}}}));
}
