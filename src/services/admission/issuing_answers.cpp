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
    const auto ticket = wire::read_ticket(shown);
    if (!ticket || ticket->value.node != peer || !gatekeeper().trusts(ticket->authority)) return std::nullopt;
    if (const wire::SignedRecord* record = gatekeeper().records().voiding(ticket->authority, ticket->value)) {
        if (!wire::signature_holds(*ticket, config_.verified)) return std::nullopt;
        return wire::TicketAnswer{Verdict::removed, {}, record->envelope};
    }
    return admission::has_expired(ticket->value.expires_unix_s, wall()) ? renew(peer, shown) : std::nullopt;
}

wire::TicketAnswer Issuing::redeem(const base::EndpointId& peer, base::ByteView envelope) {
    const auto application = wire::read_application(envelope);
    if (!application || !certificate_) return {Verdict::unknown};
    const base::EndpointId& key = application->invitation.value.key;
    const auto found = invitations_.find(key);
    const auto before = found != invitations_.end() ? std::optional(found->second) : std::nullopt;
    const auto self = issuer();
    if (!self)
        return before ? wire::TicketAnswer{Verdict::failed, self.error().message}
                      : wire::TicketAnswer{Verdict::unknown};
    wire::TicketAnswer answer = self->redeem(invitations_, peer, envelope, gatekeeper().records(), wall());
    if (answer.verdict != Verdict::granted || found->second == *before) return answer;
    if (!change_invitations(key, before)) return {Verdict::failed, "the issuer cannot write to its data directory"};
    const auto ticket = wire::read_ticket(answer.evidence);
    if (!ticket->value.issuance->is_ephemeral) note(*ticket, before->terms.type, {});
    audit("join", key_.id(),
          config_.mesh + '.' + before->terms.type + '.' + peer.hex() + " with token " + key.short_hex());
    return answer;
}

// Returns nothing if the ticket is not renewable by any issuer.
std::optional<wire::TicketAnswer> Issuing::renew(const base::EndpointId& peer, base::ByteView shown) {
    const auto ticket = gatekeeper().examine_renewable(peer, shown);
    if (!ticket) return std::nullopt;
    const auto self = certificate_ ? issuer() : base::invalid("");
    if (!self) return with_issuers({Verdict::ask_issuer});
    // During a change of authority, a holder of the old key must not be able to get new nodes admitted under the new
    // one.
    const admission::RosterEntry* known = roster_.find(peer);
    if (ticket->authority != certificate_->authority &&
        (known == nullptr || known->first_seen_unix_s > certificate_->value.signed_unix_s))
        return with_issuers({Verdict::failed, "it was admitted under another authority than this issuer's"});
    wire::TicketAnswer answer = self->renew(ticket->value, wall());
    if (answer.verdict != Verdict::granted) return with_issuers(std::move(answer));
    ++renewed_;
    // Record the ticket now, so that a removal outlasts it even if the node never presents it.
    const auto renewed = wire::read_ticket(answer.evidence);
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
