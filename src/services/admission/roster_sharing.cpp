#include "services/admission/roster_sharing.hpp"

#include <algorithm>

namespace grapevine::services {

RosterSharing::RosterSharing(const node::Context& context, Admission& admission, Issuing& issuing)
    : context_(context), issuing_(issuing) {
    admission.on_change([this] { find_receivers(); });
    issuing.on_new_ticket([this](const base::EndpointId& member) {
        for (auto& [id, receiver] : receivers_)
            queue(receiver, member);
    });
}

bool RosterSharing::is_shared(const base::EndpointId& member) const {
    const admission::RosterEntry* entry = issuing_.roster().find(member);
    return entry != nullptr && !entry->is_issuer && !entry->is_ephemeral && context_.directory.find(member) == nullptr;
}

void RosterSharing::find_receivers() {
    const std::set<base::EndpointId>& issuers = issuing_.present_issuers();
    std::erase_if(receivers_, [&](const auto& one) { return !issuers.contains(one.first); });
    if (!issuers.contains(context_.directory.self())) return receivers_.clear();
    for (const base::EndpointId& id : issuers) {
        const directory::Entry* entry = context_.directory.find(id);
        if (entry == nullptr || id == context_.directory.self()) continue;
        const std::uint64_t started = entry->digest().started_unix_ms;
        const auto [at, is_new] = receivers_.try_emplace(id, Receiver{started});
        if (is_new || std::exchange(at->second.started_unix_ms, started) != started) queue_all(at->second);
    }
}

void RosterSharing::queue(Receiver& receiver, const base::EndpointId& member) {
    if (!is_shared(member)) return;
    if (receiver.unsent.empty()) receiver.send_at = std::max(receiver.send_at, context_.kernel.now() + kGatherFor);
    receiver.unsent.insert(member);
}

void RosterSharing::queue_all(Receiver& receiver) {
    for (const auto& [member, entry] : issuing_.roster().members())
        queue(receiver, member);
}

void RosterSharing::send_page(const base::EndpointId& to, Receiver& receiver) {
    wire::SharedTickets page;
    while (!receiver.unsent.empty() && page.tickets.size() < wire::kSharedTicketsMax)
        if (const base::EndpointId member = receiver.unsent.extract(receiver.unsent.begin()).value(); is_shared(member))
            page.tickets.push_back(issuing_.roster().find(member)->ticket);
    if (page.tickets.empty() || context_.kernel.has_left()) return;
    receiver.sending = context_.work.next_exchange();
    context_.work.tell(node::BeginExchange{*receiver.sending, to, wire::admission_frame(page), node::Last::no,
                                           node::SessionChoice::any});
}

void RosterSharing::on_deadline(base::Now now, node::Work& /*work*/) {
    for (auto& [id, receiver] : receivers_)
        while (!receiver.sending && !receiver.unsent.empty() && receiver.send_at <= now)
            send_page(id, receiver);
}

std::optional<base::TimePoint> RosterSharing::next_deadline() const {
    std::optional<base::TimePoint> deadline;
    for (const auto& [id, receiver] : receivers_)
        if (!receiver.sending && !receiver.unsent.empty()) deadline = base::earliest(deadline, receiver.send_at);
    return deadline;
}

// The pause keeps the pages within the receiver's rate for exchanges.
void RosterSharing::on_exchange_over(const base::EndpointId& peer, node::ExchangeId exchange, std::string_view error,
                                     base::TimePoint now, node::Work& /*work*/) {
    const auto found = receivers_.find(peer);
    if (found == receivers_.end() || found->second.sending != exchange) return;
    Receiver& receiver = found->second;
    receiver.sending.reset();
    receiver.send_at = now + (error.empty() ? kGatherFor : kRetryAfter);
    if (!error.empty()) queue_all(receiver);
}

std::optional<node::Terms> RosterSharing::terms(const wire::MeshFrame& frame) const {
    const auto* own = wire::service_frame(frame, wire::kAdmissionKind);
    if (own == nullptr || !wire::is_admission_message<wire::SharedTickets>(own->message)) return std::nullopt;
    return node::Terms{node::FrameClass::exchange, true};
}

void RosterSharing::on_frame(const node::Peer& from, node::ExchangeId exchange, wire::MeshFrame& frame,
                             base::TimePoint /*now*/, node::Work& work) {
    const auto message = wire::decode_admission_message(std::get<wire::ServiceFrame>(frame).message);
    if (!message) return work.tell(node::EndExchange{exchange, node::EndCause::violated, message.error().message});
    if (!receivers_.contains(from.id)) return work.tell(node::EndExchange{exchange, node::EndCause::refused});
    for (const base::Bytes& ticket : std::get<wire::SharedTickets>(*message).tickets)
        issuing_.take_shared(ticket);
    work.tell(node::EndExchange{exchange});
}

}  // namespace grapevine::services
