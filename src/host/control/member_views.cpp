#include "host/control/member_views.hpp"

#include <boost/json/serialize.hpp>

#include "base/encoding.hpp"
#include "base/wire/postcard.hpp"
#include "host/control/control_request.hpp"
#include "host/control/json.hpp"
#include "host/stack/services.hpp"
#include "kernel/wire/names.hpp"
#include "net/paths/likelihood.hpp"
#include "net/paths/relay_addrs.hpp"
#include "services/admission/core/calendar.hpp"

namespace grapevine::io {

namespace {

namespace json = boost::json;

constexpr std::size_t kTokenIdDigits = 16;  // The eight bytes of the token's id that a ticket stores.
constexpr std::size_t kIdDigitsMin = 4;

void add_grants(const std::vector<wire::TopicGrant>& topics, json::object& row) {
    for (const wire::TopicRight right : wire::kTopicRights)
        row[wire::name(right)] = json::array();
    for (const wire::TopicGrant& grant : topics)
        row[wire::name(grant.right)].as_array().emplace_back(grant.pattern);
}

bool leads_from_outside(const wire::TransportAddr& addr) {
    const auto* relay = std::get_if<wire::RelayUrl>(&addr);
    const auto* direct = std::get_if<base::SocketAddr>(&addr);
    const auto at = relay != nullptr    ? paths::address_of(*relay)
                    : direct != nullptr ? std::optional(*direct)
                                        : std::nullopt;
    return !at || !(at->is_loopback() || paths::is_private(*at));
}

class MemberDesk {
public:
    using Answer = base::Result<json::object>;

    explicit MemberDesk(Host& host)
        : host_(host),
          services_(*host.stack().services()),
          issuing_(services_.issuing),
          gatekeeper_(services_.admission.state().gatekeeper()),
          wall_(services_.admission.state().wall(host.now())) {}

    Answer operator()(const ListMembers& wanted);
    Answer operator()(const Invite& wanted);
    Answer operator()(const Withdraw& wanted);
    Answer operator()(const RemoveMember& wanted);
    Answer operator()(const Delegate& wanted) {
        return done(issuing_.set_certificate(wanted.certificate, host_.now()));
    }
    Answer operator()(const GiveRecord& wanted) {
        return done(services_.records.publish(wanted.envelope, host_.now()));
    }
    Answer operator()(const wire::Peering& wanted);

private:
    [[nodiscard]] Answer done(const base::Status& status, json::object answer = {}) const;
    [[nodiscard]] bool is_present(const base::EndpointId& id) const {
        return id == gatekeeper_.self() || host_.stack().node().is_member(id);
    }
    [[nodiscard]] bool is_removed(const admission::RosterEntry& member) const;
    [[nodiscard]] base::Result<base::EndpointId> find(const std::string& name) const;
    [[nodiscard]] json::object member_row(const base::EndpointId& id, const admission::RosterEntry& member) const;
    [[nodiscard]] json::object invitation_row(const base::EndpointId& key,
                                              const admission::InvitationState& state) const;
    [[nodiscard]] json::array peer_rows() const;
    [[nodiscard]] wire::Peering own_card() const;

    Host& host_;
    stack::Services& services_;
    services::Issuing& issuing_;
    const admission::Gatekeeper& gatekeeper_;
    base::WallTime wall_;
};

MemberDesk::Answer MemberDesk::done(const base::Status& status, json::object answer) const {
    if (!status) return tl::unexpected(status.error());
    answer["node"] = host_.stack().node().own_name();
    answer["mesh"] = gatekeeper_.policy().mesh;
    answer["has_neighbor"] = host_.stack().has_neighbor();
    return answer;
}

bool MemberDesk::is_removed(const admission::RosterEntry& member) const {
    const auto ticket = wire::read_ticket(member.ticket);
    return !ticket || !gatekeeper_.trusts(ticket->authority) ||
           gatekeeper_.records().voiding(ticket->authority, ticket->value) != nullptr;
}

// An id, the beginning of one, a name (with a whole id also that of a forgotten node), or "mesh.type" if only one
// member has that type.
base::Result<base::EndpointId> MemberDesk::find(const std::string& name) const {
    if (const auto id = base::EndpointId::parse(name)) return id;
    const auto parts = wire::split_name(name);
    if (parts && parts->mesh == gatekeeper_.policy().mesh)
        if (const auto id = base::EndpointId::parse(parts->digits)) return id;
    std::vector<base::EndpointId> fits;
    for (const auto& [id, member] : issuing_.roster().members()) {
        const bool by_name = parts && parts->mesh == gatekeeper_.policy().mesh && parts->type == member.type &&
                             (parts->digits.empty() ? !is_removed(member) : id.hex().starts_with(parts->digits));
        if (by_name || (name.size() >= kIdDigitsMin && id.hex().starts_with(name))) fits.push_back(id);
    }
    if (fits.size() == 1) return fits.front();
    const std::string subject = "'" + base::printable(name) + "': ";
    if (fits.empty())
        return base::fail(base::ErrorCode::not_found,
                          subject + "is no member that this node knows; 'grapevine members' lists them");
    return base::invalid(subject + std::to_string(fits.size()) + " members fit, such as " + issuing_.name_of(fits[0]) +
                         " and " + issuing_.name_of(fits[1]));
}

json::object MemberDesk::member_row(const base::EndpointId& id, const admission::RosterEntry& member) const {
    const wire::AdmissionTicket ticket = wire::read_ticket(member.ticket)->value;
    json::object row{{"name", issuing_.name_of(id)},
                     {"id", id.hex()},
                     {"type", member.type},
                     {"state", is_removed(member) ? "removed"
                               : is_present(id)   ? "present"
                                                  : "away"},
                     {"is_issuer", member.is_issuer},
                     {"is_ephemeral", member.is_ephemeral},
                     {"is_renewed", ticket.issuance.has_value()},
                     {"first_seen_unix_s", member.first_seen_unix_s},
                     {"last_seen_unix_s", is_present(id) ? wall_.unix_ms / 1000 : member.last_seen_unix_s},
                     {"expires_unix_s", ticket.expires_unix_s},
                     {"lapses_unix_s", member.lapses_unix_s},
                     {"signed_by", ticket.issuance ? issuing_.name_of(*ticket.issuer()) : "authority"}};
    wire::Writer token;
    if (ticket.issuance && ticket.issuance->invitation != 0) wire::write_eight(token, ticket.issuance->invitation);
    row["token_id"] = base::hex_encode(token.take());
    if (member.is_issuer) row["issuer_until_unix_s"] = ticket.issuance->certificate.value.expires_unix_s;
    add_grants(ticket.topics, row);
    return row;
}

json::object MemberDesk::invitation_row(const base::EndpointId& key, const admission::InvitationState& state) const {
    json::object row{{"id", key.short_hex(kTokenIdDigits)},
                     {"type", state.terms.type},
                     {"state", state.is_withdrawn               ? "withdrawn"
                               : state.used >= state.terms.uses ? "used up"
                                                                : "open"},
                     {"used", state.used},
                     {"uses", state.terms.uses},
                     {"is_ephemeral", state.terms.lifetime == wire::Lifetime::ephemeral},
                     {"expires_unix_s", state.expires_unix_s()}};
    add_grants(state.terms.topics, row);
    return row;
}

json::array MemberDesk::peer_rows() const {
    json::array rows;
    for (const fabric::Pin& pin : services_.admission.pins()) {
        const wire::Rights& visitors = gatekeeper_.peering(pin.mesh)->visitors;
        json::object row{{"mesh", pin.mesh}, {"authority", pin.authority.hex()}};
        row["visit"] =
            visitors.types.empty() ? json::array{"*"} : json::array(visitors.types.begin(), visitors.types.end());
        add_grants(visitors.topics, row);
        rows.push_back(std::move(row));
    }
    return rows;
}

wire::Peering MemberDesk::own_card() const {
    wire::Peering card{gatekeeper_.policy().mesh, 0, gatekeeper_.policy().authority, {}, {}};
    const fabric::Backbone& backbone = services_.lookup.backbone();
    if (backbone.on_duty()) card.gateways.push_back(host_.stack().addr());
    for (const wire::EndpointAddr& gateway : backbone.fellows())
        if (card.gateways.size() < wire::kPeeringGatewaysMax) card.gateways.push_back(gateway);
    return card;
}

MemberDesk::Answer MemberDesk::operator()(const ListMembers& wanted) {
    if (!gatekeeper_.closed())
        return base::fail(base::ErrorCode::denied,
                          "mesh " + gatekeeper_.policy().mesh +
                              " is open, so anybody is a member: 'grapevine ls' lists who is there");
    const auto only = wanted.name.empty() ? gatekeeper_.self() : find(wanted.name);
    if (!only) return tl::unexpected(only.error());
    json::array members, invites, records;
    for (const auto& [id, member] : issuing_.roster().members()) {
        if (wanted.name.empty() ? admission::has_expired(member.lapses_unix_s, wall_) : id != *only) continue;
        json::object& row = members.emplace_back(member_row(id, member)).as_object();
        if (wanted.with_signed) row["ticket"] = wire::admission_text(*wire::read_ticket(member.ticket));
    }
    for (const auto& [key, state] : issuing_.invitations())
        if (!admission::has_expired(state.expires_unix_s(), wall_)) invites.push_back(invitation_row(key, state));
    for (const admission::KeptRecord* kept :
         wanted.with_signed ? gatekeeper_.records().all() : std::vector<const admission::KeptRecord*>())
        records.push_back({{"record_base64", base::base64_encode(kept->record.envelope)},
                           {"learned_unix_s", kept->learned.unix_ms / 1000}});
    const wire::Peering card = own_card();
    json::object answer{{"id", gatekeeper_.self().hex()},
                        {"authority", card.authority->hex()},
                        {"is_issuer", issuing_.certificate() != nullptr},
                        {"card", card_text(card)},
                        {"has_gateway", !card.gateways.empty()},
                        {"members", std::move(members)},
                        {"invites", std::move(invites)},
                        {"peers", peer_rows()}};
    if (wanted.with_signed) answer["records"] = std::move(records);
    return done({}, std::move(answer));
}

MemberDesk::Answer MemberDesk::operator()(const Invite& wanted) {
    admission::InvitationTerms terms = wanted.terms;
    if (wanted.has_all_topics && issuing_.certificate() != nullptr)
        terms.topics = issuing_.certificate()->value.rights.topics;
    wire::JoinToken token;
    std::ranges::copy(base::SecretKey::generate().seed().first(token.secret.size()), token.secret.begin());
    const base::EndpointId key = wire::invitation_key(token.secret).id();
    std::vector<wire::TransportAddr> addrs = host_.stack().addr().addrs;
    std::ranges::stable_partition(addrs, leads_from_outside);
    auto invitation = issuing_.invite(key, terms, std::move(addrs), host_.now());
    if (!invitation) return tl::unexpected(invitation.error());
    token.invitation = std::move(*invitation);
    json::object answer = invitation_row(key, issuing_.invitations().at(key));
    answer["token"] = wire::token_text(token);
    answer["leads_from_outside"] = std::ranges::any_of(token.invitation.value.addrs, leads_from_outside);
    return done({}, std::move(answer));
}

MemberDesk::Answer MemberDesk::operator()(const Withdraw& wanted) {
    std::vector<base::EndpointId> fits;
    for (const auto& [key, state] : issuing_.invitations())
        if (key.hex().starts_with(wanted.token)) fits.push_back(key);
    if (fits.size() > 1) return base::invalid("token: several ids begin so; give more digits");
    if (fits.empty())
        return base::fail(base::ErrorCode::not_found,
                          "token: " + host_.stack().node().own_name() +
                              " has not made it, or it has expired; 'grapevine invites' lists the others");
    const base::Status withdrawn = issuing_.withdraw(fits.front(), host_.now());
    const admission::InvitationState& state = issuing_.invitations().at(fits.front());
    json::object row = invitation_row(fits.front(), state);
    json::array& admitted = row["admitted"].emplace_array();
    for (const auto& [id, unix_ms] : state.redeemers)
        admitted.push_back({{"name", gatekeeper_.policy().mesh + '.' + state.terms.type + '.' + id.hex()},
                            {"joined_unix_s", unix_ms / 1000}});
    return done(withdrawn, std::move(row));
}

MemberDesk::Answer MemberDesk::operator()(const RemoveMember& wanted) {
    const auto id = find(wanted.name);
    if (!id) return tl::unexpected(id.error());
    json::object answer{{"name", issuing_.name_of(*id)}, {"id", id->hex()}};
    answer["was_keeper"] = host_.stack().services()->topics.engine().state().keepers().contains(*id);
    // List the usable tokens, since whoever controls that node may also hold one.
    json::array tokens;
    for (const auto& [key, state] : issuing_.invitations())
        if (!state.is_withdrawn && state.used < state.terms.uses &&
            !admission::has_expired(state.expires_unix_s(), wall_))
            tokens.emplace_back(key.short_hex(kTokenIdDigits));
    answer["open_token_ids"] = std::move(tokens);
    answer["away"] = std::ranges::count_if(issuing_.roster().members(), [&](const auto& other) {
        return other.first != *id && !is_present(other.first) && !is_removed(other.second);
    });
    return done(issuing_.remove(*id, host_.now()), std::move(answer));
}

MemberDesk::Answer MemberDesk::operator()(const wire::Peering& wanted) {
    if (!wanted.authority && gatekeeper_.peering(wanted.mesh) == nullptr)
        return base::fail(base::ErrorCode::not_found, "mesh '" + wanted.mesh + "': is no peer of this one");
    const base::Status peered = issuing_.peer(wanted, host_.now());
    return done(
        peered,
        {{"peers", peer_rows()}, {"card", card_text(own_card())}, {"has_gateway", !own_card().gateways.empty()}});
}

}  // namespace

std::string answer_member_request(Host& host, const MemberRequest& request) {
    auto answer = std::visit(MemberDesk(host), request.what);
    if (!answer) return encode_control_error(answer.error());
    (*answer)["ok"] = true;
    return json::serialize(*answer);
}

}  // namespace grapevine::io
