// The searches for direct paths (path_search.hpp).

#include <algorithm>

#include "net/paths/peer_paths.hpp"
#include "net/paths/relay_addrs.hpp"

namespace grapevine::paths {

void PeerPaths::on_linked(const base::EndpointId& id, base::TimePoint now) {
    Peer* peer = peers_.find(id);
    if (peer == nullptr) return;
    peer->search.on_linked(now);
    schedule(id, *peer);
}

void PeerPaths::on_data(const base::EndpointId& id, base::TimePoint now) {
    Peer* peer = peers_.find(id);
    if (peer == nullptr) return;
    peer->search.on_data(now);
    schedule(id, *peer);
}

void PeerPaths::on_routers(const base::EndpointId& id, RouterPair routers) {
    Peer* peer = peers_.find(id);
    if (peer == nullptr) return;
    peer->search.on_routers(routers);
    schedule(id, *peer);
}

const PathSearch* PeerPaths::search(const base::EndpointId& id) const {
    const Peer* peer = peers_.find(id);
    return peer == nullptr ? nullptr : &peer->search;
}

void PeerPaths::on_own_address(AddressChange change, base::TimePoint now) {
    for (auto& [id, peer] : peers_) {
        if (is_relayed(peer.active) ? change == AddressChange::port : !peer.doubted_at) continue;
        peer.search.restart(now);
        if (peer.doubted_at) peer.search.on_data(now);  // Data is waiting for an acknowledgement.
        schedule(id, peer);
    }
}

void PeerPaths::seek(const base::EndpointId& id, Peer& peer, base::TimePoint now, PathEffects& out) {
    // All direct paths may be blocked, so only the active path can show whether the peer supports probes.
    Path* active = peer.speaks ? nullptr : find(peer, peer.active);
    if (active != nullptr) ask(peer, *active, now, out);
    if (!peer.speaks && peer.deaf >= kDeafChallenges) return peer.search.stop();
    const bool is_open = std::ranges::any_of(peer.paths, [&](const Path& path) {
        return !is_relayed(path.route.remote) && path.answered_at > peer.moved_at;
    });
    const bool is_repeated = peer.search.searches() > 0 && !is_open;
    out.push_back(SeekPaths{id, peer.search.begin(now), is_repeated});
    ask_observers(now, out);
}

void PeerPaths::ask_observers(base::TimePoint now, PathEffects& out) {
    std::size_t asked = 0;
    for (auto& [id, peer] : peers_) {
        Path* path = is_relayed(peer.active) ? nullptr : find(peer, peer.active);
        if (path == nullptr || peer.doubted_at || (!peer.speaks && peer.deaf >= kDeafChallenges)) continue;
        ask(peer, *path, now, out);
        schedule(id, peer);
        if (++asked == kObserversAsked) return;
    }
}

}  // namespace grapevine::paths
