#include "tools/sim/workload_command.hpp"

#include <algorithm>
#include <charconv>
#include <fstream>
#include <map>
#include <ostream>
#include <sstream>

#include "base/encoding.hpp"
#include "base/units.hpp"
#include "tools/sim/expected_failures.hpp"
#include "tools/sim/workload_search.hpp"

namespace grapevine::sim {

namespace {

constexpr std::uint64_t kSeedsOfOneLine = 500;

struct Tally {
    std::uint64_t seeds = 0, operations = 0, failed = 0;
    base::Duration simulated{}, healed{};
    Effort hardest;

    std::map<std::string_view, std::vector<std::uint64_t>> expected;  // Seeds, by the name of the failure.

    void add(const WorkloadReport& report) {
        ++seeds;
        operations += report.operations;
        simulated += report.simulated;
        healed = std::max(healed, report.healed);
        hardest.turns = std::max(hardest.turns, report.hardest.turns);
        hardest.events = std::max(hardest.events, report.hardest.events);
        hardest.datagrams = std::max(hardest.datagrams, report.hardest.datagrams);
    }
};

std::string list_of(const std::vector<std::size_t>& numbers) {
    return base::joined(numbers, ",", [](std::size_t number) { return std::to_string(number); });
}

std::string replay(const WorkloadOptions& options) {
    std::string command = "grapevine lab sim workload --seed " + std::to_string(options.seed);
    if (options.operations != kWorkloadOperations) command += " --operations " + std::to_string(options.operations);
    if (!options.only.empty()) command += " --only " + list_of(options.only);
    return options.absent.empty() ? command : command + " --without " + list_of(options.absent);
}

void print_failure(const WorkloadOptions& options, const WorkloadReport& report, Output output, std::ostream& out) {
    const WorkloadOptions shorter = shrink_workload(options, report.findings.front());
    const WorkloadReport again = run_workload_apart(shorter);
    if (output == Output::json) {
        out << "{\"seed\": " << options.seed << ", \"finding\": " << quote(report.findings.front())
            << ", \"operations\": " << again.done.size() << ", \"replay\": \"" << replay(shorter) << "\"}\n"
            << std::flush;
        return;
    }
    out << "seed " << options.seed << " FAILED\n";
    for (const std::string& finding : again.findings.empty() ? report.findings : again.findings)
        out << "  " << base::printable(finding, finding.size()) << "\n";
    out << "  it needs " << again.done.size() << " of " << report.done.size() << " operations:\n";
    for (const std::string& line : again.done)
        out << "    " << line << "\n";
    out << "  replay: " << replay(shorter) << "\n" << std::flush;
}

void print_tally(const Tally& tally, Output output, std::ostream& out) {
    std::size_t expected = 0;
    for (const auto& [name, seeds] : tally.expected) {
        expected += seeds.size();
        if (output != Output::json)
            out << "expected failure " << name << ": " << seeds.size() << " seeds, the first is " << seeds.front()
                << "\n";
    }
    if (output == Output::json) {
        out << "{\"seeds\": " << tally.seeds << ", \"operations\": " << tally.operations
            << ", \"failed\": " << tally.failed << ", \"expected\": " << expected
            << ", \"simulated_s\": " << base::in_ms(tally.simulated) / 1000
            << ", \"healed_ms_max\": " << base::in_ms(tally.healed) << ", \"turns_max\": " << tally.hardest.turns
            << ", \"events_max\": " << tally.hardest.events << ", \"datagrams_max\": " << tally.hardest.datagrams
            << "}\n"
            << std::flush;
        return;
    }
    out << tally.seeds << " seeds, " << tally.operations << " operations, " << base::in_ms(tally.simulated) / 1000
        << " s simulated: "
        << (tally.failed == 0 ? (expected == 0 ? "nothing found" : "nothing else found")
                              : std::to_string(tally.failed) + " failed")
        << "\n  healed after " << base::in_ms(tally.healed) << " ms at most; in one instant a node had at most "
        << tally.hardest.turns << " turns, " << tally.hardest.events << " events and " << tally.hardest.datagrams
        << " datagrams\n"
        << std::flush;
}

int print_run(const WorkloadReport& report, std::ostream& out) {
    for (const std::string& line : report.done)
        out << "  " << line << "\n";
    for (const std::string& finding : report.findings)
        out << "FAILED: " << base::printable(finding, finding.size()) << "\n";
    if (report.findings.empty()) out << "nothing found\n";
    return report.findings.empty() ? 0 : 1;
}

WorkloadReport run_traced(const WorkloadCommand& command, const WorkloadOptions& options) {
    std::ofstream file(*command.trace);
    WorkloadHooks hooks;
    hooks.trace = [&file](const std::string& line) { file << line << '\n'; };
    return run_workload(options, hooks);
}

}  // namespace

base::Result<std::vector<std::size_t>> parse_numbers(std::string_view text) {
    std::vector<std::size_t> numbers;
    const char* at = text.data();
    const char* const end = at + text.size();
    while (true) {
        std::size_t number = 0;
        const auto read = std::from_chars(at, end, number);
        if (read.ec != std::errc{} || number > kWorkloadOperationsMax || (read.ptr != end && *read.ptr != ','))
            return base::invalid("'" + base::printable(text) + "': must be operation numbers, such as 3,19,44");
        numbers.push_back(number);
        if (read.ptr == end) return numbers;
        at = read.ptr + 1;
    }
}

int run_workload_command(const WorkloadCommand& command, std::ostream& out) {
    const bool is_case = command.options.steps.has_value();
    if (is_case || command.trace) {
        WorkloadOptions options = command.options;
        if (!is_case) options.seed = command.seeds.first;
        return print_run(command.trace ? run_traced(command, options) : run_workload_twice(options), out);
    }
    Tally tally;
    for (std::uint64_t seed = command.seeds.first;; ++seed) {
        WorkloadOptions options = command.options;
        options.seed = seed;
        const WorkloadReport report = try_workload(options);
        tally.add(report);
        // With a single seed, show even an expected failure.
        const ExpectedFailure* expected =
            command.seeds.first == command.seeds.last ? nullptr : expected_failure(report);
        if (expected != nullptr) {
            tally.expected[expected->name].push_back(seed);
        } else if (!report.findings.empty()) {
            ++tally.failed;
            print_failure(options, report, command.output, out);
        }
        if (seed == command.seeds.last) break;
        if (tally.seeds % kSeedsOfOneLine == 0) print_tally(tally, command.output, out);
    }
    print_tally(tally, command.output, out);
    return tally.failed == 0 ? 0 : 1;
}

}  // namespace grapevine::sim
