// `grapevine members`: who is admitted to a closed mesh, present or not.

#include <algorithm>

#include "cli/command.hpp"
#include "cli/members/member_text.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/terminal.hpp"

namespace grapevine::apps {
namespace {

std::string role_cell(const boost::json::object& row) {
    if (flag_in(row, "has_lost_certificate")) return "member; was an issuer";
    if (flag_in(row, "is_issuer")) return "issuer, ends " + when_cell(row, "issuer_until_unix_s");
    return (flag_in(row, "is_ephemeral") ? "ephemeral"
            : flag_in(row, "is_leaf")    ? "leaf"
            : flag_in(row, "is_renewed") ? "member"
                                         : "member, not renewed") +
           control_words(row);
}

std::string roster_text(const boost::json::object& answer) {
    std::vector<std::vector<Cell>> rows;
    for (const boost::json::object* row : objects_in(answer, "members")) {
        const std::string state = text_in(*row, "state");
        const Tint tint = state == "present" ? Tint::good : state == "removed" ? Tint::bad : Tint::dim;
        rows.push_back({{text_in(*row, "name")},
                        {text_or_dash(*row, "host")},
                        {flag_in(*row, "is_distrusted") ? "distrusted" : state, tint},
                        {role_cell(*row) + (flag_in(*row, "has_other_authority") ? "; other authority" : "")},
                        {when_cell(*row, "first_seen_unix_s")},
                        {state == "present" ? "now" : when_cell(*row, "last_seen_unix_s")},
                        {state == "removed" ? "-" : when_cell(*row, "expires_unix_s")},
                        {text_in(*row, "token_id").empty() ? "-" : text_in(*row, "token_id").substr(0, 8)},
                        {row->contains("publish") ? topics_cell(*row) : "-"}});
    }
    std::ranges::sort(rows, {}, [](const std::vector<Cell>& row) { return row.front().text; });
    return table_text(inspect_terminal(1),
                      {{"NAME"},
                       {"HOST"},
                       {"STATE"},
                       {"ROLE"},
                       {"FIRST SEEN", Align::left, 2},
                       {"LAST SEEN"},
                       {"TICKET ENDS"},
                       {"TOKEN", Align::left, 3},
                       {"TOPICS", Align::left, 1}},
                      std::move(rows));
}

}  // namespace

Command members_command() {
    return {
        .name = "members",
        .summary = "list the admitted nodes, present or away",
        .details =
            "Works on any member. It lists the nodes that it has seen, until their tickets can no longer be renewed. "
            "It asks all parents which leaves are present. Only issuers know all leaves that are away, and LAST SEEN "
            "is by the node that is asked.",
        .codes = "0 listed, 1 failed, 2 usage, 4 no node runs here, 5 the mesh is open, 124 no answer",
        .flags = joined_flags({kJsonFlag}, query_flags()),
        .run = [](const cli::Parsed& parsed) {
            return show_reply(parsed, ask_for_list(parsed, "members"), roster_text);
        }};
}

}  // namespace grapevine::apps
