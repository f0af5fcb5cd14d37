// `grapevine debug resolve`: has a running node look up a name in any mesh.

#include <algorithm>
#include <string>

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "base/encoding.hpp"
#include "base/units.hpp"
#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/terminal.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

// Outcomes of a failed lookup.
constexpr Ending kVerdicts[] = {
    {"unknown_mesh", "no such mesh is known", cli::Exit::not_found},
    {"no_such_node", "no such node", cli::Exit::not_found},
    {"ambiguous", "matches several nodes", cli::Exit::usage},
    {"refused", "refused", cli::Exit::denied},
    {"busy", "too many lookups are in progress", cli::Exit::not_ready},
    {"unreachable", "no gateway of that mesh answered", cli::Exit::not_ready},
    {"deadline", "no answer in time", cli::Exit::timed_out},
};

std::string candidates_table(const Terminal& terminal, const object& answer) {
    std::vector<std::vector<Cell>> rows;
    for_each_row(answer, "candidates", [&](const object& row) {
        rows.push_back({{text_in(row, "name")},
                        {text_in(row, "id").substr(0, 10), Tint::dim},
                        {first_in(row, "addrs")},
                        {duration_text(number_in(row, "age_ms"))},
                        {text_in(row, "via_name")}});
    });
    std::sort(rows.begin(), rows.end(), [](const auto& a, const auto& b) { return a[0].text < b[0].text; });
    return table_text(
        terminal,
        {{"NAME"}, {"ID", Align::left, 3}, {"ADDRESS"}, {"AGE", Align::right, 1}, {"SAID BY", Align::left, 2}},
        std::move(rows));
}

// Describes the steps of the lookup.
std::string trace_of(const object& answer) {
    const std::string origin = text_in(answer, "origin");
    std::string out;
    if (origin == "own_mesh")
        out += "own mesh: answered from this node's directory\n";
    else if (origin == "cache")
        out += "cache: answered " + duration_text(number_in(answer, "as_of_ms")) + " ago\n";
    for_each_row(answer, "steps", [&](const object& step) {
        const std::string end = text_in(step, "end");
        const std::string verdict = text_in(step, "verdict");
        out += "+" + milliseconds_text(real_in(step, "asked_us")) + "  asked " + text_in(step, "gateway_name") +
               (number_in(step, "hops") > 1 ? " (a gateway of this mesh, which forwards the query)" : "") + "\n";
        out += "+" + milliseconds_text(real_in(step, "ended_us")) + "  " +
               (verdict.empty() ? end : end + ": " + verdict) + "\n";
    });
    return out + "took " + milliseconds_text(real_in(answer, "elapsed_us")) + "\n";
}

int run_resolve(const cli::Parsed& parsed) {
    const auto deadline = query_timeout(parsed, "5s", kDeadlineMax);
    if (!deadline) return cli::fail_with(deadline.error());
    const std::string& name = parsed.positionals[0];
    auto node = connect_nearest(parsed, Target::nodes);
    const std::string asked = node ? node->name : "";
    if (node) node->timeout = *deadline + kAnswerSlack;
    const object request{{"op", "resolve"}, {"name", cli::json_text(name)}, {"deadline_ms", base::in_ms(*deadline)}};
    const auto reply = ask(std::move(node), boost::json::serialize(request));
    const std::string verdict = reply ? text_in(reply->value, "verdict") : "";
    const int shown = show_reply(parsed, reply, [&](const object& answer) {
        const bool rows = verdict == "found" || verdict == "ambiguous";
        return (parsed.has("--trace") ? trace_of(answer) : "") +
               (rows ? candidates_table(inspect_terminal(io::kStdout), answer) : "");
    });
    if (shown != 0 || verdict == "found") return shown;
    const std::string text = text_in(reply->value, "text");
    return complain_of_ending(kVerdicts, verdict, text.empty() ? "" : ": " + base::printable(text), name, asked);
}

}  // namespace

Command resolve_command() {
    return {
        .name = "debug resolve",
        .arguments = {"NAME", 1, 1},
        .summary = "find out where a name is, in any mesh",
        .details =
            "NAME is a node (office.db.239dc9), any of a type (office.db), or an id in this mesh. A "
            "running node answers for its own mesh from its directory; for another one it asks gateways, and "
            "remembers what they said for 30 s.",
        .codes =
            "0 found, 1 failed, 2 usage or ambiguous, 3 unreachable or busy, 4 not found, 5 refused, 124 no "
            "answer in time",
        .flags = joined_flags({{"--trace", cli::Arity::none, "", "show each node that was asked, when, and its answer"},
                               {"--json", cli::Arity::none, "", "one JSON object, as the control socket gives it"}},
                              query_flags()),
        .run = run_resolve};
}

}  // namespace grapevine::apps
