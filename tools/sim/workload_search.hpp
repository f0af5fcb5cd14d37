#pragma once

// The two steps of a search for failing workloads: running one, and shrinking one that fails.

#include <functional>
#include <string>

#include "tools/sim/workload_process.hpp"

namespace grapevine::sim {

inline constexpr std::size_t kShrinkTriesMax = 300;
inline constexpr std::uint64_t kTwiceEvery = 2 * kLargeEvery;

// Replaceable for tests of the search.
using RunWorkload = std::function<WorkloadReport(const WorkloadOptions& options, Memory memory)>;

// Runs a workload in a child process. Every kTwiceEvery-th seed runs twice with different memory layouts, and both runs
// must be identical.
WorkloadReport try_workload(const WorkloadOptions& options, const RunWorkload& run = run_workload_apart);
WorkloadReport run_workload_twice(const WorkloadOptions& options, const RunWorkload& run = run_workload_apart);
// Normalizes a finding, so that findings that differ only in numbers compare equal.
std::string kind_of(const std::string& finding);

// Minimizes the operations, then the nodes, while the same kind of finding occurs. Keeps the first node of each mesh,
// which is its seed. Uses at most kShrinkTriesMax runs.
WorkloadOptions shrink_workload(const WorkloadOptions& options, const std::string& finding,
                                const RunWorkload& run = run_workload_apart);

}  // namespace grapevine::sim
