// `grapevine debug ledger`: counts a running node's live objects by kind, and shows whether each invariant holds.

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include <boost/json.hpp>

#include "base/json.hpp"
#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/remote_nodes.hpp"
#include "cli/shared/terminal.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

std::string duration_or_dash(const object& from, std::string_view key) {
    const auto milliseconds = base::unsigned_member(from, key);
    return milliseconds ? duration_text(*milliseconds) : "-";
}

std::string limit_text(const object& row) {
    const auto limit = base::unsigned_member(row, "limit");
    if (!limit) return "-";
    const auto age = base::unsigned_member(row, "oldest_limit_ms");
    return std::to_string(*limit) + (age ? ", " + duration_text(*age) : std::string());
}

// Sort order: broken invariants, then rows with live objects, then the rest.
int rank(const object& row) {
    return text_or_dash(row, "state") == "broken" ? 0 : number_in(row, "alive") > 0 ? 1 : 2;
}

std::vector<const object*> sorted_rows(const object& answer) {
    std::vector<const object*> rows = objects_in(answer, "kinds");
    std::sort(rows.begin(), rows.end(), [](const object* a, const object* b) {
        return std::pair(rank(*a), text_or_dash(*a, "kind")) < std::pair(rank(*b), text_or_dash(*b, "kind"));
    });
    return rows;
}

std::vector<Cell> cells(const object& row) {
    const std::string state = text_or_dash(row, "state");
    const bool broken = state == "broken";
    const Tint tint = rank(row) == 2 ? Tint::dim : broken ? Tint::bad : Tint::plain;
    return {{text_or_dash(row, "kind"), tint},
            {std::to_string(number_in(row, "born")), tint},
            {std::to_string(number_in(row, "ended")), tint},
            {std::to_string(number_in(row, "alive")), tint},
            {duration_or_dash(row, "oldest_ms"), tint},
            {std::to_string(number_in(row, "peak")), tint},
            {limit_text(row), tint},
            {broken          ? "BROKEN"
             : state == "ok" ? "ok"
                             : "-",
             broken ? Tint::bad : Tint::plain},
            {text_or_dash(row, "invariant"), Tint::dim}};
}

std::string summary(const Terminal& terminal, const object& answer) {
    const std::uint64_t broken = number_in(answer, "invariants_broken");
    std::string line = text_or_dash(answer, "name") + ": ";
    line += broken == 0 ? "every invariant is kept" : tinted(terminal, Tint::bad, std::to_string(broken) + " broken");
    const std::uint64_t ever = number_in(answer, "invariants_broken_ever");
    line += ever > broken ? ", " + std::to_string(ever) + " broken since its start" : "";
    if (const object* kernel = object_in(answer, "kernel")) {
        line += "; kernel: " + std::to_string(number_in(*kernel, "descriptors")) + " descriptors, " +
                std::to_string(number_in(*kernel, "sockets")) + " sockets, " +
                std::to_string(number_in(*kernel, "threads")) + " threads";
    }
    return line;
}

std::vector<std::string> ledger_lines(const object& answer) {
    const Terminal terminal = inspect_terminal(io::kStdout);
    std::vector<std::string> lines{summary(terminal, answer)};
    std::vector<std::vector<Cell>> rows;
    for (const object* row : sorted_rows(answer)) {
        rows.push_back(cells(*row));
        if (text_or_dash(*row, "state") == "broken") {
            lines.push_back(
                tinted(terminal, Tint::bad,
                       text_or_dash(*row, "kind") + ": the invariant is '" + text_or_dash(*row, "invariant") + "'"));
        }
    }
    for (std::string& line : table_lines(terminal,
                                         {{"KIND"},
                                          {"BORN", Align::right, 2},
                                          {"ENDED", Align::right, 2},
                                          {"ALIVE", Align::right},
                                          {"OLDEST", Align::right},
                                          {"PEAK", Align::right, 3},
                                          {"LIMIT", Align::right},
                                          {"STATE"},
                                          {"RULE", Align::left, 4}},
                                         std::move(rows)))
        lines.push_back(std::move(line));
    return lines;
}

Summary::Rows ledger_row(const object& answer) {
    std::uint64_t alive = 0;
    std::vector<std::string> broken;
    for_each_row(answer, "kinds", [&](const object& row) {
        alive += number_in(row, "alive");
        if (text_in(row, "state") == "broken") broken.push_back(text_in(row, "kind"));
    });
    const object* kernel = object_in(answer, "kernel");
    return {{{std::to_string(alive)},
             {kernel != nullptr ? std::to_string(number_in(*kernel, "descriptors")) : "-"},
             broken.empty() ? Cell{"-"} : Cell{joined(broken), Tint::bad}}};
}

int run_ledger(const cli::Parsed& parsed) {
    const Summary many{
        R"({"op":"ledger"})", {{"ALIVE", Align::right}, {"DESCRIPTORS", Align::right}, {"BROKEN"}}, ledger_row};
    if (const auto code = show_many(parsed, subject_in(parsed), many)) return *code;
    auto node = connect_subject(parsed);
    if (!node) return fail_query(node.error());
    return show_replies(
        parsed, std::chrono::seconds(1), [&] { return node->ask(R"({"op":"ledger"})"); },
        [&](const object& answer) {
            std::vector<std::string> lines = ledger_lines(answer);
            if (parsed.has("--watch") && !inspect_terminal(io::kStdout).live) lines.emplace_back();
            return lines;
        });
}

}  // namespace

Command ledger_command() {
    return {.name = "debug ledger",
            .arguments = {"[NODE]", 0, 1},
            .summary = "count the live objects of a running node, to find leaks",
            .details =
                "Connections, streams, timers, descriptors and so on: how many were created, have ended and are alive, "
                "the age of the oldest, the limits on their number and age, and whether one is exceeded.",
            .codes = kQueryCodes,
            .flags = joined_flags({{"--watch", cli::Arity::none, "", "refresh once a second, until interrupted"},
                                   {"--json", cli::Arity::none, "", "one JSON object a line"},
                                   kAllFlag},
                                  query_flags()),
            .run = run_ledger};
}

}  // namespace grapevine::apps
