#include "tools/sim/expected_failures.hpp"

#include <algorithm>
#include <regex>
#include <string>

namespace grapevine::sim {

namespace {

constexpr ExpectedFailure kExpectedFailures[] = {
    {"an-issuer-whose-clock-was-ahead-is-shut-out", ": wrong_clock ahead",
     "of calm, node .* does not know node|ended (refused|no_such_node) after the faults"},
    {"a-clock-that-was-ahead-forgets-a-removal", ": wrong_clock ahead", "which was removed"},
    {"a-ticket-counts-as-expired-after-the-clock-is-right", ": wrong_clock ahead", "still reports ticket_expired"},
    {"an-expired-ticket-is-called-a-lie", ": wrong_clock |: away ", "a liar: not_admitted"},
    {"a-damaged-ticket-keeps-a-node-from-starting", ": damage_state ticket ", "does not start: own ticket"},
    {"a-damaged-file-of-admission-is-not-repaired", ": damage_state ",
     "admission_file: .* is damaged|no token can be made: issuer certificate"},
    {"a-node-that-was-away-is-not-renewed", ": away ", "still reports ticket_expired"},
    {"a-refusal-stays-in-health-after-a-removal", ": remove ", "still reports not_admitted"},
    {"removed-members-do-not-come-to-rest", ": remove ", "do not come to rest"},
    {"a-node-that-booted-with-its-clock-behind-stays-outside", ": wrong_clock behind .* at boot",
     "of calm, node .* does not know node"},
    {"an-issuer-with-a-damaged-file-renews-nobody", ": damage_state issuer ",
     "of calm, node .* does not know node|still reports ticket_expires_soon"},
    {"a-damaged-file-of-trust-keeps-a-node-from-starting", ": damage_state trust ", "does not start: own ticket"},
    {"a-refusal-by-a-wrong-clock-stays-in-health", ": wrong_clock ahead", "still reports not_admitted"},
    {"a-removal-on-a-full-disk-is-forgotten-in-a-crash", ": remove .* no space left", "which was removed"},
    {"a-peering-is-refused-after-a-restore", ": restore ", "to mesh[23].* ended refused after the faults"},
    {"a-cloned-node-stays-outside-after-a-revocation", ": revoke serial", "225 s of calm, node .* does not know node"},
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
