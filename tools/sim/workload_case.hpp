#pragma once

// A failed workload, saved as a file. It holds the seed, which determines the nodes and their network, and each
// operation explicitly. So adding an operation to the table does not change saved cases. The cases in tools/sim/cases
// are regression tests; docs/reference/simulation.md explains how to make one.

#include <string>
#include <string_view>

#include "base/result.hpp"
#include "tools/sim/workload.hpp"

namespace grapevine::sim {

struct WorkloadCase {
    std::string finding;  // What was wrong.
    WorkloadOptions options;
    friend bool operator==(const WorkloadCase&, const WorkloadCase&) = default;
};

// Makes a case that contains every operation of the run.
[[nodiscard]] WorkloadCase make_case(const WorkloadOptions& options, std::string finding);
// TOML, which parse_case() reads.
[[nodiscard]] std::string to_text(const WorkloadCase& what);
// Errors have the code `invalid`, and name `source`, the line, the key and the rule.
base::Result<WorkloadCase> parse_case(std::string_view text, std::string_view source);
// Like parse_case(), but also fails if the file is missing or unreadable.
base::Result<WorkloadCase> load_case(const std::string& file);

}  // namespace grapevine::sim
