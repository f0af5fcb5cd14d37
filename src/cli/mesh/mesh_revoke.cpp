// `grapevine mesh revoke`: signs a removal with the authority's key, away from any node.

#include "api/toolkit/json.hpp"
#include "base/encoding.hpp"
#include "cli/command.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/mesh/signed_argument.hpp"
#include "services/admission/core/authority.hpp"

namespace grapevine::apps {
namespace {

base::Result<wire::SignedRecord> sign_revocation(const cli::Parsed& parsed) {
    if (parsed.has("--id") != parsed.positionals.empty()) return base::invalid("--id, TICKET: one of them is required");
    const auto authority = authority_of(parsed);
    if (!authority) return tl::unexpected(authority.error());
    if (parsed.has("--id")) {
        const auto id = parse_node_id("--id", parsed.text("--id"));
        if (!id) return tl::unexpected(id.error());
        const std::uint64_t expires = admission::removal_expiry(nullptr, wall_now());
        return wire::sign_record(authority->key,
                                 {authority->mesh, expires, {}, wire::Removal{*id, wall_now().unix_ms}});
    }
    const auto given = read_signed_argument(parsed.positionals[0]);
    if (!given) return tl::unexpected(given.error());
    const auto* ticket = std::get_if<wire::SignedTicket>(&*given);
    if (ticket == nullptr)
        return base::invalid("TICKET: '" + base::printable(parsed.positionals[0]) + "' is no ticket");
    if (ticket->authority != authority->key.id())
        return base::fail("ticket is of authority " + ticket->authority.short_hex() + ", not " +
                          authority->key.id().short_hex());
    const wire::AdmissionTicket& value = ticket->value;
    cli::complain("later tickets of that node stay valid; to remove the node, use --id " + value.node.hex());
    return wire::sign_record(authority->key, {value.mesh,
                                              admission::removal_expiry(&value, wall_now()),
                                              {},
                                              wire::Removal{value.node, value.admitted_unix_ms(), true}});
}

int run_revoke(const cli::Parsed& parsed) {
    const auto record = sign_revocation(parsed);
    if (!record) return cli::fail_with(record.error());
    const std::string text = wire::record_text(*record);
    return print(parsed.has("--json") ? cli::json_line({{"record", text}, {"mesh", record->value.mesh}}) : text + '\n');
}

}  // namespace

Command mesh_revoke_command() {
    return {.name = "mesh revoke",
            .arguments = {"[TICKET]", 0, 1},
            .summary = "sign the removal of a node, or revoke its older tickets, offline",
            .details =
                "Prints a signed record. It takes effect when 'grapevine mesh give' hands it to any member. With "
                "--id it revokes all tickets that the node has now. With TICKET, a text or a file, it revokes "
                "that ticket and the node's earlier ones. On a member's host, 'grapevine remove --authority' "
                "signs and hands over a removal in one step. Only that command can also revoke an issuer.",
            .codes = "0 signed, 1 the ticket is of another authority, 2 usage, 4 no such file, 5 its mode is not 0600",
            .flags = {kAuthorityFlag,
                      {"--id", cli::Arity::one, "ID", "the node: its id, or the endpoint ticket of its ready line"},
                      {"--mesh", cli::Arity::one, "NAME", "the mesh (default: the one in the authority file)"},
                      kJsonFlag},
            .run = run_revoke};
}

}  // namespace grapevine::apps
