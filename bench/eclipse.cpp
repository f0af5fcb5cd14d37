// Which share of hostile keys an overlay endures (tools/sim/eclipse.hpp): the share of honest nodes that a broadcast
// reaches after one and after five minutes of attack.

#include "tools/sim/eclipse.hpp"

#include <string>

#include "bench/figures.hpp"

namespace grapevine::bench {
namespace {

using namespace std::chrono_literals;

int run(const Arguments& arguments) {
    Figures figures("eclipse", arguments);
    const std::size_t nodes = arguments.number("--nodes");
    sim::EclipseOptions options;
    options.hostile = nodes * arguments.number("--hostile-percent") / 100;
    options.networks = arguments.number("--networks");
    options.join_every = std::chrono::seconds(arguments.number("--join-seconds"));
    options.arrive_every = std::chrono::milliseconds(arguments.number("--arrive-ms"));
    options.looks = {1min, 5min};
    options.seed = arguments.number("--seed");
    if (options.hostile + 2 > nodes || options.networks == 0 || options.join_every <= 0s) {
        figures.fail("at least two honest nodes, one network and one second are needed");
        return figures.finish();
    }
    options.honest = nodes - options.hostile;
    const auto looks = sim::run_eclipse(options);
    for (std::size_t i = 0; i < looks.size(); ++i) {
        const std::string when = "_after_" + std::to_string(options.looks[i] / 1min) + "min";
        figures.add("reached" + when, 100 * looks[i].reached, "%");
        figures.add("hostile_places" + when, 100 * looks[i].hostile_places, "%");
        figures.add("last_hop" + when, looks[i].last_hop, "");
    }
    return figures.finish();
}

}  // namespace
}  // namespace grapevine::bench

int main(int argc, char** argv) {
    using namespace grapevine::bench;
    const Arguments defaults{false,
                             false,
                             {{"--nodes", 1000},
                              {"--hostile-percent", 20},
                              {"--networks", 1},
                              {"--join-seconds", 10},
                              {"--arrive-ms", 10},
                              {"--seed", 1}}};
    return run(parse_arguments(argc, argv, defaults));
}
