#pragma once

// The faults of the product that the workload finds and that are not mended yet. A run that meets one counts as an
// *expected failure*, so that new faults stand out. Each has a case in tools/sim/cases/expected, and a test fails when
// that case passes: then remove the entry, and move the case to tools/sim/cases.

#include <span>
#include <string_view>

#include "tools/sim/workload.hpp"

namespace grapevine::sim {

struct ExpectedFailure {
    std::string_view name;       // Of its case.
    std::string_view operation;  // A regular expression that a line of WorkloadReport::done must contain.
    std::string_view finding;    // The same for the first finding.
};

std::span<const ExpectedFailure> expected_failures();
// Null: the run has found nothing, or something new.
const ExpectedFailure* expected_failure(const WorkloadReport& report);

}  // namespace grapevine::sim
