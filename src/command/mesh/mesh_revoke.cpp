// `grapevine mesh revoke`: the next version of a closed mesh's list of revocations.

#include <chrono>
#include <filesystem>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "admission/authority.hpp"
#include "admission/calendar.hpp"
#include "base/encoding.hpp"
#include "cli/json.hpp"
#include "command/command.hpp"
#include "command/mesh/mesh_node.hpp"
#include "command/mesh/mesh_options.hpp"
#include "command/shared/query.hpp"
#include "io/files/admission_files.hpp"
#include "io/files/authority_file.hpp"
#include "io/files/files.hpp"
#include "wire/revoked_nodes.hpp"

namespace grapevine::apps {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kTicketsMax = 64;  // Arguments of one `revoke`.

// What is to be in the next list. A node that is revoked by a ticket may hold others.
struct Added {
    std::vector<wire::RevokedTicket> entries;
    std::vector<base::EndpointId> by_ticket;
};

// A serial alone does not say when its ticket expires, and so when the list may forget it.
base::Result<wire::RevokedTicket> revoked_serial(const cli::Parsed& parsed, const std::string& text) {
    wire::AdmissionTicket ticket;
    ticket.expires_unix_s = wire::kExpiryMax;
    const auto serial = cli::parse_number("SERIAL", text, 0, UINT64_MAX);
    if (!serial) return tl::unexpected(serial.error());
    ticket.serial = *serial;
    if (parsed.has("--until")) {
        const auto until = admission::parse_utc(parsed.text("--until"));
        if (!until) return base::invalid("--until: " + until.error().message);
        ticket.expires_unix_s = *until;
    }
    return admission::revocation_of(ticket);
}

base::Error foreign(const std::string& what, const base::EndpointId& of, const base::EndpointId& wanted) {
    return {base::ErrorCode::failed,
            what + ": is of authority " + of.short_hex() + ", not " + wanted.short_hex() + " of this file"};
}

bool is_serial(const std::string& word) {
    return !word.empty() && word.size() < 64 && word.find_first_not_of("0123456789") == std::string::npos;
}

// A serial, a ticket, or a ticket's file.
base::Status add_word(const cli::Parsed& parsed, const std::string& word, const io::Authority& authority,
                      Added& added) {
    if (is_serial(word)) {
        const auto entry = revoked_serial(parsed, word);
        if (!entry) return tl::unexpected(entry.error());
        added.entries.push_back(*entry);
        return {};
    }
    std::error_code error;
    const bool is_file = fs::exists(word, error);
    if (!is_file && base::EndpointId::parse(word))
        return base::invalid("'" + word + "' is a node's id: --id revokes a node");
    const auto ticket =
        !is_file && word.starts_with("admit") ? wire::parse_admission_text(word) : io::read_ticket_file(word);
    if (!ticket) return tl::unexpected(ticket.error());
    const std::string what = "ticket " + std::to_string(ticket->value.serial);
    if (ticket->authority != authority.key.id())
        return tl::unexpected(foreign(what, ticket->authority, authority.key.id()));
    if (ticket->value.mesh != authority.mesh)
        return base::fail(what + ": is for mesh '" + ticket->value.mesh + "', not '" + authority.mesh + "'");
    added.entries.push_back(admission::revocation_of(ticket->value));
    added.by_ticket.push_back(ticket->value.node);
    return {};
}

// An id, an endpoint ticket, or a name that the node of --to knows.
base::Result<base::EndpointId> revoked_id(const cli::Parsed& parsed, const std::string& word) {
    auto id = parse_node_id("--id", word);
    if (id || word.starts_with("endpoint")) return id;
    if (!parsed.has("--to"))
        return base::invalid(id.error().message + "; with --to, it may be a name that this node knows");
    return id_known_to(parsed.text("--to"), word);
}

base::Result<Added> added_of(const cli::Parsed& parsed, const io::Authority& authority, base::WallTime wall) {
    Added added;
    for (const std::string& word : parsed.positionals)
        if (const auto done = add_word(parsed, word, authority, added); !done) return tl::unexpected(done.error());
    for (const std::string& word : parsed.list("--id")) {
        const auto id = revoked_id(parsed, word);
        if (!id) return tl::unexpected(id.error());
        added.entries.push_back(admission::revocation_of(*id, wall));
    }
    if (added.entries.empty()) return base::invalid("--id: is required: the node to revoke; or a ticket");
    return added;
}

base::Result<std::optional<wire::SignedRevocations>> previous_of(const fs::path& path, const io::Authority& authority) {
    auto list = io::read_revocations_file(path);
    if (!list) {
        return list.error().code == base::ErrorCode::not_found
                   ? base::Result<std::optional<wire::SignedRevocations>>(std::nullopt)
                   : tl::unexpected(list.error());
    }
    if (list->authority != authority.key.id()) {
        return tl::unexpected(
            foreign("revocations file '" + base::printable(path.string()) + "'", list->authority, authority.key.id()));
    }
    return std::optional(std::move(*list));
}

void warn_of_other_tickets(const Added& added, const wire::RevocationList& list) {
    for (const base::EndpointId& node : added.by_ticket) {
        if (!wire::signed_until(list, node)) {
            cli::complain("node " + node.short_hex() +
                          " may hold other tickets; to put it out whatever it holds, add --id " + node.hex());
        }
    }
}

base::Result<wire::SignedRevocations> next_list(const cli::Parsed& parsed, base::WallTime wall) {
    if (!parsed.has("--list"))
        return base::invalid("--list: is required: the mesh's list of revocations, made if it does not exist");
    const auto authority = authority_of(parsed);
    if (!authority) return tl::unexpected(authority.error());
    const auto previous = previous_of(parsed.text("--list"), *authority);
    const auto added = added_of(parsed, *authority, wall);
    if (!previous || !added) return tl::unexpected(previous ? added.error() : previous.error());
    auto list = admission::next_revocations(authority->key, authority->mesh, *previous, added->entries, wall);
    if (list) warn_of_other_tickets(*added, list->value);
    return list;
}

base::Status keep(const std::string& path, const wire::SignedRevocations& list) {
    if (auto made = io::make_folder_of("revocations file", path); !made) return made;
    return io::write_revocations_file(path, list);
}

// A node that knows a newer list has not taken this one: the file of --list is not the latest.
base::Status tell(const std::string& to, const wire::SignedRevocations& list) {
    const auto told = tell_mesh_node(to, {{"op", "revoke"}, {"list", wire::revocations_text(list)}});
    if (!told) return tl::unexpected(told.error());
    const wire::SignedRevocations* known = told->list_of(list.authority);
    if (known == nullptr || known->value.list_version != list.value.list_version) {
        return base::fail("--to: the node has version " +
                          (known == nullptr ? "0" : std::to_string(known->value.list_version)) +
                          " of the list, and did not take this one: --list must be the mesh's latest");
    }
    return {};
}

// A node is revoked with all tickets that were signed until now, in whole seconds. Whoever admits it anew when this
// command is over must get a ticket that holds.
void wait_for_next_second(base::WallTime wall) {
    const std::uint64_t passed = wall_now().unix_ms - wall.unix_ms / 1000 * 1000;
    if (passed < 1000) {
        // style: allow sleep, because a later wall clock is what is waited for, and nothing else runs here.
        std::this_thread::sleep_for(std::chrono::milliseconds(1000 - passed));
    }
}

int run_revoke(const cli::Parsed& parsed) {
    if (parsed.has("--until") && std::none_of(parsed.positionals.begin(), parsed.positionals.end(), is_serial))
        return cli::fail_usage("--until: says when the ticket of a SERIAL expires; a revoked node stays revoked");
    const base::WallTime wall = wall_now();
    const auto list = next_list(parsed, wall);
    if (!list) return cli::fail_with(list.error());
    if (const auto kept = keep(parsed.text("--list"), *list); !kept) return cli::fail_with(kept.error());
    if (parsed.has("--to")) {
        if (const auto told = tell(parsed.text("--to"), *list); !told) return fail_query(told.error());
    }
    const std::size_t revoked = list->value.revoked.size();
    const int printed =
        parsed.has("--json")
            ? print(cli::json_line({{"list", wire::revocations_text(*list)},
                                    {"mesh", list->value.mesh},
                                    {"version", std::to_string(list->value.list_version)},
                                    {"revoked", revoked}}))
            : print("version " + std::to_string(list->value.list_version) + ", " + std::to_string(revoked) + " of " +
                    std::to_string(wire::kRevokedMax) + " revoked\n");
    if (parsed.has("--id")) wait_for_next_second(wall);
    return printed;
}

}  // namespace

Command mesh_revoke_command() {
    return {
        .name = "mesh revoke",
        .arguments = {"[SERIAL|TICKET...]", 0, kTicketsMax},
        .summary = "put a node out of a closed mesh, or revoke a ticket",
        .details =
            "Signs the next version of the list in --list, which it replaces; a first one is made. --id revokes a node "
            "with every ticket that it has got until now: it is out until it is admitted anew. A SERIAL, or a TICKET "
            "by its text or file, revokes this ticket alone; the node stays if it holds another one. The list has room "
            "for 256 nodes and tickets; tickets leave it a day after they have expired. --to gives it to the mesh "
            "through a node that runs here; elsewhere, grapevine mesh give does.",
        .codes =
            "0 signed, 1 of another authority or mesh, or the list is full, 2 usage or altered file, 4 no such file or "
            "node, 5 denied, 124 no answer",
        .flags = {kAuthorityFlag,
                  {"--list", cli::Arity::one, "FILE", "the mesh's list; required"},
                  {"--id", cli::Arity::many, "ID", "the node: its id or endpoint ticket; with --to, also its name"},
                  {"--mesh", cli::Arity::one, "NAME", "another mesh than that of the authority file"},
                  {"--until", cli::Arity::one, "DATE",
                   "when the ticket of a SERIAL expires (default: it stays in the list)"},
                  {"--to", cli::Arity::one, "NODE", "give the list to this running node, which tells the whole mesh"},
                  kJsonFlag},
        .run = run_revoke};
}

}  // namespace grapevine::apps
