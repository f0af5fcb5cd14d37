// Read-only accessors of PeerPaths.

#include <algorithm>

#include "net/paths/peer_paths.hpp"

namespace grapevine::paths {

std::optional<base::SocketAddr> PeerPaths::active(const base::EndpointId& id) const {
    const Peer* peer = peers_.find(id);
    return peer == nullptr ? std::nullopt : std::optional(peer->active);
}

bool PeerPaths::is_damped(const base::EndpointId& id, base::TimePoint now) const {
    const Peer* peer = peers_.find(id);
    return peer != nullptr && peer->damping > config_.seek_first && now < peer->moved_at + peer->damping;
}

bool PeerPaths::speaks(const base::EndpointId& id) const {
    const Peer* peer = peers_.find(id);
    return peer != nullptr && peer->speaks;
}

std::vector<PathRow> PeerPaths::rows(const base::EndpointId& id) const {
    std::vector<PathRow> rows;
    const Peer* peer = peers_.find(id);
    if (peer == nullptr) return rows;
    for (const Path& path : peer->paths) {
        const bool is_active = path.route.remote == peer->active;
        rows.push_back({path.route.remote, is_active, is_active && peer->doubted_at.has_value(), path.answered_at,
                        path.asked_at, path.rtt, path.is_narrow});
    }
    return rows;
}

base::TimePoint PeerPaths::proven_at(const base::EndpointId& id) const {
    if (const Peer* peer = peers_.find(id))
        for (const Path& path : peer->paths)
            if (path.route.remote == peer->active) return path.proven_at;
    return {};
}

bool PeerPaths::uses_port(const base::EndpointId& id, std::uint16_t port) const {
    const Peer* peer = peers_.find(id);
    return peer != nullptr && std::any_of(peer->paths.begin(), peer->paths.end(), [&](const Path& path) {
               return path.route.local.port == port && (path.answered_at || path.route.remote == peer->active);
           });
}

}  // namespace grapevine::paths
