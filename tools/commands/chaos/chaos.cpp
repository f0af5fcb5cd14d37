// `grapevine chaos`: injects faults into the nodes of a running `grapevine up`, and checks detection and recovery.

#include <optional>

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "base/durations.hpp"
#include "base/parsing.hpp"
#include "base/units.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/terminal.hpp"
#include "platform/files/files.hpp"
#include "platform/process/process.hpp"
#include "platform/process/standard_streams.hpp"
#include "tools/chaos/evidence.hpp"
#include "tools/chaos/report.hpp"
#include "tools/commands/chaos/arena.hpp"
#include "tools/commands/chaos/experiment_lines.hpp"
#include "tools/commands/chaos/side_load.hpp"
#include "tools/program.hpp"

namespace grapevine::apps {
namespace {

using namespace std::chrono_literals;
using boost::json::object;

constexpr const char* kCodes =
    "0 passed, 1 not, 2 usage, 3 skipped, inconclusive or interrupted, 4 no nodes or grapevine up, 5 denied";
constexpr std::size_t kWordsMax = 80;  // Arguments that describe one fault.

std::string parameters_text(const chaos::PrimitiveSpec& spec) {
    std::string text;
    for (const chaos::ParameterSpec& one : spec.parameters) {
        if (one.parameter == chaos::Parameter::count_) continue;
        chaos::Fault usual = chaos::usual(spec.primitive);
        const std::string line = chaos::to_text(usual);
        const std::size_t at = line.find(std::string(chaos::name(one.parameter)) + '=');
        if (at != std::string::npos) text += (text.empty() ? "" : " ") + line.substr(at, line.find(' ', at) - at);
    }
    return text;
}

int run_chaos_ls(const cli::Parsed& parsed) {
    std::string lines;
    std::vector<std::vector<Cell>> rows;
    for (const chaos::PrimitiveSpec& spec : chaos::primitives()) {
        lines += cli::json_line({{"name", cli::json_text(std::string(spec.name))},
                                 {"summary", cli::json_text(std::string(spec.summary))},
                                 {"parameters", cli::json_text(parameters_text(spec))},
                                 {"noticed_within_ms", base::in_ms(spec.notice.within)},
                                 {"healed_within_ms", base::in_ms(spec.heal.within)}});
        rows.push_back({{std::string(spec.name), Tint::bold},
                        {parameters_text(spec)},
                        {duration_text(spec.notice.within)},
                        {duration_text(spec.heal.within)},
                        {std::string(spec.summary)}});
    }
    if (parsed.has("--json")) return print(lines);
    return print(table_text(inspect_terminal(io::kStdout),
                            {{"PRIMITIVE"},
                             {"PARAMETERS", Align::left, 1},
                             {"NOTICED", Align::right},
                             {"HEALED", Align::right},
                             {"WHAT IT DOES", Align::left, 2}},
                            std::move(rows)));
}

object notice_object(const chaos::Notice& notice) {
    boost::json::value after;
    if (notice.after) after = base::in_ms(*notice.after);
    return {{"observer", cli::json_text(notice.observer)},
            {"subject", cli::json_text(notice.subject)},
            {"after_ms", after}};
}

object trial_object(const chaos::Fault& fault, const chaos::TrialResult& result) {
    boost::json::value healed;
    if (result.healed_after) healed = base::in_ms(*result.healed_after);
    return {{"fault", cli::json_text(chaos::to_text(fault))},
            {"verdict", cli::json_text(std::string(chaos::name(result.verdict)))},
            {"why", cli::json_text(result.why)},
            {"noticed", base::array_of(result.notices, notice_object)},
            {"healed_after_ms", healed}};
}

std::string time_or_dash(const std::optional<base::Duration>& time) {
    return time ? nanoseconds_text(time->count()) : "-";
}

Tint tint_of(chaos::Verdict verdict) {
    if (verdict == chaos::Verdict::passed) return Tint::good;
    return chaos::is_failure(verdict) ? Tint::bad : Tint::warn;
}

// Formats the verdict, followed by its reason if there is one.
std::string verdict_text(const Terminal& terminal, const chaos::TrialResult& result) {
    std::string text(chaos::name(result.verdict));
    std::replace(text.begin(), text.end(), '_', ' ');
    text = tinted(terminal, tint_of(result.verdict), text);
    return result.why.empty() ? text : text + ": " + harmless(result.why);
}

std::string trial_text(const chaos::Fault& fault, const chaos::TrialResult& result, chaos::Injection injection) {
    const Terminal terminal = inspect_terminal(io::kStdout);
    std::string text = chaos::to_text(fault) + "\n" + verdict_text(terminal, result) + "\n";
    if (injection == chaos::Injection::nothing) return "control, nothing was done: " + text;
    std::vector<std::vector<Cell>> rows;
    for (const chaos::Notice& notice : result.notices)
        rows.push_back({{notice.observer},
                        {notice.subject},
                        {time_or_dash(notice.after), notice.after ? Tint::plain : Tint::bad}});
    if (!rows.empty())
        text += table_text(terminal, {{"WHO"}, {"NOTICED WHAT HAPPENED TO"}, {"AFTER", Align::right}}, std::move(rows));
    if (result.healed_after) text += "the mesh recovered " + time_or_dash(result.healed_after) + " after its end\n";
    return text;
}

int code_of(chaos::Verdict verdict) {
    if (verdict == chaos::Verdict::passed) return cli::exit_code(cli::Exit::done);
    return cli::exit_code(chaos::is_failure(verdict) ? cli::Exit::failed : cli::Exit::not_ready);
}

chaos::TrialOptions trial_options(const cli::Parsed& parsed, ExperimentLines& events) {
    chaos::TrialOptions options;
    if (parsed.has("--control")) options.injection = chaos::Injection::nothing;
    options.observer = &events;
    options.is_cancelled = [] { return interrupted != 0; };
    return options;
}

int run_trial_command(const cli::Parsed& parsed) {
    auto fault = chaos::parse_fault(base::joined(parsed.positionals, " "));
    if (!fault) return cli::fail_with(fault.error());
    const auto seed = base::parse_number("--seed", parsed.text("--seed", "1"), 0, UINT64_MAX);
    if (!seed) return cli::fail_with(seed.error());
    auto arena = enter(parsed);
    if (!arena) return fail_query(arena.error());
    ProcessCluster& cluster = *arena->cluster;
    if (fault->targets.empty()) {
        chaos::PlanOptions options;
        options.seed = *seed;
        *fault = chaos::Plan(options, cluster.nodes(), cluster.relays()).complete(*fault);
    }
    end_on_signals();
    ExperimentLines events(parsed, ExperimentKind::chaos_run);
    chaos::TrialOptions options = trial_options(parsed, events);
    events.begun("run", *seed);
    const chaos::TrialResult result = chaos::run_trial(cluster, std::span(&*fault, 1), options);
    events.judged(std::span(&*fault, 1), result);
    events.ended();
    if (parsed.has("--events")) return code_of(result.verdict);
    const std::string text = parsed.has("--json") ? boost::json::serialize(trial_object(*fault, result)) + "\n"
                                                  : trial_text(*fault, result, options.injection);
    if (print(text) != 0) return cli::exit_code(cli::Exit::failed);
    return code_of(result.verdict);
}

// Prints one line for a step that has ended.
void show_step(const chaos::StepResult& step) {
    const Terminal terminal = inspect_terminal(io::kStdout);
    std::string line =
        duration_text(step.at) + "  " + chaos::to_text(step.step.faults) + ": " + verdict_text(terminal, step.result);
    if (const auto noticed = step.result.noticed_after()) line += ", noticed after " + time_or_dash(noticed);
    if (step.result.healed_after) line += ", healed after " + time_or_dash(step.result.healed_after);
    (void)print(line + "\n");
}

std::vector<SideLoad::Sender> senders_of(ProcessCluster& cluster) {
    std::map<std::string, std::vector<std::string>> dirs;
    std::map<std::string, std::map<std::string, std::size_t>> types;
    for (const chaos::Node& node : cluster.nodes()) {
        if (!node.is_running) continue;
        dirs[node.mesh].push_back(cluster.data_dir(node.name));
        ++types[node.mesh][node.type];
    }
    std::vector<SideLoad::Sender> senders;
    for (auto mesh = dirs.begin(); mesh != dirs.end(); ++mesh) {
        const auto next = std::next(mesh) == dirs.end() ? dirs.begin() : std::next(mesh);
        const auto& counts = types[next->first];  // Send to the most common type, so that some instance survives.
        const auto most = std::max_element(counts.begin(), counts.end(),
                                           [](const auto& a, const auto& b) { return a.second < b.second; });
        senders.push_back({mesh->second, next->first + '.' + most->first});
    }
    return senders;
}

boost::json::value load_value(const LoadTotals& totals) {
    object ended;
    for (const auto& [name, count] : totals.ended)
        ended[name] = count;
    return object{{"due", totals.due},   {"submitted", totals.submitted}, {"ended", std::move(ended)},
                  {"lost", totals.lost}, {"rounds", totals.rounds},       {"rounds_cut", totals.rounds_cut}};
}

std::string load_text(const LoadTotals& totals) {
    std::string text = "messages: " + std::to_string(totals.submitted);
    for (const auto& [name, count] : totals.ended)
        if (count > 0) text += ", " + std::to_string(count) + ' ' + name;
    return text + ", " + std::to_string(totals.lost) + " without an outcome\n";
}

base::Status write_report(const std::filesystem::path& path, const std::string& json) {
    return io::write_file_atomically("--report", path, json, 0644, io::Durability::process);
}

int end_soak(const cli::Parsed& parsed, const chaos::SoakReport& report, const std::optional<LoadTotals>& load,
             ExperimentLines& events) {
    boost::system::error_code ignored;
    boost::json::value whole = boost::json::parse(chaos::to_json(report), ignored);
    if (load && whole.is_object()) whole.get_object()["load"] = load_value(*load);
    const std::string json = boost::json::serialize(whole) + "\n";
    const base::Status written = parsed.has("--report") ? write_report(parsed.text("--report"), json) : base::Status{};
    const std::size_t passed = report.count(chaos::Verdict::passed), skipped = report.count(chaos::Verdict::skipped);
    const std::size_t inconclusive = report.count(chaos::Verdict::inconclusive);
    const std::size_t failed = report.steps.size() - passed - skipped - inconclusive;
    const std::string summary = std::to_string(passed) + " passed, " + std::to_string(failed) + " failed, " +
                                (inconclusive > 0 ? std::to_string(inconclusive) + " inconclusive, " : "") +
                                std::to_string(skipped) + " skipped in " + duration_text(report.lasted) +
                                (report.is_interrupted ? ", interrupted\n" : "\n") + (load ? load_text(*load) : "");
    events.ended(load ? object{{"load", load_value(*load)}} : object{});
    if (!parsed.has("--events") && print(parsed.has("--json") ? json : summary) != 0)
        return cli::exit_code(cli::Exit::failed);
    if (!written) return cli::fail_with(written.error());
    if (failed > 0 || (load && load->lost > 0)) return cli::exit_code(cli::Exit::failed);
    return report.passed() ? 0 : cli::exit_code(cli::Exit::not_ready);
}

base::Result<chaos::PlanOptions> plan_of(const cli::Parsed& parsed) {
    chaos::PlanOptions options;
    const auto seed = base::parse_number("--seed", parsed.text("--seed", "1"), 0, UINT64_MAX);
    const auto at_once = base::parse_number("--at-once", parsed.text("--at-once", "1"), 1, chaos::kAtOnceMax);
    if (!seed) return tl::unexpected(seed.error());
    if (!at_once) return tl::unexpected(at_once.error());
    options.seed = *seed;
    options.at_once = *at_once;
    if (parsed.has("--spare")) options.spared = split_commas(parsed.text("--spare"));
    if (!parsed.has("--primitives")) return options;
    for (const std::string& name : split_commas(parsed.text("--primitives"))) {
        const auto primitive = chaos::parse_primitive(name);
        if (!primitive) return base::invalid("--primitives: " + primitive.error().message);
        options.primitives.push_back(*primitive);
    }
    return options;
}

// Checks the path before the soak, so that hours of results are not lost.
base::Status check_report_path(const std::filesystem::path& path) {
    std::error_code error;
    const std::string subject = io::file_subject("--report", path);
    if (std::filesystem::exists(path, error) && !std::filesystem::is_regular_file(path, error))
        return base::invalid(subject + ": is not a regular file");
    const std::filesystem::path probe = path.string() + ".probe-" + std::to_string(io::process_id());
    if (!write_report(probe, "{}")) return base::invalid(subject + ": its folder does not exist, or cannot be written");
    std::filesystem::remove(probe, error);
    return {};
}

template <typename Run>
int run_soak_command(const cli::Parsed& parsed, std::string_view command, const chaos::PlanOptions& plan, Run run) {
    std::optional<std::uint64_t> rate;
    if (parsed.has("--while")) {
        const auto load = parse_side_load(parsed.text("--while"));
        if (!load) return cli::fail_with(load.error());
        rate = *load;
    }
    if (parsed.has("--report"))
        if (const auto usable = check_report_path(parsed.text("--report")); !usable)
            return cli::fail_with(usable.error());
    auto arena = enter(parsed);
    if (!arena) return fail_query(arena.error());
    for (const std::string& name : plan.spared)
        if (arena->cluster->data_dir(name).empty())
            return fail_query({base::ErrorCode::not_found, "--spare: no node '" + base::printable(name) + "' runs"});
    end_on_signals();
    std::optional<SideLoad> load;
    if (rate) load.emplace(senders_of(*arena->cluster), *rate);
    ExperimentLines events(parsed, ExperimentKind::chaos_soak);
    chaos::SoakOptions options;
    options.trial = trial_options(parsed, events);
    options.is_cancelled = options.trial.is_cancelled;
    options.on_step = [&](const chaos::StepResult& step) {
        events.judged(step.step.faults, step.result);
        if (!parsed.has("--events") && !parsed.has("--json")) show_step(step);
    };
    events.begun(command, plan.seed);
    chaos::SoakReport report = run(*arena->cluster, options);
    report.build = GRAPEVINE_VERSION;
    return end_soak(parsed, report, load ? std::optional(load->stop()) : std::nullopt, events);
}

int run_soak(const cli::Parsed& parsed) {
    const auto plan = plan_of(parsed);
    const auto time = base::parse_duration("--for", parsed.text("--for", "5m"), {1s, 30 * 24h});
    if (!plan) return cli::fail_with(plan.error());
    if (!time) return cli::fail_with(time.error());
    return run_soak_command(parsed, "soak", *plan, [&](chaos::Cluster& cluster, const chaos::SoakOptions& options) {
        return chaos::run_soak(cluster, *plan, *time, options);
    });
}

int run_replay(const cli::Parsed& parsed) {
    const std::filesystem::path path = parsed.positionals[0];
    const auto text = io::read_file("REPORT", path, chaos::kReportBytesMax, io::Privacy::anyone);
    if (!text) return cli::fail_with(text.error());
    const auto earlier = chaos::read_report(*text);
    if (!earlier) return cli::fail_with(earlier.error());
    return run_soak_command(parsed, "replay", earlier->plan,
                            [&](chaos::Cluster& cluster, const chaos::SoakOptions& options) {
                                return chaos::replay(cluster, *earlier, options);
                            });
}

constexpr cli::Flag kUpFlag{"--up", cli::Arity::one, "DIR",
                            "the run directory of the grapevine up (default: the only one)"};
constexpr cli::Flag kSeedFlag{"--seed", cli::Arity::one, "N", "of every choice", "1"};
constexpr cli::Flag kWhileFlag{"--while", cli::Arity::one, "delivery=N/s",
                               "send this many messages a second between the meshes meanwhile"};
constexpr cli::Flag kControlFlag{"--control", cli::Arity::none, "",
                                 "inject no fault, and check that no node reports one"};
constexpr cli::Flag kKernelFlag{"--kernel", cli::Arity::none, "", "inject network faults with nftables (root)"};
constexpr cli::Flag kEventsFlag{"--events", cli::Arity::none, "", "one JSON object for each event, as it happens"};
constexpr cli::Flag kReportFlag{"--report", cli::Arity::one, "FILE", "write what happened as JSON"};

}  // namespace

Command chaos_ls_command() {
    return {.name = "chaos ls",
            .details =
                "NOTICED is the time limit for the survivors to detect the fault. HEALED is the time limit for "
                "recovery after the fault has ended.",
            .codes = "0 done",
            .flags = {kJsonFlag},
            .run = run_chaos_ls};
}

Command chaos_run_command() {
    return {.name = "chaos run",
            .arguments = {"PRIMITIVE [TARGET...] [PARAMETER=VALUE...]", 1, kWordsMax},
            .details =
                "For example: grapevine chaos run slow-link mesh1.broker.0c73aa mesh1.broker.edbb46 delay=250ms. "
                "Without a TARGET, --seed chooses. The fault ends with this command, however it ends.",
            .codes = kCodes,
            .flags = {kUpFlag, kSeedFlag, kControlFlag, kKernelFlag, kJsonFlag, kEventsFlag},
            .run = run_trial_command};
}

Command chaos_soak_command() {
    return {.name = "chaos soak",
            .details =
                "The same seed injects the same faults into the same nodes. The soak fails if any step does not pass.",
            .codes = kCodes,
            .flags = {{"--for", cli::Arity::one, "TIME", "how long: 30s, 5m, 2h", "5m"},
                      kSeedFlag,
                      {"--at-once", cli::Arity::one, "N", "the most faults at once", "1"},
                      {"--primitives", cli::Arity::one, "NAME,...", "only these primitives (default: all)"},
                      {"--spare", cli::Arity::one, "NODE,...",
                       "nodes that are never targeted, so that a leak would show in them"},
                      kControlFlag,
                      kKernelFlag,
                      kWhileFlag,
                      kReportFlag,
                      kUpFlag,
                      kJsonFlag,
                      kEventsFlag},
            .run = run_soak};
}

Command chaos_replay_command() {
    return {.name = "chaos replay",
            .arguments = {"REPORT", 1, 1},
            .details = "Nodes that are not there any more are replaced by others of the same mesh and type.",
            .codes = kCodes,
            .flags = {kWhileFlag, kKernelFlag, kReportFlag, kUpFlag, kJsonFlag, kEventsFlag},
            .run = run_replay};
}

}  // namespace grapevine::apps
