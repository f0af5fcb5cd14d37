// `grapevine peer` and `peers`: the other closed meshes that this one knows.

#include "api/toolkit/json.hpp"
#include "cli/command.hpp"
#include "cli/members/member_text.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/terminal.hpp"

namespace grapevine::apps {
namespace {

void warn_without_gateway(const boost::json::object& answer) {
    if (flag_in(answer, "has_gateway")) return;
    cli::complain(
        "mesh " + text_in(answer, "mesh") +
        " has no node of type gateway, so its card has no address; add one (grapevine invite --type gateway), "
        "and then give the other mesh the new card");
}

std::string visitors_cell(const boost::json::object& row) {
    std::vector<std::string> types = texts_in(row, "visit");
    if (std::ranges::count(types, "*") + std::ranges::count(types, "gateway") == 0) types.emplace_back("gateway");
    return joined(types) + (control_words(row).empty() ? "" : "; its administrators" + control_words(row).substr(1));
}

std::string peers_text(const boost::json::object& answer) {
    warn_without_gateway(answer);
    std::vector<std::vector<Cell>> rows;
    for (const boost::json::object* row : objects_in(answer, "peers"))
        rows.push_back({{text_in(*row, "mesh")},
                        {text_in(*row, "authority").substr(0, 10)},
                        {visitors_cell(*row)},
                        {topics_cell(*row)}});
    const std::string table =
        rows.empty()
            ? "mesh " + text_in(answer, "mesh") + " has no peers\n"
            : table_text(inspect_terminal(1), {{"MESH"}, {"AUTHORITY"}, {"MAY VISIT"}, {"TOPICS"}}, std::move(rows));
    return table + "\nthe card of this mesh, for 'grapevine peer' in another:\n" + text_in(answer, "card") + '\n';
}

int run_peer(const cli::Parsed& parsed) {
    boost::json::object request{{"op", "peer"},
                                {parsed.has("--end") ? "end" : "card", cli::json_text(parsed.positionals[0])}};
    if (parsed.has("--visit")) request["visit"] = cli::json_texts(parsed.list("--visit"));
    add_topic_grants(parsed, request);
    add_control(parsed, request);
    return show_reply(parsed, ask_issuer(parsed, request), peers_text);
}

int run_peers(const cli::Parsed& parsed) {
    const auto card = [](const boost::json::object& answer) {
        warn_without_gateway(answer);
        return text_in(answer, "card") + '\n';
    };
    return show_reply(parsed, ask_for_list(parsed, "peers"), parsed.has("--card") ? +card : peers_text);
}

}  // namespace

Command peer_command() {
    return {.name = "peer",
            .arguments = {"CARD|MESH", 1, 1},
            .summary = "let members of another closed mesh visit this one",
            .details =
                "Run it on the host of an issuer in each of the two meshes, with the card that `grapevine peers "
                "--card` prints in the other. "
                "Each mesh needs a node of type gateway, and gateways may always visit. A visitor can send to members, "
                "and use the services "
                "that --allow gives it. The command replaces any earlier peering with that mesh.",
            .codes = kIssuerCodes,
            .flags = joined_flags(
                {{"--visit", cli::Arity::many, "TYPE", "its nodes of this type may visit; '*' for all"},
                 {"--subscribe", cli::Arity::many, "PATTERN", "topics that its visitors may read here (default: none)"},
                 {"--keep", cli::Arity::many, "PATTERN", "topics that they may keep (default: none)"},
                 {"--publish", cli::Arity::many, "PATTERN",
                  "topics that subscribers here take from that mesh (default: none)"},
                 {"--observe", cli::Arity::none, "", "its nodes that may observe at home may visit, and observe here"},
                 {"--end", cli::Arity::none, "", "end the peering with MESH"},
                 kJsonFlag},
                query_flags()),
            .run = run_peer};
}

Command peers_command() {
    return {
        .name = "peers",
        .summary = "list the meshes that this closed mesh has peered with, and print its own card",
        .codes = "0 listed, 1 failed, 2 usage, 4 no node runs here, 5 the mesh is open, 124 no answer",
        .flags = joined_flags({{"--card", cli::Arity::none, "", "print only the card, which is not secret"}, kJsonFlag},
                              query_flags()),
        .run = run_peers};
}

}  // namespace grapevine::apps
