#include "services/admission/core/issuer.hpp"

#include <algorithm>

#include "base/wire/postcard.hpp"
#include "services/admission/core/authority.hpp"
#include "services/admission/core/calendar.hpp"

namespace grapevine::admission {

namespace {

using wire::Verdict;

wire::TicketAnswer answer_with(const base::Result<wire::SignedTicket>& ticket) {
    if (!ticket) return {Verdict::failed, ticket.error().message};
    return {Verdict::granted, {}, ticket->envelope};
}

// The earliest time at which the ticket can have been signed.
std::uint64_t issued_unix_s(const wire::AdmissionTicket& ticket) {
    if (!ticket.issuance) return ticket.admitted_unix_ms() / 1000;
    return ticket.expires_unix_s - std::min(ticket.expires_unix_s, ticket.issuance->certificate.value.ticket_life_s);
}

// Returns id + 1, treating the id as a number.
base::EndpointId successor(base::EndpointId id) {
    for (auto byte = id.bytes.rbegin(); byte != id.bytes.rend() && ++*byte == 0;)
        ++byte;
    return id;
}

}  // namespace

base::Status Issuer::check_valid(base::WallTime wall) const {
    if (has_expired(limits().expires_unix_s, wall))
        return base::fail(
            base::ErrorCode::denied,
            "the issuer's certificate expired " + utc_text(limits().expires_unix_s) + " (grapevine mesh delegate)");
    return {};
}

base::Result<wire::SignedTicket> Issuer::issue(const base::EndpointId& node, wire::Rights rights,
                                               wire::Issuance issuance, base::WallTime wall) const {
    if (const auto valid = check_valid(wall); !valid) return tl::unexpected(valid.error());
    wire::AdmissionTicket ticket;
    ticket.mesh = limits().mesh;
    ticket.node = node;
    ticket.types = std::move(rights.types);
    ticket.topics = std::move(rights.topics);
    ticket.control = rights.control;
    ticket.expires_unix_s = std::min(wall.unix_ms / 1000 + limits().ticket_life_s, limits().expires_unix_s);
    if (node == key_.id()) ticket.expires_unix_s = limits().expires_unix_s;
    issuance.certificate = certificate_;
    ticket.issuance = std::move(issuance);
    return make_ticket(key_, std::move(ticket), wall);
}

base::Result<wire::SignedTicket> Issuer::admit_self(wire::Rights rights, base::WallTime wall, std::string host) const {
    return issue(key_.id(), std::move(rights), {{}, limits().signed_unix_s * 1000, 0, false, {}, std::move(host)},
                 wall);
}

base::Result<wire::SignedInvitation> Issuer::invite(Invitations& invitations, const base::EndpointId& key,
                                                    InvitationTerms terms, std::vector<wire::TransportAddr> addrs,
                                                    base::WallTime wall) const {
    if (const auto valid = check_valid(wall); !valid) return tl::unexpected(valid.error());
    const wire::Rights rights = wire::normalized(terms.rights());
    terms.topics = rights.topics;
    if (const auto valid = wire::check(rights); !valid) return tl::unexpected(valid.error());
    if (const auto valid = wire::check_within(rights, limits().rights); !valid)
        return base::fail(base::ErrorCode::denied, valid.error().message);
    const wire::Issuance largest{{},
                                 wall.unix_ms,
                                 0,
                                 false,
                                 {},
                                 std::string(wire::kNameMax, 'a'),
                                 {wall.unix_ms, wall.unix_ms, wall.unix_ms, wall.unix_ms}};
    if (!issue(key, rights, largest, wall)) return base::invalid("topics: are too long for one ticket");
    if (terms.uses == 0 || terms.uses > kInvitationUsesMax) return base::invalid("uses: must be 1 to 1000000");
    if (terms.uses > 1 && (!terms.host.empty() || terms.makes_issuer))
        return base::invalid("uses: must be 1 for a token with a name, and for a hub");
    if (terms.is_leaf && (terms.makes_issuer || terms.type == wire::kGatewayType))
        return base::invalid("leaf: neither a hub nor a gateway can be one");
    if (terms.life_s == 0 || terms.life_s > limits().expires_unix_s - wall.unix_ms / 1000)
        return base::invalid("a token must end before the issuer's certificate, " + utc_text(limits().expires_unix_s));
    std::erase_if(invitations, [&](const auto& one) { return has_expired(one.second.expires_unix_s(), wall); });
    if (invitations.size() >= kInvitationsMax)
        return base::fail(base::ErrorCode::exhausted,
                          "limit of 4096 unexpired tokens reached; use --uses to share one");
    const InvitationState state{std::move(terms), wall.unix_ms};
    auto invitation = wire::sign_invitation(
        key_, {limits().mesh, state.terms.type, certificate_.authority, state.expires_unix_s(), std::move(addrs), key});
    if (invitation) invitations.emplace(key, state);
    return invitation;
}

wire::TicketAnswer Issuer::redeem(Invitations& invitations, const base::EndpointId& peer, base::ByteView envelope,
                                  const Records& records, base::WallTime wall, std::string host) const {
    const auto application = wire::read_application(envelope);
    if (!application || application->node != peer || application->invitation.issuer != key_.id())
        return {Verdict::unknown};
    const wire::Invitation& invitation = application->invitation.value;
    if (has_expired(invitation.expires_unix_s, wall)) return {Verdict::expired};
    const auto found = invitations.find(invitation.key);
    if (found == invitations.end() || !wire::signature_holds(*application, envelope)) return {Verdict::unknown};
    InvitationState& state = found->second;
    if (state.is_withdrawn) return {Verdict::withdrawn};
    const auto before = std::ranges::find(state.redeemers, peer, [](const auto& one) { return one.first; });
    const bool is_repeated = before != state.redeemers.end();
    if (!is_repeated && state.used >= state.terms.uses) return {Verdict::used_up};
    const bool is_ephemeral = state.terms.lifetime == Lifetime::ephemeral;
    const std::uint64_t admitted = is_repeated ? before->second : std::max(wall.unix_ms, state.made_unix_ms);
    const auto ticket = issue(peer, state.terms.rights(),
                              {{},
                               admitted,
                               wire::first_eight(invitation.key.view()),
                               is_ephemeral,
                               {},
                               std::move(host),
                               {},
                               state.terms.is_leaf},
                              wall);
    if (!ticket) return answer_with(ticket);
    wire::AdmissionTicket as_invited = ticket->value;
    if (!is_repeated) as_invited.issuance->admitted_unix_ms = state.made_unix_ms;
    if (records.is_revoked(ticket->authority, peer))
        return {Verdict::failed, "this node's key is that of a revoked issuer; join with a new data directory"};
    if (records.voiding(ticket->authority, as_invited) != nullptr) return {Verdict::removed};
    if (is_repeated) return answer_with(ticket);
    ++state.used;
    if (state.redeemers.size() >= kRedeemersKept) state.redeemers.erase(state.redeemers.begin());
    state.redeemers.emplace_back(peer, admitted);
    return answer_with(ticket);
}

wire::TicketAnswer Issuer::renew(wire::AdmissionTicket ticket, base::WallTime wall) const {
    wire::Issuance& issuance = *ticket.issuance;
    const std::uint64_t lapses = std::min(lapses_unix_s(ticket), ticket.expires_unix_s + limits().grace_s);
    if (has_expired(lapses, wall))
        return {Verdict::lapsed, "its ticket could be renewed until " + utc_text(lapses) + "; it needs a new token"};
    issuance.sponsors = wire::renewed(std::move(issuance.sponsors), *ticket.issuer(), key_.id());
    return answer_with(issue(ticket.node, ticket.rights(), std::move(issuance), wall));
}

std::uint64_t Issuer::lapse_of_new(base::WallTime wall) const {
    return std::min(wall.unix_ms / 1000 + limits().ticket_life_s, limits().expires_unix_s) + limits().grace_s;
}

base::Result<wire::SignedRecord> Issuer::sign(wire::MeshRecord record, base::WallTime wall) const {
    if (const auto valid = check_valid(wall); !valid) return tl::unexpected(valid.error());
    record.certificate = certificate_;
    return wire::sign_record(key_, std::move(record));
}

base::Result<wire::SignedRecord> Issuer::remove(const base::EndpointId& node, const wire::AdmissionTicket* ticket,
                                                base::WallTime wall) const {
    const auto refuse = [](const std::string& why) {
        return base::fail(base::ErrorCode::denied,
                          why + "; only the authority can remove it: grapevine remove --authority FILE");
    };
    if (node == key_.id() || (ticket != nullptr && ticket->is_issuers_own())) return refuse("it is an issuer");
    if (ticket != nullptr && !wire::check_within({ticket->types, {}}, limits().rights))
        return refuse("this issuer may not admit nodes of its type");
    const std::uint64_t expires = std::max(lapse_of_new(wall) + 2 * wire::kClockSkewMaxS, removal_expiry(ticket, wall));
    if (expires > wire::record_expiry_max(limits()) + wire::kHandSignedLifeMaxS)
        return refuse("its ticket outlasts this issuer's certificate");
    const std::uint64_t until = std::max(wall.unix_ms, ticket != nullptr ? ticket->admitted_unix_ms() : 0);
    return sign({limits().mesh, expires, {}, wire::Removal{node, until}}, wall);
}

base::Result<wire::SignedRecord> Issuer::repeat_removal(const wire::SignedRecord& original,
                                                        const wire::AdmissionTicket& ticket,
                                                        base::WallTime wall) const {
    auto record = remove(ticket.node, &ticket, wall);
    if (!record) return record;
    std::get<wire::Removal>(record->value.content).admitted_until_unix_ms = ticket.admitted_unix_ms();
    if (original.value.certificate)
        record->value.sponsors = wire::renewed(original.value.sponsors, wire::signer_of(original), key_.id());
    return sign(std::move(record->value), wall);
}

base::Status Issuer::check_clock(const wire::AdmissionTicket& ticket, base::WallTime wall) const {
    const std::uint64_t issued = issued_unix_s(ticket), now = wall.unix_ms / 1000;
    if (now + limits().ticket_life_s >= issued) return {};
    return base::fail("its ticket is from " + utc_text(issued) + ", but this issuer's clock says " + utc_text(now));
}

base::Result<wire::SignedRecord> Issuer::amend(wire::AdmissionTicket ticket, const Amendment& amendment,
                                               const Records& records, base::WallTime wall) const {
    const auto refuse = [](const std::string& why) { return base::fail(base::ErrorCode::denied, why); };
    if (ticket.is_issuers_own()) return refuse("it is an issuer, so only a command on its own host can rename it");
    if (!wire::check_within({ticket.types, {}}, limits().rights))
        return refuse("this issuer may not admit nodes of its type");
    if (const auto clock = check_clock(ticket, wall); !clock) return tl::unexpected(clock.error());
    if (!ticket.issuance) ticket.issuance = {certificate_, ticket.admitted_unix_ms()};
    wire::Issuance& issuance = *ticket.issuance;
    issuance.sponsors = wire::renewed(std::move(issuance.sponsors), *ticket.issuer(), key_.id());
    issuance.certificate = certificate_;
    // A revocation has kept the node only as it was then. From now on this issuer answers for it.
    for (const KeptRecord* kept : records.all())
        if (const auto* revocation = std::get_if<wire::IssuerRevocation>(&kept->record.value.content);
            revocation != nullptr && kept->record.authority == certificate_.authority)
            std::erase(issuance.sponsors, wire::first_eight(revocation->issuer.view()));
    const wire::DecisionTimes before = ticket.decided();
    const auto after = [&](std::uint64_t unix_ms) { return std::max(wall.unix_ms, unix_ms + 1); };
    if (amendment.type) {
        ticket.types = {*amendment.type};
        issuance.amended.type = after(before.type);
    }
    if (amendment.topics) {
        ticket.topics = *amendment.topics;
        issuance.amended.topics = after(before.topics);
    }
    if (amendment.host) {
        issuance.host = *amendment.host;
        issuance.amended.host = after(before.host);
    }
    if (amendment.control) {
        ticket.control = *amendment.control;
        issuance.amended.control = after(before.control);
    }
    return reissue(ticket, wall);
}

base::Result<wire::SignedRecord> Issuer::reissue(const wire::AdmissionTicket& ticket, base::WallTime wall) const {
    wire::Issuance issuance = *ticket.issuance;
    issuance.sponsors = wire::renewed(std::move(issuance.sponsors), *ticket.issuer(), key_.id());
    const auto successor = issue(ticket.node, ticket.rights(), std::move(issuance), wall);
    if (!successor) return tl::unexpected(successor.error());
    const wire::Removal removal{ticket.node, 0, true, successor->envelope};
    return sign({limits().mesh, removal_expiry(&ticket, wall), {}, removal}, wall);
}

std::optional<wire::SignedRecord> Issuer::supersede(const wire::AdmissionTicket& older, const wire::SignedTicket& newer,
                                                    base::WallTime wall) const {
    if (!wire::check_within({older.types, {}}, limits().rights)) return std::nullopt;
    const wire::Removal removal{older.node, 0, true, newer.envelope};
    auto record = sign({limits().mesh, removal_expiry(&older, wall), {}, removal}, wall);
    return record ? std::optional(std::move(*record)) : std::nullopt;
}

base::Result<wire::SignedRecord> Issuer::peer(wire::Peering peering, base::WallTime wall) const {
    peering.visitors = wire::normalized(std::move(peering.visitors));
    return sign({limits().mesh, wire::record_expiry_max(limits()), {}, std::move(peering)}, wall);
}

std::optional<wire::SignedRecord> Issuer::prolonged(const wire::SignedRecord& record, base::WallTime wall) const {
    const wire::MeshRecord& value = record.value;
    if (record.authority != certificate_.authority || value.mesh != limits().mesh) return std::nullopt;
    const bool is_peering = std::holds_alternative<wire::Peering>(value.content);
    const std::uint64_t needed =
        is_peering ? wall.unix_ms / 1000 + kCertificateEndsS : lapse_of_new(wall) + wire::kClockSkewMaxS;
    const std::uint64_t longer = is_peering ? wire::record_expiry_max(limits()) : needed + wire::kClockSkewMaxS;
    if (value.expires_unix_s >= std::min(needed, longer)) return std::nullopt;
    // An issuer limited to some types can remove only nodes of those types. Re-signing its removal with wider rights
    // would void more tickets, so do not.
    if (value.certificate && !wire::check_within({limits().rights.types, {}}, value.certificate->value.rights))
        return std::nullopt;
    const wire::Sponsors sponsors = wire::renewed(value.sponsors, wire::signer_of(record), key_.id());
    auto again = sign({value.mesh, longer, {}, value.content, sponsors}, wall);
    return again ? std::optional(std::move(*again)) : std::nullopt;
}

base::Result<std::vector<wire::SignedRecord>> revoke_issuer(const base::SecretKey& authority,
                                                            const wire::IssuerCertificate& stolen,
                                                            const std::vector<wire::AdmissionTicket>& tickets,
                                                            std::vector<wire::MeshRecord> trusted,
                                                            base::WallTime wall) {
    std::vector<wire::KeptNode> kept;
    for (const wire::AdmissionTicket& ticket : tickets)
        if (ticket.node != stolen.issuer) kept.push_back(wire::kept_as(ticket));
    std::ranges::sort(kept);
    kept.erase(std::ranges::unique(kept, {}, &wire::KeptNode::node).begin(), kept.end());
    const std::uint64_t expiry_max = wall.unix_ms / 1000 + stolen.ticket_life_s + wire::kClockSkewMaxS;
    for (std::size_t begin = 0; begin == 0 || begin < kept.size(); begin += wire::kKeptNodesMax) {
        const std::size_t end = std::min(begin + wire::kKeptNodesMax, kept.size());
        wire::IssuerRevocation page{stolen.issuer, expiry_max, {}, {}, {kept.data() + begin, kept.data() + end}};
        if (begin > 0) page.first = successor(kept[begin - 1].node);
        page.last.bytes.fill(0xff);
        if (end < kept.size()) page.last = kept[end - 1].node;
        trusted.push_back({stolen.mesh, wire::kExpiryMax, std::nullopt, std::move(page)});
    }
    std::vector<wire::SignedRecord> records;
    for (wire::MeshRecord& record : trusted) {
        record.certificate.reset();
        record.sponsors.clear();
        auto one = wire::sign_record(authority, std::move(record));
        if (!one) return tl::unexpected(one.error());
        records.push_back(std::move(*one));
    }
    return records;
}

}  // namespace grapevine::admission
