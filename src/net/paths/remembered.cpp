#include "net/paths/remembered.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace grapevine::paths {

RememberedPeers::RememberedPeers(const RememberedConfig& config, base::Rng& rng, telemetry::Ledger& ledger)
    : config_(config), rng_(rng), ledger_(ledger) {}

void RememberedPeers::remember(const wire::EndpointAddr& peer, base::TimePoint now, Parting parting) {
    if (peer.addrs.empty() || config_.peers_max == 0) return;
    const bool lost = parting == Parting::lost;
    if (lost) lost_at_ = now;
    const bool was_empty = peers_.empty();
    put(Peer{peer, now, lost ? now + config_.sought_for : now, false, 0, {}});
    due_ = was_empty ? next_try(now) : std::min(due_, next_try(now));
}

void RememberedPeers::restore(std::span<const KnownPeer> peers, base::TimePoint now) {
    for (const KnownPeer& known : peers) {
        if (known.addr.addrs.empty() || peers_.size() >= config_.peers_max) continue;
        const base::TimePoint since = now - known.ago;
        put(Peer{known.addr, since, known.parting == Parting::left ? since : now + config_.sought_for, true, 0, {}});
    }
    isolated_at_ = lost_at_ = due_ = now;
}

void RememberedPeers::put(Peer peer) {
    sought_until_ = std::max(sought_until_, peer.sought_until);
    const base::EndpointId id = peer.addr.id;
    if (const auto known = peers_.find(id); known != peers_.end()) {
        peer.ledger_entry = std::move(known->second.ledger_entry);
        known->second = std::move(peer);
        return;
    }
    if (peers_.size() >= config_.peers_max) displace_oldest();
    peer.ledger_entry = telemetry::LedgerEntry(ledger_, telemetry::Kind::remembered_peer);
    peers_.emplace(id, std::move(peer));
}

void RememberedPeers::forget(const base::EndpointId& id) {
    peers_.erase(id);
}

void RememberedPeers::set_connectivity(Connectivity connectivity, base::TimePoint now) {
    if (connectivity_ == connectivity) return;
    connectivity_ = connectivity;
    if (connectivity == Connectivity::isolated) isolated_at_ = now;
    const base::TimePoint next = next_try(now);
    due_ = connectivity == Connectivity::isolated ? std::min(std::max(due_, now), next) : next;
}

void RememberedPeers::on_new_address(base::TimePoint now) {
    if (connectivity_ == Connectivity::connected) return;
    for (auto& [id, peer] : peers_) {
        peer.hurried = true;
        peer.tries = 0;
    }
    isolated_at_ = now;
    due_ = std::min(due_, next_try(now));
}

bool RememberedPeers::takes_turn(base::Now now) {
    const std::size_t wanted = config_.seekers * missed(now);
    const std::size_t offered = members_ * static_cast<std::size_t>(now.multiplier);
    return connectivity_ == Connectivity::isolated || wanted >= offered || rng_.index(offered) < wanted;
}

void RememberedPeers::on_deadline(base::Now now, std::vector<TryRemembered>& out) {
    if (peers_.empty() || now < due_) return;
    if (Peer* peer = choose(now); peer == nullptr) {  // No peer is left to search for.
        sought_until_ = now;
    } else if (takes_turn(now)) {
        ++counters_.tried;
        ++peer->tries;
        out.push_back(TryRemembered{peer->addr});
    }
    due_ = next_try(now);
}

std::optional<base::TimePoint> RememberedPeers::next_deadline() const {
    const bool seeking = connectivity_ == Connectivity::isolated || sought_until_ > due_;
    if (peers_.empty() || !seeking) return std::nullopt;
    return due_;
}

std::vector<KnownPeer> RememberedPeers::peers(base::TimePoint now) const {
    std::vector<KnownPeer> all;
    all.reserve(peers_.size());
    for (const auto& [id, peer] : peers_)
        all.push_back(
            KnownPeer{peer.addr, now - peer.since, peer.sought_until <= peer.since ? Parting::left : Parting::lost});
    std::stable_sort(all.begin(), all.end(), [](const KnownPeer& a, const KnownPeer& b) { return a.ago < b.ago; });
    return all;
}

std::size_t RememberedPeers::missed(base::TimePoint now) const {
    return static_cast<std::size_t>(std::count_if(peers_.begin(), peers_.end(),
                                                  [now](const auto& item) { return item.second.sought_until > now; }));
}

bool RememberedPeers::is_wanted(const Peer& peer, base::TimePoint now) const {
    return connectivity_ == Connectivity::isolated || peer.sought_until > now;
}

RememberedPeers::Peer* RememberedPeers::choose(base::TimePoint now) {
    std::vector<Peer*> wanted;
    for (auto& [id, peer] : peers_)
        if (is_wanted(peer, now)) wanted.push_back(&peer);
    if (wanted.empty()) return nullptr;
    std::stable_sort(wanted.begin(), wanted.end(), [](const Peer* a, const Peer* b) {
        return a->tries != b->tries ? a->tries < b->tries : a->since > b->since;
    });
    const std::uint32_t least = wanted.front()->tries;
    const auto more = std::find_if(wanted.begin(), wanted.end(), [&](const Peer* peer) { return peer->tries > least; });
    const auto equal = static_cast<std::size_t>(more - wanted.begin());
    return wanted[rng_.index(std::min(equal, config_.choice))];
}

void RememberedPeers::displace_oldest() {
    const auto oldest = std::min_element(peers_.begin(), peers_.end(),
                                         [](const auto& a, const auto& b) { return a.second.since < b.second.since; });
    peers_.erase(oldest);
    ++counters_.displaced;
}

base::Duration RememberedPeers::period(base::TimePoint now) const {
    const bool isolated = connectivity_ == Connectivity::isolated;
    const bool begins = std::any_of(peers_.begin(), peers_.end(),
                                    [](const auto& item) { return item.second.hurried && item.second.tries == 0; });
    if (isolated && begins) return config_.period_first;
    const double growth = isolated ? config_.growth_isolated : config_.growth;
    const base::TimePoint since = isolated ? std::max(isolated_at_, lost_at_) : lost_at_;
    const auto grown = std::chrono::duration<double>(now - since) * growth;
    return std::clamp(std::chrono::duration_cast<base::Duration>(grown), config_.period_min, config_.period_max);
}

base::TimePoint RememberedPeers::next_try(base::TimePoint now) {
    return now + rng_.jitter(period(now), config_.jitter);
}

}  // namespace grapevine::paths
