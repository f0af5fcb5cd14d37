// `grapevine lab sim`: scenarios of the simulator.

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <ostream>
#include <streambuf>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "api/toolkit/json.hpp"
#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "cli/shared/programs.hpp"
#include "cli/shared/terminal.hpp"
#include "platform/process/standard_streams.hpp"
#include "tools/chaos/primitive.hpp"
#include "tools/commands/chaos/arena.hpp"
#include "tools/program.hpp"
#include "tools/sim/chaos_command.hpp"
#include "tools/sim/command.hpp"
#include "tools/sim/hunt.hpp"
#include "tools/sim/reach_trial.hpp"
#include "tools/sim/workload_case.hpp"
#include "tools/sim/workload_command.hpp"

namespace grapevine::apps {
namespace {

using namespace std::chrono_literals;

constexpr const char* kFolder = "scenarios";
constexpr const char* kInstalledFolder = "../share/grapevine/scenarios";  // Relative to the program's folder.

// Returns --scenarios, else the folder in the working directory, else the installed one.
std::string folder_of(const cli::Parsed& parsed) {
    if (parsed.has("--scenarios")) return parsed.text("--scenarios");
    std::error_code ignored;
    const auto programs = program_dir();
    if (std::filesystem::is_directory(kFolder, ignored) || !programs) return kFolder;
    const std::filesystem::path installed = *programs / kInstalledFolder;
    return std::filesystem::is_directory(installed, ignored) ? installed.lexically_normal().string() : kFolder;
}

struct Listed {
    std::string name;
    std::string title;
};

// Fails at the first scenario that cannot be read.
base::Result<std::vector<Listed>> scenarios_in(sim::CommandOptions options) {
    const auto names = sim::list_scenarios(options.folder);
    if (!names) {
        return base::fail(base::ErrorCode::not_found,
                          options.folder == kFolder
                              ? "--scenarios: is required: there is no folder 'scenarios' here, and none is installed"
                              : "--scenarios: " + names.error().message);
    }
    if (names->empty()) {
        return base::fail(base::ErrorCode::not_found,
                          "--scenarios: " + base::printable(options.folder) + ": has no scenarios (*.toml)");
    }
    std::vector<Listed> out;
    for (const std::string& name : *names) {
        options.scenario = name;
        const auto scenario = sim::load_scenario(options);
        if (!scenario) return tl::unexpected(scenario.error());
        out.push_back({name, scenario->title});
    }
    return out;
}

int list(const sim::CommandOptions& options) {
    const auto scenarios = scenarios_in(options);
    if (!scenarios) return cli::fail_with(scenarios.error());
    std::string lines;
    std::vector<std::vector<Cell>> rows;
    for (const Listed& one : *scenarios) {
        lines += cli::json_line({{"name", cli::json_text(one.name)}, {"title", cli::json_text(one.title)}});
        rows.push_back({{one.name}, {one.title}});
    }
    return print(options.output == sim::Output::json
                     ? lines
                     : table_text(inspect_terminal(io::kStdout), {{"SCENARIO"}, {"TITLE"}}, std::move(rows)));
}

// A line-buffered streambuf over a file descriptor.
class Lines : public std::streambuf {
public:
    explicit Lines(int fd) : fd_(fd) {}

protected:
    int overflow(int byte) override {
        const char text = traits_type::to_char_type(byte);
        return xsputn(&text, 1) == 1 ? byte : traits_type::eof();
    }
    std::streamsize xsputn(const char* text, std::streamsize size) override {
        const std::string_view added(text, static_cast<std::size_t>(size));
        line_.append(added);
        return added.find('\n') == std::string_view::npos || sync() == 0 ? size : 0;
    }
    int sync() override { return cli::write_all(fd_, std::exchange(line_, {})) ? 0 : -1; }

private:
    int fd_;
    std::string line_;
};

// The error for an unknown scenario, with a suggestion if a name is close.
base::Error unknown_scenario(const sim::CommandOptions& options) {
    const std::vector<std::string> names = sim::list_scenarios(options.folder).value_or(std::vector<std::string>{});
    const std::vector<std::string_view> views(names.begin(), names.end());
    const std::string_view near = base::closest(options.scenario, views);
    const std::string hint =
        near.empty() ? "; see grapevine lab sim --list" : "; did you mean " + std::string(near) + "?";
    return {base::ErrorCode::not_found,
            "SCENARIO: no '" + base::printable(options.scenario) + "' in " + options.folder + hint};
}

base::Status check_scenario(const sim::CommandOptions& options) {
    const auto scenario = sim::load_scenario(options);
    if (scenario) return {};
    const bool is_unknown = !sim::is_file_name(options.scenario) && scenario.error().code == base::ErrorCode::not_found;
    return tl::unexpected(is_unknown ? unknown_scenario(options) : scenario.error());
}

base::Result<sim::CommandOptions> options_of(const cli::Parsed& parsed) {
    sim::CommandOptions options;
    options.folder = folder_of(parsed);
    options.output = parsed.has("--json") ? sim::Output::json : sim::Output::text;
    if (parsed.has("--list")) return options;
    if (parsed.positionals.empty()) return base::invalid("SCENARIO: is required; see grapevine lab sim --list");
    options.scenario = parsed.positionals[0];
    if (parsed.has("--seed")) {
        const auto seeds = sim::parse_seeds(parsed.text("--seed"));
        if (!seeds) return base::invalid("--seed: " + seeds.error().message);
        options.seeds = *seeds;
    }
    if (parsed.has("--trace")) {
        options.trace = parsed.text("--trace");
        if (!std::ofstream(*options.trace)) return base::fail("--trace: " + *options.trace + ": cannot be written");
    }
    return options;
}

base::Result<std::size_t> operations_of(const cli::Parsed& parsed, std::size_t usual) {
    if (!parsed.has("--operations")) return usual;
    const auto count = sim::parse_numbers(parsed.text("--operations"));
    if (count && count->size() == 1) return count->front();
    return base::invalid("--operations: must be a number up to " + std::to_string(sim::kWorkloadOperationsMax));
}

base::Status read_list(const cli::Parsed& parsed, std::string_view flag, std::vector<std::size_t>& list) {
    if (!parsed.has(flag)) return {};
    auto numbers = sim::parse_numbers(parsed.text(flag));
    if (!numbers) return base::invalid(std::string(flag) + ": " + numbers.error().message);
    list = std::move(*numbers);
    return {};
}

base::Result<sim::WorkloadCommand> workload_of(const cli::Parsed& parsed, const sim::CommandOptions& options) {
    sim::WorkloadCommand workload;
    workload.seeds = options.seeds;
    workload.output = options.output;
    workload.trace = options.trace;
    if (parsed.has("--case")) {
        auto found = sim::load_case(parsed.text("--case"));
        if (!found) return tl::unexpected(found.error());
        workload.options = std::move(found->options);
        return workload;
    }
    const auto count = operations_of(parsed, sim::kWorkloadOperations);
    if (!count) return tl::unexpected(count.error());
    workload.options.operations = *count;
    for (const auto& [flag, list] :
         {std::pair("--only", &workload.options.only), {"--without", &workload.options.absent}})
        if (const auto status = read_list(parsed, flag, *list); !status) return tl::unexpected(status.error());
    return workload;
}

// Calls `run` with streams for stdout and stderr.
template <typename Run>
int with_streams(Run run) {
    Lines results(io::kStdout);
    Lines talk(io::kStderr);
    std::ostream out(&results);
    std::ostream err(&talk);
    const int code = run(out, err);
    out.flush();
    err.flush();
    return code;
}

int run_chaos(const cli::Parsed& parsed, const sim::CommandOptions& options) {
    sim::ChaosCommand command;
    command.seeds = options.seeds;
    command.output = options.output;
    command.trace = options.trace;
    if (parsed.has("--control")) command.injection = chaos::Injection::nothing;
    if (parsed.has("--primitive")) {
        const auto primitive = chaos::parse_primitive(parsed.text("--primitive"));
        if (!primitive)
            return cli::fail_with(base::Error{primitive.error().code, "--primitive: " + primitive.error().message});
        command.primitive = *primitive;
    }
    return with_streams([&](std::ostream& out, std::ostream&) { return sim::run_chaos_command(command, out); });
}

base::Result<sim::HuntCommand> hunt_of(const cli::Parsed& parsed, const sim::CommandOptions& options) {
    sim::HuntCommand hunt;
    hunt.output = options.output;
    hunt.is_terminal = io::is_terminal(io::kStdout);
    hunt.is_interrupted = [] { return interrupted != 0; };
    hunt.folder = parsed.text("--out", hunt.folder);
    if (parsed.has("--seed")) hunt.first_seed = options.seeds.first;
    const auto count = operations_of(parsed, sim::kHuntOperations);
    if (!count) return tl::unexpected(count.error());
    hunt.operations = *count;
    hunt.jobs = std::max(1U, std::thread::hardware_concurrency());  // style: allow thread, because it only counts cores
    if (parsed.has("--jobs")) {
        const auto jobs = sim::parse_numbers(parsed.text("--jobs"));
        if (!jobs || jobs->size() != 1 || jobs->front() == 0 || jobs->front() > sim::kHuntJobsMax)
            return base::invalid("--jobs: must be a number from 1 to " + std::to_string(sim::kHuntJobsMax));
        hunt.jobs = jobs->front();
    }
    if (parsed.has("--for")) {
        const auto time = base::parse_duration("--for", parsed.text("--for"), {1s, 30 * 24h});
        if (!time) return tl::unexpected(time.error());
        hunt.time = *time;
    }
    return hunt;
}

int run_hunt(const cli::Parsed& parsed, const sim::CommandOptions& options) {
    const auto hunt = hunt_of(parsed, options);
    if (!hunt) return cli::fail_with(hunt.error());
    end_on_signals();  // Ctrl-C ends the run as --for does: the totals are saved and printed.
    return with_streams([&](std::ostream& out, std::ostream& err) { return sim::run_hunt(*hunt, out, err); });
}

// Flags that apply only to certain built-in scenarios.
struct Owned {
    std::vector<std::string_view> flags;
    std::vector<std::string_view> scenarios;
    std::string_view error;
};

base::Status check_flags(const cli::Parsed& parsed, const sim::CommandOptions& options) {
    const Owned table[] = {
        {{"--only", "--without", "--case"},
         {sim::kWorkloadName},
         "--only, --without and --case: apply only to the scenario 'workload'"},
        {{"--operations"},
         {sim::kWorkloadName, sim::kHuntName},
         "--operations: applies only to the scenarios 'workload' and 'hunt'"},
        {{"--primitive", "--control"},
         {sim::kChaosName},
         "--primitive and --control: apply only to the scenario 'chaos'"},
        {{"--for", "--jobs", "--out"}, {sim::kHuntName}, "--for, --jobs and --out: apply only to the scenario 'hunt'"},
    };
    for (const Owned& one : table) {
        const bool is_given = std::ranges::any_of(one.flags, [&](auto flag) { return parsed.has(flag); });
        const bool is_owner = std::ranges::count(one.scenarios, options.scenario) > 0;
        if (is_given && !is_owner) return base::invalid(std::string(one.error));
    }
    return {};
}

int run_sim(const cli::Parsed& parsed) {
    const auto options = options_of(parsed);
    if (!options) return cli::fail_with(options.error());
    if (const auto flags = check_flags(parsed, *options); !flags) return cli::fail_with(flags.error());
    if (options->scenario == sim::kWorkloadName) {
        const auto workload = workload_of(parsed, *options);
        if (!workload) return cli::fail_with(workload.error());
        return with_streams(
            [&](std::ostream& out, std::ostream&) { return sim::run_workload_command(*workload, out); });
    }
    if (options->scenario == sim::kHuntName) return run_hunt(parsed, *options);
    if (options->scenario == sim::kChaosName) return run_chaos(parsed, *options);
    if (options->scenario == sim::kReachName) {
        const sim::ReachCommand reach{parsed.has("--seed") ? std::optional(options->seeds) : std::nullopt,
                                      options->output};
        return with_streams([&](std::ostream& out, std::ostream&) { return sim::run_reach_command(reach, out); });
    }
    if (parsed.has("--list")) return list(*options);
    const auto checked = check_scenario(*options);
    if (!checked) return cli::fail_with(checked.error());
    return with_streams([&](std::ostream& out, std::ostream& err) { return sim::run_command(*options, out, err); });
}

}  // namespace

Command sim_command() {
    return {
        .name = "lab sim",
        .arguments = {"SCENARIO", 0, 1},
        .details =
            "SCENARIO is a name that --list shows, or a file (with a slash, or ending in .toml). The same seed gives "
            "the same run; a failure prints the command that replays it. Four scenarios are built in. 'workload' runs "
            "random operations and faults, and checks the results. 'chaos' injects each kind of fault, and measures "
            "the time to detection and to recovery. 'hunt' runs 'workload' with new seeds on all cores, and shrinks "
            "each failure. 'reach' builds a network of routers, relays, IP versions and links from each seed, and "
            "checks that messages arrive or that the cause is diagnosed correctly; without --seed, it covers every "
            "pair of features.",
        .codes = "0 every run passed, 1 one failed, 2 usage or an invalid scenario, 4 no such scenario",
        .flags = {{"--seed", cli::Arity::one, "N", "the random seed, or a range A..B (default 1)"},
                  {"--list", cli::Arity::none, "", "list the scenarios instead"},
                  {"--scenarios", cli::Arity::one, "DIR",
                   "the folder of scenarios (default: scenarios here, else the installed ones)"},
                  {"--trace", cli::Arity::one, "FILE", "write the event log of the first seed"},
                  {"--operations", cli::Arity::one, "N", "operations per run (default: 60 for workload, 500 for hunt)"},
                  {"--only", cli::Arity::one, "N,N...", "workload: run only these operations (default: all)"},
                  {"--without", cli::Arity::one, "N,N...", "workload: do not start these nodes"},
                  {"--case", cli::Arity::one, "FILE", "workload: replay a failure that hunt saved"},
                  {"--for", cli::Arity::one, "TIME", "hunt: how long, such as 30s or 8h (default: until Ctrl-C)"},
                  {"--jobs", cli::Arity::one, "N", "hunt: parallel runs (default: the number of cores)"},
                  {"--out", cli::Arity::one, "DIR", "hunt: the folder for failures and totals (default hunt)"},
                  {"--primitive", cli::Arity::one, "NAME", "chaos: only this fault, such as kill-node (default: all)"},
                  {"--control", cli::Arity::none, "", "chaos: inject nothing, and fail on any false alarm"},
                  {"--json", cli::Arity::none, "", "print the results as JSON"}},
        .run = run_sim};
}

}  // namespace grapevine::apps
