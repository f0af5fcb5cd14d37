// `grapevine purge`: deletes events from a running node, or makes it forget a keeper.

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"

namespace grapevine::apps {
namespace {

std::string purged_text(const boost::json::object& answer) {
    if (answer.contains("keeper"))
        return text_in(answer, "node") + " no longer waits for keeper " + text_in(answer, "keeper").substr(0, 10) +
               "\n";
    const std::uint64_t groups = number_in(answer, "groups");
    return text_in(answer, "node") + " has deleted " + std::to_string(number_in(answer, "events")) + " events" +
           (groups > 0 ? " and its records of " + std::to_string(groups) + " groups" : "") +
           "; copies on other nodes, if there are any, stay\n";
}

int run_purge(const cli::Parsed& parsed) {
    boost::json::object request{{"op", "purge"}};
    if (!parsed.positionals.empty()) request["tenant"] = cli::json_text(parsed.positionals[0]);
    for (const std::string member : {"publisher", "keeper"})
        if (parsed.has("--" + member)) request[member] = cli::json_text(parsed.text("--" + member));
    if (request.size() == 1) return cli::fail_usage("purge: needs a TENANT, --publisher or --keeper");
    return show_reply(parsed, ask(connect_any(parsed), boost::json::serialize(request)), purged_text);
}

}  // namespace

Command purge_command() {
    return {.name = "purge",
            .arguments = {"[TENANT]", 0, 1},
            .summary = "delete the events of a tenant or a publisher from one node",
            .details =
                "The running node deletes what it holds of them now, as if it had expired, and does not copy it "
                "again. Later events are kept as usual. Other holders keep their copies, so run this on each of them. "
                "The node also forgets the tenant's groups whose pattern it no longer keeps. For a pattern that begins "
                "with a wildcard, give that as TENANT; this deletes no events.",
            .codes = "0 deleted, 1 failed, 2 usage, 4 no such log or keeper, or no such node runs, 124 timed out",
            .flags = joined_flags({{"--publisher", cli::Arity::one, "NAME",
                                    "only the events of this node: its name, its host name, or the start of its id"},
                                   {"--keeper", cli::Arity::one, "NAME",
                                    "delete nothing, but stop waiting for this keeper, which is gone for good"},
                                   kJsonFlag},
                                  query_flags()),
            .run = run_purge};
}

}  // namespace grapevine::apps
