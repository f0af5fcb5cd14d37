// `grapevine invite` and `invites`: the tokens of an issuer.

#include <algorithm>

#include "api/toolkit/json.hpp"
#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "cli/command.hpp"
#include "cli/members/member_text.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/terminal.hpp"
#include "kernel/wire/topic_names.hpp"
#include "services/admission/core/calendar.hpp"
#include "services/admission/wire/join_token.hpp"

namespace grapevine::apps {
namespace {

std::string token_line(const boost::json::object& answer) {
    const std::uint64_t uses = number_in(answer, "uses");
    cli::complain("token " + text_in(answer, "id") + " admits " + std::to_string(uses) +
                  (flag_in(answer, "is_leaf") ? (uses == 1 ? " leaf" : " leaves")
                   : uses == 1                ? " node"
                                              : " nodes") +
                  " of type " + text_in(answer, "type") + (flag_in(answer, "is_hub") ? ", as an issuer," : "") +
                  " to mesh " + text_in(answer, "mesh") + ", and ends " + when_cell(answer, "expires_unix_s") +
                  "; topics: " + topics_cell(answer) + control_words(answer));
    if (!flag_in(answer, "leads_from_outside"))
        cli::complain("it works only in this host's network; for other hosts, " + text_in(answer, "node") +
                      " needs --advertise with a public address, or --relay");
    if (flag_in(answer, "is_catching_up"))
        cli::complain("it does not work until " + text_in(answer, "node") + " has caught up; see 'grapevine health'");
    return text_in(answer, "token") + '\n';
}

int run_invite(const cli::Parsed& parsed) {
    const auto life = base::parse_duration("--for", parsed.text("--for", "1h"),
                                           {std::chrono::seconds(1), std::chrono::seconds(wire::kIssuerPeriodMaxS)});
    const auto uses = base::parse_number("--uses", parsed.text("--uses", "1"), 1, 1'000'000);
    if (!life || !uses) return cli::fail_with(life ? uses.error() : life.error());
    boost::json::object request{{"op", "invite"},
                                {"type", cli::json_text(parsed.text("--type", parsed.has("--hub") ? "hub" : "node"))},
                                {"uses", *uses},
                                {"for_s", *life / std::chrono::seconds(1)},
                                {"leaf", parsed.has("--leaf")},
                                {"ephemeral", parsed.has("--ephemeral")},
                                {"no_topics", parsed.has("--no-topics")}};
    add_topic_grants(parsed, request);
    add_control(parsed, request);
    if (parsed.has("--name")) request["host"] = cli::json_text(parsed.text("--name"));
    if (parsed.has("--hub") != parsed.has("--authority"))
        return cli::fail_usage("--hub, --authority: each needs the other");
    if (parsed.has("--hub")) {
        const auto authority = authority_of(parsed);
        if (!authority) return cli::fail_with(authority.error());
        request["authority_secret"] = base::hex_encode(authority->key.seed());
    }
    const int code = show_reply(parsed, ask_issuer(parsed, request), token_line);
    if (code != 0 || !parsed.has("--keep") || parsed.has("--json")) return code;
    cli::complain(
        "the token only allows the new node to keep events; to enable that, use: grapevine join TOKEN --keep '" +
        parsed.list("--keep").front() + "'");
    const auto has_dead_letters = [](const std::string& granted) {
        return wire::overlaps(granted, "*/dead-letters/*");
    };
    if (!parsed.has("--subscribe") || std::ranges::none_of(parsed.list("--publish"), has_dead_letters))
        cli::complain("it will serve no consumer groups; that also takes --subscribe and --publish '*/dead-letters/*'");
    return code;
}

std::string invites_text(const boost::json::object& answer) {
    if (!flag_in(answer, "is_issuer"))
        return text_in(answer, "node") + " is not an issuer; each issuer lists its own tokens\n";
    std::vector<std::vector<Cell>> rows;
    for (const boost::json::object* row : objects_in(answer, "invites"))
        rows.push_back({{text_in(*row, "id")},
                        {text_in(*row, "type") + (flag_in(*row, "is_leaf") ? " (leaf)" : "") +
                         (flag_in(*row, "is_ephemeral") ? " (ephemeral)" : "")},
                        {text_in(*row, "state")},
                        {std::to_string(number_in(*row, "used")) + " of " + std::to_string(number_in(*row, "uses"))},
                        {when_cell(*row, "expires_unix_s")},
                        {topics_cell(*row) + control_words(*row)}});
    if (rows.empty()) return text_in(answer, "node") + " has no unexpired tokens\n";
    return table_text(inspect_terminal(1), {{"ID"}, {"TYPE"}, {"STATE"}, {"USED"}, {"ENDS"}, {"TOPICS"}},
                      std::move(rows));
}

// Lists the nodes that the token admitted, because `grapevine members` omits offline ephemeral nodes, which can return.
std::string withdrawn_text(const boost::json::object& answer) {
    std::string text = "token " + text_in(answer, "id") + " is withdrawn\n";
    const auto admitted = objects_in(answer, "admitted");
    if (!admitted.empty()) text += "the nodes that it has admitted stay; use 'grapevine remove' to remove them:\n";
    for (const boost::json::object* node : admitted)
        text += "  " + admission::utc_text(number_in(*node, "joined_unix_s")) + "  " + text_in(*node, "name") + '\n';
    if (const std::uint64_t used = number_in(answer, "used"); used > admitted.size())
        text += "  and " + std::to_string(used - admitted.size()) + " earlier ones, which audit.log names\n";
    return text;
}

int run_invites(const cli::Parsed& parsed) {
    if (!parsed.has("--withdraw")) return show_reply(parsed, ask_for_list(parsed, "invites"), invites_text);
    std::string id = parsed.text("--withdraw");
    if (id.starts_with(wire::kJoinTokenPrefix)) {
        const auto token = wire::parse_token(id);
        if (!token) return cli::fail_usage(token.error().message);
        id = token->invitation.value.key.hex();
    }
    return show_reply(parsed, ask_issuer(parsed, {{"op", "withdraw"}, {"id", cli::json_text(id)}}), withdrawn_text);
}

}  // namespace

Command invite_command() {
    return {
        .name = "invite",
        .summary = "print a token with which a node can join this closed mesh",
        .details =
            "Run it on the host of an issuer, such as the node of `grapevine init`, or on one that may manage. Only "
            "that issuer accepts the "
            "token, so it must be running when the token is used. The token is a secret, and is shown only now. "
            "Without --publish, --subscribe, "
            "--keep or --no-topics, "
            "the node may use all topics.",
        .codes = kIssuerCodes,
        .flags = joined_flags(
            {{"--type", cli::Arity::one, "NAME", "the type of the new node", "node"},
             {"--name", cli::Arity::one, "NAME", "its host name (default: the name of its machine)"},
             {"--hub", cli::Arity::none, "", "it becomes a second hub: issuer, relay and keeper; needs --authority"},
             {"--authority", cli::Arity::one, "FILE",
              "the mesh's authority, which the node holds in memory until the token is used"},
             {"--uses", cli::Arity::one, "N", "how many nodes it admits", "1"},
             {"--for", cli::Arity::one, "TIME", "how long it can be used: 10m, 12h, 30d", "1h"},
             {"--leaf", cli::Arity::none, "", "it admits only leaves, which do not gossip"},
             {"--ephemeral", cli::Arity::none, "", "its nodes are forgotten when they leave"}},
            grant_flags()),
        .run = run_invite};
}

Command invites_command() {
    return {.name = "invites",
            .summary = "list the tokens of this issuer, or withdraw one",
            .codes = kIssuerCodes,
            .flags = joined_flags(
                {{"--withdraw", cli::Arity::one, "ID|TOKEN", "withdraw this token, so that it admits no more nodes"},
                 kJsonFlag},
                query_flags()),
            .run = run_invites};
}

}  // namespace grapevine::apps
