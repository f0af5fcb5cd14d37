// `grapevine debug cache`: every node that a running node knows of, in its own mesh and in others, and how it knows.

#include <algorithm>

#include <boost/json.hpp>

#include "base/encoding.hpp"
#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/terminal.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

std::vector<Cell> cells_of_answer(const object& row) {
    const std::string source = text_in(row, "source");
    const bool cached = source == "cache";
    return {{text_in(row, "name"), source == "self" ? Tint::bold : Tint::plain},
            {text_in(row, "mesh")},
            {text_in(row, "type")},
            {first_in(row, "addrs")},
            {text_in(row, "id").substr(0, 10), Tint::dim},
            {duration_text(number_in(row, "age_ms"))},
            {cached              ? "asked " + text_in(row, "via")
             : source == "watch" ? "watch " + text_in(row, "via")
                                 : source},
            {cached ? duration_text(number_in(row, "as_of_ms")) + " ago" : "now"}};
}

std::vector<Cell> cells_of_failure(const object& row) {
    return {{text_in(row, "asked")},
            {"-"},
            {"-"},
            {"-"},
            {"-", Tint::dim},
            {"-"},
            {text_in(row, "verdict"), Tint::warn},
            {duration_text(number_in(row, "as_of_ms")) + " ago"}};
}

std::string nodes_table(const Terminal& terminal, const object& answer) {
    std::vector<std::vector<Cell>> rows;
    for_each_row(answer, "rows", [&](const object& row) { rows.push_back(cells_of_answer(row)); });
    std::sort(rows.begin(), rows.end(), [](const auto& a, const auto& b) { return a[0].text < b[0].text; });
    for_each_row(answer, "failures", [&](const object& row) { rows.push_back(cells_of_failure(row)); });
    return table_text(terminal,
                      {{"NAME"},
                       {"MESH", Align::left, 5},
                       {"TYPE", Align::left, 4},
                       {"LOCATION", Align::left, 1},
                       {"ID", Align::left, 3},
                       {"AGE", Align::right},
                       {"SOURCE", Align::left, 2},
                       {"AS OF", Align::right}},
                      std::move(rows));
}

std::string members_text(const object& row) {
    const object* members = object_in(row, "members");
    if (members == nullptr || members->empty()) return "not told";
    std::string out;
    for (const auto& member : *members) {
        out += (out.empty() ? "" : ", ") + base::printable(std::string_view(member.key().data(), member.key().size())) +
               " " + std::to_string(number_in(*members, member.key()));
    }
    return out;
}

std::string meshes_table(const Terminal& terminal, const object& answer) {
    std::vector<std::vector<Cell>> rows;
    for_each_row(answer, "meshes", [&](const object& row) {
        const std::size_t parts = array_in(row, "sides").size();
        std::size_t gateways = 0;
        for (const boost::json::value& side : array_in(row, "sides"))
            gateways += side.is_array() ? side.get_array().size() : 0;
        rows.push_back(
            {{text_in(row, "mesh")},
             {std::to_string(gateways)},
             {parts > 1 ? "split in " + std::to_string(parts) : "whole", parts > 1 ? Tint::warn : Tint::good},
             {members_text(row)},
             {duration_text(number_in(row, "age_ms"))}});
    });
    if (rows.empty()) return {};
    return "\n" + table_text(terminal,
                             {{"OTHER MESH"},
                              {"GATEWAYS", Align::right},
                              {"STATE", Align::left, 1},
                              {"MEMBERS", Align::left, 2},
                              {"HEARD", Align::right}},
                             std::move(rows));
}

int run_cache(const cli::Parsed& parsed) {
    return show_reply(parsed, ask(connect_subject(parsed), R"({"op":"cache"})"), [](const object& answer) {
        const Terminal terminal = inspect_terminal(io::kStdout);
        return nodes_table(terminal, answer) + meshes_table(terminal, answer);
    });
}

}  // namespace

Command cache_command() {
    return {
        .name = "debug cache",
        .arguments = {"[NODE]", 0, 1},
        .summary = "list all nodes that a running node knows of, of any mesh",
        .details =
            "Members of its own mesh come from its directory, others from gateways. AS OF is the age of a gateway's "
            "answer, and AGE that of the node's digest. A gateway also shows the other meshes of its fabric.",
        .codes = "0 done, 1 failed, 2 usage, 4 no such node runs, 5 denied, 124 timed out",
        .flags = joined_flags({{"--json", cli::Arity::none, "", "one JSON object, as the control socket gives it"}},
                              query_flags()),
        .run = run_cache};
}

}  // namespace grapevine::apps
