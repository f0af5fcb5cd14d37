// Dials to and from leaves. A leaf is connected to no relay, and its NAT lets only its parent in. So a caller has the
// parent *wake* it: the leaf opens its NAT, connects to the relay that its digest names, and knocks there. Both then go
// on as any two relayed nodes do, and the parent sees nothing of their connection.

#include <algorithm>

#include "host/stack/stack_impl.hpp"

namespace grapevine::stack {

void Stack::Impl::wake_leaf(const base::EndpointId& peer) {
    const node::Contact* contact = node_.contact(peer);
    if (contact != nullptr && contact->digest.is_leaf) node_.introduce_to(peer, node::kClaimsMax, now_);
}

// The contact may have moved to another parent, restarted at another address, or gone.
bool Stack::Impl::search_again(const base::EndpointId& peer) {
    const node::Contact* contact = node_.contact(peer);
    if (contact == nullptr || contact->is_attached()) return false;
    services_->search.search(peer.hex(), {}, [this, peer](services::Locator::Completeness) {
        if (!endpoint_.is_dialling(peer)) return;
        if (node_.digest_of(peer) == nullptr) return node_.work().tell(node::ProbeSession{peer});
        endpoint_.add_candidates(peer, node_.candidates(peer, node_.now()), node_.now());
        node_.introduce_to(peer, node::kClaimsMax, node_.now());
    });
    return true;
}

void Stack::Impl::wake_leaf_of(const std::string& mesh, const base::EndpointId& peer) {
    const auto ask = [this, peer](const fabric::Outcome& gateways) {
        if (gateways.candidates.empty()) return;
        const base::EndpointId& gateway = gateways.candidates[rng_.index(gateways.candidates.size())].id;
        const wire::WakeLeaf wake{peer, endpoint_.id(), node_.observed().to_punch()};
        node_.work().tell(node::BeginExchange{node_.work().next_exchange(), gateway, wire::frame_of(wake)});
    };
    services_->lookup.find(mesh + '.' + std::string(node::kGatewayType), services::Lookups::Traced::no, ask);
}

// Without a relay that admits it, only a dial of its own can get the leaf through a symmetric NAT.
void Stack::Impl::on_woken(const node::OpenNats& caller) {
    if (std::ranges::count(node_.mesh_neighbors(), caller.via) == 0) return;
    std::vector<wire::RelayUrl> relays;
    for (const wire::TransportAddr& own : node_.announced())
        if (const auto* relay = std::get_if<wire::RelayUrl>(&own)) relays.push_back(*relay);
    for (const wire::RelayUrl& relay : relays)
        send_probe({{{}, node_.relay_addrs().of({relay, caller.who})}, wire::empty_path_probe()});
    const bool has_hub = std::ranges::any_of(node_.known_relays().relays, [&](const node::KnownRelay& relay) {
        return relay.server && std::ranges::count(relays, relay.url) > 0;
    });
    if (has_hub || peer_paths_.active(caller.who)) return;
    node_.learn_address({caller.who, {caller.addresses.begin(), caller.addresses.end()}},
                        paths::AddressSource::peer_data);
    if (endpoint_.is_dialling(caller.who))  // Two leaves call each other.
        return endpoint_.add_candidates(caller.who, node_.candidates(caller.who, now_), now_);
    node_.dial_back(caller, now_);
}

// The relay has dropped the packets that came before the leaf, and their retransmission is a second away.
void Stack::Impl::on_leaf_at_relay(const base::SocketAddr& from) {
    const paths::RelayedPeer* sender = paths::is_relayed(from) ? node_.relay_addrs().find(from) : nullptr;
    if (sender != nullptr) endpoint_.dial_again(base::EndpointId(sender->peer), now_);
}

// A relay at the peer's own address helps only where UDP is blocked, and connecting to it costs as much as the dial. A
// leaf adds it when the dial is not answered.
void Stack::Impl::put_off_relays(std::vector<base::SocketAddr>& candidates) const {
    if (!node_.is_leaf()) return;
    const std::vector<base::SocketAddr> all = candidates;
    const auto is_at_peer = [&](const base::SocketAddr& addr) {
        const paths::RelayedPeer* relayed = paths::is_relayed(addr) ? node_.relay_addrs().find(addr) : nullptr;
        const auto at = relayed != nullptr ? paths::address_of(relayed->relay) : std::nullopt;
        return at && std::ranges::count(all, *at) > 0;
    };
    if (std::ranges::any_of(all, is_at_peer)) std::erase_if(candidates, paths::is_relayed);
}

}  // namespace grapevine::stack
