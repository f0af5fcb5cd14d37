#pragma once

// Measures which share of hostile keys a gossip swarm (swarm_network.hpp) survives in an eclipse attack.
//
// Each honest node is in its own network. A hostile key forwards no broadcast and accepts any number of neighbours. It
// offers itself to every newcomer, names only hostile keys when asked for peers, and keeps joining random honest nodes.
// Nodes of a real mesh also look for honest neighbours in their directory (kernel/node/node_strangers.cpp). These nodes
// do not, so the result is a lower bound.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/time.hpp"

namespace grapevine::sim {

struct EclipseOptions {
    std::size_t honest = 100;                                     // At least 2.
    base::Duration arrive_every = std::chrono::milliseconds(10);  // Between honest nodes' arrivals.
    std::size_t hostile = 0;
    std::size_t networks = 1;                              // The hostile keys are spread over these. At least 1.
    base::Duration join_every = std::chrono::seconds(10);  // Join interval of each hostile key.
    std::vector<base::Duration> looks;                     // Sampling times since the attack began, ascending.
    std::uint64_t seed = 1;
};

// The measurements at one sampling time.
struct EclipseFigures {
    double reached = 0;          // Share of the other honest nodes that a broadcast reaches; the mean of twenty.
    double hostile_places = 0;   // Share of hostile keys in the active views of honest nodes.
    std::uint16_t last_hop = 0;  // The most hops that one of the broadcasts took.
};

std::vector<EclipseFigures> run_eclipse(const EclipseOptions& options);

}  // namespace grapevine::sim
