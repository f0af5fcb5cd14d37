// Chooses the connection on which a link sends, and closes the others.

#include <algorithm>
#include <vector>

#include "kernel/transport/gossip_links.hpp"

namespace grapevine::transport {

bool GossipLinks::are_crossed(const Link& one, const Link& other) {
    const auto between = one.made < other.made ? other.made - one.made : one.made - other.made;
    return one.origin != other.origin && between < kSimultaneousDial;
}

void GossipLinks::choose_current(Peer& peer, quic::ConnectionRef fresh, base::TimePoint now) {
    const auto previous = peer.current;
    const Link* old = previous && *previous != fresh ? find_link(*previous) : nullptr;
    peer.current = fresh;
    if (old == nullptr) return;
    const Link& link = *find_link(fresh);
    if (!old->connected) return;  // Our own dial is still under way; it supersedes this one when it arrives.
    ++counters_.superseded;
    const bool is_neighbor = is_neighbor_(link.peer);  // unproven.hpp limits the connections of non-neighbours.
    const bool crossed = are_crossed(*old, link);
    const quic::Origin preferred = endpoint_.id() < link.peer ? quic::Origin::outgoing : quic::Origin::incoming;
    if (crossed && old->origin == preferred) peer.current = previous;
    retire(*peer.current == fresh ? *previous : fresh, Retirement::superseded, now);
    if (peer.connections.size() <= kLinkConnectionsMax || !is_neighbor) return;
    const auto oldest = std::ranges::find_if(peer.connections, [&](quic::ConnectionRef other) {
        const Link* draining = other != fresh ? find_link(other) : nullptr;
        return draining != nullptr && draining->retirement != Retirement::none;
    });
    if (oldest != peer.connections.end()) close(*oldest, "superseded", now);
}

// Retires the connections that renew() replaced. All other non-current ones are retiring already.
void GossipLinks::retire_renewed(const Peer& peer, base::TimePoint now) {
    std::vector<quic::ConnectionRef> old;
    for (const auto connection : peer.connections) {
        const Link* link = find_link(connection);
        if (link != nullptr && connection != peer.current && link->connected && link->retirement == Retirement::none)
            old.push_back(connection);
    }
    for (const auto connection : old)
        retire(connection, Retirement::superseded, now);
}

void GossipLinks::retire(quic::ConnectionRef connection, Retirement retirement, base::TimePoint now) {
    Link* link = find_link(connection);
    if (link == nullptr) return;
    close_by_.try_emplace(connection, now + kDrainMax);
    link->retirement = std::max(link->retirement, retirement);
    for (auto& [swarm, outgoing] : link->outgoing) {
        outgoing.fin = true;
        push({swarm, connection, link->peer}, outgoing, now);
    }
    close_if_drained(connection, now);
}

// A new connection is not closed early, because the peer may not have opened its streams yet and would lose data. If
// the peer saw no simultaneous dial and treats it as current, it switches back by itself after kDrainMax.
bool GossipLinks::is_young(const Link& link, base::TimePoint now) {
    return link.connected && now - link.made < 2 * kDrainMax;
}

void GossipLinks::close_if_drained(quic::ConnectionRef connection, base::TimePoint now) {
    const Link* link = find_link(connection);
    if (link == nullptr || link->retirement == Retirement::none || !link->connected || is_young(*link, now)) return;
    if (link->outgoing.empty() && link->incoming.empty()) close(connection, "gossip streams finished", now);
}

void GossipLinks::end_drain(quic::ConnectionRef connection, base::TimePoint now, LinkEffects& out) {
    close_by_.erase(connection);
    Link* link = find_link(connection);
    if (link == nullptr || link->retirement == Retirement::none) return;
    if (go_back_to(connection, *link, now)) return out.push_back(LinkWentBack{link->peer});
    if (link->retirement == Retirement::dropped || (link->incoming.empty() && !is_young(*link, now)))
        close(connection, "gossip streams finished", now);
    else if (is_young(*link, now))
        close_by_[connection] = now + kDrainMax;
}

void GossipLinks::follow(const base::EndpointId& peer, base::TimePoint now) {
    const auto found = peers_.find(peer);
    if (found == peers_.end() || !found->second.current) return;
    const quic::ConnectionRef before = *found->second.current;
    const Link* kept = find_link(before);
    quic::ConnectionRef best = before;
    for (const auto connection : found->second.connections) {
        const Link* link = find_link(connection);
        const bool usable = link != nullptr && link->connected && link->retirement == Retirement::superseded &&
                            !(kept != nullptr && are_crossed(*link, *kept));
        if (usable && endpoint_.last_received(connection) > endpoint_.last_received(best)) best = connection;
    }
    if (best == before) return;
    find_link(best)->retirement = Retirement::none;
    close_by_.erase(best);
    found->second.current = best;
    retire(before, Retirement::superseded, now);
}

bool GossipLinks::go_back_to(quic::ConnectionRef connection, Link& link, base::TimePoint now) {
    const auto peer = peers_.find(link.peer);
    const bool used = link.retirement == Retirement::superseded && link.connected && !link.incoming.empty();
    if (!used || peer == peers_.end() || !peer->second.current) return false;
    const quic::ConnectionRef kept = *peer->second.current;
    if (endpoint_.last_received(kept) >= endpoint_.last_received(connection)) return false;
    link.retirement = Retirement::none;
    peer->second.current = connection;
    retire(kept, Retirement::superseded, now);
    return true;
}

void GossipLinks::review(const base::EndpointId& peer) {
    if (!prove_by_.contains(peer) || !is_neighbor_(peer)) return;
    prove_by_.erase(peer);
    for (const auto connection : peers_.at(peer).connections)
        endpoint_.prove(connection, quic::Proof::protocol);
}

void GossipLinks::drop_unproven(base::TimePoint now) {
    std::vector<base::EndpointId> late;
    for (const auto& [peer, prove_by] : prove_by_)
        if (prove_by <= now) late.push_back(peer);
    for (const auto& peer : late) {
        review(peer);
        if (prove_by_.erase(peer) == 0) continue;
        // A dial in progress is a new attempt, and gets its own deadline.
        const auto connection = current(peer);
        if (connection && find_link(*connection)->connected) drop(peer, now);
    }
}

bool GossipLinks::make_room(base::TimePoint now, LinkEffects& out) {
    if (peers_.size() < kGossipPeersMax) return true;
    ++counters_.dropped_peer_limit;
    const auto oldest = std::ranges::find_if(by_connection_, [this](const auto& entry) {
        return peers_.contains(entry.second.peer) && !is_neighbor_(entry.second.peer);
    });
    if (oldest == by_connection_.end()) return false;
    const base::EndpointId peer = oldest->second.peer;
    abandon(peer, node::Abandonment::gone, now);
    out.push_back(LinkLost{peer, {quic::CloseCause::application_local, 0, "too many gossip peers"}});
    return true;
}

}  // namespace grapevine::transport
