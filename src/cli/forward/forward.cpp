// `grapevine expose`, `forward`, `proxy`, `services` and `connections`.

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "base/encoding.hpp"
#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/remote_nodes.hpp"
#include "cli/shared/terminal.hpp"
#include "platform/process/standard_streams.hpp"
#include "services/forward/forward_rules.hpp"

namespace grapevine::apps {
namespace {

using boost::json::array;
using boost::json::object;
using Rows = std::vector<std::vector<Cell>>;

constexpr cli::Flag kRemoveFlag{"--remove", cli::Arity::none, "", "remove the rule, and end its connections"};

constexpr cli::Flag kTemporaryFlag{"--temporary", cli::Arity::none, "", "make the change only until the node stops"};

std::string table_or(std::string_view nothing, std::vector<Column> columns, Rows rows) {
    if (rows.empty()) return std::string(nothing) + '\n';
    return table_text(inspect_terminal(io::kStdout), std::move(columns), std::move(rows));
}

void print_warnings(const object& row) {
    for (const std::string& warning : texts_in(row, "warnings"))
        cli::complain("warning: " + warning);
}

std::string exposed_table(const object& answer) {
    Rows rows;
    for_each_row(answer, "exposed", [&](const object& row) {
        rows.push_back({{text_in(row, "service")},
                        {text_in(row, "backend") + (flag_in(row, "proxy_protocol") ? " (PROXY)" : "")},
                        {joined(texts_in(row, "allow_names"))},
                        {text_in(row, "origin"), Tint::dim}});
        print_warnings(row);
    });
    return table_or("nothing is exposed", {{"SERVICE"}, {"BACKEND"}, {"ALLOWED"}, {"RULE"}}, std::move(rows));
}

std::string forwards_table(const object& answer) {
    const std::string node = text_in(answer, "node");
    Rows rows;
    for_each_row(answer, "forwards", [&](const object& row) {
        const bool is_proxy = text_in(row, "name") == services::forward::kAnyService;
        rows.push_back({{text_in(row, "listen")},
                        {is_proxy ? "proxy to SERVICE.NAME." + node.substr(0, node.find('.')) + ".internal"
                                  : text_in(row, "name")},
                        {text_in(row, "origin"), Tint::dim}});
        print_warnings(row);
    });
    return table_or("nothing is forwarded", {{"LISTENS AT"}, {"FORWARDS TO"}, {"RULE"}}, std::move(rows));
}

// Runs `expose SERVICE --allow WHO`, with or without --remove.
int run_callers(const cli::Parsed& parsed) {
    const object request{
        {"op", "forwarding"},
        {"temporary", parsed.has("--temporary")},
        {"service", cli::json_text(parsed.positionals[0])},
        {parsed.has("--remove") ? "remove_callers" : "add_callers", cli::json_texts(parsed.list("--allow"))}};
    return show_reply(parsed, ask(connect_node(parsed), boost::json::serialize(request)), exposed_table);
}

// Runs `expose`, `forward` and `proxy`.
int run_rule(const cli::Parsed& parsed) {
    const bool exposes = parsed.command == "expose";
    const std::vector<std::string>& words = parsed.positionals;
    if (exposes && words.size() == 1 && parsed.has("--allow") && !parsed.has("--proxy-protocol"))
        return run_callers(parsed);
    const std::size_t whole = parsed.command == "proxy" ? 1 : 2;
    const bool has_details = parsed.has("--allow") || parsed.has("--proxy-protocol");
    const bool adds = !parsed.has("--remove") && words.size() == whole;
    if (!adds && (has_details || words.size() != (parsed.has("--remove") ? 1 : 0)))
        return cli::fail_usage(parsed.command + (whole == 1
                                                     ? ": --remove needs the address"
                                                     : ": takes two arguments, or the first and --remove, or none"));
    object request{{"op", "forwarding"}, {"temporary", parsed.has("--temporary")}};
    if (words.empty()) request = {{"op", "rules"}};
    if (parsed.has("--remove")) request[exposes ? "remove_service" : "remove_forward"] = cli::json_text(words[0]);
    if (adds) {
        request[parsed.command].emplace_array().emplace_back(cli::json_text(base::joined(words, "=")));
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
            services.push_back(object{{"name", name},
                                      {"node", text_in(node, "name")},
                                      {"host", text_in(node, "host")},
                                      {"id", text_in(node, "id")}});
            rows.push_back(
                {{name},
                 {text_in(node, "name") + (text_in(node, "host").empty() ? "" : " (" + text_in(node, "host") + ")")}});
        }
    });
    if (parsed.has("--json")) return print(boost::json::serialize(object{{"ok", true}, {"services", services}}) + '\n');
    return print(table_or("no known full member offers a service; those of leaves are not listed",
                          {{"SERVICE"}, {"OFFERED BY"}}, std::move(rows)));
}

int run_connections(const cli::Parsed& parsed) {
    const bool failed = parsed.has("--failed");
    const auto rows_of = [failed](const object& answer) {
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
        return rows;
    };
    const Summary summary{R"({"op":"connections"})",
                          {{"DIR"},
                           {"SERVICE"},
                           {"PEER"},
                           {"LOCAL", Align::left, 1},
                           {"SENT", Align::right},
                           {"RECEIVED", Align::right},
                           {"AGE", Align::right},
                           {failed ? "REASON" : "PATH"}},
                          rows_of};
    if (const auto code = show_many(parsed, parsed.text("--node"), summary)) return *code;
    return show_reply(parsed, ask(connect_node(parsed), summary.request), [&](const object& answer) {
        return table_or(failed ? "no connection has failed" : "no connection is open", summary.columns,
                        rows_of(answer));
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
            "a Unix socket. The rule replaces an earlier one for SERVICE, and is kept over restarts. Without ADDR, "
            "--allow adds callers to the rule, or with --remove takes them out. Without "
            "arguments, the rules are listed.",
        .codes = kQueryCodes,
        .flags = joined_flags(
            {{"--allow", cli::Arity::many, "WHO", "a host, an id, MESH.TYPE or MESH that may use it; nobody else may"},
             {"--proxy-protocol", cli::Arity::none, "", "send the caller's identity to the server (PROXY protocol v2)"},
             kRemoveFlag,
             kTemporaryFlag,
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
                "Unix socket. The rule is kept over restarts. Without arguments, the rules are listed.",
            .codes = kQueryCodes,
            .flags = joined_flags({kRemoveFlag, kTemporaryFlag, kJsonFlag}, query_flags()),
            .run = run_rule};
}

Command proxy_command() {
    return {
        .name = "proxy",
        .arguments = {"[ADDR]", 0, 1},
        .summary = "reach all services by name through one local port",
        .details =
            "After `grapevine proxy 1080`, that port is a SOCKS5 and HTTP proxy, and the service photos of the host "
            "nas "
            "is http://photos.nas.home.internal. Set ALL_PROXY=socks5h://127.0.0.1:1080 for programs, and give a "
            "browser "
            "the configuration URL http://127.0.0.1:1080/proxy.pac. It leads only to services that allow this node.",
        .codes = kQueryCodes,
        .flags = joined_flags({kRemoveFlag, kTemporaryFlag, kJsonFlag}, query_flags()),
        .run = run_rule};
}

Command services_command() {
    return {.name = "services",
            .summary = "list who in the mesh offers which service",
            .details = "Services of leaves are not listed; `grapevine expose --node NAME` asks one.",
            .codes = kQueryCodes,
            .flags = joined_flags({kJsonFlag}, query_flags()),
            .run = run_services};
}

Command connections_command() {
    return {
        .name = "debug connections",
        .summary = "list the forwarded connections of a running node",
        .codes = kQueryCodes,
        .flags = joined_flags({{"--failed", cli::Arity::none, "", "the last ones that were refused or reset, and why"},
                               kAllFlag,
                               kJsonFlag},
                              query_flags()),
        .run = run_connections};
}

}  // namespace grapevine::apps
