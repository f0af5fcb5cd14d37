// `grapevine remove`: through an issuer, or with the authority's key, which can also revoke an issuer.

#include <boost/json/serialize.hpp>

#include "admission/calendar.hpp"
#include "admission/issuer.hpp"
#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "cli/json.hpp"
#include "command/command.hpp"
#include "command/members/member_text.hpp"
#include "command/mesh/mesh_options.hpp"
#include "command/shared/json_rows.hpp"
#include "command/shared/text.hpp"
#include "wire/revoked_nodes.hpp"

namespace grapevine::apps {
namespace {

struct KnownMember {
    std::string name;
    wire::AdmissionTicket ticket;
    std::uint64_t first_seen_unix_s = 0;
    bool is_removed = false;
};

// What the authority is about to sign, and whom that removes.
struct RemovalPlan {
    std::vector<wire::SignedRecord> records;
    std::vector<std::string> names;
};

std::vector<KnownMember> members_in(const boost::json::object& answer) {
    std::vector<KnownMember> members;
    for (const boost::json::object* row : objects_in(answer, "members"))
        if (auto ticket = wire::parse_admission_text(text_in(*row, "ticket")))
            members.push_back({text_in(*row, "name"), std::move(ticket->value), number_in(*row, "first_seen_unix_s"),
                               text_in(*row, "state") == "removed"});
    return members;
}

base::Result<KnownMember> member_named(Respondent& node, const std::string& name) {
    const auto reply = node.ask(boost::json::serialize(
        boost::json::object{{"op", "members"}, {"name", cli::json_text(name)}, {"signed", true}}));
    if (!reply) return tl::unexpected(reply.error());
    if (auto members = members_in(reply->value); !members.empty()) return std::move(members.front());
    KnownMember unknown{name, {}};  // Only a whole id gets here.
    unknown.ticket.node = base::EndpointId::parse(name).value_or(base::EndpointId{});
    unknown.ticket.expires_unix_s = wall_now().unix_ms / 1000 + wire::kIssuerPeriodMaxS;
    return unknown;
}

base::Result<std::uint64_t> since_of(const cli::Parsed& parsed) {
    const std::string text = parsed.text("--since");
    const std::uint64_t now_s = wall_now().unix_ms / 1000;
    if (text == "now") return now_s + 1;
    if (const auto date = admission::parse_utc(text)) return date;
    const auto ago =
        base::parse_duration("--since", text, {std::chrono::seconds(1), std::chrono::seconds(wire::kIssuerPeriodMaxS)});
    if (ago) return now_s - static_cast<std::uint64_t>(*ago / std::chrono::seconds(1));
    return base::invalid(
        "--since: is required for an issuer: when it was stolen, as 2027-01-15T08:00:00Z or as 3d for days ago; or "
        "'now' to keep all that it has admitted");
}

base::Result<RemovalPlan> plan_removal(const io::Authority& authority, const KnownMember& member) {
    const wire::AdmissionTicket& ticket = member.ticket;
    const base::WallTime wall = wall_now();
    const std::uint64_t renewed =
        ticket.issuance ? wall.unix_ms / 1000 + ticket.issuance->certificate.value.ticket_life_s : 0;
    const std::uint64_t lapses =
        admission::lapses_unix_s(ticket) - ticket.expires_unix_s + std::max(ticket.expires_unix_s, renewed);
    const wire::Removal removal{ticket.node, std::max(wall.unix_ms, wire::admitted_unix_ms(ticket))};
    auto record = wire::sign_record(
        authority.key, {authority.mesh, std::min(wire::kExpiryMax, lapses + 2 * wire::kClockSkewMaxS), {}, removal});
    if (!record) return tl::unexpected(record.error());
    return RemovalPlan{{std::move(*record)}, {member.name}};
}

// The issuer's records that the node had before the theft.
std::vector<wire::MeshRecord> trusted_records(const boost::json::object& known, const base::EndpointId& issuer,
                                              std::uint64_t since) {
    std::vector<wire::MeshRecord> trusted;
    for (const boost::json::object* row : objects_in(known, "records")) {
        const auto record =
            wire::read_record(base::base64_decode(text_in(*row, "record_base64")).value_or(base::Bytes()));
        if (record && record->value.mesh == text_in(known, "mesh") && wire::rests_on(*record, issuer) &&
            number_in(*row, "learned_unix_s") < since)
            trusted.push_back(record->value);
    }
    return trusted;
}

base::Result<RemovalPlan> plan_revocation(const cli::Parsed& parsed, Respondent& node, const io::Authority& authority,
                                          const KnownMember& issuer) {
    const auto since = since_of(parsed);
    const auto known = since ? node.ask(R"({"op":"members","signed":true})") : tl::unexpected(since.error());
    if (!known) return tl::unexpected(known.error());
    const std::string witness = text_in(known->value, "id");
    if (witness == issuer.ticket.node.hex())
        return base::invalid(issuer.name + ": cannot tell of its own theft; type this on another member's host");
    std::vector<base::EndpointId> kept;
    for (const std::string& name : parsed.list("--keep")) {
        const auto member = member_named(node, name);
        if (!member) return tl::unexpected(member.error());
        kept.push_back(member->ticket.node);
    }
    RemovalPlan plan{{}, {issuer.name}};
    for (const KnownMember& member : members_in(known->value)) {
        const base::EndpointId& id = member.ticket.node;
        if (member.first_seen_unix_s < *since) kept.push_back(id);
        if (id == issuer.ticket.node || std::ranges::count(kept, id) > 0) continue;
        if (id.hex() == witness)
            return base::invalid(
                "--since: " + member.name + " has known the mesh only since " +
                admission::utc_text(member.first_seen_unix_s) +
                "; type this on an older member's host, or name this one and all others that stay with --keep");
        if (!member.is_removed && wire::rests_on(member.ticket, issuer.ticket.node)) plan.names.push_back(member.name);
    }
    auto records = admission::revoke_issuer(authority.key, authority.mesh, issuer.ticket.node, std::move(kept),
                                            trusted_records(known->value, issuer.ticket.node, *since));
    if (!records) return tl::unexpected(records.error());
    plan.records = std::move(*records);
    return plan;
}

int remove_by_authority(const cli::Parsed& parsed) {
    const auto authority = authority_of(parsed);
    if (!authority) return cli::fail_with(authority.error());
    auto node = connect_any(parsed);
    const auto member = node ? member_named(*node, parsed.positionals[0]) : tl::unexpected(node.error());
    if (!member) return fail_query(member.error());
    const bool is_issuer = member->ticket.is_issuers_own() || parsed.has("--since");
    const auto plan =
        is_issuer ? plan_revocation(parsed, *node, *authority, *member) : plan_removal(*authority, *member);
    if (!plan) return fail_query(plan.error());
    const bool is_dry = parsed.has("--dry-run");
    for (const wire::SignedRecord& record : is_dry ? std::vector<wire::SignedRecord>() : plan->records) {
        const auto told = node->ask(boost::json::serialize(
            boost::json::object{{"op", "record"}, {"record_base64", base::base64_encode(record.envelope)}}));
        if (!told) return fail_query(told.error());
        if (record == plan->records.back()) warn_if_alone(told->value);
    }
    if (is_issuer && !is_dry) cli::complain("if that was the only issuer, make another with 'grapevine mesh delegate'");
    if (parsed.has("--json"))
        return print(cli::json_line({{"removed", cli::json_texts(plan->names)}, {"dry_run", is_dry}}));
    return print((is_dry ? "would remove " : "removed ") + joined(plan->names) + '\n');
}

int run_remove(const cli::Parsed& parsed) {
    if (parsed.has("--authority")) return remove_by_authority(parsed);
    for (const char* flag : {"--since", "--keep", "--dry-run"})
        if (parsed.has(flag)) return cli::fail_usage(std::string(flag) + ": needs --authority");
    const auto reply = ask_issuer(parsed, {{"op", "remove"}, {"name", cli::json_text(parsed.positionals[0])}});
    return show_reply(parsed, reply, [](const boost::json::object& answer) {
        warn_if_alone(answer);
        if (const std::string token = text_in(answer, "open_token_id"); !token.empty())
            cli::complain("its token can still admit others; if that was on its host: grapevine invites --withdraw " +
                          token);
        return "removed " + text_in(answer, "name") + '\n';
    });
}

}  // namespace

Command remove_command() {
    return {
        .name = "remove",
        .arguments = {"NAME", 1, 1},
        .summary = "remove a node from this closed mesh, also one that is away",
        .details =
            "Type it on the host of an issuer, or with --authority on that of any member. Every connected member drops "
            "the node within "
            "seconds, and the others when they are back. It needs a new token to return. An issuer can only be removed "
            "with --authority, "
            "and with it go the nodes that it has admitted --since a time: those that the node which is asked had not "
            "seen before.",
        .codes = kIssuerCodes,
        .flags = joined_flags({{"--authority", cli::Arity::one, "FILE", "sign with the mesh's authority"},
                               {"--since", cli::Arity::one, "TIME",
                                "of an issuer: when it was stolen, as 2027-01-15T08:00:00Z, 3d (ago) or now"},
                               {"--keep", cli::Arity::many, "NAME", "of an issuer: this node stays all the same"},
                               {"--dry-run", cli::Arity::none, "", "with --authority: only say who would be removed"},
                               kJsonFlag},
                              query_flags()),
        .run = run_remove};
}

}  // namespace grapevine::apps
