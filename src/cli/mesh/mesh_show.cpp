// `grapevine mesh show`: a ticket, a record or an authority, and whether it is valid now.

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "api/toolkit/json.hpp"
#include "cli/command.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/mesh/signed_argument.hpp"
#include "host/files/admission_files.hpp"
#include "host/files/authority_file.hpp"
#include "services/admission/core/authority.hpp"
#include "services/admission/core/calendar.hpp"
#include "services/admission/core/examination.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

constexpr cli::Exit kDoesNotHold = cli::Exit::not_ready;
constexpr cli::Exit kForeign = cli::Exit::failed;

struct Against {
    std::optional<base::EndpointId> authority;
    std::optional<base::EndpointId> id;
};

base::Result<Against> against_of(const cli::Parsed& parsed) {
    Against against;
    if (parsed.has("--authority")) {
        const auto authority = parse_authority_id("--authority", parsed.text("--authority"));
        if (!authority) return tl::unexpected(authority.error());
        against.authority = *authority;
    }
    if (parsed.has("--id")) {
        const auto id = parse_node_id("--id", parsed.text("--id"));
        if (!id) return tl::unexpected(id.error());
        against.id = *id;
    }
    return against;
}

// Validates the ticket as a node would. Options that were not given default to the ticket's values.
Holding standing_of(const wire::SignedTicket& ticket, const Against& against, const cli::Parsed& parsed) {
    const std::string type = parsed.text("--type", ticket.value.types.empty() ? "any" : ticket.value.types.front());
    const std::string mesh = parsed.text("--mesh", ticket.value.mesh);
    const base::EndpointId authority = against.authority.value_or(ticket.authority);
    const admission::Rules rules{mesh, authority};
    return judge_ticket(ticket, rules, against.id.value_or(ticket.value.node), type);
}

// Checks a signer and mesh against the expected authority and --mesh.
Holding standing_of(const base::EndpointId& signer, const std::string& mesh, const Against& against,
                    const cli::Parsed& parsed) {
    if (against.authority && *against.authority != signer) {
        return {"foreign_authority",
                "is of authority " + signer.short_hex() + ", not " + against.authority->short_hex(), kForeign};
    }
    if (parsed.has("--mesh") && parsed.text("--mesh") != mesh)
        return {"other_mesh", "is for mesh '" + mesh + "'", kDoesNotHold};
    return {};
}

Holding standing_of(const SignedArgument& shown, const Against& against, const cli::Parsed& parsed) {
    if (const auto* ticket = std::get_if<wire::SignedTicket>(&shown)) return standing_of(*ticket, against, parsed);
    if (const auto* record = std::get_if<wire::SignedRecord>(&shown))
        return admission::has_expired(record->value.expires_unix_s, wall_now())
                   ? Holding{"expired", "it has expired", kDoesNotHold}
                   : standing_of(record->authority, record->value.mesh, against, parsed);
    const auto& authority = std::get<host::Authority>(shown);
    return standing_of(authority.key.id(), authority.mesh, against, parsed);
}

object json_of(const wire::SignedTicket& ticket) {
    object out{{"kind", "ticket"},
               {"mesh", ticket.value.mesh},
               {"id", ticket.value.node.hex()},
               {"use", wire::name(ticket.value.use)},
               {"types", cli::json_texts(ticket.value.types)}};
    for (const wire::TopicGrant& grant : ticket.value.topics) {
        boost::json::value& patterns = out[wire::name(grant.right)];
        (patterns.is_array() ? patterns.get_array() : patterns.emplace_array()).emplace_back(grant.pattern);
    }
    out["signed"] = admission::utc_text(ticket.value.signed_unix_ms / 1000);
    out["expires"] = admission::utc_text(ticket.value.expires_unix_s);
    out["authority"] = ticket.authority.hex();
    return out;
}

std::vector<admission::TextRow> rows_of(const wire::SignedRecord& record) {
    std::vector<admission::TextRow> rows{{"mesh", record.value.mesh}};
    if (const auto* removal = std::get_if<wire::Removal>(&record.value.content)) {
        rows.push_back({"node", removal->node.hex()});
        rows.push_back({"revokes", "its tickets up to " + admission::utc_text(removal->admitted_until_unix_ms / 1000)});
    }
    rows.push_back({"expires", admission::utc_text(record.value.expires_unix_s)});
    rows.push_back({"authority", record.authority.hex()});
    return rows;
}

object json_of(const wire::SignedRecord& record) {
    object out{{"kind", "record"}};
    for (const admission::TextRow& row : rows_of(record))
        out[row.label] = row.value;
    return out;
}

object json_of(const host::Authority& authority) {
    return {{"kind", "authority"}, {"mesh", authority.mesh}, {"authority", authority.key.id().hex()}};
}

std::string as_json(const SignedArgument& shown, const Holding& standing) {
    object out = std::visit([](const auto& value) { return json_of(value); }, shown);
    out["holds"] = standing.cause.empty();
    if (!standing.cause.empty()) {
        out["why"] = standing.cause;
        out["text"] = cli::json_text(standing.text);
    }
    return cli::json_line(out);
}

std::vector<admission::TextRow> rows_of(const SignedArgument& shown) {
    if (const auto* ticket = std::get_if<wire::SignedTicket>(&shown)) return admission::describe(*ticket, wall_now());
    if (const auto* record = std::get_if<wire::SignedRecord>(&shown)) return rows_of(*record);
    const auto& authority = std::get<host::Authority>(shown);
    return {{"mesh", authority.mesh}, {"authority", authority.key.id().hex()}};
}

std::string as_lines(const SignedArgument& shown, const Holding& standing) {
    std::vector<admission::TextRow> rows = rows_of(shown);
    if (!std::holds_alternative<host::Authority>(shown) || !standing.cause.empty())
        rows.push_back({"holds", standing.cause.empty() ? "yes" : "no: " + standing.text});
    std::size_t width = 0;
    for (const admission::TextRow& row : rows)
        width = std::max(width, row.label.size() + 2);
    std::string out;
    for (admission::TextRow& row : rows) {
        row.label.resize(width, ' ');
        out += row.label + row.value + "\n";
    }
    return out;
}

int run_mesh_show(const cli::Parsed& parsed) {
    const auto shown = read_signed_argument(parsed.positionals[0]);
    if (!shown) return cli::fail_with(shown.error());
    const auto against = against_of(parsed);
    if (!against) return cli::fail_with(against.error());
    const Holding standing = standing_of(*shown, *against, parsed);
    const int printed = print(parsed.has("--json") ? as_json(*shown, standing) : as_lines(*shown, standing));
    return printed != 0 ? printed : cli::exit_code(standing.exit);
}

}  // namespace

Command mesh_show_command() {
    return {.name = "mesh show",
            .arguments = {"FILE|TICKET|-", 1, 1},
            .summary = "show a ticket, record or authority, and whether it is valid now",
            .details =
                "Checks it as a node would, by this machine's clock; options that are not given are taken from the "
                "ticket. For an authority it shows only the public id, never the secret. Works offline, so it does not "
                "know whether a ticket was revoked.",
            .codes =
                "0 valid, 1 of another authority, 2 cut off, altered or something else, 3 not valid now, 4 no such "
                "file, 5 denied: an authority file must have mode 0600",
            .flags = {{"--authority", cli::Arity::one, "ID", "the authority that must have signed it: id or file"},
                      {"--id", cli::Arity::one, "ID", "the node that must be admitted"},
                      {"--mesh", cli::Arity::one, "NAME", "the mesh that it must be for"},
                      {"--type", cli::Arity::one, "NAME", "the type that it must admit"},
                      kJsonFlag},
            .run = run_mesh_show};
}

}  // namespace grapevine::apps
