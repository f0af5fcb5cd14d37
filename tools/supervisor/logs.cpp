// `grapevine lab logs`: what a node of a running `grapevine up` wrote on stderr.

#include <string>

#include "base/encoding.hpp"
#include "base/json.hpp"
#include "base/parsing.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "tools/program.hpp"
#include "tools/supervisor/requests/supervisor_request.hpp"

namespace grapevine::apps {
namespace {

// Escapes the line for the terminal, since programs other than the node may have written it.
std::string shown(std::string_view line) {
    return base::printable(line, line.size() * 4 + 1) + "\n";
}

int follow(host::ControlClient& supervisor) {
    constexpr base::Duration kForever = std::chrono::hours(24 * 365);
    for (;;) {
        const auto line = supervisor.next_line(kForever);
        if (!line) return cli::fail_with(line.error());
        const auto event = base::parse_json_object("supervisor", *line);
        const auto text = event ? base::string_member(*event, "text") : std::nullopt;
        if (print(text ? shown(*text) : std::string("[a line that was too long]\n")) != 0) return 0;
    }
}

int run_logs(const cli::Parsed& parsed) {
    const auto lines =
        base::parse_number("--lines", parsed.text("--lines", std::to_string(kLogLinesDefault)), 0, kLogLinesMax);
    if (!lines) return cli::fail_with(lines.error());
    const std::string& node = parsed.positionals[0];
    auto supervisor = connect_supervisor(parsed);
    if (!supervisor) return fail_query(explain_unsupervised(supervisor.error(), node));
    const Follow follows = parsed.has("--follow") ? Follow::yes : Follow::no;
    const auto reply = supervisor->ask(encode(LogsRequest{node, *lines, follows}));
    if (!reply) return fail_query(explain_unsupervised(reply.error(), node));
    std::string out;
    for (const std::string& line : texts_in(reply->value, "lines"))
        out += shown(line);
    const int printed = print(out);
    return printed == 0 && follows == Follow::yes ? follow(supervisor->socket) : printed;
}

}  // namespace

Command logs_command() {
    return {.name = "lab logs",
            .arguments = {"NAME", 1, 1},
            .details =
                "NAME is a node's name or id, or MESH.TYPE if exactly one matches. The node may have ended. Prints at "
                "most the last 64 KiB. Control characters are shown as \\xNN.",
            .codes = kQueryCodes,
            .flags = joined_flags(
                {{"--lines", cli::Arity::one, "N", "the last N lines (default 100)", {}, {}, "-n"},
                 {"--follow", cli::Arity::none, "", "keep printing new lines, until Ctrl-C", {}, {}, "-f"}},
                supervisor_flags()),
            .run = run_logs};
}

}  // namespace grapevine::apps
