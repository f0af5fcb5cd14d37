// The operations that list, invite and remove members, and that peer with other meshes.

#include <algorithm>
#include <ranges>
#include "base/encoding.hpp"
#include "base/wire/postcard.hpp"
#include "kernel/wire/names.hpp"
#include "net/paths/likelihood.hpp"
#include "net/paths/relay_addrs.hpp"
#include "services/admission/core/calendar.hpp"
#include "services/admission/grant_arguments.hpp"
#include "services/admission/issuing.hpp"
#include "services/admission/operations.hpp"
#include "services/admission/wire/card.hpp"
#include "services/common/lookups.hpp"
#include "services/common/node_view.hpp"

namespace grapevine::services {

namespace {

namespace json = boost::json;

constexpr std::size_t kTokenIdDigits = 16;  // The eight bytes of the token's id that a ticket stores.
constexpr std::size_t kIdDigitsMin = 4;
constexpr std::int64_t kMemberPage = 4096;  // With their tickets, these fill half of a control socket's answer.

bool leads_from_outside(const wire::TransportAddr& addr) {
    const auto* relay = std::get_if<wire::RelayUrl>(&addr);
    const auto* direct = std::get_if<base::SocketAddr>(&addr);
    const auto at = relay != nullptr    ? paths::address_of(*relay)
                    : direct != nullptr ? std::optional(*direct)
                                        : std::nullopt;
    return !at || !(at->is_loopback() || paths::is_private(*at));
}

class MemberHandler {
public:
    explicit MemberHandler(const Call& call)
        : call_(call),
          view_(call.use<NodeView>()),
          admission_(call.use<Admission>()),
          issuing_(call.use<Issuing>()),
          gatekeeper_(admission_.state().gatekeeper()),
          wall_(admission_.state().estimate(call.now())) {}

    CallResult list();
    CallResult invite();
    CallResult withdraw();
    CallResult remove();
    CallResult amend();
    CallResult delegate();
    CallResult record();
    CallResult peer();

private:
    [[nodiscard]] CallResult done(const base::Status& status, json::object answer = {}) const;
    [[nodiscard]] bool is_present(const base::EndpointId& id) const {
        const node::Contact* contact = view_.node().contact(id);
        return id == gatekeeper_.self() || view_.node().is_member(id) || (contact != nullptr && contact->is_attached());
    }
    [[nodiscard]] bool is_removed(const admission::RosterEntry& member) const {
        return admission_.names().is_removed(member);
    }
    [[nodiscard]] bool is_leaf(const base::EndpointId& id, const admission::RosterEntry& member) const {
        const wire::Digest* digest = view_.node().digest_of(id);
        return digest != nullptr ? digest->is_leaf : member.is_leaf;
    }
    [[nodiscard]] base::Result<base::EndpointId> find(const std::string& name) const;
    [[nodiscard]] CallResult member_page(const std::optional<base::EndpointId>& only) const;
    [[nodiscard]] json::object member_row(const base::EndpointId& id, const admission::RosterEntry& member) const;
    [[nodiscard]] json::object invitation_row(const base::EndpointId& key,
                                              const admission::InvitationState& state) const;
    [[nodiscard]] json::array peer_rows() const;
    [[nodiscard]] wire::Peering own_card() const;

    const Call& call_;
    const NodeView& view_;
    Admission& admission_;
    Issuing& issuing_;
    const admission::Gatekeeper& gatekeeper_;
    base::WallTime wall_;
};

CallResult MemberHandler::done(const base::Status& status, json::object answer) const {
    if (!status) return tl::unexpected(status.error());
    answer["node"] = view_.node().own_name();
    answer["mesh"] = gatekeeper_.policy().mesh;
    answer["has_neighbor"] = view_.has_neighbor();
    return answer;
}

// Accepts an id, an id prefix, a name, a host name, or "mesh.type" if only one member has that type. A full id, alone
// or in a name, need not be in the roster. A type means a removed member only if it has no other.
base::Result<base::EndpointId> MemberHandler::find(const std::string& name) const {
    if (const auto id = base::EndpointId::parse(name)) return id;
    const auto full = admission_.names().full_name(name);
    if (!full) return tl::unexpected(full.error());
    const auto parts = wire::split_name(*full);
    if (parts && parts->mesh == gatekeeper_.policy().mesh && *full == name)
        if (const auto id = base::EndpointId::parse(parts->digits)) return id;
    std::vector<base::EndpointId> fits;
    for (const auto& [id, member] : issuing_.roster().members()) {
        const bool by_name = parts && parts->mesh == gatekeeper_.policy().mesh && parts->type == member.type &&
                             id.hex().starts_with(parts->digits);
        if (by_name || (name.size() >= kIdDigitsMin && id.hex().starts_with(name))) fits.push_back(id);
    }
    const auto was_removed = [&](const base::EndpointId& id) { return is_removed(*issuing_.roster().find(id)); };
    if (parts && parts->digits.empty() && !std::ranges::all_of(fits, was_removed)) std::erase_if(fits, was_removed);
    if (fits.size() == 1) return fits.front();
    const std::string subject = "'" + base::printable(name) + "': ";
    if (fits.empty())
        return base::fail(base::ErrorCode::not_found,
                          subject + "is not a member that this node knows; 'grapevine members' lists them" +
                              admission_.names().suggestion_for(name));
    return base::invalid(subject + std::to_string(fits.size()) + " members match, such as " +
                         issuing_.name_of(fits[0]) + " and " + issuing_.name_of(fits[1]));
}

json::object MemberHandler::member_row(const base::EndpointId& id, const admission::RosterEntry& member) const {
    const auto in_use =
        wire::read_ticket(is_present(id) && !member.is_issuer ? admission_.ticket_of(id) : base::ByteView());
    const wire::SignedTicket newest = *(in_use ? in_use : wire::read_ticket(member.ticket));
    const wire::AdmissionTicket& ticket = newest.value;
    const bool is_unknown = (id != gatekeeper_.self() && !view_.why_shut_out().empty()) ||
                            (!is_present(id) && call_.use<Lookups>().locator().may_miss(member.type));
    json::object row{{"name", issuing_.name_of(id)},
                     {"id", id.hex()},
                     {"host", member.host},
                     {"type", member.type},
                     {"state", is_removed(member) && !in_use ? "removed"
                               : is_unknown                  ? "unknown"
                               : is_present(id)              ? "present"
                                                             : "away"},
                     {"is_issuer", member.is_issuer},
                     {"is_ephemeral", member.is_ephemeral},
                     {"is_leaf", is_leaf(id, member)},
                     {"is_renewed", ticket.issuance.has_value()},
                     {"first_seen_unix_s", member.first_seen_unix_s},
                     {"last_seen_unix_s", is_present(id) ? wall_.unix_ms / 1000 : member.last_seen_unix_s},
                     {"expires_unix_s", ticket.expires_unix_s},
                     {"lapses_unix_s", member.lapses_unix_s},
                     {"signed_by", ticket.issuance ? issuing_.name_of(*ticket.issuer()) : "authority"}};
    row["has_other_authority"] = newest.authority != gatekeeper_.policy().authority;
    row["is_distrusted"] =
        !gatekeeper_.trusts(newest.authority) && !gatekeeper_.former_records().needs_token(newest.authority, ticket);
    wire::Writer token;
    if (ticket.issuance && ticket.issuance->invitation != 0) wire::write_eight(token, ticket.issuance->invitation);
    row["token_id"] = base::hex_encode(token.take());
    if (member.is_issuer) {
        row["issuer_until_unix_s"] = ticket.issuance->certificate.value.expires_unix_s;
        const auto shown = wire::read_ticket(is_present(id) ? admission_.ticket_of(id) : base::ByteView());
        row["has_lost_certificate"] = shown && !shown->value.is_issuers_own();
    }
    add_grants(ticket.rights(), row);
    return row;
}

json::object MemberHandler::invitation_row(const base::EndpointId& key, const admission::InvitationState& state) const {
    json::object row{{"id", key.short_hex(kTokenIdDigits)},
                     {"type", state.terms.type},
                     {"host", state.terms.host},
                     {"is_hub", state.terms.makes_issuer},
                     {"is_leaf", state.terms.is_leaf},
                     {"state", state.is_withdrawn               ? "withdrawn"
                               : state.used >= state.terms.uses ? "used up"
                                                                : "open"},
                     {"used", state.used},
                     {"uses", state.terms.uses},
                     {"is_ephemeral", state.terms.lifetime == admission::Lifetime::ephemeral},
                     {"expires_unix_s", state.expires_unix_s()}};
    add_grants(state.terms.rights(), row);
    return row;
}

json::array MemberHandler::peer_rows() const {
    json::array rows;
    for (const fabric::Pin& pin : admission_.pins()) {
        const wire::Rights& visitors = gatekeeper_.peering(pin.mesh)->visitors;
        json::object row{{"mesh", pin.mesh}, {"authority", pin.authority.hex()}};
        row["visit"] =
            visitors.types.empty() ? json::array{"*"} : json::array(visitors.types.begin(), visitors.types.end());
        add_grants(visitors, row);
        rows.push_back(std::move(row));
    }
    return rows;
}

wire::Peering MemberHandler::own_card() const {
    wire::Peering card{gatekeeper_.policy().mesh, 0, gatekeeper_.policy().authority, {}, {}};
    const fabric::Backbone& backbone = call_.use<Lookups>().backbone();
    if (backbone.on_duty()) card.gateways.push_back(view_.addr());
    for (const wire::EndpointAddr& gateway : backbone.siblings())
        if (card.gateways.size() < wire::kPeeringGatewaysMax) card.gateways.push_back(gateway);
    return card;
}

CallResult MemberHandler::member_page(const std::optional<base::EndpointId>& only) const {
    const auto after = call_.has("after") ? call_.parsed("after", base::EndpointId::parse) : base::EndpointId{};
    if (!after) return tl::unexpected(after.error());
    const auto& all = issuing_.roster().members();
    const std::string kind = call_.text("only");
    json::array rows;
    json::value next;
    for (const auto& [id, member] : std::ranges::subrange(all.upper_bound(*after), all.end())) {
        if (only ? id != *only : admission::has_expired(member.lapses_unix_s, wall_)) continue;
        if (!kind.empty() && is_leaf(id, member) != (kind == "leaves")) continue;
        if (rows.size() == call_.integer<std::size_t>("limit")) {
            next = rows.back().at("id");
            break;
        }
        json::object& row = rows.emplace_back(member_row(id, member)).as_object();
        if (call_.flag("signed")) row["ticket"] = wire::admission_text(*wire::read_ticket(member.ticket));
    }
    return json::object{{"members", std::move(rows)}, {"next", std::move(next)}};
}

CallResult MemberHandler::list() {
    const std::string name = call_.text("name");
    const bool with_signed = call_.flag("signed");
    if (!gatekeeper_.closed())
        return base::fail(base::ErrorCode::denied,
                          "mesh " + gatekeeper_.policy().mesh +
                              " is open, so anybody is a member: 'grapevine ls' lists who is there");
    const auto only = name.empty() ? gatekeeper_.self() : find(name);
    if (!only) return tl::unexpected(only.error());
    auto answer = member_page(name.empty() ? std::nullopt : std::optional(*only));
    if (!answer || call_.has("after")) return answer;
    json::array invites, records;
    for (const auto& [key, state] : issuing_.invitations())
        if (!admission::has_expired(state.expires_unix_s(), wall_)) invites.push_back(invitation_row(key, state));
    for (const admission::KeptRecord* kept :
         with_signed ? gatekeeper_.records().all() : std::vector<const admission::KeptRecord*>())
        records.push_back(
            {{"record", wire::record_text(kept->record)}, {"learned_unix_s", kept->learned.unix_ms / 1000}});
    const wire::Peering card = own_card();
    answer->insert({{"id", gatekeeper_.self().hex()},
                    {"authority", card.authority->hex()},
                    {"is_issuer", issuing_.certificate() != nullptr},
                    {"card", wire::card_text(card)},
                    {"has_gateway", !card.gateways.empty()},
                    {"invites", std::move(invites)},
                    {"peers", peer_rows()}});
    if (with_signed) (*answer)["records"] = std::move(records);
    return done({}, std::move(*answer));
}

CallResult MemberHandler::invite() {
    const auto type = wire::parse_name("type", call_.text("type"));
    if (!type) return tl::unexpected(type.error());
    admission::InvitationTerms terms{*type, grants_in(call_)};
    terms.life_s = call_.integer<std::uint64_t>("for_s");
    terms.uses = call_.integer<std::uint32_t>("uses");
    if (call_.flag("ephemeral")) terms.lifetime = admission::Lifetime::ephemeral;
    terms.is_leaf = call_.flag("leaf");
    terms.host = call_.text("host");
    terms.makes_issuer = call_.has("authority_secret");
    terms.control = control_in(call_);
    if (const auto& asker = call_.asker(); asker && admission_.control_of(*asker) == wire::Control::manage)
        terms.asked_by = asker;
    std::optional<base::SecretKey> authority;
    if (terms.makes_issuer) {
        const auto secret =
            base::SecretKey::from_seed(base::hex_decode(call_.text("authority_secret")).value_or(base::Bytes()));
        if (!secret || call_.flag("ephemeral"))
            return base::invalid("request: a hub needs a secret of 64 hex digits, and is not ephemeral");
        authority = *secret;
        if (issuing_.certificate() != nullptr) terms.control = issuing_.certificate()->value.rights.control;
    }
    if (call_.flag("no_topics") && !terms.topics.empty())
        return base::invalid("no topics: cannot be combined with publish, subscribe or keep");
    if (!call_.flag("no_topics") && terms.topics.empty() && issuing_.certificate() != nullptr)
        terms.topics = issuing_.certificate()->value.rights.topics;
    wire::JoinToken token;
    std::ranges::copy(base::SecretKey::generate().seed().first(token.secret.size()), token.secret.begin());
    const base::EndpointId key = wire::invitation_key(token.secret).id();
    std::vector<wire::TransportAddr> addrs = view_.addr().addrs;
    std::ranges::stable_partition(addrs, leads_from_outside);
    auto invitation = issuing_.invite(key, terms, std::move(addrs), call_.now(), authority ? &*authority : nullptr);
    if (!invitation) return tl::unexpected(invitation.error());
    token.invitation = std::move(*invitation);
    json::object answer = invitation_row(key, issuing_.invitations().at(key));
    answer["token"] = wire::token_text(token);
    answer["leads_from_outside"] = std::ranges::any_of(token.invitation.value.addrs, leads_from_outside);
    answer["is_catching_up"] = admission_.is_catching_up();
    return done({}, std::move(answer));
}

CallResult MemberHandler::withdraw() {
    std::vector<base::EndpointId> fits;
    for (const auto& [key, state] : issuing_.invitations())
        if (key.hex().starts_with(call_.text("id"))) fits.push_back(key);
    if (fits.size() > 1) return base::invalid("token: several ids have this prefix; give more digits");
    if (fits.empty())
        return base::fail(base::ErrorCode::not_found,
                          "token: " + view_.node().own_name() +
                              " has not made it, or it has expired; 'grapevine invites' lists the others");
    const base::Status withdrawn = issuing_.withdraw(fits.front(), call_.now());
    const admission::InvitationState& state = issuing_.invitations().at(fits.front());
    json::object row = invitation_row(fits.front(), state);
    json::array& admitted = row["admitted"].emplace_array();
    for (const auto& [id, unix_ms] : state.redeemers)
        admitted.push_back({{"name", gatekeeper_.policy().mesh + '.' + state.terms.type + '.' + id.hex()},
                            {"joined_unix_s", unix_ms / 1000}});
    return done(withdrawn, std::move(row));
}

CallResult MemberHandler::remove() {
    const auto id = find(call_.text("name"));
    if (!id) return tl::unexpected(id.error());
    json::object answer{{"name", issuing_.name_of(*id)}, {"id", id->hex()}, {"host", admission_.host_of(*id)}};
    answer["was_known"] = issuing_.roster().find(*id) != nullptr;
    answer["was_keeper"] = view_.is_keeper(*id);
    answer["peers"] = admission_.pins().size();
    const base::Status removed = issuing_.remove(*id, call_.now());
    // List the join tokens that are still usable, because whoever controls the removed node may hold one.
    json::array tokens;
    for (const auto& [key, state] : issuing_.invitations())
        if (!state.is_withdrawn && state.used < state.terms.uses &&
            !admission::has_expired(state.expires_unix_s(), wall_))
            tokens.emplace_back(key.short_hex(kTokenIdDigits));
    answer["open_token_ids"] = std::move(tokens);
    answer["away"] = std::ranges::count_if(issuing_.roster().members(), [&](const auto& other) {
        return other.first != *id && !is_present(other.first) && !is_removed(other.second);
    });
    return done(removed, std::move(answer));
}

CallResult MemberHandler::amend() {
    const auto id = find(call_.text("name"));
    if (!id) return tl::unexpected(id.error());
    admission::Amendment amendment;
    if (call_.has("host")) amendment.host = call_.text("host");
    if (call_.has("type")) amendment.type = call_.text("type");
    const std::vector<wire::TopicGrant> topics = grants_in(call_);
    if (call_.flag("no_topics") && !topics.empty())
        return base::invalid("no topics: cannot be combined with publish, subscribe or keep");
    if (call_.flag("no_topics") || !topics.empty()) amendment.topics = topics;
    if (call_.has("control")) amendment.control = control_in(call_);
    if (!amendment.host && !amendment.type && !amendment.topics && !amendment.control)
        return base::invalid("request: changes nothing; give a name, a type or grants");
    const std::string before = admission_.host_of(*id);
    const bool is_new_type = amendment.type && !issuing_.roster().was_type(*amendment.type);
    if (const auto amended = issuing_.amend(*id, amendment, call_.now()); !amended)
        return tl::unexpected(amended.error());
    const admission::RosterEntry* member = issuing_.roster().find(*id);
    json::object answer = member != nullptr ? member_row(*id, *member) : json::object();
    answer["former_host"] = before;
    answer["is_new_type"] = is_new_type;
    return done({}, std::move(answer));
}

// Under a new authority, an issuer renews the former one's tickets. One that is cut off would also renew a thief's.
CallResult MemberHandler::delegate() {
    const auto certificate = wire::parse_certificate_text(call_.text("certificate"));
    if (!certificate) return tl::unexpected(certificate.error());
    const bool changes_authority = certificate->authority == gatekeeper_.policy().second_authority;
    for (const auto& [id, member] : issuing_.roster().members())
        if (changes_authority && !call_.flag("force") && member.is_issuer && !is_present(id) && !is_removed(member))
            return base::fail("the issuer " + issuing_.name_of(id) +
                              " is away, so this node may have missed removals. If that one is only off, force it. If "
                              "it has finished the change of authority, take this host off the network, force this "
                              "and 'mesh distrust', and then connect it again");
    return done(issuing_.set_certificate(*certificate, call_.now()));
}

CallResult MemberHandler::record() {
    const auto record = wire::parse_record_text(call_.text("record"));
    if (!record) return tl::unexpected(record.error());
    const auto* removal = std::get_if<wire::Removal>(&record->value.content);
    const admission::RosterEntry* member = removal != nullptr ? issuing_.roster().find(removal->node) : nullptr;
    if (member != nullptr && member->is_issuer && !removal->is_replacement && !is_removed(*member))
        return base::fail(base::ErrorCode::denied, issuing_.name_of(removal->node) +
                                                       " is an issuer, and this record would leave its certificate "
                                                       "valid; use 'grapevine remove --authority FILE --since TIME'");
    const base::Status told = call_.use<RecordExchange>().publish(record->envelope, call_.now());
    if (!told || call_.flag("more") || record->value.mesh != gatekeeper_.policy().mesh) return done(told);
    if (const auto* revocation = std::get_if<wire::IssuerRevocation>(&record->value.content))
        return done(issuing_.check_revoked(revocation->issuer));
    return done(removal != nullptr && !removal->is_replacement ? issuing_.check_removed(removal->node) : told);
}

CallResult MemberHandler::peer() {
    const auto asked = peering_in(call_);
    if (!asked) return tl::unexpected(asked.error());
    const wire::Peering& wanted = *asked;
    if (!wanted.authority && gatekeeper_.peering(wanted.mesh) == nullptr)
        return base::fail(base::ErrorCode::not_found, "mesh '" + wanted.mesh + "': is not peered with this mesh");
    const base::Status peered = issuing_.peer(wanted, call_.now());
    return done(
        peered,
        {{"peers", peer_rows()}, {"card", wire::card_text(own_card())}, {"has_gateway", !own_card().gateways.empty()}});
}

template <CallResult (MemberHandler::*handle)()>
CallResult at_desk(const Call& call) {
    return (MemberHandler(call).*handle)();
}

}  // namespace

std::vector<Operation> member_operations() {
    using enum Operation::Access;
    using P = Parameter;
    const admission::InvitationTerms usual{};
    return {
        {"members",
         "list the members, open tokens and peered meshes",
         reads,
         {P::text("name", "only this member", kNameArgumentMax), P::flag("signed", "add the tickets and the records"),
          P::choice("only", "list only one kind of member", {"full", "leaves"}),
          P::integer("limit", "the most members in one page", {1, admission::kRosterMax}, kMemberPage),
          P::text("after", "the value of `next` in the page before; the answer then has only members and next")},
         "members[], next, invites[], peers[], records[], id, authority, is_issuer, card, has_gateway, node, mesh, "
         "has_neighbor",
         at_desk<&MemberHandler::list>},
        {"invite", "make a token with which nodes can join; needs an issuer", changes,
         with_grants(
             {P::text("type", "the type of the nodes that it admits").required(),
              P::integer("uses", "how many nodes it admits", {1, admission::kInvitationUsesMax}, usual.uses),
              P::integer("for_s", "how long it can be used", {1, wire::kIssuerPeriodMaxS},
                         static_cast<std::int64_t>(usual.life_s)),
              P::text("host", "the node's host name; the default is its machine's name"),
              P::text("authority_secret", "the secret from the authority's file; the node then becomes an issuer")
                  .secret(),
              P::flag("leaf", "it admits leaves only"), P::flag("ephemeral", "its nodes are forgotten when they leave"),
              P::flag("no_topics", "grant no topics; the default is all")}),
         "token, leads_from_outside, is_catching_up, id, type, host, is_hub, is_leaf, state, used, uses, is_ephemeral, "
         "expires_unix_s, publish[], subscribe[], keep[], control, node, mesh, has_neighbor",
         at_desk<&MemberHandler::invite>},
        {"withdraw",
         "make a token invalid; needs the issuer that made it",
         changes,
         {P::text("id", "the token's id, or its beginning", 2 * base::kIdBytes).required()},
         "admitted[], id, type, host, is_hub, is_leaf, state, used, uses, is_ephemeral, expires_unix_s, publish[], "
         "subscribe[], keep[], control, node, mesh, has_neighbor",
         at_desk<&MemberHandler::withdraw>},
        {"remove",
         "remove a member; needs an issuer",
         changes,
         {P::text("name", "its name or id", kNameArgumentMax).required()},
         "name, id, host, open_token_ids[], was_known, was_keeper, away, peers, node, mesh, has_neighbor",
         at_desk<&MemberHandler::remove>},
        {"set", "change a member's host name, type or grants; needs an issuer", changes,
         with_grants({P::text("name", "its name or id", kNameArgumentMax).required(),
                      P::text("host", "its new host name", wire::kNameMax),
                      P::text("type", "its new type", wire::kNameMax), P::flag("no_topics", "take all topics away")}),
         "name, id, host, former_host, type, is_new_type, state, publish[], subscribe[], keep[], control, node, mesh, "
         "has_neighbor",
         at_desk<&MemberHandler::amend>},
        {"peer", "let another closed mesh visit this one, or end that; needs an issuer", changes,
         with_grants({P::text("card", "the other mesh's card, from its 'members' operation"),
                      P::text("end", "instead of a card: the mesh whose peering ends"),
                      P::texts("visit", "the types that may visit, or *")}),
         "peers[], card, has_gateway, node, mesh, has_neighbor", at_desk<&MemberHandler::peer>},
        {"delegate",
         "make this node an issuer",
         changes,
         {P::text("certificate", "the certificate that grapevine mesh delegate signs").required(),
          P::flag("force", "change the authority even if another issuer is away")},
         "node, mesh, has_neighbor",
         at_desk<&MemberHandler::delegate>},
        {"record",
         "spread a record that the authority has signed",
         changes,
         {P::text("record", "the record that grapevine mesh revoke prints").required(),
          P::flag("more", "further records follow, so do not check whether a removal is complete")},
         "node, mesh, has_neighbor",
         at_desk<&MemberHandler::record>},
    };
}

}  // namespace grapevine::services
