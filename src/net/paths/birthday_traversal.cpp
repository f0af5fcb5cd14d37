#include "net/paths/birthday_traversal.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "net/paths/likelihood.hpp"

namespace grapevine::paths {

namespace {

constexpr base::Duration kHour = std::chrono::hours(1);
constexpr std::uint16_t kOuterPortMin = 1024;  // NATs do not allocate the well-known ports below this.
constexpr std::uint16_t kSidePortMin = 49152;  // Dynamic ports (RFC 6335 section 6).

wire::OuterPorts ports_of(NatMapping own) {
    switch (own) {
        case NatMapping::none:  // A stateful firewall filters incoming packets as a NAT does.
        case NatMapping::endpoint_independent: return wire::OuterPorts::fixed;
        case NatMapping::random: return wire::OuterPorts::random;
        case NatMapping::counted:  // Ordinary hole punching predicts these ports.
        case NatMapping::unknown: break;
    }
    return wire::OuterPorts::untold;
}

}  // namespace

// Finds or creates the peer's entry. A full table evicts its oldest idle entry; returns null if none is idle.
BirthdayTraversal::Peer* BirthdayTraversal::entry_of(const base::EndpointId& id, base::TimePoint now) {
    if (peers_.full() && peers_.find(id) == nullptr) {
        ++counters_.refused_full;
        auto oldest = peers_.end();
        for (auto it = peers_.begin(); it != peers_.end(); ++it) {
            const bool is_idle = !it->second.prepare_at && !(running_ && running_->peer == it->first);
            if (is_idle && (oldest == peers_.end() || it->second.used_at < oldest->second.used_at)) oldest = it;
        }
        if (oldest == peers_.end()) return nullptr;
        peers_.erase(oldest);
    }
    Peer* peer = peers_.find_or_insert(id);
    peer->used_at = now;
    return peer;
}

bool BirthdayTraversal::may_begin(const Peer& peer, base::TimePoint now) const {
    const auto recent =
        std::count_if(begun_.begin(), begun_.end(), [&](base::TimePoint begun) { return now - begun < kHour; });
    if (static_cast<std::size_t>(recent) >= config_.hourly_max) return false;
    if (!peer.last || peer.last->state == GuessState::hit) return true;
    if (now - peer.last->begun_at >= config_.missed_wait) return true;
    return peer.seen && peer.seen->without_port() != peer.last->peer_at.without_port();
}

bool BirthdayTraversal::is_witnessed(const Peer& peer, base::TimePoint now) const {
    return peer.seen && !peer.is_disputed && now - peer.seen_at < config_.witnessed_for;
}

void BirthdayTraversal::on_punch(const base::EndpointId& id, base::TimePoint now) {
    if (running_ && running_->peer == id) return;
    Peer* peer = entry_of(id, now);
    if (peer == nullptr || (peer->rounds > 0 && now < *peer->asked_at + search_pause(peer->rounds - 1))) return;
    if (!peer->prepare_at && may_begin(*peer, now)) peer->prepare_at = now + config_.punch_time;
}

void BirthdayTraversal::on_witnessed(const base::EndpointId& id, const base::SocketAddr& at, NatMapping own,
                                     base::TimePoint now, GuessEffects& out) {
    Peer* peer = peers_.find(id);
    // A witness in the peer's own network may report a private address, which we cannot reach.
    const bool is_outside = can_be_a_node(at) && !is_private(at) && !at.is_loopback();
    if (peer == nullptr || !peer->asked_at || !is_outside || at.family != base::IpFamily::v4) return;
    const bool is_first = !peer->seen || peer->seen_at < *peer->asked_at;
    if (!is_first) {
        if (peer->is_disputed || at.without_port() == peer->seen->without_port()) return;
        ++counters_.refused_disputed;
        peer->is_disputed = true;
        if (running_ && running_->peer == id) end(GuessState::missed);
        return;
    }
    peer->seen = at;
    peer->seen_at = now;
    peer->is_disputed = false;
    if (offer(id, own, now) != wire::OuterPorts::untold) out.emplace_back(OfferGuessing{id});
}

void BirthdayTraversal::on_mapping(NatMapping own, base::TimePoint now, GuessEffects& out) {
    for (const auto& [id, peer] : peers_)
        if (!running_ && offer(id, own, now) != wire::OuterPorts::untold) out.emplace_back(OfferGuessing{id});
}

wire::OuterPorts BirthdayTraversal::offer(const base::EndpointId& id, NatMapping own, base::TimePoint now) const {
    if (running_) return running_->peer == id ? ports_of(own) : wire::OuterPorts::untold;
    const Peer* peer = peers_.find(id);
    const bool is_ready = peer != nullptr && is_witnessed(*peer, now) && may_begin(*peer, now);
    return is_ready && kept_.size() < config_.kept_max ? ports_of(own) : wire::OuterPorts::untold;
}

bool BirthdayTraversal::on_offer(const base::EndpointId& id, wire::OuterPorts theirs, NatMapping own,
                                 base::TimePoint now) {
    Peer* peer = peers_.find(id);
    if (peer == nullptr || theirs == wire::OuterPorts::untold || running_) return false;
    if (!is_witnessed(*peer, now)) {  // The peer's address may have changed.
        const bool was_asked = peer->asked_at && now - *peer->asked_at < config_.witness_wait;
        if (!was_asked && !peer->prepare_at) peer->prepare_at = now;
        return false;
    }
    const wire::OuterPorts ours = offer(id, own, now);
    if (ours == wire::OuterPorts::random && theirs == ours)
        peer->last = GuessRow{*peer->seen, GuessState::hopeless, now, 0};
    return ours != wire::OuterPorts::untold && theirs != ours;
}

void BirthdayTraversal::begin(const base::EndpointId& id, NatMapping own, base::Bytes challenge, base::TimePoint now,
                              GuessEffects& out) {
    Peer& peer = *peers_.find(id);
    ++counters_.begun;
    std::erase_if(begun_, [&](base::TimePoint begun) { return now - begun >= kHour; });
    begun_.push_back(now);
    peer.last = GuessRow{*peer.seen, GuessState::running, now, 0};
    running_ = Attempt{};
    running_->peer = id;
    running_->target = *peer.seen;
    running_->from_side_ports = ports_of(own) == wire::OuterPorts::random;
    peer.last->from_side_ports = running_->from_side_ports;
    running_->challenge = std::move(challenge);
    running_->ports =
        running_->from_side_ports ? draw(config_.ports_open, kSidePortMin) : draw(config_.ports_guessed, kOuterPortMin);
    running_->ends_at = now + config_.attempt_max;
    send_batch(now, out);
}

// Returns distinct random ports, excluding the current side ports.
std::vector<std::uint16_t> BirthdayTraversal::draw(std::size_t count, std::uint16_t lowest) const {
    std::vector<std::uint16_t> ports;
    std::set<std::uint16_t> taken = side_ports_;
    while (ports.size() < count) {
        const auto port = static_cast<std::uint16_t>(lowest + rng_.below(65536U - lowest));
        if (taken.insert(port).second) ports.push_back(port);
    }
    return ports;
}

void BirthdayTraversal::send_batch(base::TimePoint now, GuessEffects& out) {
    Attempt& attempt = *running_;
    const std::size_t until = std::min(attempt.sent + config_.batch, attempt.ports.size());
    for (; attempt.sent < until; ++attempt.sent) {
        const std::uint16_t port = attempt.ports[attempt.sent];
        Route route{{}, attempt.target};
        (attempt.from_side_ports ? route.local : route.remote).port = port;
        if (attempt.from_side_ports && side_ports_.insert(port).second) ++counters_.ports_opened;
        ++counters_.challenges;
        out.emplace_back(SendProbe{route, attempt.challenge});
    }
    peers_.find(attempt.peer)->last->sent = attempt.sent;
    const bool has_more = attempt.sent < attempt.ports.size();
    if (has_more && attempt.sent % config_.window == 0) {
        attempt.asked_at = now;
        out.emplace_back(AskPeer{attempt.peer});
    }
    attempt.next_at = has_more && !attempt.asked_at ? now + config_.tick : attempt.ends_at;
}

void BirthdayTraversal::on_answered(const base::EndpointId& id, base::TimePoint asked_at, base::TimePoint now) {
    if (!running_ || running_->peer != id || !running_->asked_at || asked_at < *running_->asked_at) return;
    running_->next_at = std::max(now, *std::exchange(running_->asked_at, std::nullopt) + config_.tick);
}

void BirthdayTraversal::end(GuessState state, const std::optional<std::uint16_t>& kept) {
    ++(state == GuessState::hit ? counters_.hit : counters_.missed);
    peers_.find(running_->peer)->last->state = state;
    if (running_->from_side_ports)
        for (const std::uint16_t port : running_->ports)
            if (port != kept) side_ports_.erase(port);
    running_.reset();
}

// This is how the easy side learns of a hit. The hard side gets here if a guess has hit its listening port, or if a
// late offer has started a second attempt just after a hit. A miss would delay the next attempt by missed_wait.
void BirthdayTraversal::on_direct(const base::EndpointId& id) {
    if (running_ && running_->peer == id) end(GuessState::hit);
    Peer* peer = peers_.find(id);
    if (peer == nullptr) return;
    peer->prepare_at.reset();
    peer->rounds = 0;
    if (!peer->last) peers_.erase(id);
}

void BirthdayTraversal::on_closed(const base::EndpointId& id) {
    if (running_ && running_->peer == id) end(GuessState::missed);
    if (Peer* peer = peers_.find(id)) peer->prepare_at.reset();
}

void BirthdayTraversal::on_network_changed() {
    if (running_) end(GuessState::missed);
    for (auto& [id, peer] : peers_) {
        peer.last.reset();
        peer.seen.reset();
        peer.rounds = 0;
    }
}

void BirthdayTraversal::on_outer_ip(const std::optional<base::SocketAddr>& ip) {
    if (!ip || ip == outer_ip_) return;
    if (outer_ip_) on_network_changed();
    outer_ip_ = ip;
}

PortUse BirthdayTraversal::use_of(std::uint16_t port) const {
    if (!side_ports_.contains(port)) return PortUse::own;
    const auto lent = lent_.find(port);
    return lent != lent_.end() && !lent->second.fresh_for ? PortUse::lent : PortUse::side;
}

void BirthdayTraversal::on_hit(const base::EndpointId& id, std::uint16_t port, const base::SocketAddr& remote,
                               GuessEffects& out) {
    if (fresh_port(id) == port) {
        lent_.erase(port);
        return keep(id, port, remote, out);
    }
    if (!running_ || !running_->from_side_ports || running_->peer != id || kept_.contains(port)) return;
    keep(id, port, remote, out);
    end(GuessState::hit, port);
}

void BirthdayTraversal::keep(const base::EndpointId& id, std::uint16_t port, const base::SocketAddr& remote,
                             GuessEffects& out) {
    for (auto it = kept_.begin(); it != kept_.end();) {
        if (it->second.peer != id) {
            ++it;
            continue;
        }
        out.emplace_back(SidePortClosed{id, it->first});
        side_ports_.erase(it->first);
        it = kept_.erase(it);
    }
    kept_[port] = {id, remote, std::nullopt};
}

std::optional<Route> BirthdayTraversal::kept_path(const base::EndpointId& id) const {
    const auto kept = std::find_if(kept_.begin(), kept_.end(), [&](const auto& one) { return one.second.peer == id; });
    if (kept == kept_.end()) return std::nullopt;
    Route route{{}, kept->second.remote};
    route.local.port = kept->first;
    return route;
}

void BirthdayTraversal::review(const std::function<bool(const base::EndpointId&, std::uint16_t)>& is_used,
                               base::TimePoint now) {
    for (auto& [port, kept] : kept_)
        if (is_used(kept.peer, port))
            kept.close_at.reset();
        else if (!kept.close_at)
            kept.close_at = now + config_.kept_unused;
}

std::optional<std::uint16_t> BirthdayTraversal::lend_port(base::TimePoint now) {
    if (lent_.size() >= config_.lent_max) {
        // Share a port that is already lent. After a hub restarts, all its members ask at once.
        for (auto& [port, lent] : lent_) {
            if (lent.fresh_for) continue;
            lent.until = now + config_.lent_for;
            return port;
        }
        ++counters_.refused_full;
        return std::nullopt;
    }
    const std::uint16_t port = draw(1, kSidePortMin).front();
    ++counters_.ports_lent;
    side_ports_.insert(port);
    lent_[port] = {now + config_.lent_for, std::nullopt};
    return port;
}

std::optional<std::uint16_t> BirthdayTraversal::fresh_port(const base::EndpointId& id) const {
    const auto lent = std::ranges::find_if(lent_, [&](const auto& entry) { return entry.second.fresh_for == id; });
    return lent == lent_.end() ? std::nullopt : std::optional(lent->first);
}

std::optional<std::uint16_t> BirthdayTraversal::open_fresh_port(const base::EndpointId& id, base::TimePoint now) {
    if (const auto former = fresh_port(id)) {
        lent_.erase(*former);
        side_ports_.erase(*former);
    }
    const bool has_room = kept_.size() < config_.kept_max && lent_.size() < config_.lent_max;
    if (!has_room) ++counters_.refused_full;
    const auto port = has_room ? lend_port(now) : std::nullopt;
    if (port) lent_[*port].fresh_for = id;
    return port;
}

void BirthdayTraversal::on_deadline(base::TimePoint now, GuessEffects& out) {
    if (running_ && running_->ends_at <= now)
        end(GuessState::missed);
    else if (running_ && running_->next_at <= now)
        send_batch(now, out);
    for (auto& [id, peer] : peers_) {
        if (!peer.prepare_at || *peer.prepare_at > now) continue;
        peer.prepare_at.reset();
        peer.asked_at = now;
        ++peer.rounds;
        out.emplace_back(FindWitness{id});
    }
    for (auto it = lent_.begin(); it != lent_.end();) {
        if (it->second.until > now) {
            ++it;
            continue;
        }
        side_ports_.erase(it->first);
        it = lent_.erase(it);
    }
    for (auto it = kept_.begin(); it != kept_.end();) {
        if (!it->second.close_at || *it->second.close_at > now) {
            ++it;
            continue;
        }
        out.emplace_back(SidePortClosed{it->second.peer, it->first});
        side_ports_.erase(it->first);
        it = kept_.erase(it);
    }
}

std::optional<base::TimePoint> BirthdayTraversal::next_deadline() const {
    std::optional<base::TimePoint> due;
    if (running_) due = std::min(running_->next_at, running_->ends_at);
    for (const auto& [id, peer] : peers_)
        due = base::earliest(due, peer.prepare_at);
    for (const auto& [port, lent] : lent_)
        due = base::earliest(due, lent.until);
    for (const auto& [port, kept] : kept_)
        due = base::earliest(due, kept.close_at);
    return due;
}

std::optional<GuessRow> BirthdayTraversal::row(const base::EndpointId& id) const {
    const Peer* peer = peers_.find(id);
    return peer == nullptr ? std::nullopt : peer->last;
}

}  // namespace grapevine::paths
