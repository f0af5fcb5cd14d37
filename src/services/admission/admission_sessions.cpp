// Ends open sessions when a peer's ticket changes in a way that the gatekeeper's table of holders would miss.

#include <algorithm>

#include "services/admission/admission.hpp"

namespace grapevine::services {

bool Admission::holds(const base::EndpointId& peer, base::ByteView ticket) const {
    return std::ranges::equal(ticket, ticket_of(peer));
}

// A ticket that takes a right away can come before the record that voids the one before, which then finds no holder to
// expel. So the peer's sessions end as soon as its grant rests on such a ticket, even if it is refused otherwise.
bool Admission::narrows(const base::EndpointId& peer, base::ByteView ticket) const {
    if (!state_.closed() || holds(peer, ticket)) return false;
    const auto before = wire::read_ticket(ticket_of(peer)), after = wire::read_ticket(ticket);
    if (!before || !after) return false;
    const bool keeps_rights = wire::check_within(before->value.rights(), after->value.rights()).has_value();
    // A program acts as its principal's type, and the dates of its ticket are the principal's choice.
    if (const auto &was = before->value.principal, &is = after->value.principal; was && is)
        return !keeps_rights || was->type != is->type;
    return !keeps_rights && wire::is_behind(before->value, after->value);
}

bool Admission::admits(const base::EndpointId& author, const wire::Digest& digest, base::TimePoint now) {
    const bool is_narrowed = narrows(author, digest.ticket), is_admitted = state_.admits(author, digest, now);
    if (is_narrowed && holds(author, digest.ticket)) work_.tell(node::CloseSessions{author});
    return is_admitted;
}

void Admission::take_shown_ticket(const node::Peer& peer, base::ByteView ticket) {
    admission::Gatekeeper& gatekeeper = present().gatekeeper();
    const auto use = peer.standing == node::PeerRole::member ? admission::Use::member : admission::Use::visitor;
    const admission::HolderEntry* holder = gatekeeper.holders().find({peer.id, use});
    const auto shown = wire::read_ticket(ticket);
    if (holder == nullptr || !shown) return;
    if (use == admission::Use::visitor && gatekeeper.peering(holder->mesh) == nullptr) return;
    if (use == admission::Use::member && shown->value.is_for_leaf() && !holder->grant.is_leaf) return;
    const admission::HolderEntry before = *holder;
    const bool is_narrowed = narrows(peer.id, ticket);
    (void)gatekeeper.judge({peer.id, use, before.type, ticket, before.mesh}, kernel_.now(), state_.wall(kernel_.now()));
    if (is_narrowed && holds(peer.id, ticket)) work_.tell(node::CloseSessions{peer.id});
}

// A node that this one has dialled in another mesh holds no grant here. Its hello is not examined, so only a valid
// ticket of a peered mesh shields it from a removal of its id.
void Admission::close_removed_hosts(const wire::SignedRecord& record) {
    if (wire::is_replacement(record)) return;
    const auto* removal = std::get_if<wire::Removal>(&record.value.content);
    const auto is_removed_host = [&](const base::EndpointId& id, base::ByteView bytes) {
        const bool is_named = removal != nullptr && removal->node == id;
        const auto ticket = wire::read_ticket(bytes);
        const wire::Peering* with = ticket ? peering(ticket->value.mesh) : nullptr;
        if (with == nullptr || with->authority != ticket->authority || ticket->value.node != id) return is_named;
        const auto* voiding = state_.gatekeeper().records().voiding(ticket->authority, ticket->value);
        return (voiding != nullptr && !wire::is_replacement(*voiding)) || (is_named && !wire::open_ticket(bytes));
    };
    for (const auto& [id, host] : hosts_)
        if (is_removed_host(id, host.ticket)) work_.tell(node::CloseSessions{id});
}

}  // namespace grapevine::services
