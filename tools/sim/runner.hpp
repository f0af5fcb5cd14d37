#pragma once

// Runs one scenario with one seed, checks it, and returns its results. The same scenario and seed give the same
// results.
//
// Besides the scenario's own expectations, every run checks that
// - no directory ever holds a node of another mesh;
// - there are no more false deaths than the scenario allows;
// - at the end, every directory's table equals the ground truth, and nobody is suspected;
// - no node spins, and no table exceeds its bound;
// - each ledger agrees with the tables, and is zero once its process has ended.

#include <functional>
#include <string>
#include <vector>

#include "tools/sim/observer.hpp"
#include "tools/sim/scenario.hpp"

namespace grapevine::sim {

struct Times {
    std::size_t count = 0;
    base::Duration median{};
    base::Duration p99{};
    base::Duration max{};
    friend bool operator==(const Times&, const Times&) = default;
};
Times summarize(std::vector<base::Duration> times);

struct RunFigures {
    std::uint64_t seed = 0;
    std::size_t nodes = 0;  // Nodes created during the run.
    base::Duration simulated{};
    std::uint64_t events = 0;
    std::uint64_t trace_hash = 0;
    Times converged, joins, returns, deaths, leaves, reconciliations;
    std::uint64_t false_deaths = 0;
    std::uint64_t suspicions = 0;
    std::uint64_t seed_retries = 0;
    std::uint64_t isolated = 0;  // Running nodes without a neighbour at the end.
    std::size_t rounds = 0;
    std::uint64_t missed = 0;
    std::uint64_t requests = 0, unacknowledged = 0;
    std::uint64_t published = 0, unheard = 0;
    double ldh_mean = 0.0;
    double rmr_mean = 0.0;
    // Per node that ran throughout the measured window, and per second of it.
    double wakes_per_second = 0.0;    // Turns of its event loop: timers and arrivals.
    double timers_per_second = 0.0;   // The wake-ups caused by timers.
    double packets_per_second = 0.0;  // Sent.
    double bytes_per_second = 0.0;    // Sent.
    NetworkCounters network;
    std::vector<std::string> failures;
    friend bool operator==(const RunFigures&, const RunFigures&) = default;
};

using TraceSink = std::function<void(const std::string&)>;

RunFigures run_scenario(const Scenario& scenario, std::uint64_t seed, const TraceSink& trace = {});

}  // namespace grapevine::sim
