// `grapevine set`: changes a member's host name, type or grants.

#include "api/toolkit/json.hpp"
#include "cli/command.hpp"
#include "cli/members/member_text.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/shared/json_rows.hpp"

namespace grapevine::apps {
namespace {

int run_set(const cli::Parsed& parsed) {
    boost::json::object request{
        {"op", "set"}, {"name", cli::json_text(parsed.positionals[0])}, {"no_topics", parsed.has("--no-topics")}};
    if (parsed.has("--name")) request["host"] = cli::json_text(parsed.text("--name"));
    if (parsed.has("--type")) request["type"] = cli::json_text(parsed.text("--type"));
    add_topic_grants(parsed, request);
    add_control(parsed, request);
    if (parsed.has("--no-control") && (parsed.has("--observe") || parsed.has("--manage")))
        return cli::fail_usage("--no-control: cannot be combined with --observe or --manage");
    return show_reply(parsed, ask_issuer(parsed, request), [](const boost::json::object& member) {
        warn_if_alone(member);
        if (text_in(member, "former_host") != text_in(member, "host") && !text_in(member, "former_host").empty())
            cli::complain("it was called " + text_in(member, "former_host") +
                          "; forwards and URLs with that name no longer lead to it");
        if (flag_in(member, "is_new_type"))
            cli::complain("no member has had the type " + text_in(member, "type") + " before");
        return text_or_dash(member, "host") + " (" + text_in(member, "id").substr(0, 10) + ") has type " +
               text_in(member, "type") + "; topics: " + topics_cell(member) + control_words(member) + '\n';
    });
}

}  // namespace

Command set_command() {
    return {.name = "set",
            .arguments = {"NAME", 1, 1},
            .summary = "change a member's name, type or grants",
            .details =
                "Run it on the host of an issuer, or on one that may manage. The change takes effect within seconds, "
                "and at members that are away "
                "when "
                "they are back. If it takes a right away or changes the type, the member's open connections are reset. "
                "Options "
                "for topics replace all of its topics.",
            .codes = kIssuerCodes,
            .flags = joined_flags({{"--name", cli::Arity::one, "NAME", "its new host name"},
                                   {"--type", cli::Arity::one, "NAME", "its new type"},
                                   {"--no-control", cli::Arity::none, "", "it may neither observe nor manage"}},
                                  grant_flags()),
            .run = run_set};
}

}  // namespace grapevine::apps
