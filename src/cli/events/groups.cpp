// `grapevine groups`: lists, rewinds and deletes consumer groups.

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "cli/command.hpp"
#include "cli/events/event_lines.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/terminal.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

std::string members_text(std::vector<std::string> members) {
    constexpr std::size_t kShown = 4;
    if (members.size() <= kShown) return members.empty() ? "-" : joined(members);
    const std::size_t more = members.size() - kShown;
    members.resize(kShown);
    return joined(members) + " and " + std::to_string(more) + " more";
}

std::string groups_text(const boost::json::object& answer) {
    for (const boost::json::object* row : objects_in(answer, "unanswered"))
        cli::complain("there may be more: " + awaited_words(*row));
    std::vector<std::vector<Cell>> rows;
    for (const boost::json::object* row : objects_in(answer, "groups")) {
        const auto count = [&](std::string_view key) { return Cell{std::to_string(number_in(*row, key))}; };
        if (number_in(*row, "unreachable") > 0)
            cli::complain("the lag of " + shown_in(*row, "name") + " may be higher: its keeper does not reach all " +
                          "holders of events; see grapevine topics --node " + shown_in(*row, "keeper"));
        rows.push_back({{shown_in(*row, "name")},
                        {shown_in(*row, "pattern")},
                        count("lag"),
                        count("unacknowledged"),
                        count("dead_letters"),
                        {shown_in(*row, "keeper")},
                        {members_text(texts_in(*row, "members"))}});
    }
    if (rows.empty()) return "no reachable keeper has a group that this node may subscribe to\n";
    constexpr Align right = Align::right;
    return table_text(
        inspect_terminal(io::kStdout),
        {{"GROUP"}, {"PATTERN"}, {"LAG", right}, {"IN WORK", right}, {"DEAD", right}, {"KEEPER"}, {"MEMBERS"}},
        std::move(rows));
}

int run_groups(const cli::Parsed& parsed) {
    const bool rewinds = parsed.has("--rewind"), deletes = parsed.has("--delete");
    if (rewinds && deletes) return cli::fail_usage("groups: takes either --rewind or --delete");
    if (parsed.has("--to") != rewinds) return cli::fail_usage("groups: --rewind and --to need each other");
    boost::json::object request{{"op", rewinds || deletes ? "change_group" : "groups"}};
    if (!parsed.positionals.empty()) request["pattern"] = cli::json_text(parsed.positionals[0]);
    if (!rewinds && !deletes) {
        const auto reply = ask(connect_any(parsed), boost::json::serialize(request));
        const int code = show_reply(parsed, reply, groups_text);
        return code == 0 && !objects_in(reply->value, "unanswered").empty() ? cli::exit_code(cli::Exit::not_ready)
                                                                            : code;
    }
    request["action"] = rewinds ? "rewind" : "delete";
    request["group"] = cli::json_text(parsed.text(rewinds ? "--rewind" : "--delete"));
    if (const auto added = rewinds ? add_start(request, "--to", parsed.text("--to")) : base::Status(); !added)
        return cli::fail_with(added.error());
    return show_reply(parsed, ask(connect_any(parsed), boost::json::serialize(request)),
                      [&](const boost::json::object& answer) {
                          return "group " + shown_in(answer, "group") + " of " + shown_in(answer, "pattern") +
                                 (rewinds ? " is rewound\n" : " is deleted\n");
                      });
}

}  // namespace

Command groups_command() {
    return {.name = "groups",
            .arguments = {"[PATTERN]", 0, 1},
            .summary = "list, rewind or delete consumer groups",
            .details =
                "A running node asks the keepers for the groups that it may subscribe to. LAG counts the events that "
                "are not settled, and may include other topics of their tenant. DEAD counts dead letters since the "
                "keeper began to "
                "serve the group. 'grapevine sub --group' makes a group.",
            .codes =
                "0 done, 1 failed, 2 usage, 3 the list lacks a keeper that did not answer, 4 no such group, or no such "
                "node runs, 5 not granted, 124 timed out",
            .flags = joined_flags({{"--rewind", cli::Arity::one, "NAME", "make this group go on from --to"},
                                   {"--to", cli::Arity::one, "WHEN", "start, now, how long ago (10m), or a UTC time"},
                                   {"--delete", cli::Arity::one, "NAME", "forget this group; its members end"},
                                   kJsonFlag},
                                  query_flags()),
            .run = run_groups};
}

}  // namespace grapevine::apps
