#pragma once

// The command `grapevine lab sim workload`. If a workload fails, it prints the shortest list of operations that still
// fails, and the command that replays it. A saved case is run twice and not shrunk (workload_search.hpp).

#include <cstddef>
#include <iosfwd>
#include <vector>

#include "tools/sim/command.hpp"
#include "tools/sim/workload.hpp"

namespace grapevine::sim {

inline constexpr std::string_view kWorkloadName = "workload";

struct WorkloadCommand {
    SeedRange seeds;
    WorkloadOptions options;  // From a case (workload_case.hpp); otherwise the seed comes from `seeds`.
    Output output = Output::text;
    std::optional<std::string> trace;  // A file for the event log of the first seed, which then runs in this process.
};

// Parses a list such as "3,19,44". Numbers start at 1, so "0" selects nothing.
base::Result<std::vector<std::size_t>> parse_numbers(std::string_view text);

// Returns 0 if all workloads passed, and otherwise 1.
int run_workload_command(const WorkloadCommand& command, std::ostream& out);

}  // namespace grapevine::sim
