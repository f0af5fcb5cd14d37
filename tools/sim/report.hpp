#pragma once

// Prints the results of a run, as text or as one JSON object per line.

#include <string>

#include "tools/sim/gossip_scenarios.hpp"
#include "tools/sim/runner.hpp"
#include "tools/sim/scenario.hpp"

namespace grapevine::sim {

// `real_seconds` is the run's wall-clock duration, or 0 if it was not measured.
std::string text_report(const Scenario& scenario, const RunFigures& figures, double real_seconds);
std::string json_report(const Scenario& scenario, const RunFigures& figures, double real_seconds);
std::string text_report(const GossipScenario& scenario, const SeedFigures& figures, double real_seconds);
std::string json_report(const GossipScenario& scenario, const SeedFigures& figures, double real_seconds);

// Means and standard errors over several seeds, beside the recorded ones of iroh-gossip.
std::string text_report(const GossipScenario& scenario, const ScenarioFigures& figures);

// "grapevine lab sim join-1000 --seed 7".
std::string replay_command(std::string_view scenario, std::uint64_t seed);

}  // namespace grapevine::sim
