// `grapevine telemetry spans`: shows the rate of each span. A span that has stopped occurring is an early warning.

#include <algorithm>
#include <chrono>

#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/terminal.hpp"
#include "platform/loop/runtime.hpp"
#include "platform/process/standard_streams.hpp"
#include "tools/commands/telemetry/collector_query.hpp"
#include "tools/program.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

constexpr std::size_t kSpanNameShown = 48;
constexpr base::Duration kWatchEvery = std::chrono::seconds(2);

Cell state_cell(const std::string& state) {
    return {state, state == "silent" ? Tint::bad : state == "ok" ? Tint::good : Tint::dim};
}

std::vector<Cell> cells_of_span(const object& row) {
    const std::string state = shown_in(row, "state");
    const auto time = [&](std::string_view key) {
        return has_number(row, key) ? nanoseconds_text(integer_in(row, key)) : std::string("-");
    };
    return {{shown_in(row, "name").substr(0, kSpanNameShown), state == "silent" ? Tint::bad : Tint::plain},
            {std::to_string(integer_in(row, "count"))},
            {short_number(real_in(row, "per_minute"))},
            {real_in(row, "usual_per_minute") > 0 ? short_number(real_in(row, "usual_per_minute")) : "-", Tint::dim},
            {time("p50_ns")},
            {time("p99_ns")},
            {ago_text(integer_in(row, "last_start_unix_us"))},
            state_cell(state)};
}

std::vector<std::string> lines_of(const object& answer) {
    const Terminal terminal = inspect_terminal(io::kStdout);
    auto names = objects_in(answer, "spans");
    // List silent spans first, since they are of most interest.
    std::stable_partition(names.begin(), names.end(),
                          [](const object* row) { return shown_in(*row, "state") == "silent"; });
    std::vector<std::vector<Cell>> rows;
    std::size_t silent = 0;
    for (const object* row : names) {
        rows.push_back(cells_of_span(*row));
        silent += shown_in(*row, "state") == "silent" ? 1U : 0U;
    }
    if (rows.empty()) return {"no spans; a node that exports here sends them within seconds"};
    const std::vector<Column> columns{{"SPAN"},
                                      {"COUNT", Align::right, 4},
                                      {"/MIN", Align::right},
                                      {"USUAL", Align::right, 3},
                                      {"P50", Align::right, 1},
                                      {"P99", Align::right, 2},
                                      {"LAST", Align::right, 5},
                                      {"STATE"}};
    std::vector<std::string> lines = table_lines(terminal, columns, rows);
    lines.push_back(
        silent == 0
            ? tinted(terminal, Tint::dim,
                     "the last " + short_number(real_in(answer, "window_s") / 60) + " min; no span has gone silent")
            : tinted(terminal, Tint::bad,
                     std::to_string(silent) + " used to come and " + (silent == 1 ? "is" : "are") + " silent"));
    return lines;
}

int run_spans(const cli::Parsed& parsed) {
    const auto window = parse_time("--window", parsed.text("--window", "5m"));
    if (!window) return cli::fail_with(window.error());
    if (*window < std::chrono::seconds(1) || *window > std::chrono::hours(24))
        return cli::fail_usage("--window: must be 1s to 24h");
    std::string target = "/api/spans";
    append_parameter(target, "window_s", std::to_string(*window / std::chrono::seconds(1)));
    return show_replies(parsed, kWatchEvery, [&] { return ask_collector(parsed, target); }, lines_of);
}

}  // namespace

Command spans_command() {
    return {.name = "telemetry spans",
            .details =
                "Rates are those of the window; USUAL is the mean of the twelve windows before it. A span is silent if "
                "it occurred in at least three of those, and has now been absent for longer than any gap between them.",
            .codes = kCollectorCodes,
            .flags = joined_flags({{"--window", cli::Arity::one, "TIME", "the time to examine, 1s to 24h", "5m"},
                                   {"--watch", cli::Arity::none, "", "look again every two seconds, until Ctrl-C"}},
                                  collector_flags()),
            .run = run_spans};
}

}  // namespace grapevine::apps
