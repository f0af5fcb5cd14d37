// `grapevine logs`: the last lines of a node's log, and new ones as they come.

#include <boost/json/serialize.hpp>

#include "base/parsing.hpp"
#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/remote_nodes.hpp"

namespace grapevine::apps {
namespace {

int follow_log(const cli::Parsed& parsed, Respondent& node) {
    while (true) {
        const auto line = node.socket.next_line(std::chrono::years(1));
        const auto event = line ? base::parse_json_object("node", *line) : tl::unexpected(line.error());
        if (!event || event->contains("ok")) return fail_query(event ? error_in(*event) : event.error());
        if (print((parsed.has("--json") ? *line : harmless(text_in(*event, "text"))) + '\n') != 0) return 0;
    }
}

Summary::Rows log_rows(const boost::json::object& answer) {
    Summary::Rows rows;
    for (const std::string& line : texts_in(answer, "lines"))
        rows.push_back({{harmless(line)}});
    return rows;
}

std::string log_lines(const boost::json::object& answer) {
    std::string out;
    for (const auto& row : log_rows(answer))
        out += row.front().text + '\n';
    return out;
}

int run_node_logs(const cli::Parsed& parsed) {
    const auto lines = base::parse_number("--lines", parsed.text("--lines", "100"), 0, 1000);
    if (!lines) return cli::fail_with(lines.error());
    const bool follows = parsed.has("--follow");
    if (follows && parsed.has("--all")) return cli::fail_usage("--follow: is for one node, so not with --all");
    const std::string request =
        boost::json::serialize(boost::json::object{{"op", "logs"}, {"lines", *lines}, {"follow", follows}});
    if (const auto code =
            follows ? std::nullopt : show_many(parsed, subject_in(parsed), {request, {{"LINE"}}, log_rows}))
        return *code;
    auto node = connect_subject(parsed);
    if (!node) return fail_query(node.error());
    const int code = show_reply(parsed, node->ask(request), log_lines);
    return code == 0 && follows ? follow_log(parsed, *node) : code;
}

}  // namespace

Command node_logs_command() {
    return {.name = "logs",
            .arguments = {"[NODE]", 0, 1},
            .summary = "print the last lines of a running node's log",
            .details = "A node keeps about the last 32 KiB. NODE may run on another host.",
            .codes = kQueryCodes,
            .flags =
                joined_flags({{"--lines", cli::Arity::one, "N", "the last N lines (default 100)", {}, {}, "-n"},
                              {"--follow", cli::Arity::none, "", "keep printing new lines, until Ctrl-C", {}, {}, "-f"},
                              kAllFlag,
                              kJsonFlag},
                             query_flags()),
            .run = run_node_logs};
}

}  // namespace grapevine::apps
