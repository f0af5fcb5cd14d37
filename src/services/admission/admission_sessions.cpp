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

// A node that this one has dialled in a peered mesh holds no grant here, and its name may resolve for a moment after
// its removal. If it shows no valid ticket of that mesh, any removal of its id counts.
bool Admission::is_removed_host(const base::EndpointId& id, const Host& host) const {
    const wire::Peering* with = peering(host.mesh);
    if (with == nullptr) return false;
    const admission::Records& records = state_.gatekeeper().records();
    const auto ticket = wire::read_ticket(host.ticket);
    const bool is_own = ticket && ticket->value.node == id && ticket->authority == with->authority;
    if (const auto* voiding = is_own ? records.voiding(ticket->authority, ticket->value) : nullptr;
        voiding != nullptr && !wire::is_replacement(*voiding))
        return true;
    const auto is_final = [&](const admission::KeptRecord* kept) {
        return kept->record.authority == with->authority && !wire::is_replacement(kept->record);
    };
    return std::ranges::any_of(records.removals_of(id), is_final) && !(is_own && wire::open_ticket(host.ticket));
}

// The mesh that a lookup has named counts before the one that the hello claims.
bool Admission::take_host(const base::EndpointId& id, const wire::Hello& hello) {
    const std::string* known = state_.mesh_of(id);
    Host host{known != nullptr ? *known : hello.mesh, hello.ticket};
    if (is_removed_host(id, host)) return false;
    host.sessions = hosts_[id].sessions;
    hosts_[id] = std::move(host);
    return true;
}

// An issuer's revocation spares members by their present tickets, so a host's ticket follows its replacements.
void Admission::review_hosts(const wire::SignedRecord& record) {
    if (!wire::is_replacement(record)) {
        for (const auto& [id, host] : hosts_)
            if (is_removed_host(id, host)) work_.tell(node::CloseSessions{id});
        return;
    }
    const auto& replacement = std::get<wire::Removal>(record.value.content);
    const auto host = hosts_.find(replacement.node);
    if (host == hosts_.end() || replacement.successor.empty()) return;
    const auto before = wire::read_ticket(host->second.ticket), after = wire::read_ticket(replacement.successor);
    if (before && after && before->authority == record.authority && wire::is_behind(before->value, after->value))
        host->second.ticket = replacement.successor;
}

}  // namespace grapevine::services
