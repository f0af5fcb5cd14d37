#pragma once

// Known bugs that the workload finds. A run that hits one counts as an *expected failure*, so that new bugs stand out.
// Each has a case in tools/sim/cases/expected. A test fails when that case starts to pass; then remove the entry, and
// move the case to tools/sim/cases.

#include <span>
#include <string_view>

#include "tools/sim/workload.hpp"

namespace grapevine::sim {

struct ExpectedFailure {
    std::string_view name;       // The name of the case that reproduces it.
    std::string_view operation;  // A regular expression that a line of WorkloadReport::done must contain.
    std::string_view finding;    // A regular expression for the first finding.
};

std::span<const ExpectedFailure> expected_failures();
// Returns null if the run passed, or failed in a new way.
const ExpectedFailure* expected_failure(const WorkloadReport& report);

}  // namespace grapevine::sim
