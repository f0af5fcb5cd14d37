// `grapevine remove`: through an issuer, or with the authority's key, which can also revoke an issuer.

#include <set>

#include <boost/json/serialize.hpp>

#include "api/toolkit/json.hpp"
#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "cli/command.hpp"
#include "cli/members/member_text.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/text.hpp"
#include "services/admission/core/authority.hpp"
#include "services/admission/core/calendar.hpp"
#include "services/admission/core/issuer.hpp"

namespace grapevine::apps {
namespace {

struct KnownMember {
    std::string name;
    wire::AdmissionTicket ticket;
    base::EndpointId authority{};
    std::uint64_t first_seen_unix_s = 0;
    bool is_removed = false;
    std::uint64_t last_seen_unix_s = 0;
    bool is_present = false;
    [[nodiscard]] std::string both_names() const {
        return ticket.host().empty() ? name : name + " (" + ticket.host() + ")";
    }
};

// The records that the authority is about to sign, and the nodes that they remove.
struct RemovalPlan {
    std::vector<wire::SignedRecord> records;
    std::vector<std::string> names;
    std::vector<std::string> notes{};
};

std::vector<KnownMember> members_in(const boost::json::object& answer) {
    std::vector<KnownMember> members;
    for (const boost::json::object* row : objects_in(answer, "members"))
        if (auto ticket = wire::parse_admission_text(text_in(*row, "ticket")))
            members.push_back({text_in(*row, "name"), std::move(ticket->value), ticket->authority,
                               number_in(*row, "first_seen_unix_s"), text_in(*row, "state") == "removed",
                               number_in(*row, "last_seen_unix_s"), text_in(*row, "state") == "present"});
    return members;
}

base::Result<KnownMember> member_named(Respondent& node, const std::string& name) {
    const auto reply = node.ask(boost::json::serialize(
        boost::json::object{{"op", "members"}, {"name", cli::json_text(name)}, {"signed", true}}));
    if (!reply) return tl::unexpected(reply.error());
    if (auto members = members_in(reply->value); !members.empty()) return std::move(members.front());
    KnownMember unknown{name, {}};  // Reached only if `name` is a full id.
    unknown.ticket.node = base::EndpointId::parse(name).value_or(base::EndpointId{});
    unknown.ticket.expires_unix_s = wall_now().unix_ms / 1000 + wire::kIssuerPeriodMaxS;
    return unknown;
}

// A leaf of another parent is unknown here until it is looked up. Only its id will do for that, because the thief can
// give its name to another key.
base::Result<KnownMember> member_to_spare(Respondent& node, const std::string& name) {
    const bool is_id = base::EndpointId::parse(name).has_value();
    if (is_id) (void)node.ask(boost::json::serialize(boost::json::object{{"op", "resolve"}, {"name", name}}));
    auto member = member_named(node, name);
    if (member ? member->first_seen_unix_s != 0 : member.error().code != base::ErrorCode::not_found) return member;
    return base::invalid("--keep: this node has never seen " + base::printable(name) +
                         (is_id ? ", and no parent has it now. Start it, or give it a new token"
                                : "; name a leaf by its id, which 'grapevine status --json' prints on its host"));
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
        "--since: is required for an issuer: when its key was stolen, as 2027-01-15T08:00:00Z or as 3d for days ago; "
        "or 'now' to keep all nodes that this one has seen");
}

base::Result<RemovalPlan> plan_removal(const host::Authority& authority, const KnownMember& member) {
    const wire::AdmissionTicket& ticket = member.ticket;
    const base::WallTime wall = wall_now();
    const wire::Removal removal{ticket.node, std::max(wall.unix_ms, ticket.admitted_unix_ms())};
    auto record =
        wire::sign_record(authority.key, {authority.mesh, admission::removal_expiry(&ticket, wall), {}, removal});
    if (!record) return tl::unexpected(record.error());
    return RemovalPlan{{std::move(*record)}, {member.name}};
}

// The records that the queried node holds, grouped by whether they stay valid after the issuer is revoked.
struct SortedRecords {
    std::vector<wire::MeshRecord> trusted;  // Signed by the issuer before its key was stolen.
    admission::Records standing;            // `trusted`, plus all records independent of the issuer.
    std::vector<std::string> void_peerings;
    std::set<std::pair<base::EndpointId, base::EndpointId>> void_removals;  // The authority and the node.
    std::set<base::EndpointId> changed;                                     // By the issuer, after the theft.
};

// Whether the record removes a member that its signer had no right to remove. Re-signing such a record with the
// authority's key would make it effective.
bool is_beyond_its_signer(const wire::MeshRecord& record, const std::vector<KnownMember>& members) {
    const auto* removal = std::get_if<wire::Removal>(&record.content);
    return removal != nullptr && std::ranges::any_of(members, [&](const KnownMember& member) {
               const wire::AdmissionTicket& ticket = member.ticket;
               return ticket.node == removal->node &&
                      (ticket.is_issuers_own() ||
                       !wire::check_within({ticket.types, {}}, record.certificate->value.rights));
           });
}

SortedRecords sort_records(const boost::json::object& known, const std::vector<KnownMember>& members,
                           const base::EndpointId& issuer, std::uint64_t since) {
    SortedRecords sorted;
    for (const boost::json::object* row : objects_in(known, "records")) {
        const auto record = wire::parse_record_text(text_in(*row, "record"));
        if (!record || record->value.mesh != text_in(known, "mesh")) continue;
        const bool is_issuers = wire::rests_on(*record, issuer);
        if (!is_issuers || number_in(*row, "learned_unix_s") < since) {
            if (is_issuers && !is_beyond_its_signer(record->value, members)) sorted.trusted.push_back(record->value);
            (void)sorted.standing.add(*record, {}, wall_now());
        } else if (const auto* peering = std::get_if<wire::Peering>(&record->value.content)) {
            sorted.void_peerings.push_back(peering->mesh);
        } else if (const auto* removal = std::get_if<wire::Removal>(&record->value.content)) {
            if (removal->is_replacement)
                sorted.changed.insert(removal->node);
            else
                sorted.void_removals.emplace(record->authority, removal->node);
        }
    }
    return sorted;
}

// Checks that the queried node is an issuer other than the one being revoked. The stolen key cannot remove an issuer,
// so all members still accept that node.
base::Status check_witness(const boost::json::object& known, const KnownMember& issuer) {
    if (text_in(known, "id") == issuer.ticket.node.hex())
        return base::invalid(issuer.name + ": cannot revoke itself; run this on another issuer's host");
    if (flag_in(known, "is_issuer")) return {};
    return base::fail(base::ErrorCode::denied, text_in(known, "node") +
                                                   " is not an issuer, so the stolen key can remove it; first run "
                                                   "'grapevine mesh delegate --authority FILE'");
}

// The issuer may have had several certificates, so use the longest ticket lifetime of any member.
wire::IssuerCertificate limits_of(const KnownMember& issuer, const std::vector<KnownMember>& members,
                                  std::string mesh) {
    wire::IssuerCertificate limits{std::move(mesh), issuer.ticket.node, {}};
    for (const KnownMember& member : members)
        if (const auto& issuance = member.ticket.issuance)
            limits.ticket_life_s = std::max(limits.ticket_life_s, issuance->certificate.value.ticket_life_s);
    return limits;
}

// Nobody can tell a member that is switched off of a new hub. Parents are not asked which leaves are there, because
// the thief may be one of them, and could stall the removal.
void note_strays(const std::vector<KnownMember>& members, const std::string& self, RemovalPlan& plan) {
    const auto own = std::ranges::find(members, self, [](const auto& member) { return member.ticket.node.hex(); });
    if (own == members.end()) return;
    const auto is_stray = [&](const KnownMember& member) {
        return !member.is_removed && member.last_seen_unix_s < own->first_seen_unix_s &&
               std::ranges::count(plan.names, member.name) == 0;
    };
    if (const auto first = std::ranges::find_if(members, is_stray); first != members.end())
        plan.notes.push_back(std::to_string(std::ranges::count_if(members, is_stray)) + " members, such as " +
                             first->both_names() +
                             ", have had no contact with this node since it joined. One that has been off all that "
                             "time, and knows no other hub, needs 'grapevine node --seed' once, with the ticket that "
                             "'grapevine status' prints here");
}

// Says what the issuer has done to a member that stays.
void note_damage(const KnownMember& member, const SortedRecords& sorted, RemovalPlan& plan) {
    if (member.is_removed && sorted.void_removals.contains({member.authority, member.ticket.node}))
        plan.notes.push_back(member.both_names() +
                             " was removed by this issuer after --since, so it comes back when the issuer is gone. If "
                             "you had removed it yourself, remove it again");
    if (sorted.changed.contains(member.ticket.node))
        plan.notes.push_back(member.both_names() +
                             " was changed by this issuer after --since, and stays so. Check its name and its rights "
                             "with 'grapevine members', and correct them with 'grapevine set'");
}

// A decision of the issuer stays only if the queried node had learned of it before the theft.
void note_lost_decisions(const KnownMember& issuer, std::uint64_t since, const SortedRecords& sorted,
                         RemovalPlan& plan) {
    if (!issuer.is_present && issuer.last_seen_unix_s != 0 && issuer.last_seen_unix_s < since)
        plan.notes.push_back("this node last saw the issuer at " + admission::utc_text(issuer.last_seen_unix_s) +
                             ", before --since. If you have used 'remove' or 'set' there after that time, this node "
                             "may not know of it, and then it is undone: those nodes come back with their former "
                             "rights. Repeat such commands here");
    for (const std::string& mesh : sorted.void_peerings)
        plan.notes.push_back("no peering with mesh " + mesh +
                             " is left, because this issuer has changed it after --since; 'grapevine peer' makes one");
}

base::Result<RemovalPlan> plan_revocation(const cli::Parsed& parsed, Respondent& node, const host::Authority& authority,
                                          const KnownMember& issuer) {
    const auto since = since_of(parsed);
    if (!since) return tl::unexpected(since.error());
    std::set<base::EndpointId> spared;
    for (const std::string& name : parsed.list("--keep")) {
        const auto member = member_to_spare(node, name);
        if (!member) return tl::unexpected(member.error());
        spared.insert(member->ticket.node);
    }
    const auto known = ask_all_pages(node, {{"op", "members"}, {"signed", true}});
    if (!known) return tl::unexpected(known.error());
    if (const auto fit = check_witness(known->value, issuer); !fit) return tl::unexpected(fit.error());
    const std::vector<KnownMember> members = members_in(known->value);
    SortedRecords sorted = sort_records(known->value, members, issuer.ticket.node, *since);
    std::vector<wire::AdmissionTicket> kept;
    RemovalPlan plan{{}, {issuer.name}};
    for (const KnownMember& member : members) {
        const base::EndpointId& id = member.ticket.node;
        if (id == issuer.ticket.node || sorted.standing.voiding(member.authority, member.ticket) != nullptr) continue;
        if (member.first_seen_unix_s < *since || spared.contains(id)) {
            kept.push_back(member.ticket);
            note_damage(member, sorted, plan);
        } else if (id.hex() == text_in(known->value, "id")) {
            return base::invalid(
                "--since: " + member.name + " has known the mesh only since " +
                admission::utc_text(member.first_seen_unix_s) +
                "; run this on an older member's host, or name this one and all others that stay with --keep");
        } else if (wire::rests_on(member.ticket, issuer.ticket.node)) {
            plan.names.push_back(member.name);
            plan.notes.push_back(member.both_names() +
                                 " was first seen here, or got a new right, after --since; --keep spares it, with all "
                                 "the rights that it has now");
        }
    }
    note_lost_decisions(issuer, *since, sorted, plan);
    plan.notes.push_back(
        "nodes that it has admitted and that this node has never seen are not listed, but go too and need new tokens. "
        "That can be all of its leaves: in 'grapevine members' here they are missing, or have no FIRST SEEN. "
        "--keep with its id spares one that is running");
    note_strays(members, text_in(known->value, "id"), plan);
    plan.notes.push_back("the removal of " + issuer.both_names() + " is permanent: no token admits its key again");
    auto records = admission::revoke_issuer(authority.key, limits_of(issuer, members, authority.mesh), kept,
                                            std::move(sorted.trusted), wall_now());
    if (!records) return tl::unexpected(records.error());
    plan.records = std::move(*records);
    return plan;
}

// Signs the other authority's revocation of this issuer again, so that the same nodes stay. The plan is empty if there
// is no such revocation.
base::Result<RemovalPlan> plan_repetition(Respondent& node, const host::Authority& authority,
                                          const KnownMember& issuer) {
    const auto known = ask_all_pages(node, {{"op", "members"}, {"signed", true}});
    if (!known) return tl::unexpected(known.error());
    RemovalPlan plan{{}, {issuer.name}};
    admission::Records repeated;
    for (const boost::json::object* row : objects_in(known->value, "records")) {
        const auto record = wire::parse_record_text(text_in(*row, "record"));
        if (!record || record->value.mesh != authority.mesh || record->authority == authority.key.id()) continue;
        const auto* revocation = std::get_if<wire::IssuerRevocation>(&record->value.content);
        if (revocation == nullptr || revocation->issuer != issuer.ticket.node) continue;
        auto again = wire::sign_record(authority.key, record->value);
        if (!again) return tl::unexpected(again.error());
        (void)repeated.add(*again, {}, wall_now());
        plan.records.push_back(std::move(*again));
    }
    if (plan.records.empty()) return plan;
    if (const auto fit = check_witness(known->value, issuer); !fit) return tl::unexpected(fit.error());
    for (const KnownMember& member : members_in(known->value))
        if (!member.is_removed && member.name != issuer.name && repeated.needs_token(authority.key.id(), member.ticket))
            plan.names.push_back(member.name);
    return plan;
}

base::Result<RemovalPlan> plan_for(const cli::Parsed& parsed, Respondent& node, const host::Authority& authority,
                                   const KnownMember& member) {
    if (parsed.has("--since")) return plan_revocation(parsed, node, authority, member);
    if (!member.ticket.is_issuers_own()) return plan_removal(authority, member);
    if (!parsed.has("--keep"))
        if (auto plan = plan_repetition(node, authority, member); !plan || !plan->records.empty()) return plan;
    return plan_revocation(parsed, node, authority, member);
}

int remove_by_authority(const cli::Parsed& parsed) {
    const auto authority = authority_of(parsed);
    if (!authority) return cli::fail_with(authority.error());
    auto node = connect_any(parsed);
    const auto member = node ? member_named(*node, parsed.positionals[0]) : tl::unexpected(node.error());
    if (!member) return fail_query(member.error());
    const auto plan = plan_for(parsed, *node, *authority, *member);
    if (!plan) return fail_query(plan.error());
    for (const std::string& note : plan->notes)
        cli::complain(note);
    const bool is_dry = parsed.has("--dry-run");
    for (const wire::SignedRecord& record : is_dry ? std::vector<wire::SignedRecord>() : plan->records) {
        const auto told = node->ask(boost::json::serialize(boost::json::object{
            {"op", "record"}, {"record", wire::record_text(record)}, {"more", record != plan->records.back()}}));
        if (!told) return fail_query(told.error());
        if (record == plan->records.back()) warn_if_alone(told->value);
    }
    if (member->ticket.mesh.empty())
        cli::complain(
            "this node has never seen that id, so check it. If it is an issuer's, the members that 'grapevine members' "
            "does not list here lose their tickets");
    if (parsed.has("--json"))
        return print(cli::json_line({{"removed", cli::json_texts(plan->names)}, {"dry_run", is_dry}}));
    return print((is_dry ? "would remove " : "removed ") + joined(plan->names) + '\n');
}

// Only its parent knows an ephemeral leaf or a program. Empty unless one attached leaf has exactly this name.
std::string id_of_leaf(const cli::Parsed& parsed, const std::string& name) {
    const boost::json::object request{{"op", "resolve"}, {"name", cli::json_text(name)}};
    const auto found = ask(connect_issuer(parsed), boost::json::serialize(request));
    const auto nodes = found ? objects_in(found->value, "candidates") : std::vector<const boost::json::object*>();
    return nodes.size() == 1 && text_in(*nodes.front(), "name") == name ? text_in(*nodes.front(), "id") : "";
}

int run_remove(const cli::Parsed& parsed) {
    if (parsed.has("--authority")) return remove_by_authority(parsed);
    for (const char* flag : {"--since", "--keep", "--dry-run"})
        if (parsed.has(flag)) return cli::fail_usage(std::string(flag) + ": needs --authority");
    auto reply = ask_issuer(parsed, {{"op", "remove"}, {"name", cli::json_text(parsed.positionals[0])}});
    if (!reply && reply.error().code == base::ErrorCode::not_found)
        if (const std::string id = id_of_leaf(parsed, parsed.positionals[0]); !id.empty())
            reply = ask_issuer(parsed, {{"op", "remove"}, {"name", id}});
    return show_reply(parsed, reply, [](const boost::json::object& answer) {
        warn_if_alone(answer);
        if (!flag_in(answer, "was_known"))
            cli::complain(
                "this issuer has no entry for that id. If it is a hub's, or of a type that this issuer may not admit, "
                "the node is still a member: remove it with --authority");
        if (const std::uint64_t away = number_in(answer, "away"); away > 0)
            cli::complain(std::to_string(away) +
                          " of the other members are away, and accept the node until they learn of its removal");
        if (number_in(answer, "peers") > 0)
            cli::complain("a peered mesh accepts the node until one of its gateways has met one of this mesh");
        if (const auto tokens = texts_in(answer, "open_token_ids"); !tokens.empty())
            cli::complain("tokens that are still valid: " + joined(tokens) +
                          "; if its host had one: grapevine invites --withdraw ID");
        if (flag_in(answer, "was_keeper"))
            cli::complain(
                "it was a keeper: events and progress of groups of which it had the only copy are out of reach, "
                "unless it is invited again");
        const std::string host = text_in(answer, "host");
        return "removed " + text_in(answer, "name") + (host.empty() ? "" : " (" + host + ")") + ", id " +
               text_in(answer, "id") + '\n';
    });
}

}  // namespace

Command remove_command() {
    return {
        .name = "remove",
        .arguments = {"NAME", 1, 1},
        .summary = "remove a node from this closed mesh, also one that is away",
        .details =
            "Run it on the host of an issuer, or with --authority on any member's host. Every connected member drops "
            "the node within "
            "seconds, and the others when they are back. It needs a new token to return. An issuer can only be removed "
            "with --authority on another issuer's host, "
            "which also removes the nodes that it admitted and that were first seen after --since. Without --since, it "
            "repeats a removal that the mesh's other authority has signed.",
        .codes = kIssuerCodes,
        .flags = joined_flags({{"--authority", cli::Arity::one, "FILE", "sign with the mesh's authority"},
                               {"--since", cli::Arity::one, "TIME",
                                "for an issuer: when its key was stolen, as 2027-01-15T08:00:00Z, 3d (ago) or now"},
                               {"--keep", cli::Arity::many, "NAME",
                                "for an issuer: keep this node, although it was admitted after --since"},
                               {"--dry-run", cli::Arity::none, "", "with --authority: only say who would be removed"},
                               kJsonFlag},
                              query_flags()),
        .run = run_remove};
}

}  // namespace grapevine::apps
