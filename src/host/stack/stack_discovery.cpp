// Moves two endpoints from a relay to a direct path without help from a mesh. Each asks the relay for its public
// address (QUIC address discovery), and offers that address to the other (net/wire/address_offer.hpp).
//
// Rules
//  1. An outside peer with a direct path reports this node's address. The relay is asked only if there is no such peer:
//     after it connects, and in each search for a better path to a relayed peer. The interval between requests grows
//     from kAskGap, like the interval between searches.
//  2. Addresses are offered in one datagram, whenever a better path is sought. The peer answers with its own, and both
//     probe them within the limits for unverified addresses.
//  3. After a failed search, other nodes (witnesses) help to determine this node's NAT type. They may be busy or not
//     yet known, so this is tried a few times for each public address.

#include <algorithm>
#include <utility>

#include "host/stack/stack_impl.hpp"
#include "net/paths/relay_addrs.hpp"
#include "net/wire/address_offer.hpp"

namespace grapevine::stack {

namespace {

constexpr std::uint64_t kDiscoveryOver = 1;  // The close code that iroh uses.
constexpr base::Duration kAskGap = std::chrono::seconds(10);

}  // namespace

void Stack::discover_address(std::vector<base::SocketAddr> relay, base::TimePoint now) {
    impl_->ledger_.set_now(now);
    impl_->now_ = now;
    impl_->discovery_.relay = std::move(relay);
    impl_->discovery_.asked_at.reset();
    impl_->discovery_.rounds = 0;
    impl_->ask_relay();
}

bool Stack::Impl::is_seen_by_peer() const {
    return std::ranges::any_of(node_.observed().all(), [this](const auto& seen) {
        return !paths::is_private(seen.address) && direct_address(seen.by);
    });
}

// A path within the local network says nothing about the firewall in front of it.
UdpState Stack::Impl::udp() const {
    const auto is_direct = [this](const base::EndpointId& peer) {
        const auto address = direct_address(peer);
        return address && (discovery_.udp != UdpState::blocked || !paths::is_private(*address));
    };
    return is_seen_by_peer() || std::ranges::any_of(node_.mesh_neighbors(), is_direct) ? UdpState::works
                                                                                       : discovery_.udp;
}

void Stack::Impl::ask_relay() {
    if (discovery_.relay.empty() || discovery_.connection || leaving_since_) return;
    if (discovery_.asked_at && now_ - *discovery_.asked_at < kAskGap + paths::search_pause(2 * discovery_.rounds))
        return;
    if (is_seen_by_peer()) return;
    discovery_.asked_at = now_;
    ++discovery_.rounds;
    if (const auto made = endpoint_.discover_address(discovery_.relay, now_)) discovery_.connection = *made;
}

void Stack::Impl::classify_router() {
    const paths::ObservedAddresses& observed = node_.observed();
    if (!observed.is_seen_from_outside() || observed.mapping() != paths::NatMapping::unknown) return;
    if (classification_.outer_ip != observed.outer_ip()) classification_ = {observed.outer_ip(), 0, now_};
    if (now_ < classification_.next_at || classification_.attempts >= paths::kSearchesBeforeGivingUp) return;
    classification_.next_at = now_ + paths::search_pause(2 * ++classification_.attempts);
    node_.locate(endpoint_.id(), now_);
}

bool Stack::Impl::on_discovery_event(const quic::Event& event) {
    if (!discovery_.connection) return false;
    if (std::visit([](const auto& e) { return e.connection; }, event) != *discovery_.connection) return false;
    if (!std::holds_alternative<quic::Closed>(event)) return true;
    discovery_.connection.reset();
    if (!std::exchange(discovery_.is_answered, false)) discovery_.udp = UdpState::blocked;
    return true;
}

void Stack::Impl::take_discovered() {
    const auto seen = endpoint_.take_observed();
    if (!seen) return;
    discovery_.is_answered = true;
    discovery_.udp = UdpState::works;
    // If the relay reports a new address, earlier reports from peers are outdated. A known address is not added again,
    // because the relay may be the very peer that reported it, and would then count twice.
    const auto is_same = [&](const auto& old) { return old.address == *seen; };
    if (!is_seen_by_peer() && std::ranges::none_of(node_.observed().all(), is_same)) {
        node_.forget_observers();
        note_seen(base::EndpointId{}, *seen);  // A relay does not authenticate with a key.
    }
    if (discovery_.connection) endpoint_.close(*discovery_.connection, kDiscoveryOver, "finished", now_);
    run();
}

std::vector<wire::ProbeKeys> Stack::Impl::keys_with(const base::EndpointId& peer) const {
    std::vector<wire::ProbeKeys> all;
    for (const quic::ConnectionRef connection : endpoint_.connections_with(peer)) {
        const auto secret = endpoint_.exported_secret(connection);
        if (!secret) continue;
        const bool dialled = endpoint_.stats(connection)->origin == quic::Origin::outgoing;
        all.push_back(wire::probe_keys(*secret, dialled ? wire::ProbeSide::dialled : wire::ProbeSide::accepted));
    }
    return all;
}

void Stack::Impl::offer_addresses(const base::EndpointId& peer) {
    ask_relay();
    const auto relayed = peer_paths_.active(peer);
    if (!relayed || !paths::is_relayed(*relayed)) return;
    const auto keys = keys_with(peer);
    if (keys.empty()) return;
    send_probe(
        {{{}, *relayed},
         wire::encode({false, node_.observed().to_punch(), node_.observed().is_symmetric()}, keys.back().ours, rng_)});
}

void Stack::Impl::on_address_offer(const base::SocketAddr& from, base::ByteView datagram) {
    const paths::RelayedPeer* sender = node_.relay_addrs().find(from);
    if (sender == nullptr || !peer_paths_.active(sender->peer)) return;
    const base::EndpointId peer = sender->peer;
    for (const wire::ProbeKeys& keys : keys_with(peer)) {
        auto offer = wire::decode_address_offer(datagram, keys.theirs);
        if (!offer) continue;
        probe_usage_.bytes_received += datagram.size();
        std::erase_if(offer->addresses, paths::is_relayed);  // Never accept synthetic addresses from a peer.
        const bool is_symmetric = node_.observed().is_symmetric();
        peer_paths_.on_routers(
            peer, is_symmetric && offer->is_symmetric ? paths::RouterPair::both_symmetric : paths::RouterPair::unknown);
        if (!offer->is_answer)
            send_probe({{{}, from}, wire::encode({true, node_.observed().to_punch(), is_symmetric}, keys.ours, rng_)});
        return peer_paths_.suggest(peer, offer->addresses, now_, wants_.paths);
    }
}

}  // namespace grapevine::stack
