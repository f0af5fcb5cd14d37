#include "tools/sim/hunters.hpp"

#include <fstream>
#include <map>
#include <sstream>

#include "base/encoding.hpp"
#include "base/units.hpp"
#include "tools/sim/expected_failures.hpp"
#include "tools/sim/workload_case.hpp"
#include "tools/sim/workload_search.hpp"

namespace grapevine::sim {

namespace {

constexpr char kEndOfCatch = '\x04';  // Never occurs in printed text.

bool write_case(const std::string& path, const WorkloadCase& what) {
    std::ofstream file(path, std::ios::binary);
    file << to_text(what) << std::flush;
    return file.good();
}

class SeedHunter {
public:
    explicit SeedHunter(const HuntCommand& command) : command_(command) {}

    Catch hunt(std::uint64_t seed) {
        WorkloadOptions options;
        options.seed = seed;
        options.operations = command_.operations;
        const WorkloadReport report = try_workload(options, command_.run);
        Catch one;
        const auto lived = base::in_ms(report.simulated);
        one.done = {1, report.operations, report.faults, 0, static_cast<std::uint64_t>(lived) * report.nodes, seed + 1};
        if (report.findings.empty() || expected_failure(report) != nullptr) return one;
        one.done.failed = 1;
        const std::string& finding = report.findings.front();
        const auto [known, is_new] = known_.try_emplace(kind_of(finding), seed);
        one.text = is_new ? tell(options, report) : repeat(seed, finding, known->second);
        return one;
    }

private:
    [[nodiscard]] std::string repeat(std::uint64_t seed, const std::string& finding, std::uint64_t first) const {
        const std::string command = "grapevine lab sim workload --seed " + std::to_string(seed) + " --operations " +
                                    std::to_string(command_.operations);
        if (command_.output == Output::json)
            return "{\"seed\": " + std::to_string(seed) + ", \"finding\": " + quote(finding) + ", \"replay\": \"" +
                   command + "\"}\n";
        return "seed " + std::to_string(seed) + " FAILED as seed " + std::to_string(first) +
               " did\n  replay: " + command + "\n";
    }

    [[nodiscard]] std::string tell(const WorkloadOptions& options, const WorkloadReport& report) const {
        const std::string& finding = report.findings.front();
        const std::string path = command_.folder + "/seed-" + std::to_string(options.seed) + ".toml";
        (void)write_case(path, make_case(options, finding));  // Save now, in case shrinking is interrupted.
        const WorkloadCase small = make_case(shrink_workload(options, finding, command_.run), finding);
        const bool is_written = write_case(path, small);
        const WorkloadReport again = run_workload_twice(small.options, command_.run);
        const std::string command = "grapevine lab sim workload --case " + path;
        std::ostringstream text;
        if (command_.output == Output::json) {
            text << "{\"seed\": " << options.seed << ", \"finding\": " << quote(finding)
                 << ", \"operations\": " << again.done.size()
                 << ", \"repeats\": " << (again.findings.empty() ? "false" : "true")
                 << ", \"replay\": " << quote(command) << "}\n";
            return text.str();
        }
        text << "seed " << options.seed << " FAILED\n";
        for (const std::string& line : again.findings.empty() ? report.findings : again.findings)
            text << "  " << base::printable(line, line.size()) << "\n";
        if (again.findings.empty()) text << "  the failure is not deterministic\n";
        text << "  it needs " << again.done.size() << " of " << report.done.size() << " operations, and " << again.nodes
             << " of " << report.nodes << " nodes:\n";
        for (const std::string& line : again.done)
            text << "    " << base::printable(line, line.size()) << "\n";
        text << "  replay: " << command << "\n";
        if (!is_written) text << "  but " << path << " cannot be written\n";
        return text.str();
    }

    const HuntCommand& command_;
    std::map<std::string, std::uint64_t> known_;  // The first seed of each kind of finding.
};

}  // namespace

// style: allow clock, because a hunt has a real time
Hunters::Hunters(const HuntCommand& command, std::uint64_t first_seed, std::chrono::steady_clock::time_point end) {
    for (std::size_t job = 0; job < command.jobs; ++job) {
        auto process = io::ForkedProcess::start([&] {
            SeedHunter hunter(command);
            std::uint64_t seed = first_seed + job;
            do {
                const Catch one = hunter.hunt(seed);
                io::tell_parent(to_text(one.done) + kEndOfCatch + one.text + kEndOfCatch);
                seed += command.jobs;
            } while (std::chrono::steady_clock::now() < end);  // style: allow clock, because a hunt has a real time
        });
        if (process)
            hunters_.push_back({std::move(*process), {}});
        else if (hunters_.empty())
            failure_ = process.error().message;
    }
}

bool Hunters::read(Hunter& hunter, std::chrono::milliseconds limit, const std::function<void(const Catch&)>& take) {
    const auto text = hunter.process->read(limit);
    if (!text) return false;
    hunter.unread += *text;
    while (true) {
        const std::size_t middle = hunter.unread.find(kEndOfCatch);
        const std::size_t end = middle == std::string::npos ? middle : hunter.unread.find(kEndOfCatch, middle + 1);
        if (end == std::string::npos) return true;
        const auto done = parse_totals(std::string_view(hunter.unread).substr(0, middle), "hunter");
        take({done.value_or(HuntTotals{}), hunter.unread.substr(middle + 1, end - middle - 1)});
        hunter.unread.erase(0, end + 1);
    }
}

bool Hunters::wait(const std::function<void(const Catch&)>& take) {
    const auto share = std::chrono::milliseconds(1 + 100 / (1 + hunters_.size()));
    for (auto hunter = hunters_.begin(); hunter != hunters_.end();)
        hunter = read(*hunter, share, take) ? hunter + 1 : hunters_.erase(hunter);
    return !hunters_.empty();
}

}  // namespace grapevine::sim
