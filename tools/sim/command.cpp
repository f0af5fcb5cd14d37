#include "tools/sim/command.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/encoding.hpp"
#include "tools/sim/runner.hpp"

namespace grapevine::sim {

namespace {

constexpr std::uintmax_t kFileBytesMax = 1U << 20U;
constexpr int kExitFailed = 1;
constexpr int kExitUsage = 2;

// Measures real time, only to report the simulation's speed. It never affects a run.
class Stopwatch {
public:
    [[nodiscard]] double seconds() const {
        // style: allow clock, because it is printed only
        return std::chrono::duration<double>(std::chrono::steady_clock::now() - start_).count();
    }

private:
    // style: allow clock, because it is printed only
    std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
};

int exit_code(const base::Error& error) {
    return error.code == base::ErrorCode::failed ? kExitFailed : kExitUsage;
}

// The runs of each scenario, in the order of iroh_gossip_scenarios().
using GossipRuns = std::vector<std::vector<SeedFigures>>;

bool run_gossip(const Scenario& scenario, std::uint64_t seed, Output output, GossipRuns& runs, std::ostream& out) {
    bool passed = true;
    const auto scenarios = iroh_gossip_scenarios();
    runs.resize(scenarios.size());
    for (std::size_t i = 0; i < scenarios.size(); ++i) {
        const GossipScenario& gossip = scenarios[i];
        const auto& wanted = scenario.gossip_labels;
        if (!wanted.empty() && std::find(wanted.begin(), wanted.end(), label(gossip)) == wanted.end()) continue;
        const Stopwatch watch;
        const SeedFigures figures = run_gossip_seed(gossip, seed);
        const double real = watch.seconds();
        out << (output == Output::json ? json_report(gossip, figures, real) : text_report(gossip, figures, real));
        runs[i].push_back(figures);
        if (!scenario.expect.missed_max || figures.missed <= *scenario.expect.missed_max) continue;
        passed = false;
        out << "  FAILED: missed-max\n  replay: " << replay_command(scenario.name, seed) << "\n";
    }
    return passed;
}

void print_means(const GossipRuns& runs, std::ostream& out) {
    const auto scenarios = iroh_gossip_scenarios();
    for (std::size_t i = 0; i < runs.size(); ++i)
        if (runs[i].size() > 1) out << text_report(scenarios[i], summarize(runs[i]));
}

bool run_one(const Scenario& scenario, std::uint64_t seed, Output output, const TraceSink& trace, std::ostream& out) {
    const Stopwatch watch;
    const RunFigures figures = run_scenario(scenario, seed, trace);
    const double real = watch.seconds();
    out << (output == Output::json ? json_report(scenario, figures, real) : text_report(scenario, figures, real))
        << std::flush;
    return figures.failures.empty();
}

}  // namespace

bool is_file_name(std::string_view scenario) {
    return scenario.find('/') != std::string_view::npos || scenario.ends_with(".toml");
}

std::string quote(std::string_view text) {
    std::string out = "\"";
    for (const char c : base::printable(text, text.size()))
        out += c == '"' || c == '\\' ? std::string{'\\', c} : std::string(1, c);
    return out + "\"";
}

base::Result<std::string> read_file(std::string_view kind, const std::string& path) {
    const std::string subject = std::string(kind) + " " + path;
    std::error_code error;
    const auto bytes = std::filesystem::file_size(path, error);
    if (error) return base::fail(base::ErrorCode::not_found, subject + ": " + error.message());
    if (bytes > kFileBytesMax) return base::invalid(subject + ": larger than 1 MiB");
    std::ifstream file(path, std::ios::binary);
    std::ostringstream text;
    text << file.rdbuf();
    if (!file) return base::fail(subject + ": cannot be read");
    return text.str();
}

base::Result<SeedRange> parse_seeds(std::string_view text) {
    const auto broken = [&] {
        return base::invalid("seeds '" + base::printable(text) + "': must be a number, or a range such as 1..20");
    };
    SeedRange range;
    const char* const end = text.data() + text.size();
    const auto first = std::from_chars(text.data(), text.data() + text.size(), range.first);
    if (first.ec != std::errc{}) return broken();
    range.last = range.first;
    if (first.ptr == end) return range;
    if (std::string_view(first.ptr, end).substr(0, 2) != "..") return broken();
    const auto last = std::from_chars(first.ptr + 2, end, range.last);
    if (last.ec != std::errc{} || last.ptr != end || range.last < range.first) return broken();
    if (range.last - range.first >= kCommandSeedsMax)
        return base::invalid("seeds '" + base::printable(text) + "': more than " + std::to_string(kCommandSeedsMax));
    return range;
}

base::Result<std::vector<std::string>> list_scenarios(const std::string& folder) {
    std::vector<std::string> names;
    std::error_code error;
    for (const auto& entry : std::filesystem::directory_iterator(folder, error))
        if (entry.path().extension() == ".toml") names.push_back(entry.path().stem().string());
    if (error) return base::fail("scenarios in " + folder + ": " + error.message());
    std::sort(names.begin(), names.end());
    return names;
}

base::Result<Scenario> load_scenario(const CommandOptions& options) {
    std::filesystem::path path = options.scenario;
    if (!is_file_name(options.scenario)) path = std::filesystem::path(options.folder) / (options.scenario + ".toml");
    const auto text = read_file("scenario", path.string());
    if (!text) return tl::unexpected<base::Error>(text.error());
    auto scenario = parse_scenario(*text, path.string());
    if (scenario) scenario->name = options.scenario;
    return scenario;
}

int run_command(const CommandOptions& options, std::ostream& out, std::ostream& err) {
    const auto scenario = load_scenario(options);
    if (!scenario) {
        err << "sim: " << scenario.error().message << "\n";
        return exit_code(scenario.error());
    }
    std::ofstream file;
    if (options.trace) file.open(*options.trace);
    if (options.trace && !file) {
        err << "sim: trace file " << *options.trace << ": cannot be written\n";
        return kExitFailed;
    }
    TraceSink trace;
    if (options.trace) trace = [&file](const std::string& line) { file << line << '\n'; };
    bool passed = true;
    GossipRuns gossip;
    for (std::uint64_t seed = options.seeds.first;; ++seed) {
        const bool ok = scenario->mode == Mode::gossip ? run_gossip(*scenario, seed, options.output, gossip, out)
                                                       : run_one(*scenario, seed, options.output, trace, out);
        if (!ok) passed = false;
        trace = {};
        if (seed == options.seeds.last) break;
    }
    if (options.output == Output::text) print_means(gossip, out);
    return passed ? 0 : kExitFailed;
}

}  // namespace grapevine::sim
