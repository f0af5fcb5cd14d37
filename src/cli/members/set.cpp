// `grapevine set`: changes a member's host name, type or topics.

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
    return show_reply(parsed, ask_issuer(parsed, request), [](const boost::json::object& member) {
        warn_if_alone(member);
        if (text_in(member, "former_host") != text_in(member, "host") && !text_in(member, "former_host").empty())
            cli::complain("it was called " + text_in(member, "former_host") +
                          "; forwards and URLs with that name no longer lead to it");
        if (flag_in(member, "is_new_type"))
            cli::complain("no member has had the type " + text_in(member, "type") + " before");
        return text_or_dash(member, "host") + " (" + text_in(member, "id").substr(0, 10) + ") has type " +
               text_in(member, "type") + "; topics: " + topics_cell(member) + '\n';
    });
}

}  // namespace

Command set_command() {
    return {.name = "set",
            .arguments = {"NAME", 1, 1},
            .summary = "change a member's name, type or topics",
            .details =
                "Run it on the host of an issuer. The change takes effect within seconds, and at members that are away "
                "when "
                "they are back. If it takes a right away or changes the type, the member's open connections are reset. "
                "Options "
                "for topics replace all of its topics.",
            .codes = kIssuerCodes,
            .flags = joined_flags({{"--name", cli::Arity::one, "NAME", "its new host name"},
                                   {"--type", cli::Arity::one, "NAME", "its new type"}},
                                  grant_flags()),
            .run = run_set};
}

}  // namespace grapevine::apps
