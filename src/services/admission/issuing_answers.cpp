// Issuing: the answers to nodes that ask for a ticket.

#include "services/admission/core/calendar.hpp"
#include "services/admission/issuing.hpp"

namespace grapevine::services {

using wire::Verdict;

std::optional<wire::TicketAnswer> Issuing::on_refused_hello(const base::EndpointId& peer, base::ByteView shown) {
    if (!shown.empty() && shown.front() == wire::kApplicationKind) {
        wire::TicketAnswer answer = redeem(peer, shown);
        ++(answer.verdict == Verdict::granted ? redeemed_ : refused_tokens_);
        return answer;
    }
    const admission::RosterEntry* member = shown.empty() ? roster_.find(peer) : nullptr;
    if (member != nullptr) shown = member->ticket;
    const auto ticket = wire::read_ticket(shown);
    if (!ticket || ticket->value.node != peer || !gatekeeper().trusts(ticket->authority)) return std::nullopt;
    const auto voiding = [&] { return gatekeeper().records().voiding(ticket->authority, ticket->value); };
    if (voiding() != nullptr) {
        if (!wire::signature_holds(*ticket, config_.verified)) return std::nullopt;
        if (ticket->value.principal) return wire::TicketAnswer{Verdict::removed, {}, voiding()->envelope};
        const admission::RosterEntry* known = roster_.find(peer);
        const bool is_spared = std::holds_alternative<wire::IssuerRevocation>(voiding()->value.content) &&
                               known != nullptr && gatekeeper().examine_renewable(peer, known->ticket);
        if (is_spared) return wire::TicketAnswer{Verdict::granted, {}, known->ticket, {}, {}, voiding()->envelope};
        merge_amendments(*ticket);
        const wire::TicketAnswer answer{Verdict::removed, {}, voiding()->envelope};
        const bool is_kept =
            !wire::is_replacement(*voiding()) && !gatekeeper().records().needs_token(ticket->authority, ticket->value);
        return is_kept ? with_issuers(answer) : answer;  // An issuer knows the ticket that it is kept with.
    }
    if (ticket->value.principal) return std::nullopt;  // Only its host's node gives a program a ticket.
    if (member != nullptr && ticket->value.issuance) return wire::TicketAnswer{Verdict::granted, {}, member->ticket};
    return admission::has_expired(ticket->value.expires_unix_s, wall()) ? renew(peer, shown) : std::nullopt;
}

wire::TicketAnswer Issuing::redeem(const base::EndpointId& peer, base::ByteView envelope) {
    const auto application = wire::read_application(envelope);
    if (!application || !certificate_) return {Verdict::unknown};
    const base::EndpointId& key = application->invitation.value.key;
    if (invitations_.contains(key)) withdraw_tokens_of_former_managers();
    const auto found = invitations_.find(key);
    const auto before = found != invitations_.end() ? std::optional(found->second) : std::nullopt;
    const auto self = issuer();
    if (!self)
        return before ? wire::TicketAnswer{Verdict::failed, self.error().message}
                      : wire::TicketAnswer{Verdict::unknown};
    if (before && admission_.is_catching_up())
        return {Verdict::failed, "the issuer is still catching up after a restore or a loss of files"};
    const bool is_open = before && !before->is_withdrawn && before->used < before->terms.uses;
    const auto host = is_open ? host_for(*application, before->terms) : admission_.host_of(peer);
    if (!host) return {Verdict::failed, host.error().message};
    if (is_open && before->terms.makes_issuer && !authorities_.contains(key))
        return {Verdict::failed, "a token for a hub ends when its issuer restarts; make a new one"};
    wire::TicketAnswer answer = self->redeem(invitations_, peer, envelope, gatekeeper().records(), wall(), *host);
    if (answer.verdict != Verdict::granted) return answer;
    if (found->second == *before) return with_certificate(std::move(answer), key, peer);
    if (!change_invitations(key, before)) return {Verdict::failed, "the issuer cannot write to its data directory"};
    const auto ticket = wire::read_ticket(answer.evidence);
    if (!ticket->value.issuance->is_ephemeral) note(*ticket, before->terms.type, {});
    audit("join", key_.id(),
          config_.mesh + '.' + before->terms.type + '.' + peer.hex() + " with token " + key.short_hex());
    return with_certificate(std::move(answer), key, peer);
}

// An ephemeral node is not in the roster while it is away, so its name could not be kept free.
base::Result<std::string> Issuing::host_for(const wire::Application& application,
                                            const admission::InvitationTerms& terms) const {
    const HostNames& names = admission_.names();
    if (const auto free = names.check_free(application.node, terms.type, terms.host); !free)
        return tl::unexpected(free.error());
    if (!terms.host.empty() || terms.lifetime == admission::Lifetime::ephemeral) return terms.host;
    std::string former = names.host_of(application.node);
    if (!former.empty() && names.check_free(application.node, terms.type, former)) return former;
    return names.free_name(application.node, terms.type, application.host, invitations_);
}

// The new issuer gets the limits of this one.
wire::TicketAnswer Issuing::with_certificate(wire::TicketAnswer answer, const base::EndpointId& key,
                                             const base::EndpointId& peer) {
    if (!invitations_.at(key).terms.makes_issuer) return answer;
    if (const auto authority = authorities_.extract(key)) {
        wire::IssuerCertificate limits = certificate_->value;
        limits.issuer = peer;
        limits.signed_unix_s = wall().unix_ms / 1000;
        delegated_ = wire::sign_certificate(authority.mapped(), std::move(limits)).value_or(wire::SignedCertificate{});
    }
    if (delegated_.value.issuer != peer) return {Verdict::used_up};
    answer.certificate = delegated_.envelope;
    return answer;
}

// Returns nothing if the ticket is not renewable by any issuer.
std::optional<wire::TicketAnswer> Issuing::renew(const base::EndpointId& peer, base::ByteView shown) {
    const auto ticket = gatekeeper().examine_renewable(peer, shown);
    if (!ticket) return std::nullopt;
    const auto self = certificate_ ? issuer() : base::invalid("");
    if (!self) return with_issuers({Verdict::ask_issuer});
    if (admission_.is_catching_up())
        return with_issuers({Verdict::failed, "the issuer is still catching up after a restore or a loss of files"});
    // During a change of authority, a holder of the old key must not be able to get new nodes admitted under the new
    // one.
    const admission::RosterEntry* known = roster_.find(peer);
    if (ticket->authority != certificate_->authority &&
        (known == nullptr || known->first_seen_unix_s > certificate_->value.signed_unix_s))
        return with_issuers({Verdict::failed, "it was admitted under another authority than this issuer's"});
    wire::TicketAnswer answer = self->renew(ticket->value, wall());
    if (answer.verdict != Verdict::granted) return with_issuers(std::move(answer));
    const auto renewed = wire::read_ticket(answer.evidence);
    if (gatekeeper().records().needs_token(renewed->authority, renewed->value))
        return wire::TicketAnswer{Verdict::failed, "it is removed under this issuer's authority"};
    ++renewed_;
    // Record the ticket now, so that a removal outlasts it even if the node never presents it.
    if (!renewed->value.issuance->is_ephemeral && !renewed->value.types.empty())
        note(*renewed, renewed->value.types.front(), {});
    return answer;
}

wire::TicketAnswer Issuing::with_issuers(wire::TicketAnswer answer) const {
    answer.issuers = issuers();
    if (answer.issuers.size() > wire::kIssuerHintsMax) answer.issuers.resize(wire::kIssuerHintsMax);
    while (wire::encode_admission_message(answer).size() > wire::kRefusalDetailMax)
        answer.issuers.pop_back();
    return answer;
}

std::optional<node::Terms> Issuing::terms(const wire::MeshFrame& frame) const {
    const auto* own = wire::service_frame(frame, wire::kAdmissionKind);
    if (own == nullptr || !wire::is_admission_message<wire::RenewTicket>(own->message)) return std::nullopt;
    return node::Terms{node::FrameClass::ticket, true};
}

void Issuing::on_frame(const node::Peer& from, node::ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint,
                       node::Work& work) {
    const auto message = wire::decode_admission_message(std::get<wire::ServiceFrame>(frame).message);
    if (!message) return work.tell(node::EndExchange{exchange, node::EndCause::violated, message.error().message});
    const auto answer = renew(from.id, std::get<wire::RenewTicket>(*message).ticket);
    if (!answer) return work.tell(node::EndExchange{exchange, node::EndCause::refused});
    work.tell(node::SendFrame{exchange, wire::admission_frame(*answer)});
}

}  // namespace grapevine::services
