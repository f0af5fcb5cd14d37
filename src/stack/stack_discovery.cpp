// How endpoints without a common mesh get from a relay to a direct path: each asks the relay at which address it is
// seen (QUIC address discovery), and they offer each other these addresses (wire/address_offer.hpp).
//
// Rules
//  1. A peer outside with a direct path tells this node's address. The relay is asked only while there is no such peer:
//     when the relay has connected, and whenever a better path to a relayed peer is sought, at most once in kAskGap.
//  2. Addresses are offered over connections of the application, whenever a better path is sought. The peer answers
//     with its own, and both probe them within the limits for unverified addresses.

#include <algorithm>
#include <utility>

#include "paths/relay_addrs.hpp"
#include "stack/stack_impl.hpp"
#include "wire/address_offer.hpp"

namespace grapevine::stack {

namespace {

constexpr std::uint64_t kDiscoveryOver = 1;  // As iroh closes it.
constexpr base::Duration kAskGap = std::chrono::seconds(10);

}  // namespace

void Stack::discover_address(std::vector<base::SocketAddr> relay, base::TimePoint now) {
    impl_->ledger_.set_now(now);
    impl_->now_ = now;
    impl_->discovery_.relay = std::move(relay);
    impl_->discovery_.asked_at.reset();
    impl_->ask_relay();
}

bool Stack::Impl::is_seen_by_peer() const {
    return std::ranges::any_of(node_.observed().all(), [this](const auto& seen) {
        return !paths::is_private(seen.address) && direct_address(seen.by);
    });
}

void Stack::Impl::ask_relay() {
    if (discovery_.relay.empty() || discovery_.connection || leaving_since_) return;
    if (discovery_.asked_at && now_ - *discovery_.asked_at < kAskGap) return;
    if (is_seen_by_peer()) return;
    discovery_.asked_at = now_;
    if (const auto made = endpoint_.discover_address(discovery_.relay, now_)) discovery_.connection = *made;
}

bool Stack::Impl::on_discovery_event(const quic::Event& event) {
    if (!discovery_.connection) return false;
    if (std::visit([](const auto& e) { return e.connection; }, event) != *discovery_.connection) return false;
    if (std::holds_alternative<quic::Closed>(event)) discovery_.connection.reset();
    return true;
}

void Stack::Impl::take_discovered() {
    const auto seen = endpoint_.take_observed();
    if (!seen) return;
    if (!is_seen_by_peer()) {
        // What peers saw before they went is outdated if the relay sees something else.
        const auto is_same = [&](const auto& old) { return old.address == *seen; };
        if (std::ranges::none_of(node_.observed().all(), is_same)) node_.forget_observers();
        note_seen(base::EndpointId{}, *seen);  // A relay proves no key.
    }
    if (discovery_.connection) endpoint_.close(*discovery_.connection, kDiscoveryOver, "finished", now_);
    run();
}

std::vector<wire::ProbeKeys> Stack::Impl::app_keys(const base::EndpointId& peer) const {
    std::vector<wire::ProbeKeys> all;
    for (const quic::ConnectionRef connection : endpoint_.connections_with(peer)) {
        const auto secret = endpoint_.exported_secret(connection);
        if (!secret || !app_.contains(connection)) continue;
        const bool dialled = endpoint_.stats(connection)->origin == quic::Origin::outgoing;
        all.push_back(wire::probe_keys(*secret, dialled ? wire::ProbeSide::dialled : wire::ProbeSide::accepted));
    }
    return all;
}

void Stack::Impl::offer_addresses(const base::EndpointId& peer) {
    ask_relay();
    const auto relayed = peer_paths_.active(peer);
    if (app_.empty() || !relayed || !paths::is_relayed(*relayed)) return;
    const auto keys = app_keys(peer);
    if (keys.empty()) return;
    send_probe({{{}, *relayed}, wire::encode({false, node_.observed().to_punch()}, keys.back().ours, rng_)});
}

void Stack::Impl::on_address_offer(const base::SocketAddr& from, base::ByteView datagram) {
    const paths::RelayedPeer* sender = node_.relay_addrs().find(from);
    if (sender == nullptr || app_.empty() || !peer_paths_.active(sender->peer)) return;
    const base::EndpointId peer = sender->peer;
    for (const wire::ProbeKeys& keys : app_keys(peer)) {
        auto offer = wire::decode_address_offer(datagram, keys.theirs);
        if (!offer) continue;
        std::erase_if(offer->addresses, paths::is_relayed);  // Those are of this node's own making.
        if (!offer->is_answer)
            send_probe({{{}, from}, wire::encode({true, node_.observed().to_punch()}, keys.ours, rng_)});
        return peer_paths_.suggest(peer, offer->addresses, now_, wants_.paths);
    }
}

}  // namespace grapevine::stack
