// `grapevine telemetry traces`, `trace` and `boot`: show the traces that a collector has stored.

#include <algorithm>
#include <chrono>

#include "base/parsing.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/terminal.hpp"
#include "platform/process/standard_streams.hpp"
#include "tools/commands/telemetry/collector_query.hpp"
#include "tools/commands/telemetry/waterfall.hpp"
#include "tools/program.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

constexpr std::size_t kTraceIdShown = 8;  // Enough to tell thousands of traces apart.
constexpr std::size_t kWide = 100;        // From this width on, times show milliseconds.
constexpr std::size_t kClockSeconds = 8;  // "17:44:01"
constexpr std::size_t kNameShown = 40;

std::vector<Cell> cells_of(const Terminal& terminal, const object& trace) {
    const std::int64_t errors = integer_in(trace, "errors");
    const std::string node = shown_in(trace, "node");
    const std::string started = clock_text(integer_in(trace, "start_unix_us"));
    const bool today = started.find('-') == std::string::npos;
    return {{shown_in(trace, "trace_id").substr(0, kTraceIdShown), Tint::dim},
            {terminal.columns < kWide && today ? started.substr(0, kClockSeconds) : started},
            {shown_in(trace, "name").substr(0, kNameShown), flag_in(trace, "has_root") ? Tint::bold : Tint::plain},
            {node.empty() ? shown_in(trace, "service") : node},
            {std::to_string(integer_in(trace, "spans"))},
            {std::to_string(integer_in(trace, "resources"))},
            {nanoseconds_text(integer_in(trace, "duration_ns"))},
            {errors == 0 ? "ok" : std::to_string(errors) + (errors == 1 ? " error" : " errors"),
             errors == 0 ? Tint::good : Tint::bad}};
}

std::string traces_text(const object& answer) {
    const Terminal terminal = inspect_terminal(io::kStdout);
    std::vector<std::vector<Cell>> rows;
    for (const object* trace : objects_in(answer, "traces"))
        rows.push_back(cells_of(terminal, *trace));
    if (rows.empty()) return "no traces; a node that exports here sends them within seconds\n";
    return table_text(terminal,
                      {{"TRACE"},
                       {"STARTED", Align::left, 2},
                       {"NAME"},
                       {"NODE", Align::left, 1},
                       {"SPANS", Align::right, 4},
                       {"NODES", Align::right, 3},
                       {"DURATION", Align::right},
                       {"STATE"}},
                      std::move(rows));
}

// Converts a duration flag to a count of `unit`, for a query parameter. Empty if the flag was not given.
base::Result<std::string> time_parameter(const cli::Parsed& parsed, std::string_view flag, base::Duration unit) {
    if (!parsed.has(flag)) return std::string{};
    const auto time = parse_time(flag, parsed.text(flag));
    return time ? base::Result<std::string>(std::to_string(std::max<std::int64_t>(*time / unit, 1)))
                : tl::unexpected(time.error());
}

int run_trace_ls(const cli::Parsed& parsed) {
    const auto since = time_parameter(parsed, "--since", std::chrono::seconds(1));
    const auto duration = time_parameter(parsed, "--min-duration", std::chrono::microseconds(1));
    const auto limit = base::parse_number("--limit", parsed.text("--limit", "20"), 1, 1000);
    if (!since || !duration || !limit)
        return cli::fail_with(!since ? since.error() : !duration ? duration.error() : limit.error());
    std::string target = "/api/traces";
    for (const char* name : {"service", "name", "mesh", "node"})
        append_parameter(target, name, parsed.text("--" + std::string(name)));
    append_parameter(target, "since_s", *since);
    append_parameter(target, "min_duration_us", *duration);
    append_parameter(target, "limit", std::to_string(*limit));
    return show_reply(parsed, ask_collector(parsed, target), traces_text);
}

std::string waterfall_text(const cli::Parsed& parsed, const object& trace) {
    return lines_text(waterfall_lines(inspect_terminal(io::kStdout), trace,
                                      parsed.has("--verbose") ? Attributes::shown : Attributes::hidden));
}

int run_trace_show(const cli::Parsed& parsed) {
    if (parsed.positionals[0].empty()) return cli::fail_usage("ID: must not be empty");
    return show_reply(parsed, ask_collector(parsed, "/api/traces/" + path_segment(parsed.positionals[0])),
                      [&](const object& trace) { return waterfall_text(parsed, trace); });
}

int run_boot(const cli::Parsed& parsed) {
    if (parsed.positionals[0].empty()) return cli::fail_usage("NAME: must not be empty");
    const auto reply = ask_collector(parsed, "/api/boot/" + path_segment(parsed.positionals[0]));
    return show_reply(parsed, reply, [&](const object& trace) {
        const double covered = covered_by_children(trace);
        return waterfall_text(parsed, trace) +
               (covered < 0 ? ""
                            : tinted(inspect_terminal(io::kStdout), covered >= 0.9 ? Tint::good : Tint::warn,
                                     formatted("its steps cover %.1f %% of the boot", covered * 100)) +
                                  "\n");
    });
}

constexpr std::string_view kLegend =
    "One line for each span: its name in the tree, the node it ran on, its bar on the trace's scale, its duration. A "
    "name in "
    "red failed; ~ marks a span whose parent is not in the store.";

}  // namespace

Command trace_ls_command() {
    return {.name = "telemetry traces",
            .codes = kCollectorCodes,
            .flags = joined_flags({{"--service", cli::Arity::one, "NAME", "with a span of this service (node type)"},
                                   {"--name", cli::Arity::one, "NAME", "with a span of this name"},
                                   {"--mesh", cli::Arity::one, "NAME", "with a span in this mesh"},
                                   {"--node", cli::Arity::one, "NAME", "with a span on this node (name or id)"},
                                   {"--min-duration", cli::Arity::one, "TIME", "at least this long, as in 5ms"},
                                   {"--since", cli::Arity::one, "TIME", "begun within this time, as in 10m"},
                                   {"--limit", cli::Arity::one, "N", "the most to show, 1 to 1000", "20"}},
                                  collector_flags()),
            .run = run_trace_ls};
}

Command trace_show_command() {
    return {.name = "telemetry trace",
            .arguments = {"ID", 1, 1},
            .details = "ID is a trace id or the beginning of one. " + std::string(kLegend),
            .codes = kCollectorCodes,
            .flags = joined_flags({{"--verbose", cli::Arity::none, "", "with every attribute, link and log line"}},
                                  collector_flags()),
            .run = run_trace_show};
}

Command boot_command() {
    return {.name = "telemetry boot",
            .arguments = {"NAME", 1, 1},
            .details = "NAME is a node's name or its whole id. " + std::string(kLegend),
            .codes = kCollectorCodes,
            .flags = joined_flags({{"--verbose", cli::Arity::none, "", "with every attribute, link and log line"}},
                                  collector_flags()),
            .run = run_boot};
}

}  // namespace grapevine::apps
