#include "services/admission/operations.hpp"

#include <algorithm>
#include "net/wire/peer_text.hpp"
#include "services/admission/issuing.hpp"
#include "services/common/lookups.hpp"
#include "services/common/node_view.hpp"

namespace grapevine::services {

namespace {

CallResult show_admission(const Call& call) {
    const AdmissionView view = call.use<Admission>().view();
    boost::json::object answer;
    answer["closed"] = view.authority.has_value();
    if (view.authority) answer["authority"] = view.authority->hex();
    if (view.second_authority) answer["second_authority"] = view.second_authority->hex();
    const auto ticket = wire::read_ticket(view.ticket);
    if (ticket) answer["ticket"] = wire::admission_text(*ticket);
    answer["control"] = wire::name(ticket ? ticket->value.control : wire::Control::none);
    const Issuing& issuing = call.use<Issuing>();
    answer["is_issuer"] = issuing.certificate() != nullptr;
    // Those that may manage come first, because the others are limited.
    std::vector issuers(issuing.present_issuers().begin(), issuing.present_issuers().end());
    std::ranges::stable_sort(issuers, std::greater(),
                             [&](const auto& id) { return call.use<Admission>().control_of(id); });
    answer["present_issuers"] = base::array_of(issuers, &base::EndpointId::hex);
    return answer;
}

CallResult admission_after(const Call& call, const base::Status& change) {
    return change ? show_admission(call) : tl::unexpected(change.error());
}

CallResult admit(const Call& call) {
    const auto ticket = call.parsed("ticket", wire::parse_admission_text);
    if (!ticket) return tl::unexpected(ticket.error());
    Admission& admission = call.use<Admission>();
    const auto own = wire::read_ticket(admission.own_ticket());
    if (own && own->value.is_issuers_own() && own->authority == ticket->authority &&
        own->value.mesh == ticket->value.mesh && !wire::check_within(own->value.rights(), ticket->value.rights()))
        return base::fail(base::ErrorCode::denied,
                          "this node is an issuer and signs its own tickets, so a narrower ticket would not restrict "
                          "it; remove it, and invite a new node");
    if (!call.has("authority")) return admission_after(call, admission.take_ticket(*ticket, call.now()));
    const auto authority = call.parsed("authority", base::EndpointId::parse);
    if (!authority) return tl::unexpected(authority.error());
    return admission_after(call, admission.set_admission(*authority, ticket->envelope, call.now()));
}

// A leaf takes no leaves, so its programs attach to its parent.
CallResult admit_program(const Call& call) {
    const auto program = call.parsed("id", base::EndpointId::parse);
    if (!program) return tl::unexpected(program.error());
    const NodeView& view = call.use<NodeView>();
    const Admission& admission = call.use<Admission>();
    wire::EndpointAddr seed = view.addr();
    if (view.node().is_leaf()) {
        const std::vector<base::EndpointId> parent = view.node().mesh_neighbors();
        const wire::Digest* digest = parent.empty() ? nullptr : view.node().digest_of(parent.front());
        if (digest == nullptr) return base::fail("this node is a leaf, and has no parent at the moment");
        seed = {parent.front(), digest->addrs};
    }
    boost::json::object answer{{"mesh", admission.state().gatekeeper().policy().mesh},
                               {"fabric", call.use<Lookups>().backbone().config().fabric},
                               {"seed", wire::ticket_text(seed)}};
    const AdmissionView trusted = admission.view();
    if (!trusted.authority) return answer;
    const auto ticket = call.use<Issuing>().derive_ticket(*program);
    if (!ticket) return tl::unexpected(ticket.error());
    answer["ticket"] = wire::admission_text(*ticket);
    answer["authority"] = trusted.authority->hex();
    if (trusted.second_authority) answer["second_authority"] = trusted.second_authority->hex();
    return answer;
}

CallResult trust(const Call& call) {
    const auto authority = call.parsed("authority", base::EndpointId::parse);
    if (!authority) return tl::unexpected(authority.error());
    return admission_after(call, call.use<Admission>().trust(*authority, call.now()));
}

std::string first_names(const Issuing& issuing, const std::vector<base::EndpointId>& nodes) {
    constexpr std::size_t kNamed = 5;
    std::string names;
    for (std::size_t i = 0; i < std::min(nodes.size(), kNamed); ++i)
        names += (i == 0 ? "" : ", ") + issuing.name_of(nodes[i]);
    return nodes.size() > kNamed ? names + ", ..." : names;
}

// The members that are away, and whose tickets an issuer renews only while it trusts this authority.
std::vector<base::EndpointId> awaited_under(const base::EndpointId& authority, const Call& call) {
    const Issuing& issuing = call.use<Issuing>();
    const Admission& admission = call.use<Admission>();
    std::vector<base::EndpointId> awaited;
    if (issuing.certificate() == nullptr) return awaited;
    for (const auto& [id, member] : issuing.roster().members()) {
        const auto ticket = wire::read_ticket(member.ticket);
        if (ticket && ticket->authority == authority && ticket->value.issuance && !member.is_ephemeral &&
            !admission.is_member(id) && !admission.names().is_removed(member))
            awaited.push_back(id);
    }
    return awaited;
}

// An issuer that has missed a revocation can have renewed a thief's ticket under the other authority. Only the operator
// can repeat it, because a revocation is permanent, and one by a leaked authority may be the thief's.
base::Status check_revocations_repeated(const base::EndpointId& authority, const Call& call) {
    const Issuing& issuing = call.use<Issuing>();
    const admission::Records& records = call.use<Admission>().state().gatekeeper().records();
    if (issuing.certificate() == nullptr) return {};
    for (const auto& [id, member] : issuing.roster().members())
        if (member.is_issuer && records.is_revoked(authority, id) && call.use<Admission>().names().is_removed(member) &&
            !issuing.check_revoked(id))
            return base::fail("authority: the issuer " + issuing.name_of(id) +
                              " was removed only under it, so a node that it has admitted could return. Type "
                              "'grapevine remove " +
                              issuing.name_of(id) +
                              " --authority FILE' with the new authority's file first. If a thief of the former "
                              "authority has removed it, force this instead");
    return {};
}

CallResult distrust(const Call& call) {
    const auto authority = call.parsed("authority", base::EndpointId::parse);
    if (!authority) return tl::unexpected(authority.error());
    Admission& admission = call.use<Admission>();
    if (!call.flag("force") && admission.authority() != *authority) {
        if (const auto repeated = check_revocations_repeated(*authority, call); !repeated)
            return tl::unexpected(repeated.error());
        if (const auto members = admission.members_by(*authority); !members.empty())
            return base::fail(
                "authority: " + std::to_string(members.size()) +
                " members still use its tickets and would be expelled: " + first_names(call.use<Issuing>(), members) +
                "; give those that are yours new tickets first, and force it for others");
        if (const auto away = awaited_under(*authority, call); !away.empty())
            return base::fail("authority: some members were last seen with its tickets, and would need new tokens: " +
                              first_names(call.use<Issuing>(), away) +
                              "; wait until they are back and renewed, or force it. An issuer needs no token, but must "
                              "then change its authority without a network");
        for (const auto& [mesh, kept] : admission.state().gatekeeper().records().peerings())
            if (kept.record.authority == *authority && admission.peering(mesh) != nullptr)
                return base::fail("authority: the peering with " + mesh +
                                  " was made under it and would end; type 'grapevine peer' again at an issuer of the "
                                  "new authority first, or force it");
    }
    return admission_after(call, admission.distrust(*authority, call.now()));
}

// A backup may trust an authority that has been distrusted since, and members do not tell of that.
CallResult finish_restore(const Call& call) {
    const bool was_catching_up = call.use<Admission>().is_catching_up();
    if (was_catching_up && call.use<Admission>().view().second_authority && !call.flag("both_authorities"))
        return base::fail(
            "this node trusts two authorities. If the members have distrusted one, do so here too: 'grapevine mesh "
            "distrust OLD --force'. If they still trust both, add both_authorities=true");
    call.use<RecordExchange>().finish_restore(call.now());
    return boost::json::object{{"was_catching_up", was_catching_up}};
}

}  // namespace

std::vector<Operation> admission_operations() {
    using enum Operation::Access;
    using P = Parameter;
    std::vector<Operation> all = member_operations();
    all.insert(
        all.end(),
        {{"admission",
          "show this node's ticket and the authorities of its mesh",
          reads,
          {},
          "closed, authority, second_authority, ticket, control, is_issuer, present_issuers[]",
          show_admission},
         {"admit",
          "give this node a ticket, for its own mesh or for one that it visits",
          changes_locally,
          {P::text("ticket", "the ticket that grapevine mesh admit prints").required(),
           P::text("authority", "close the mesh with this authority, and expel the nodes that it has not admitted")},
          "closed, authority, second_authority, ticket, control, is_issuer, present_issuers[]",
          admit},
         {"admit_program",
          "let a program on this host join as a leaf, with this node's rights",
          uses,
          {P::text("id", "the program's id").required()},
          "mesh, fabric, seed, authority, second_authority, ticket",
          admit_program},
         {"finish_restore",
          "let a restored node serve again, once it knows who was removed",
          changes_locally,
          {P::flag("both_authorities", "the mesh is changing its authority, and the members still trust both")},
          "was_catching_up",
          finish_restore},
         {"trust",
          "accept the tickets of a second authority too",
          changes_locally,
          {P::text("authority", "its public id").required()},
          "closed, authority, second_authority, ticket, control, is_issuer, present_issuers[]",
          trust},
         {"distrust",
          "stop accepting the tickets of an authority",
          changes_locally,
          {P::text("authority", "its public id").required(),
           P::flag("force", "even if members are expelled or need new tokens, or peerings or revocations end")},
          "closed, authority, second_authority, ticket, control, is_issuer, present_issuers[]",
          distrust}});
    return all;
}

}  // namespace grapevine::services
