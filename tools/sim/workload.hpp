#pragma once

// A randomized test of whole nodes, as people run them. The seed picks a deployment of two or three meshes, and a
// subset of the operations and faults (Groce and others, "Swarm Testing", 2012). The checks use only what a user
// could observe.
//
// A run has two phases. The plan is a list of numbered operations. Each has its own time and random generator, so
// leaving some out does not change the others, and a failing plan can be shrunk. Then all faults end, and
//  1. within kHealMax, each directory equals the ground truth, no live node is suspected, and the overlay of each mesh
//     is connected;
//  2. every member reaches every other, and no removed node any; readers get every acknowledged event that a disk still
//     holds; and watchers see the other mesh as it is;
//  3. traffic falls to the idle level, and health is clean;
//  4. keepers alone serve what they hold; all nodes leave or crash, and their ledgers are zero.
//
// The same options give the same run and the same trace hash.

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"
#include "tools/sim/stack_world.hpp"

namespace grapevine::sim {

inline constexpr std::size_t kWorkloadOperations = 60;
inline constexpr std::size_t kWorkloadOperationsMax = 10'000;
// One seed in this many has large meshes, and costs as much as ten others.
inline constexpr std::uint64_t kLargeEvery = 50;
inline constexpr base::Duration kHealMax = std::chrono::seconds(45);

enum class Feature : std::uint8_t {
    tokens,  // All meshes but the first are made by `init` and `join`. Otherwise the second has tickets signed by hand.
    hubs,    // The first node of each mesh serves a relay.
    mobile,  // The second mesh is larger, and behind symmetric NATs.
    keepers,  // Some nodes keep the events of others.
    leaves,   // Some nodes are leaves.
};
inline constexpr std::array<std::string_view, 5> kFeatureNames{"tokens", "hubs", "mobile", "keepers", "leaves"};
using Features = std::set<Feature>;

struct WorkloadStep {
    std::size_t number = 0;     // From 1.
    base::Duration at{};        // Of virtual time.
    std::string operation;      // Its name in the table (workload_operations.hpp).
    std::uint64_t choices = 0;  // Seeds the generator of this operation alone. Below 2^63.
    friend bool operator==(const WorkloadStep&, const WorkloadStep&) = default;
};

struct WorkloadOptions {
    std::uint64_t seed = 1;
    std::size_t operations = kWorkloadOperations;
    std::vector<std::size_t> only{};                   // The numbers of the steps to run; empty: all.
    std::vector<std::size_t> absent{};                 // Nodes that never start; some of spare_nodes().
    std::optional<std::vector<WorkloadStep>> steps{};  // Overrides the steps derived from the seed.
    std::optional<Features> features{};                // Overrides the features derived from the seed.
    friend bool operator==(const WorkloadOptions&, const WorkloadOptions&) = default;
};

// Returns the steps that a run with these options performs.
std::vector<WorkloadStep> plan_workload(const WorkloadOptions& options);
// All nodes except the first of each mesh, which is its seed.
std::vector<std::size_t> spare_nodes(const WorkloadOptions& options);
Features features_of(const WorkloadOptions& options);

struct WorkloadReport {
    std::size_t operations = 0;  // Operations performed; some steps find no suitable node.
    std::size_t faults = 0;      // How many of these were faults.
    std::size_t nodes = 0;       // Nodes that took part.
    std::uint64_t trace_hash = 0;
    base::Duration simulated{};
    base::Duration healed{};  // From the end of the faults until directories and overlays were correct.
    Effort hardest;
    std::vector<std::string> done{};      // One line each, by number.
    std::vector<std::string> findings{};  // Empty if all checks passed.
};

struct WorkloadHooks {
    std::function<void(const std::string&)> trace{};  // One line an event.
    // A watchdog heartbeat, called after each simulation event with the number of the last operation.
    std::function<void(std::size_t operation)> beat{};
};

WorkloadReport run_workload(const WorkloadOptions& options, const WorkloadHooks& hooks = {});

}  // namespace grapevine::sim
