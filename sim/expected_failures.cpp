#include "sim/expected_failures.hpp"

#include <algorithm>
#include <regex>
#include <string>

namespace grapevine::sim {

namespace {

constexpr ExpectedFailure kExpectedFailures[] = {
    // Events.
    {"events-signed-past-the-ticket-are-denied", ": away ", "a gap: denied"},
    {"events-signed-by-a-wrong-clock-are-denied", ": wrong_clock ", "a gap: denied"},
    {"a-reader-from-now-skips-after-a-step-of-all-clocks", ": away ", "from now and was told of no gap"},
    {"a-reader-from-now-skips-a-publisher-whose-clock-was-behind", ": wrong_clock |: hurt clock-skew ",
     "from now and was told of no gap"},
    {"a-cursor-from-a-wrong-clock-is-refused", ": wrong_clock ", "cursor: it is from the future"},
    {"a-wrong-clock-deletes-events", ": wrong_clock ", "has deleted an acknowledged event"},
    {"a-wrong-clock-or-a-restore-supersedes-events", ": wrong_clock |: restore ", "a gap: superseded"},
    {"a-lost-open-segment-stops-its-log", ": damage_events a segment is lost",
     "reports event_log|cannot publish|not acknowledged"},
    {"a-cloned-publisher-gets-no-copies", ": clone ", "not acknowledged in the calm"},
    // Admission.
    {"an-issuer-whose-clock-was-ahead-is-shut-out", ": wrong_clock ahead", "of calm, node .* does not know node"},
    {"a-clock-that-was-ahead-forgets-a-removal", ": wrong_clock ahead", "which was removed"},
    {"a-ticket-counts-as-expired-after-the-clock-is-right", ": wrong_clock ahead", "still reports ticket_expired"},
    {"an-expired-ticket-is-called-a-lie", ": wrong_clock |: away ", "a liar: not_admitted"},
    {"a-damaged-ticket-keeps-a-node-from-starting", ": damage_state ticket ", "does not start: own ticket"},
    {"a-damaged-file-of-admission-is-not-repaired", ": damage_state ",
     "admission_file: .* is damaged|no token can be made: issuer certificate"},
};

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
