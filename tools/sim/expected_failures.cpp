#include "tools/sim/expected_failures.hpp"

#include <algorithm>
#include <array>
#include <regex>
#include <string>

namespace grapevine::sim {

namespace {

constexpr std::array<ExpectedFailure, 0> kExpectedFailures{};

bool has_match(const std::string& text, std::string_view pattern) {
    return std::regex_search(text, std::regex(pattern.begin(), pattern.end()));
}

}  // namespace

std::span<const ExpectedFailure> expected_failures() {
    return kExpectedFailures;
}

const ExpectedFailure* expected_failure(const WorkloadReport& report) {
    for (const ExpectedFailure& one : kExpectedFailures)
        if (!report.findings.empty() && has_match(report.findings.front(), one.finding) &&
            std::ranges::any_of(report.done, [&](const std::string& line) { return has_match(line, one.operation); }))
            return &one;
    return nullptr;
}

}  // namespace grapevine::sim
