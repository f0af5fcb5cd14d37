// `grapevine debug log-level`: what a running node logs and traces, shown or changed.

#include <boost/json.hpp>

#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "telemetry/filter.hpp"

namespace grapevine::apps {
namespace {

int run_log_level(const cli::Parsed& parsed) {
    boost::json::object request;
    request["op"] = "log-level";
    if (!parsed.positionals.empty()) {
        // Validate the filter first, so that errors are reported even if no node is running.
        const auto filter = telemetry::Filter::parse(parsed.positionals[0]);
        if (!filter) return cli::fail_with({filter.error().code, "filter: " + filter.error().message});
        request["filter"] = filter->text();
    }
    return show_reply(parsed, ask(connect_node(parsed), boost::json::serialize(request)),
                      [](const boost::json::object& answer) { return text_or_dash(answer, "filter") + "\n"; });
}

}  // namespace

Command log_level_command() {
    return {.name = "debug log-level",
            .arguments = {"[FILTER]", 0, 1},
            .summary = "show or set what a running node logs and traces",
            .details =
                "FILTER is a level (off, error, warn, info, debug, trace) and exceptions, as in info,gossip=debug. It "
                "applies at once, for lines on stderr, spans and exported logs, until the node ends.",
            .codes = kQueryCodes,
            .flags = joined_flags({kJsonFlag}, query_flags()),
            .run = run_log_level};
}

}  // namespace grapevine::apps
