// Issuing: the certificate, the roster, and the operator's requests. issuing_answers.cpp handles requests from peers,
// issuing_amendments.cpp the changes to members, and issuing_removals.cpp their removal.

#include "services/admission/issuing.hpp"

#include <algorithm>

#include "base/overloaded.hpp"
#include "base/units.hpp"
#include "kernel/wire/names.hpp"
#include "services/admission/core/calendar.hpp"
#include "services/admission/health_codes.hpp"

namespace grapevine::services {

namespace {

constexpr base::Duration kUpkeepEvery = std::chrono::minutes(1);
// Roster saves are delayed, so that a mass join causes few writes and renewals do not wear out flash storage.
constexpr base::Duration kRosterChangeWithin = std::chrono::seconds(5);
// An issuer may have the only copy of an entry.
constexpr base::Duration kUrgentChangeWithin = std::chrono::milliseconds(100);
constexpr base::Duration kRosterRefreshWithin = std::chrono::hours(6);

base::Result<wire::SignedCertificate> read_genuine_certificate(base::ByteView envelope) {
    auto certificate = wire::read_certificate(envelope);
    return !certificate || wire::signature_holds(*certificate) ? certificate
                                                               : base::invalid("its signature is invalid");
}

}  // namespace

Issuing::Issuing(const node::Context& context, Admission& admission, RecordExchange& exchange, ReportAdmission report)
    : kernel_(context.kernel),
      key_(context.key),
      config_(context.config),
      directory_(context.directory),
      admission_(admission),
      exchange_(exchange),
      report_(std::move(report)),
      stored_certificate_(kCertificateStore, config_.admission, report_),
      stored_invitations_(kInvitationsStore, config_.admission, report_),
      stored_roster_(kRosterStore, config_.admission, report_),
      roster_(admission.roster()) {
    admission.set_second_chance([this](const auto& peer, auto shown) { return on_refused_hello(peer, shown); });
    admission.on_change([this] { note(key_.id()); });
    admission.on_record([this](const wire::SignedRecord& record) { on_record(record); });
}

void Issuing::on_start() {
    const base::TimePoint now = kernel_.now();
    invitations_ = stored_invitations_.load(admission::decode_invitations, now).value_or(admission::Invitations{});
    roster_ = stored_roster_.load(admission::Roster::decode, now).value_or(admission::Roster{});
    load_certificate();
    // Records are saved at once and the roster later, so a crash can leave it with a replaced ticket.
    for (const auto& [id, member] : roster_.members())
        note_successor(id);
    note(key_.id());
}

// An issuer's ticket contains its certificate, and the certificate signs the ticket. So either file restores the other.
void Issuing::load_certificate() {
    certificate_ = stored_certificate_.load(read_genuine_certificate, kernel_.now());
    const auto own = wire::read_ticket(admission_.own_ticket());
    if (!certificate_ && own && own->value.is_issuers_own()) {
        certificate_ = own->value.issuance->certificate;
        if (!stored_certificate_.due()) (void)stored_certificate_.save(certificate_->envelope, kernel_.now());
    }
    if (own || !certificate_ || !check_certificate(*certificate_)) return;
    if (const auto ticket = own_ticket_by(*certificate_)) (void)admission_.take_ticket(*ticket, kernel_.now());
}

base::Status Issuing::check_certificate(const wire::SignedCertificate& certificate) const {
    const auto refuse = [](const std::string& why) {
        return base::fail(base::ErrorCode::denied, "issuer certificate: " + why);
    };
    if (certificate.value.issuer != key_.id()) return refuse("is for node " + certificate.value.issuer.short_hex());
    if (certificate.value.mesh != config_.mesh) return refuse("is for mesh '" + certificate.value.mesh + "'");
    if (!gatekeeper().trusts(certificate.authority))
        return refuse("authority " + certificate.authority.short_hex() + " is not trusted here");
    if (gatekeeper().records().is_revoked(certificate.authority, key_.id())) return refuse("this issuer is revoked");
    return admission::Issuer(key_, certificate).check_valid(wall());
}

base::Result<admission::Issuer> Issuing::issuer() const {
    if (certificate_) {
        if (const auto valid = check_certificate(*certificate_); !valid) return tl::unexpected(valid.error());
        return admission::Issuer(key_, *certificate_);
    }
    const std::string self = name_of(key_.id());
    if (!gatekeeper().closed())
        return base::fail(base::ErrorCode::denied, self + ": its mesh is open; 'grapevine init' makes a closed one");
    const std::vector<wire::EndpointAddr> others = issuers();
    return base::fail(base::ErrorCode::denied,
                      self + " is not an issuer; " +
                          (others.empty() ? "'grapevine mesh delegate' makes it one"
                                          : "type this on the host of " + name_of(others.front().id)));
}

// An issuer has all the topics and all the control that it may grant, because it could sign them for itself.
base::Result<wire::SignedTicket> Issuing::own_ticket_by(const wire::SignedCertificate& certificate) const {
    const auto own = wire::read_ticket(admission_.own_ticket());
    wire::Rights rights{{config_.type}, certificate.value.rights.topics, certificate.value.rights.control};
    return admission::Issuer(key_, certificate)
        .admit_self(std::move(rights), wall(), own ? own->value.host() : admission_.host_of(key_.id()));
}

base::Status Issuing::set_certificate(const wire::SignedCertificate& certificate, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    if (auto valid = check_certificate(certificate); !valid) return valid;
    if (certificate_ && check_certificate(*certificate_) && certificate_->authority == certificate.authority &&
        !wire::check_within(certificate_->value.rights, certificate.value.rights))
        return base::fail(base::ErrorCode::denied,
                          "this issuer has a wider certificate, which would stay valid; to take rights from it, remove "
                          "it and invite a new node");
    const auto ticket = own_ticket_by(certificate);
    if (!ticket) return tl::unexpected(ticket.error());
    if (auto saved = stored_certificate_.try_save(certificate.envelope); !saved) return saved;
    certificate_ = certificate;
    audit("delegate", certificate.authority,
          "this node is an issuer until " + admission::utc_text(certificate.value.expires_unix_s));
    look_after_certificate();
    const base::Status taken = admission_.take_ticket(*ticket, now);
    repeat_removals();
    return taken;
}

// Saves the invitations. On failure, restores the entry for `key` to `before`.
base::Status Issuing::change_invitations(const base::EndpointId& key,
                                         const std::optional<admission::InvitationState>& before) {
    auto saved = stored_invitations_.save(admission::encode_invitations(invitations_), kernel_.now());
    if (saved) return saved;
    before ? void(invitations_[key] = *before) : void(invitations_.erase(key));
    // If only the file's copy has failed, the file itself has the change.
    (void)stored_invitations_.save(admission::encode_invitations(invitations_), kernel_.now());
    return saved;
}

base::Result<wire::SignedInvitation> Issuing::invite(const base::EndpointId& key,
                                                     const admission::InvitationTerms& terms,
                                                     std::vector<wire::TransportAddr> addrs, base::TimePoint now,
                                                     const base::SecretKey* authority) {
    const node::Kernel::Input input(kernel_, now);
    const auto self = issuer();
    if (!self) return tl::unexpected(self.error());
    if (const auto free = admission_.names().check_free({}, terms.type, terms.host); !free)
        return tl::unexpected(free.error());
    if (terms.makes_issuer && (authority == nullptr || authority->id() != certificate_->authority))
        return base::fail(base::ErrorCode::denied, "authority: is not the one that has certified this issuer");
    auto invitation = self->invite(invitations_, key, terms, std::move(addrs), wall());
    if (!invitation) return invitation;
    if (const auto saved = change_invitations(key, std::nullopt); !saved) return tl::unexpected(saved.error());
    if (terms.makes_issuer) authorities_.emplace(key, *authority);
    audit("invite", key_.id(),
          "token " + key.short_hex() + " admits " + std::to_string(terms.uses) + " of type " + terms.type +
              (terms.makes_issuer ? " as an issuer" : "") + " until " +
              admission::utc_text(invitation->value.expires_unix_s) + ", with " +
              grants_text(invitations_.at(key).terms.rights()));
    return invitation;
}

// The withdrawal takes effect even if it cannot be saved.
base::Status Issuing::withdraw(const base::EndpointId& key, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    const auto found = invitations_.find(key);
    if (found == invitations_.end())
        return base::fail(base::ErrorCode::not_found, "token " + key.short_hex() + ": was not created by this node");
    if (!std::exchange(found->second.is_withdrawn, true)) audit("withdraw", key_.id(), "token " + key.short_hex());
    authorities_.erase(key);
    return change_invitations(key, found->second);
}

// If that cannot be saved, it is done again before the next token is redeemed.
void Issuing::withdraw_tokens_of_former_managers() {
    for (auto& [key, state] : invitations_) {
        if (!state.terms.asked_by || state.is_withdrawn || state.used >= state.terms.uses) continue;
        const admission::RosterEntry* manager = roster_.find(*state.terms.asked_by);
        const auto ticket = wire::read_ticket(manager != nullptr ? manager->ticket : base::ByteView());
        if (ticket && ticket->value.control == wire::Control::manage && !admission_.names().is_removed(*manager))
            continue;
        state.is_withdrawn = true;
        audit("withdraw", key_.id(),
              "token " + key.short_hex() + ", because " + name_of(*state.terms.asked_by) + " may no longer manage");
        (void)change_invitations(key, state);
    }
}

base::Result<wire::SignedTicket> Issuing::derive_ticket(const base::EndpointId& program) const {
    if (admission_.own_ticket().empty() || admission_.own_ticket().front() == wire::kDerivedTicketKind)
        return base::fail(base::ErrorCode::denied, "this node has no ticket of its own, so it cannot admit programs");
    if (gatekeeper().has_lost_own())
        return base::fail(base::ErrorCode::denied, "this node's own ticket has expired or is revoked");
    return wire::derive_ticket(key_, admission_.own_ticket(), gatekeeper().policy().type, program);
}

base::Status Issuing::peer(wire::Peering peering, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    const auto self = issuer();
    if (!self) return tl::unexpected(self.error());
    if (peering.authority && gatekeeper().trusts(*peering.authority))
        return base::invalid("authority: is this mesh's own; give the other mesh's");
    peering.changed_unix_ms = wall().unix_ms;
    const auto& known = gatekeeper().records().peerings();
    if (const auto before = known.find(peering.mesh); before != known.end()) {
        const std::uint64_t last = std::get<wire::Peering>(before->second.record.value.content).changed_unix_ms;
        if (last == UINT64_MAX) return base::fail("the peering cannot be changed: revoke the issuer that signed it");
        peering.changed_unix_ms = std::max(peering.changed_unix_ms, last + 1);
    }
    const auto record = self->peer(std::move(peering), wall());
    return record ? exchange_.publish(record->envelope, now) : tl::unexpected(record.error());
}

void Issuing::on_record(const wire::SignedRecord& record) {
    if (record.value.mesh != config_.mesh) return;
    const base::EndpointId& by = wire::signer_of(record);
    std::visit(base::Overloaded{[&](const wire::Removal& removal) { on_removal(record, removal); },
                                [&](const wire::IssuerRevocation& revocation) {
                                    if (revocation.first == base::EndpointId{})
                                        audit("revoke", by, name_of(revocation.issuer));
                                },
                                [&](const wire::Peering& peering) {
                                    if (!peering.authority) return audit("unpeer", by, "mesh " + peering.mesh);
                                    audit("peer", by,
                                          "mesh " + peering.mesh + " of authority " + peering.authority->short_hex() +
                                              ", with " + grants_text(peering.visitors));
                                }},
               record.value.content);
    // A revocation takes the repetitions of its issuer's removals with it, also of those that the authority has kept.
    if (std::holds_alternative<wire::IssuerRevocation>(record.value.content) && certificate_ &&
        record.authority == certificate_->authority && gatekeeper().policy().second_authority)
        repeat_removals();
}

void Issuing::prolong(const wire::SignedRecord& record) {
    const auto self = certificate_ ? issuer() : base::invalid("");
    if (const auto longer = self ? self->prolonged(record, wall()) : std::nullopt)
        (void)exchange_.publish(longer->envelope, kernel_.now());
}

std::string Issuing::grants_text(const wire::Rights& rights) {
    std::string text;
    for (const wire::TopicGrant& grant : rights.topics)
        text += (text.empty() ? "" : ", ") + std::string(wire::name(grant.right)) + ' ' + grant.pattern;
    if (text.empty() || rights.topics == wire::all_topics()) text = text.empty() ? "no topics" : "all topics";
    return rights.control == wire::Control::none ? text : text + "; may " + std::string(wire::name(rights.control));
}

void Issuing::audit(std::string action, const base::EndpointId& by, std::string text) {
    report_(AdmissionNews{AdmissionEvent::decided, by, std::move(text), std::move(action)});
}

void Issuing::look_after_certificate() {
    const wire::IssuerCertificate& limits = certificate_->value;
    const std::uint64_t notice =
        std::min(admission::kCertificateEndsS, (limits.expires_unix_s - limits.signed_unix_s) / 3);
    const bool ends = admission::has_expired(limits.expires_unix_s - notice, wall());
    if (std::exchange(has_warned_, ends) == ends) return;
    report_(AdmissionNews{AdmissionEvent::certificate_ends, key_.id(),
                          ends ? admission::utc_text(limits.expires_unix_s) : ""});
}

void Issuing::on_deadline(base::Now now, node::Work&) {
    if (stored_roster_.is_due(now)) (void)stored_roster_.save(roster_.encode(), now);
    if (now < upkeep_at_ || !gatekeeper().closed()) return;
    upkeep_at_ = now + kUpkeepEvery;
    note(roster_.expire(admission_.state().wall(now)));
    if (stored_invitations_.is_due(now))
        (void)stored_invitations_.save(admission::encode_invitations(invitations_), now);
    if (!certificate_) return;
    if (stored_certificate_.is_due(now)) (void)stored_certificate_.save(certificate_->envelope, now);
    std::erase_if(authorities_, [&](const auto& one) {
        const auto invitation = invitations_.find(one.first);
        return invitation == invitations_.end() || admission::has_expired(invitation->second.expires_unix_s(), wall());
    });
    look_after_certificate();
    std::vector<wire::SignedRecord> peerings;  // A copy, because prolong() modifies the table.
    for (const auto& [mesh, kept] : gatekeeper().records().peerings())
        peerings.push_back(kept.record);
    for (const wire::SignedRecord& record : peerings)
        prolong(record);
}

void Issuing::check_health(telemetry::HealthBoard& board, base::TimePoint now) const {
    const std::string host = admission_.host_of(key_.id());
    const auto meaning = host.empty() ? host : admission_.names().full_name(host);
    meaning
        ? void(board.clear(kDuplicateName))
        : void(board.raise(kDuplicateName, "", "this node's name leads to nobody: " + meaning.error().message, now));
}

void Issuing::on_leave() {
    if (!gatekeeper().closed() || admission_.own_ticket().empty()) return;
    for (const auto& [id, entry] : directory_.entries())
        (void)roster_.note_gone(id, wall());
    (void)stored_roster_.save(roster_.encode(), kernel_.now());
}

void Issuing::on_directory_changed(const directory::Effects& changes) {
    if (!gatekeeper().closed()) return;
    for (const directory::Effect& change : changes) {
        if (const auto* added = std::get_if<directory::EntryAdded>(&change)) note(added->id);
        if (const auto* updated = std::get_if<directory::EntryUpdated>(&change)) note(updated->id);
        if (const auto* removed = std::get_if<directory::EntryRemoved>(&change)) {
            present_issuers_.erase(removed->id);
            if (kernel_.digest_of(removed->id) == nullptr) note(roster_.note_gone(removed->id, wall()));
        }
    }
}

void Issuing::on_contact_changed(const node::ContactChanged& change) {
    if (!gatekeeper().closed()) return;
    if (kernel_.digest_of(change.id) != nullptr) return note(change.id);
    if (change.source == node::ContactSource::attached) note_gone(change.id);
}

// Where a leaf is involved, the hello may be all that is known of a caller. Access rules need its host name and type.
void Issuing::on_peer_up(const node::Peer& peer, base::TimePoint, node::Work&) {
    if (!(peer.is_leaf || config_.is_leaf) || kernel_.digest_of(peer.id) != nullptr) return;
    const admission::HolderEntry* holder = gatekeeper().holders().find({peer.id, admission::Use::member});
    if (holder == nullptr) return;
    if (const auto ticket = wire::read_ticket(holder->ticket); ticket && !ticket->value.is_issuers_own())
        note(*ticket, holder->type, {});
}

// A session can outlive its peer by a minute, so its end counts only where no directory has told of that.
void Issuing::on_peer_down(const base::EndpointId& peer, node::PeerRole standing) {
    if (standing != node::PeerRole::member || !gatekeeper().closed() || admission_.is_member(peer)) return;
    const admission::RosterEntry* known = roster_.find(peer);
    if (known != nullptr && (known->is_leaf || known->is_ephemeral || config_.is_leaf)) note_gone(peer);
}

// The gatekeeper has verified the ticket of everybody in the directory, and of each contact.
void Issuing::note(const base::EndpointId& node) {
    if (kernel_.digest_of(node) == nullptr) return;
    const wire::Digest& digest = *kernel_.digest_of(node);
    const base::Bytes& shown = node == key_.id() ? admission_.own_ticket() : digest.ticket;
    const admission::RosterEntry* known = roster_.find(node);
    if (known != nullptr && !known->is_issuer && known->ticket == shown) return;
    const auto ticket = wire::read_ticket(shown);
    if (!ticket || ticket->value.node != node) return;
    ticket->value.is_issuers_own() ? void(present_issuers_.insert(node)) : void(present_issuers_.erase(node));
    note(*ticket, digest.type, digest.addrs);
    if (!ticket->value.principal) note(roster_.note_name_of_issuer(ticket->value, digest.type));
}

// Records a ticket in the roster, unless it is derived. If the node has two valid tickets and the older one grants
// more, revokes the older one, because a node whose rights were narrowed may have kept it.
void Issuing::note(const wire::SignedTicket& ticket, std::string_view type,
                   const std::vector<wire::TransportAddr>& addrs) {
    if (ticket.value.principal) return;
    const admission::RosterEntry* known = roster_.find(ticket.value.node);
    const auto other = wire::read_ticket(known != nullptr ? known->ticket : base::ByteView());
    const auto counts = [&](const wire::SignedTicket& one) {
        return one.authority == ticket.authority && !one.value.is_issuers_own() &&
               !admission::has_expired(admission::lapses_unix_s(one.value), wall()) &&
               gatekeeper().records().voiding(one.authority, one.value) == nullptr;
    };
    if (!other || other->value.decided() == ticket.value.decided() || !counts(ticket) || !counts(*other))
        return put(ticket, type, addrs);
    const auto [older, newer] =
        std::ranges::minmax(ticket, *other, {}, [](const auto& one) { return one.value.decided(); });
    // If the newer ticket's issuer may not grant the older ticket's types, it cannot revoke the older ticket either.
    // The roster then keeps the older one.
    const auto& issuance = newer.value.issuance;
    const bool outranks = issuance && !wire::check_within({older.value.types, {}}, issuance->certificate.value.rights);
    put(outranks ? older : ticket, type, addrs);
    if (wire::check_within(older.value.rights(), newer.value.rights())) return;
    if (!issuance) return (void)exchange_.publish(newer.envelope, kernel_.now());
    const auto self = certificate_ ? issuer() : base::invalid("");
    if (const auto record = self ? self->supersede(older.value, newer, wall()) : std::nullopt)
        (void)exchange_.publish(record->envelope, kernel_.now());
}

void Issuing::put(const wire::SignedTicket& ticket, std::string_view type,
                  const std::vector<wire::TransportAddr>& addrs) {
    const admission::RosterEntry* known = roster_.find(ticket.value.node);
    const bool is_new = known == nullptr || known->ticket != ticket.envelope;
    note(roster_.note(ticket, type, addrs, wall()));
    if (is_new && on_new_ticket_) on_new_ticket_(ticket.value.node);
}

// The member was there when it was admitted, which is all that this node learns of its presence.
void Issuing::take_shared(base::ByteView envelope) {
    const auto shown = wire::read_ticket(envelope);
    if (!shown || kernel_.digest_of(shown->value.node) != nullptr) return;
    const base::EndpointId& node = shown->value.node;
    const admission::RosterEntry* known = roster_.find(node);
    if (known != nullptr && (known->is_issuer || std::ranges::equal(known->ticket, envelope))) return;
    const auto ticket = gatekeeper().examine_renewable(node, envelope);
    if (!ticket || ticket->value.is_issuers_own() || ticket->value.types.size() != 1) return;
    const std::uint64_t seen_ms =
        std::max(known != nullptr ? known->last_seen_unix_s * 1000 : 0, ticket->value.admitted_unix_ms());
    note(roster_.note(*ticket, ticket->value.types.front(), {}, wall()));
    (void)roster_.note_gone(node, {std::min(seen_ms, wall().unix_ms)});
}

void Issuing::note_gone(const base::EndpointId& node) {
    const auto quiet_ms = static_cast<std::uint64_t>(quiet_for_ ? base::in_ms(quiet_for_(node)) : 0);
    note(roster_.note_gone(node, {wall().unix_ms - quiet_ms}));
}

void Issuing::note(admission::Roster::Change change) {
    using enum admission::Roster::Change;
    base::Duration soon = certificate_ ? kUrgentChangeWithin : kRosterChangeWithin;
    if (roster_.members().size() == 1) soon = {};  // A node's own entry is what shows that it has joined.
    if (change != none) stored_roster_.save_by(kernel_.now() + (change == changed ? soon : kRosterRefreshWithin));
}

std::vector<wire::EndpointAddr> Issuing::issuers() const {
    std::vector<wire::EndpointAddr> found;
    for (const auto& [id, member] : roster_.members()) {
        if (!member.is_issuer || id == key_.id() || member.addrs.empty()) continue;
        const auto ticket = wire::read_ticket(member.ticket);
        if (ticket && !gatekeeper().records().is_revoked(ticket->authority, id)) found.push_back({id, member.addrs});
    }
    std::ranges::stable_sort(found, std::greater<>(), [&](const wire::EndpointAddr& one) {
        return std::pair(present_issuers_.contains(one.id), roster_.find(one.id)->last_seen_unix_s);
    });
    return found;
}

std::string Issuing::name_of(const base::EndpointId& node) const {
    if (directory_.find(node) != nullptr) return directory_.name_of(node);
    const admission::RosterEntry* member = roster_.find(node);
    const wire::Digest* digest = kernel_.digest_of(node);
    const bool is_leaf = digest != nullptr ? digest->is_leaf : member != nullptr && member->is_leaf;
    const std::size_t digits = is_leaf ? wire::kLeafNameDigits : wire::kNameDigits;
    return member != nullptr ? config_.mesh + '.' + member->type + '.' + node.short_hex(digits) : node.short_hex();
}

void Issuing::add_counters(std::vector<node::NamedCounter>& counters) const {
    node::append(counters, "admission.",
                 {{"redeemed", redeemed_}, {"renewed", renewed_}, {"denied.token", refused_tokens_}});
}

}  // namespace grapevine::services
