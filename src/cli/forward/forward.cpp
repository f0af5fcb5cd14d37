// `grapevine expose`, `forward`, `services` and `connections`.

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/terminal.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

using boost::json::array;
using boost::json::object;
using Rows = std::vector<std::vector<Cell>>;

constexpr cli::Flag kRemoveFlag{"--remove", cli::Arity::none, "", "remove the rule, and end its connections"};

std::string table_or(std::string_view nothing, std::vector<Column> columns, Rows rows) {
    if (rows.empty()) return std::string(nothing) + '\n';
    return table_text(inspect_terminal(io::kStdout), std::move(columns), std::move(rows));
}

std::string exposed_table(const object& answer) {
    Rows rows;
    for_each_row(answer, "exposed", [&](const object& row) {
        rows.push_back({{text_in(row, "service")},
                        {text_in(row, "backend") + (flag_in(row, "proxy_protocol") ? " (PROXY)" : "")},
                        {joined(texts_in(row, "allow"))}});
        for (const std::string& warning : texts_in(row, "warnings"))
            cli::complain("warning: " + warning);
    });
    return table_or("nothing is exposed", {{"SERVICE"}, {"BACKEND"}, {"ALLOWED"}}, std::move(rows));
}

std::string forwards_table(const object& answer) {
    Rows rows;
    for_each_row(answer, "forwards",
                 [&](const object& row) { rows.push_back({{text_in(row, "listen")}, {text_in(row, "name")}}); });
    return table_or("nothing is forwarded", {{"LISTENS AT"}, {"FORWARDS TO"}}, std::move(rows));
}

// Both `expose` and `forward`.
int run_rule(const cli::Parsed& parsed) {
    const bool exposes = parsed.command == "expose";
    const std::vector<std::string>& words = parsed.positionals;
    const bool has_details = parsed.has("--allow") || parsed.has("--proxy-protocol");
    if (parsed.has("--remove") != (words.size() == 1) || (has_details && words.size() != 2))
        return cli::fail_with(
            {base::ErrorCode::invalid, parsed.command + ": takes two arguments, or the first and --remove, or none"});
    object request{{"op", "forwarding"}};
    if (words.size() == 1) request[exposes ? "remove_service" : "remove_forward"] = cli::json_text(words[0]);
    if (words.size() == 2) {
        request[parsed.command].emplace_array().emplace_back(cli::json_text(words[0] + '=' + words[1]));
        array& allowed = request["allow"].emplace_array();
        for (const std::string& who : parsed.list("--allow"))
            allowed.emplace_back(cli::json_text(words[0] + '=' + who));
        if (parsed.has("--proxy-protocol"))
            request["proxy_protocol"].emplace_array().emplace_back(cli::json_text(words[0]));
    }
    return show_reply(parsed, ask(connect_node(parsed), boost::json::serialize(request)),
                      exposes ? exposed_table : forwards_table);
}

int run_services(const cli::Parsed& parsed) {
    const auto reply = ask(connect_any(parsed), R"({"op":"ls"})");
    if (!reply) return fail_query(reply.error());
    array services;
    Rows rows;
    for_each_row(reply->value, "nodes", [&](const object& node) {
        for (const std::string& service : texts_in(node, "services")) {
            const std::string name = text_in(node, "mesh") + '.' + text_in(node, "type") + '/' + service;
            services.push_back(object{{"name", name}, {"node", text_in(node, "name")}, {"id", text_in(node, "id")}});
            rows.push_back({{name}, {text_in(node, "name")}});
        }
    });
    if (parsed.has("--json")) return print(boost::json::serialize(object{{"ok", true}, {"services", services}}) + '\n');
    return print(table_or("no known node offers a service", {{"SERVICE"}, {"OFFERED BY"}}, std::move(rows)));
}

int run_connections(const cli::Parsed& parsed) {
    const bool failed = parsed.has("--failed");
    return show_reply(parsed, ask(connect_node(parsed), R"({"op":"connections"})"), [failed](const object& answer) {
        Rows rows;
        for_each_row(answer, failed ? "failures" : "connections", [&](const object& row) {
            rows.push_back({{text_in(row, "direction")},
                            {text_in(row, "name")},
                            {text_or_dash(row, "peer")},
                            {text_in(row, "local")},
                            {amount_text(real_in(row, "bytes_sent"), "By")},
                            {amount_text(real_in(row, "bytes_received"), "By")},
                            {duration_text(number_in(row, "age_ms"))},
                            {harmless(text_or_dash(row, failed ? "reason" : "path"))}});
        });
        return table_or(failed ? "no connection has failed" : "no connection is open",
                        {{"DIR"},
                         {"SERVICE"},
                         {"PEER"},
                         {"LOCAL", Align::left, 1},
                         {"SENT", Align::right},
                         {"RECEIVED", Align::right},
                         {"AGE", Align::right},
                         {failed ? "REASON" : "PATH"}},
                        std::move(rows));
    });
}

}  // namespace

Command expose_command() {
    return {
        .name = "expose",
        .arguments = {"[SERVICE [ADDR]]", 0, 2},
        .summary = "offer a local server as a service",
        .details =
            "As in `grapevine expose pg 127.0.0.1:5432 --allow home.laptop`. ADDR is PORT, HOST:PORT or the path of "
            "a Unix socket. The rule replaces an earlier one for SERVICE, and lasts until the node stops; for a "
            "permanent one, start the node with --expose. Without arguments, the rules are listed.",
        .codes = kQueryCodes,
        .flags = joined_flags(
            {{"--allow", cli::Arity::many, "WHO", "an id, MESH.TYPE or MESH that may use it; nobody else may"},
             {"--proxy-protocol", cli::Arity::none, "", "send the caller's identity to the server (PROXY protocol v2)"},
             kRemoveFlag,
             kJsonFlag},
            query_flags()),
        .run = run_rule};
}

Command forward_command() {
    return {.name = "forward",
            .arguments = {"[ADDR [NAME]]", 0, 2},
            .summary = "connect a local port to a service",
            .details =
                "As in `grapevine forward 15432 home.db/pg`. ADDR is PORT (at 127.0.0.1), IP:PORT or the path of a "
                "Unix socket. The rule lasts until the node stops; for a permanent one, start the node with --forward. "
                "Without arguments, the "
                "rules are listed.",
            .codes = kQueryCodes,
            .flags = joined_flags({kRemoveFlag, kJsonFlag}, query_flags()),
            .run = run_rule};
}

Command services_command() {
    return {.name = "services",
            .summary = "list who in the mesh offers which service",
            .codes = kQueryCodes,
            .flags = joined_flags({kJsonFlag}, query_flags()),
            .run = run_services};
}

Command connections_command() {
    return {.name = "debug connections",
            .summary = "list the forwarded connections of a running node",
            .codes = kQueryCodes,
            .flags = joined_flags(
                {{"--failed", cli::Arity::none, "", "the last ones that were refused or reset, and why"}, kJsonFlag},
                query_flags()),
            .run = run_connections};
}

}  // namespace grapevine::apps
