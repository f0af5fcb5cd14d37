// The command `grapevine lab sim reach`.

#include <algorithm>
#include <ostream>

#include "base/encoding.hpp"
#include "tools/sim/reach_trial.hpp"

namespace grapevine::sim {

namespace {

std::string json_of(const Expectation& expected) {
    const std::string causes = base::joined(expected.causes, ", ", quote);
    const auto text = [](bool must) { return must ? "true" : "false"; };
    return std::string("{\"a\": ") + text(expected.a_reaches_b) + ", \"b\": " + text(expected.b_reaches_a) +
           ", \"causes\": [" + causes + "]}";
}

void print_case_json(std::uint64_t seed, const ReachCase& reach, const ReachReport& report, std::ostream& out) {
    out << "{\"number\": " << seed;
    for (const auto& [feature, value] : features_of(reach))
        out << ", \"" << feature << "\": \"" << value << '"';
    out << ", \"before\": " << json_of(expectation_of(reach, Phase::before))
        << ", \"after\": " << json_of(expectation_of(reach, Phase::after)) << ", \"through\": " << report.through
        << ", \"stopped\": " << report.stopped << ", \"direct\": " << (report.is_direct ? "true" : "false");
    if (report.recovered_after) out << ", \"recovered_ms\": " << *report.recovered_after / std::chrono::milliseconds(1);
    out << ", \"findings\": [" << base::joined(report.findings, ", ", quote) << "]}\n";
}

void print_case(std::uint64_t seed, const ReachCase& reach, const ReachReport& report, std::ostream& out) {
    out << "seed " << seed << (report.findings.empty() ? ":" : " FAILED:");
    for (const auto& [feature, value] : features_of(reach))
        out << ' ' << feature << '=' << value;
    out << '\n';
    for (const std::string& finding : report.findings)
        out << "  " << finding << '\n';
}

}  // namespace

int run_reach_command(const ReachCommand& command, std::ostream& out) {
    const std::vector<std::uint64_t> pairs = command.seeds ? std::vector<std::uint64_t>() : seeds_for_all_pairs();
    const std::uint64_t last = command.seeds ? command.seeds->last - command.seeds->first : pairs.size() - 1;
    std::size_t through = 0, stopped = 0, failed = 0;
    for (std::uint64_t i = 0; i <= last; ++i) {
        const std::uint64_t seed = command.seeds ? command.seeds->first + i : pairs[i];
        const ReachCase reach = random_case(seed);
        const ReachReport report = run_reach(reach, seed);
        through += report.through;
        stopped += report.stopped;
        failed += report.findings.empty() ? 0 : 1;
        if (command.output == Output::json) {
            print_case_json(seed, reach, report, out);
        } else if (last == 0) {
            print_case(seed, reach, report, out);
            for (const std::string& line : report.log)
                out << "  " << line << '\n';
        } else if (!report.findings.empty()) {
            print_case(seed, reach, report, out);
            out << "  replay: grapevine lab sim reach --seed " << seed << '\n';
        }
    }
    if (command.output == Output::text)
        out << last + 1 << (last == 0 ? " case: " : " cases: ") << through << " directions worked, " << stopped
            << " did not; " << (failed == 0 ? "nothing found" : std::to_string(failed) + " failed") << '\n';
    return failed == 0 ? 0 : 1;
}

}  // namespace grapevine::sim
