// `grapevine mesh create` and `admit`: create a closed mesh's authority, and sign tickets with it offline.

#include <filesystem>
#include <string>
#include <utility>

#include "api/cpp/node_main_settings.hpp"
#include "api/toolkit/json.hpp"
#include "base/encoding.hpp"
#include "cli/command.hpp"
#include "cli/mesh/mesh_node.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/shared/query.hpp"
#include "host/control/node_registry.hpp"
#include "host/files/admission_files.hpp"
#include "host/files/authority_file.hpp"
#include "platform/files/files.hpp"
#include "services/admission/core/authority.hpp"
#include "services/admission/core/calendar.hpp"

namespace grapevine::apps {
namespace {

namespace fs = std::filesystem;
using boost::json::object;

int run_create(const cli::Parsed& parsed) {
    const std::string& mesh = parsed.positionals[0];
    if (!services::is_name(mesh)) {
        return cli::fail_usage("NAME: '" + base::printable(mesh) +
                               "' is not a name: at most 63 of a-z, 0-9 and '-', not beginning with '-'");
    }
    const fs::path file = fs::path(parsed.text("--out", ".")) / io::portable_name(mesh + ".authority");
    const host::Authority authority{mesh, base::SecretKey::generate()};
    if (const auto made = io::make_folder_of("authority file", file); !made) return cli::fail_with(made.error());
    if (const auto made = host::create_authority_file(file, authority); !made) return cli::fail_with(made.error());
    const std::string id = authority.key.id().hex();
    object line{{"authority", id}, {"mesh", mesh}, {"file", cli::json_text(file.string())}};
    return print(parsed.has("--json") ? cli::json_line(line) : id + "\n");
}

base::Result<wire::AdmissionUse> parse_use(const std::string& text) {
    if (text == "member") return wire::AdmissionUse::member;
    if (text == "visitor") return wire::AdmissionUse::visitor;
    return base::invalid("--use: '" + base::printable(text) + "' is not member or visitor");
}

// Returns the id given by --id, or else that of the running node named by --to.
base::Result<base::EndpointId> node_of(const cli::Parsed& parsed) {
    if (parsed.has("--id")) return parse_node_id("--id", parsed.text("--id"));
    if (!parsed.has("--to"))
        return base::invalid("--id: is required: the node that is admitted (or --to, if it runs here)");
    const auto node = running_node(mesh_selector(parsed.text("--to")));
    return node ? base::EndpointId::parse(node->id) : base::Result<base::EndpointId>(tl::unexpected(node.error()));
}

base::Result<wire::SignedTicket> ticket_of(const cli::Parsed& parsed) {
    const base::WallTime wall = wall_now();
    wire::AdmissionTicket ticket;
    const auto id = node_of(parsed);
    const auto use = parse_use(parsed.text("--use", "member"));
    const auto expires = expiry_of(parsed, wall);
    if (!id || !use || !expires) return tl::unexpected(!id ? id.error() : !use ? use.error() : expires.error());
    const auto authority = authority_of(parsed);
    if (!authority) return tl::unexpected(authority.error());
    ticket.mesh = authority->mesh;
    ticket.node = *id;
    ticket.use = *use;
    ticket.types = split_commas(parsed.text("--types"));
    ticket.expires_unix_s = *expires;
    ticket.topics = topic_grants_of(parsed);
    ticket.control = control_of(parsed).value_or(wire::Control::none);
    return admission::make_ticket(authority->key, std::move(ticket), wall);
}

int run_admit(const cli::Parsed& parsed) {
    const auto ticket = ticket_of(parsed);
    if (!ticket) return cli::fail_with(ticket.error());
    const std::string text = wire::admission_text(*ticket);
    if (parsed.has("--out")) {
        if (const auto made = io::make_folder_of("ticket file", parsed.text("--out")); !made)
            return cli::fail_with(made.error());
        if (const auto written = host::write_ticket_file(parsed.text("--out"), *ticket); !written)
            return cli::fail_with(written.error());
    }
    if (parsed.has("--to")) {
        const auto node = ask_mesh_node(parsed.text("--to"));
        if (!node) return fail_query(node.error());
        if (!node->trust.authority && !parsed.has("--close") && ticket->value.mesh == node->mesh)
            return cli::fail_usage(node->name + ": its mesh is open; add --close to close it under this authority");
        object request{{"op", "admit"}, {"ticket", text}};
        if (parsed.has("--close")) request["authority"] = ticket->authority.hex();
        if (const auto told = tell_mesh_node(parsed.text("--to"), request); !told) return fail_query(told.error());
    }
    if (parsed.has("--json")) {
        return print(cli::json_line({{"ticket", text},
                                     {"mesh", ticket->value.mesh},
                                     {"id", ticket->value.node.hex()},
                                     {"expires", admission::utc_text(ticket->value.expires_unix_s)}}));
    }
    return parsed.has("--out") || parsed.has("--to") ? print("ticket for " + ticket->value.mesh + ", until " +
                                                             admission::utc_text(ticket->value.expires_unix_s) + "\n")
                                                     : print(text + "\n");
}

}  // namespace

Command mesh_create_command() {
    return {
        .name = "mesh create",
        .arguments = {"NAME", 1, 1},
        .summary = "make the authority of a closed mesh, and print its public id",
        .details =
            "Writes NAME.authority, mode 0600: the secret that admits nodes to the mesh. Keep it away from every node, "
            "and keep a copy: without it nobody new is ever admitted. An existing file is never overwritten. Nodes get "
            "the printed id as MESH_AUTHORITY.",
        .codes = "0 made, 1 failed or exists, 2 usage, 5 denied",
        .flags = {{"--out", cli::Arity::one, "DIR", "where to put the file (default: here)"}, kJsonFlag},
        .run = run_create};
}

Command mesh_admit_command() {
    return {
        .name = "mesh admit",
        .summary = "sign a ticket that admits a node to a closed mesh",
        .details =
            "The ticket is a line of text that is good for this one node only, so it may be mailed. The node gets it "
            "as MESH_TICKET. A visitor may ask for names and deliver, and never sees the directory. Works offline, "
            "except with --to.",
        .codes =
            "0 signed, 1 failed, 2 usage or no authority file, 4 no such file or node, 5 its mode is not 0600, 124 no "
            "answer",
        .flags = {kAuthorityFlag,
                  {"--id", cli::Arity::one, "ID",
                   "the node: its id, or the endpoint ticket of its ready line; required"},
                  {"--mesh", cli::Arity::one, "NAME", "the mesh (default: the one in the authority file)"},
                  {"--use", cli::Arity::one, "member|visitor", "the node's role", "member"},
                  {"--types", cli::Arity::one, "LIST", "types a member may have, TYPE,...; at most 8 (default: any)"},
                  {"--publish", cli::Arity::many, "PATTERN", "topics that it may publish: 'acme/**' (default: none)"},
                  {"--subscribe", cli::Arity::many, "PATTERN", "topics that it may subscribe to (default: none)"},
                  {"--keep", cli::Arity::many, "PATTERN", "topics that it may keep for others (default: none)"},
                  {"--observe", cli::Arity::none, "", "it may read the status, logs and telemetry of all nodes"},
                  {"--manage", cli::Arity::none, "", "it may also change them, and invite and remove members"},
                  {"--for", cli::Arity::one, "TIME", "how long it is valid: 90m, 12h, 30d, 52w; at most two years"},
                  {"--until", cli::Arity::one, "DATE", "or until when: 2027-01-15, or 2027-01-15T08:00:00Z (UTC)"},
                  {"--out", cli::Arity::one, "FILE", "write the ticket here, not to stdout"},
                  {"--to", cli::Arity::one, "NODE",
                   "give it to this running node, which uses and keeps it; replaces --id"},
                  {"--close", cli::Arity::none, "", "with --to: close the node's mesh under this authority"},
                  kJsonFlag},
        .run = run_admit};
}

}  // namespace grapevine::apps
