#include "net/paths/peer_paths.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "net/paths/likelihood.hpp"
#include "net/paths/relay_addrs.hpp"

namespace grapevine::paths {

UsePath PeerPaths::use(const base::EndpointId& id, const Path& path) {
    return {id, path.route, std::max(path.packet_max, kPacketMin)};
}

void PeerPaths::on_connected(Session session, const base::EndpointId& id, const wire::ProbeKeys& keys,
                             const Route& route, base::TimePoint now, PathEffects& out) {
    Peer* peer = peers_.find_or_insert(id);
    if (peer == nullptr) {
        ++counters_.refused_full;
        return;
    }
    const bool is_first = peer->sessions.empty();
    peer->sessions.push_back({session, keys});
    sessions_[session] = id;
    tags_[keys.theirs.tag] = Owner{id, session};
    Path* path = find(*peer, route.remote);
    if (path == nullptr) path = add(*peer, route);
    path->route = route;
    path->answered_at = path->proven_at = now;
    path->unanswered = 0;
    path->is_narrow = false;
    // On the first path, QUIC does its own path MTU discovery.
    path->packet_max = std::max(path->packet_max, is_first ? kPacketMax : kPacketMin);
    if (is_first) {
        peer->active = route.remote;
        if (is_relayed(route.remote)) peer->search.restart(now);
    } else if (peer->speaks) {
        Path* active = find(*peer, peer->active);
        if (active == nullptr || (active != path && (peer->doubted_at || replaces(*peer, *path, *active, now))))
            move(id, *peer, *path, PathCause::better, now, out);
        else
            out.push_back(use(id, *active));                       // Steer the new connection to the active path.
        if (peer->active != route.remote) doubt(*peer, now, out);  // The peer may have a new address.
    } else if (is_relayed(route.remote) && !is_relayed(peer->active)) {
        doubt(*peer, now, out);  // Once the peer answers a probe, both connections use the same path.
    }
    schedule(id, *peer);
}

std::optional<base::EndpointId> PeerPaths::on_closed(Session session) {
    const auto known = sessions_.find(session);
    if (known == sessions_.end()) return std::nullopt;
    const base::EndpointId id = known->second;
    sessions_.erase(known);
    Peer* peer = peers_.find(id);
    const auto keys = std::find_if(peer->sessions.begin(), peer->sessions.end(),
                                   [&](const Keys& entry) { return entry.session == session; });
    tags_.erase(keys->keys.theirs.tag);
    peer->sessions.erase(keys);
    if (!peer->sessions.empty()) return std::nullopt;
    if (peer->due) due_.erase({*peer->due, id});
    peers_.erase(id);
    return id;
}

void PeerPaths::on_moved(const base::EndpointId& id, const Route& route) {
    Peer* peer = peers_.find(id);
    if (peer == nullptr || peer->speaks || peer->active == route.remote) return;
    if (find(*peer, route.remote) == nullptr) add(*peer, route)->packet_max = kPacketMax;
    peer->active = route.remote;
}

PeerPaths::Path* PeerPaths::find(Peer& peer, const base::SocketAddr& remote) {
    const auto found = std::find_if(peer.paths.begin(), peer.paths.end(),
                                    [&](const Path& path) { return path.route.remote == remote; });
    return found == peer.paths.end() ? nullptr : &*found;
}

// Invalidates references to the peer's other paths.
PeerPaths::Path* PeerPaths::add(Peer& peer, const Route& route) {
    if (peer.paths.size() >= config_.paths_max) {
        auto oldest = std::find_if(peer.paths.begin(), peer.paths.end(), [&](const Path& path) {
            return !path.answered_at && path.route.remote != peer.active;
        });
        if (oldest == peer.paths.end())
            oldest = std::find_if(peer.paths.begin(), peer.paths.end(),
                                  [&](const Path& path) { return path.route.remote != peer.active; });
        peer.paths.erase(oldest);
    }
    Path path;
    path.route = route;
    if (is_relayed(route.remote)) path.packet_max = kPacketMax;
    peer.paths.push_back(path);
    return &peer.paths.back();
}

bool PeerPaths::may_send_unverified(base::SocketAddr to, base::TimePoint now) {
    to.port = 0;
    if (to.family == base::IpFamily::v6) std::fill(to.ip.begin() + 8, to.ip.end(), std::uint8_t{0});
    if (unverified_.full() && unverified_.find(to) == nullptr) {
        for (auto it = unverified_.begin(); it != unverified_.end();)
            it = it->second.full(now) ? unverified_.erase(it) : std::next(it);
        if (unverified_.full())
            unverified_.erase(
                std::min_element(unverified_.begin(), unverified_.end(),
                                 [](const auto& a, const auto& b) { return a.second.is_fuller_than(b.second); }));
    }
    return unverified_.find_or_insert(to)->take(config_.unverified, now);
}

void PeerPaths::ask(Peer& peer, Path& path, base::TimePoint now, PathEffects& out) {
    const bool is_unverified = !path.answered_at && !is_relayed(path.route.remote) && path.route.remote != peer.active;
    const auto may_ask = [&] {
        return path.unanswered < kUnverifiedChallenges && !peer.unverified.empty(config_.unverified_of_peer, now) &&
               may_send_unverified(path.route.remote, now) && peer.unverified.take(config_.unverified_of_peer, now);
    };
    if (is_unverified && !may_ask()) {
        ++counters_.refused_unverified;
        path.again_at.reset();
        return;
    }
    if (!peer.speaks && peer.deaf++ >= kDeafChallenges) {
        path.again_at.reset();
        return;
    }
    ++counters_.challenges_sent;
    ++path.unanswered;
    if (!path.challenge) path.challenge = Challenge{rng_.next(), now};
    path.asked_at = now;
    const auto offset = static_cast<std::uint64_t>((now - path.challenge->at).count());
    path.again_at = now + std::max(config_.again, 2 * path.rtt);
    const wire::PathProbe probe{wire::ProbeKind::challenge, path.challenge->nonce + offset, {}};
    out.push_back(SendProbe{path.route, wire::encode(probe, peer.sessions.back().keys.ours)});
}

void PeerPaths::ask_again(Peer& peer, Path& path, base::TimePoint now, PathEffects& out) {
    path.again_at.reset();
    if (path.challenge && path.unanswered < kUnverifiedChallenges) ask(peer, path, now, out);
}

base::Duration PeerPaths::patience(Peer& peer) const {
    const auto active = std::find_if(peer.paths.begin(), peer.paths.end(),
                                     [&](const Path& path) { return path.route.remote == peer.active; });
    const base::Duration rtt = active == peer.paths.end() ? base::Duration{} : active->rtt;
    if (rtt == base::Duration{}) return config_.patience_max / 2;
    return std::clamp(rtt * 3 / 2, config_.patience_min, config_.patience_max);
}

void PeerPaths::doubt(Peer& peer, base::TimePoint now, PathEffects& out) {
    if (!peer.doubted_at) peer.doubted_at = now;
    if (!peer.decide_at) peer.decide_at = now + patience(peer);
    const auto verify = [&](Path& path, std::size_t copies) {
        if (path.challenge && now - *path.asked_at < std::max(config_.again, 2 * path.rtt)) return;
        path.unanswered = 0;
        const std::size_t before = out.size();
        ask(peer, path, now, out);
        if (out.size() == before) return;
        // Each copy is keyed for a different connection, in rotation. A direct probe can overtake the end of a relayed
        // handshake, in which case the peer does not have the newest key yet.
        const auto offset = static_cast<std::uint64_t>((now - path.challenge->at).count());
        const wire::PathProbe probe{wire::ProbeKind::challenge, path.challenge->nonce + offset, {}};
        for (std::size_t copy = 1; copy < copies; ++copy) {
            const Keys& session = peer.sessions[peer.sessions.size() - 1 - copy % peer.sessions.size()];
            out.push_back(SendProbe{path.route, wire::encode(probe, session.keys.ours)});
        }
    };
    if (Path* active = find(peer, peer.active)) verify(*active, kDoubtCopies);  // Several copies, to tolerate loss.
    for (Path& path : peer.paths)
        if (path.route.remote != peer.active && (path.answered_at || is_relayed(path.route.remote))) verify(path, 1);
}

void PeerPaths::expect_probes(const base::EndpointId& id, PathEffects& out) {
    Peer* peer = peers_.find(id);
    if (peer == nullptr || std::exchange(peer->speaks, true)) return;
    if (const Path* active = find(*peer, peer->active)) out.push_back(use(id, *active));
}

void PeerPaths::on_quiet(const base::EndpointId& id, base::TimePoint now, PathEffects& out) {
    Peer* peer = peers_.find(id);
    if (peer == nullptr) return;
    // A path that has just answered is slow, not broken.
    const Path* active = find(*peer, peer->active);
    if (active != nullptr && active->answered_at && now - *active->answered_at < active->rtt) return;
    const bool is_new = !peer->doubted_at;
    doubt(*peer, now, out);
    if (is_new && (peer->speaks || peer->deaf < kDeafChallenges)) out.push_back(SeekPaths{id});
    schedule(id, *peer);
}

void PeerPaths::suggest(const base::EndpointId& id, std::span<const base::SocketAddr> addrs, base::TimePoint now,
                        PathEffects& out) {
    Peer* peer = peers_.find(id);
    if (peer == nullptr) return;
    for (const base::SocketAddr& addr : addrs.first(std::min(addrs.size(), config_.paths_max / 2))) {
        if (!can_be_a_node(addr) || addr == peer->active) continue;
        Path* path = find(*peer, addr);
        if (path == nullptr) path = add(*peer, Route{{}, addr});
        if (path->asked_at && now - *path->asked_at < std::max(config_.again, path->rtt)) continue;
        path->unanswered = 0;
        ask(*peer, *path, now, out);
    }
    schedule(id, *peer);
}

void PeerPaths::suggest(const base::EndpointId& id, const Route& route, base::TimePoint now, PathEffects& out) {
    Peer* peer = peers_.find(id);
    if (peer == nullptr || peer->active == route.remote) return;
    Path* path = find(*peer, route.remote);
    if (path == nullptr) path = add(*peer, route);
    path->route = route;
    path->unanswered = 0;
    ask(*peer, *path, now, out);
    schedule(id, *peer);
}

void PeerPaths::ask_active(const base::EndpointId& id, base::TimePoint now, PathEffects& out) {
    Peer* peer = peers_.find(id);
    if (Path* active = peer == nullptr ? nullptr : find(*peer, peer->active)) {
        ask(*peer, *active, now, out);
        schedule(id, *peer);
    }
}

std::optional<base::Bytes> PeerPaths::open_challenge(const base::EndpointId& id, OpenUse use) {
    Peer* peer = peers_.find(id);
    if (peer == nullptr) return std::nullopt;
    peer->open = OpenChallenge{rng_.next(), use};
    return wire::encode({wire::ProbeKind::challenge, peer->open->nonce, {}}, peer->sessions.back().keys.ours);
}

void PeerPaths::on_port_closed(const base::EndpointId& id, std::uint16_t port) {
    Peer* peer = peers_.find(id);
    if (peer == nullptr) return;
    std::erase_if(peer->paths,
                  [&](const Path& path) { return path.route.local.port == port && path.route.remote != peer->active; });
    for (Path& path : peer->paths)
        if (path.route.local.port == port) path.route.local = {};
}

void PeerPaths::open_nats(std::span<const base::SocketAddr> addrs, base::TimePoint now, PathEffects& out) {
    for (const base::SocketAddr& addr : addrs) {
        if (!can_be_a_node(addr) || is_relayed(addr)) continue;
        if (may_send_unverified(addr, now))
            out.push_back(SendProbe{Route{{}, addr}, wire::empty_path_probe()});
        else
            ++counters_.refused_unverified;
    }
}

void PeerPaths::open_first_router(const Route& route, base::TimePoint now, PathEffects& out) {
    if (can_be_a_node(route.remote) && !is_relayed(route.remote) && may_send_unverified(route.remote, now))
        out.insert(out.end(), kUnverifiedChallenges, SendProbe{route, wire::empty_path_probe(), kFirstRouterOnly});
}

void PeerPaths::on_network_changed(base::TimePoint now, PathEffects& out) {
    for (auto& [id, peer] : peers_) {
        for (Path& path : peer.paths)
            path.route.local.ip = {};  // The kernel chooses; the socket stays the same.
        // Steer immediately, because the kernel cannot send from an address that is gone.
        if (const Path* active = find(peer, peer.active); active != nullptr && peer.speaks)
            out.push_back(use(id, *active));
        doubt(peer, now, out);
        peer.damping = {};
        if (is_relayed(peer.active)) peer.search.restart(now);
        schedule(id, peer);
    }
}

std::optional<base::EndpointId> PeerPaths::on_datagram(const Route& from, base::ByteView datagram, base::TimePoint now,
                                                       PathEffects& out, PortUse port) {
    const auto tag = wire::tag_of(datagram);
    if (tag == wire::ProbeTag{}) {
        on_knock(from, datagram, now, out);
        return std::nullopt;
    }
    const auto owner = tag ? tags_.find(*tag) : tags_.end();
    if (owner == tags_.end()) {
        ++counters_.dropped_stranger;
        return std::nullopt;
    }
    const base::EndpointId id = owner->second.peer;
    Peer& peer = *peers_.find(id);
    const auto keys = std::find_if(peer.sessions.begin(), peer.sessions.end(),
                                   [&](const Keys& entry) { return entry.session == owner->second.session; });
    const auto probe = wire::decode_path_probe(datagram, keys->keys.theirs);
    if (!probe) {
        ++counters_.dropped_forged;
        return std::nullopt;
    }
    expect_probes(id, out);
    if (probe->kind == wire::ProbeKind::challenge)
        on_challenge(peer, *keys, from, *probe, datagram.size(), port, now, out);
    else if (peer.open && peer.open->nonce == probe->nonce)
        on_open_answer(id, peer, from, *probe, now, out);
    else
        on_answer(id, peer, from, *probe, port, now, out);
    schedule(id, peer);
    return id;
}

void PeerPaths::on_challenge(Peer& peer, const Keys& keys, const Route& from, const wire::PathProbe& probe,
                             std::size_t bytes, PortUse port, base::TimePoint now, PathEffects& out) {
    ++counters_.challenges_received;
    const auto seen_at = is_relayed(from.remote) ? std::nullopt : std::optional(from.remote);
    out.push_back(
        SendProbe{from, wire::encode(wire::PathProbe{wire::ProbeKind::answer, probe.nonce, seen_at}, keys.keys.ours)});
    if (from.remote == peer.active || port == PortUse::lent) return;
    Path* path = find(peer, from.remote);
    if (path == nullptr) path = add(peer, from);
    if (path->is_narrow && bytes < kPacketMin) return;  // Avoids an endless loop of mutual measurements.
    const bool is_other = port == PortUse::side && path->route.local.port != from.local.port;
    // Do not probe a path again too soon. With a long round trip, each challenge would otherwise trigger another.
    const base::Duration lately = std::max(path->challenge ? config_.again : config_.seek_first, 2 * path->rtt);
    const bool was_asked = !is_other && path->asked_at && now - *path->asked_at < lately;
    path->route.local = from.local;
    if (!was_asked) {
        path->unanswered = 0;
        ask(peer, *path, now, out);
    }
    const Path* active = find(peer, peer.active);
    const bool was_verified = active != nullptr && active->asked_at &&
                              now - *active->asked_at < std::max(config_.seek_first, 2 * active->rtt);
    if (!peer.doubted_at && !was_verified) doubt(peer, now, out);
}

// The send time of an open challenge is unknown, so its answer gives no RTT sample.
void PeerPaths::on_open_answer(const base::EndpointId& id, Peer& peer, const Route& from, const wire::PathProbe& probe,
                               base::TimePoint now, PathEffects& out) {
    ++counters_.answers_received;
    Path* path = find(peer, from.remote);
    if (probe.seen_at && peer.open->use == OpenUse::view)
        out.push_back(SeenAt{id, *probe.seen_at, path == nullptr ? OpenUse::view : OpenUse::path});
    if (peer.open->use == OpenUse::view || from.remote == peer.active) return;
    if (path == nullptr) path = add(peer, from);
    path->route.local = from.local;
    path->answered_at = now;
    path->unanswered = 0;
    measure(peer, *path, now, out);
}

void PeerPaths::on_answer(const base::EndpointId& id, Peer& peer, const Route& from, const wire::PathProbe& probe,
                          PortUse port, base::TimePoint now, PathEffects& out) {
    Path* path = find(peer, from.remote);
    if (path != nullptr && take_size(id, peer, *path, probe.nonce, now, out)) return;
    const bool is_open = path != nullptr && path->challenge;
    const base::Duration offset(static_cast<base::Duration::rep>(is_open ? probe.nonce - path->challenge->nonce : 0));
    if (!is_open || offset < base::Duration{} || offset > *path->asked_at - path->challenge->at) {
        ++counters_.dropped_late;
        return;
    }
    ++counters_.answers_received;
    path->proven_at = path->challenge->at + offset;
    const base::Duration rtt = now - path->proven_at;
    const bool is_from_elsewhere = path->route.local != from.local;
    path->rtt = path->rtt == base::Duration{} ? rtt : (path->rtt + rtt) / 2;
    path->answered_at = now;
    path->challenge.reset();
    path->again_at.reset();
    path->unanswered = 0;
    path->route.local = from.local;
    const bool is_active = path->route.remote == peer.active;
    if (probe.seen_at && is_active && port == PortUse::own) out.push_back(SeenAt{id, *probe.seen_at});
    const bool was_doubted = is_active && std::exchange(peer.doubted_at, std::nullopt);
    if (is_active) {
        peer.decide_at.reset();
        if (!is_relayed(peer.active) && !path->is_narrow) peer.search.stop();
        if (is_from_elsewhere) out.push_back(use(id, *path));
    }
    if (path->measurement && path->measurement->step)
        on_too_large(id, peer, *path, now, out);
    else if (was_doubted || path->packet_max == 0)
        measure(peer, *path, now, out);
    if (!is_active) consider(id, peer, *path, now, out);
}

bool PeerPaths::is_better(const Path& path, const Path& than) const {
    if (path.packet_max == 0 || than.is_narrow) return path.packet_max > 0;
    const bool relayed = is_relayed(path.route.remote);
    if (relayed != is_relayed(than.route.remote)) return !relayed;
    if (path.rtt == base::Duration{} || than.rtt == base::Duration{}) return false;
    return path.rtt + std::max(config_.rtt_gain_min, than.rtt / 5) < than.rtt;
}

bool PeerPaths::replaces(const Peer& peer, const Path& path, const Path& active, base::TimePoint now) const {
    if (!is_relayed(peer.active) || peer.damping == base::Duration{}) return is_better(path, active);
    return is_better(path, active) && now >= peer.moved_at + peer.damping &&
           path.rtt < active.rtt + config_.patience_max;
}

void PeerPaths::consider(const base::EndpointId& id, Peer& peer, Path& path, base::TimePoint now, PathEffects& out) {
    const Path* active = find(peer, peer.active);
    if (path.packet_max == 0) return;
    const PathCause cause = active != nullptr && active->is_narrow ? PathCause::narrow : PathCause::better;
    if (active == nullptr || replaces(peer, path, *active, now)) return move(id, peer, path, cause, now, out);
    if (peer.doubted_at && path.proven_at >= *peer.doubted_at && now >= *peer.doubted_at + patience(peer))
        move(id, peer, path, PathCause::lost, now, out);
}

void PeerPaths::decide(const base::EndpointId& id, Peer& peer, base::TimePoint now, PathEffects& out) {
    peer.decide_at.reset();
    if (!peer.doubted_at) return;
    Path* best = nullptr;
    for (Path& path : peer.paths) {
        if (path.route.remote == peer.active || !path.answered_at || path.proven_at < *peer.doubted_at) continue;
        if (best == nullptr ? path.packet_max > 0 : is_better(path, *best)) best = &path;
    }
    if (best != nullptr) return move(id, peer, *best, PathCause::lost, now, out);
    // Both NATs may have new public addresses, which other peers can report.
    if (!is_relayed(peer.active)) ask_observers(now, out);
}

void PeerPaths::move(const base::EndpointId& id, Peer& peer, Path& to, PathCause cause, base::TimePoint now,
                     PathEffects& out) {
    ++counters_.moved;
    // QUIC's MTU discovery now applies to the new path, so forget the old path's packet size.
    Path* before = find(peer, peer.active);
    if (before != nullptr && !is_relayed(peer.active)) before->packet_max = 0;
    const bool was_lost = cause == PathCause::lost && peer.doubted_at;
    const base::Duration silence = was_lost ? now - *peer.doubted_at : base::Duration{};
    if (Path* from = find(peer, peer.active); from != nullptr && cause == PathCause::lost) {
        ++counters_.lost;
        from->answered_at.reset();
        from->rtt = {};
    }
    if (!is_relayed(peer.active) && is_relayed(to.route.remote)) {
        const bool was_steady = now - peer.moved_at >= config_.steady_after;
        peer.damping =
            was_steady ? base::Duration{} : std::clamp(4 * peer.damping, config_.seek_first, config_.seek_max);
    }
    peer.moved_at = now;
    out.push_back(use(id, to));
    out.push_back(PathChanged{id, peer.active, to.route.remote, cause, silence});
    peer.active = to.route.remote;
    peer.doubted_at.reset();
    peer.decide_at.reset();
    peer.search.stop();
    if (is_relayed(peer.active)) peer.search.restart(now + std::max(config_.seek_first, peer.damping));
    measure(peer, to, now, out);
}

void PeerPaths::on_deadline(base::TimePoint now, PathEffects& out) {
    while (!due_.empty() && due_.begin()->first <= now) {
        const base::EndpointId id = due_.begin()->second;
        Peer& peer = *peers_.find(id);
        for (Path& path : peer.paths)
            if (path.again_at && *path.again_at <= now) ask_again(peer, path, now, out);
        if (peer.decide_at && *peer.decide_at <= now) decide(id, peer, now, out);
        if (const auto due = peer.search.due(); due && *due <= now) seek(id, peer, now, out);
        schedule(id, peer);
    }
}

std::optional<base::TimePoint> PeerPaths::next_deadline() const {
    return due_.empty() ? std::nullopt : std::optional(due_.begin()->first);
}

void PeerPaths::schedule(const base::EndpointId& id, Peer& peer) {
    auto due = base::earliest(peer.decide_at, peer.search.due());
    for (const Path& path : peer.paths)
        due = base::earliest(due, path.again_at);
    if (due == peer.due) return;
    if (peer.due) due_.erase({*peer.due, id});
    peer.due = due;
    if (due) due_.insert({*due, id});
}

}  // namespace grapevine::paths
