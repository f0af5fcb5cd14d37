// `grapevine mesh give`, `trust` and `distrust`: change a running node's admission state, without the authority's
// secret.

#include <string>
#include <variant>

#include "api/toolkit/json.hpp"
#include "base/encoding.hpp"
#include "cli/command.hpp"
#include "cli/mesh/mesh_node.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/mesh/signed_argument.hpp"
#include "cli/shared/query.hpp"
#include "services/admission/core/calendar.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

constexpr std::size_t kGivenMax = 64;
constexpr cli::Flag kToFlag{"--to", cli::Arity::one, "NODE", "the running node (default: the only one)"};
constexpr const char* kTrustCodes =
    "0 done, 1 failed, or a third authority, 2 usage, or the mesh is open, 4 no such node or file, 5 denied, 124 no "
    "answer";

int refuse(const std::string& message, cli::Exit exit) {
    cli::complain(message);
    return cli::exit_code(exit);
}

// Checks the ticket with the node's rules first, so that each failure gets its own exit code.
Holding judge_for(const wire::SignedTicket& ticket, const MeshNode& node, bool close) {
    const bool own = ticket.value.mesh == node.mesh;
    if (!own) return judge_ticket(ticket, {ticket.value.mesh, ticket.authority}, node.id, node.type);
    if (ticket.value.use == wire::AdmissionUse::visitor) {
        return {"wrong_use", "ticket is a visitor's, and the node is in mesh '" + node.mesh + "' itself",
                cli::Exit::not_ready};
    }
    const bool counts = close || ticket.authority == node.trust.second;
    const base::EndpointId authority = counts ? ticket.authority : node.trust.authority.value_or(ticket.authority);
    return judge_ticket(ticket, {node.mesh, authority}, node.id, node.type);
}

int give(const wire::SignedTicket& ticket, const MeshNode& node, const cli::Parsed& parsed) {
    const bool close = parsed.has("--close");
    if (!node.trust.authority && !close && ticket.value.mesh == node.mesh)
        return cli::fail_usage(node.name + ": its mesh is open; add --close to close it under this ticket's authority");
    const Holding holding = judge_for(ticket, node, close);
    if (!holding.cause.empty()) return refuse(node.name + ": " + holding.text, holding.exit);
    object request{{"op", "admit"}, {"ticket", wire::admission_text(ticket)}};
    if (close && ticket.value.mesh == node.mesh) request["authority"] = ticket.authority.hex();
    if (const auto told = tell_mesh_node(node.id.hex(), request); !told) return fail_query(told.error());
    const std::string until = admission::utc_text(ticket.value.expires_unix_s);
    return print(parsed.has("--json") ? cli::json_line({{"node", cli::json_text(node.name)},
                                                        {"kind", "ticket"},
                                                        {"mesh", ticket.value.mesh},
                                                        {"expires", until}})
                                      : node.name + ": ticket for " + ticket.value.mesh + ", until " + until + "\n");
}

int give(const wire::SignedRecord& record, const MeshNode& node, const cli::Parsed& parsed) {
    if (admission::has_expired(record.value.expires_unix_s, wall_now()))
        return refuse("record: expired " + admission::utc_text(record.value.expires_unix_s), cli::Exit::not_ready);
    const auto told = tell_mesh_node(node.id.hex(), {{"op", "record"}, {"record", wire::record_text(record)}});
    if (!told) return fail_query(told.error());
    return print(
        parsed.has("--json")
            ? cli::json_line({{"node", cli::json_text(node.name)}, {"kind", "record"}, {"mesh", record.value.mesh}})
            : node.name + ": has the record, and passes it on to its mesh\n");
}

int run_give(const cli::Parsed& parsed) {
    for (const std::string& word : parsed.positionals) {
        const auto given = read_signed_argument(word);
        if (!given) return cli::fail_with(given.error());
        if (std::holds_alternative<host::Authority>(*given)) {
            return cli::fail_usage("'" + base::printable(word) +
                                   "' is an authority's secret, which no node may have; give a ticket or a record");
        }
        const auto node = ask_mesh_node(parsed.text("--to"));
        if (!node) return fail_query(node.error());
        const auto* ticket = std::get_if<wire::SignedTicket>(&*given);
        const int done = ticket != nullptr ? give(*ticket, *node, parsed)
                                           : give(std::get<wire::SignedRecord>(*given), *node, parsed);
        if (done != 0) return done;
    }
    return 0;
}

int tell_trust(const cli::Parsed& parsed, object request) {
    const auto authority = parse_authority_id("AUTHORITY", parsed.positionals[0]);
    if (!authority) return cli::fail_with(authority.error());
    request["authority"] = authority->hex();
    const auto node = tell_mesh_node(parsed.text("--to"), request);
    if (!node) return fail_query(node.error());
    const std::string first = node->trust.authority ? node->trust.authority->hex() : "";
    const std::string second = node->trust.second ? node->trust.second->hex() : "";
    if (parsed.has("--json")) {
        object line{{"node", cli::json_text(node->name)}, {"authority", first}};
        if (!second.empty()) line["second_authority"] = second;
        return print(cli::json_line(line));
    }
    return print(node->name + ": trusts " + first + (second.empty() ? "" : " and " + second) + "\n");
}

}  // namespace

Command mesh_give_command() {
    return {
        .name = "mesh give",
        .arguments = {"TICKET|RECORD...", 1, kGivenMax},
        .summary = "give a running node a ticket or a record that was signed elsewhere",
        .details =
            "Takes texts and files, and stdin for '-'. The node uses a ticket at once, for its own mesh or for one to "
            "visit, and broadcasts a record to its mesh; both survive a restart. No authority's secret is needed. "
            "Anything invalid is refused, and the node stays as it was.",
        .codes =
            "0 given, 1 a ticket of another authority, 2 usage, cut off, altered or revoked, 3 expired, or for another "
            "node or type, 4 no such file or node, 5 denied, or a record of another authority, 124 no answer",
        .flags = {kToFlag,
                  {"--close", cli::Arity::none, "", "close the node's mesh under the ticket's authority"},
                  {"--json", cli::Arity::none, "", "one JSON object for each argument"}},
        .run = run_give};
}

Command mesh_trust_command() {
    return {.name = "mesh trust",
            .arguments = {"AUTHORITY", 1, 1},
            .summary = "make a running node accept the tickets of a second authority",
            .details =
                "The first step of changing a mesh's authority: every node trusts the new one beside the old one. Then "
                "every node is given a ticket of the new one, and then every node distrusts the old one. "
                "docs/reference/authority.md has the steps. AUTHORITY is a public id, or a file of grapevine mesh "
                "create.",
            .codes = kTrustCodes,
            .flags = {kToFlag, kJsonFlag},
            .run = [](const cli::Parsed& parsed) { return tell_trust(parsed, {{"op", "trust"}}); }};
}

Command mesh_distrust_command() {
    return {
        .name = "mesh distrust",
        .arguments = {"AUTHORITY", 1, 1},
        .summary = "make a running node stop accepting the tickets of an authority",
        .details =
            "The last step of changing a mesh's authority. Refused while the node's own ticket is of this "
            "authority, and, without --force, while other members use its tickets or a peering was made under it.",
        .codes = kTrustCodes,
        .flags = {kToFlag, kJsonFlag, {"--force", cli::Arity::none, "", "expel those members, and end those peerings"}},
        .run = [](const cli::Parsed& parsed) {
            return tell_trust(parsed, {{"op", "distrust"}, {"force", parsed.has("--force")}});
        }};
}

}  // namespace grapevine::apps
