// Defences against peers that flood the mesh's swarm or a service's.

#include <algorithm>

#include "base/strangers.hpp"
#include "kernel/node/node.hpp"

namespace grapevine::node {

namespace {

constexpr base::Duration kResistEvery = std::chrono::milliseconds(500);

const wire::Gossip* content_of(const wire::SwarmMessage& message) {
    return std::get_if<wire::Gossip>(std::get_if<wire::BroadcastMessage>(&message));
}

}  // namespace

bool Node::takes_gossip(const base::EndpointId& from, const base::SwarmId& swarm, const wire::SwarmMessage& message) {
    const Swarm* joined = gossip_.find(swarm);
    const bool is_neighbor = joined != nullptr && joined->membership().is_active(from);
    if (!is_within_rate(from, FrameClass::signed_message)) {
        const wire::Gossip* gossip = is_neighbor && is_mesh_swarm(swarm) ? content_of(message) : nullptr;
        return gossip != nullptr && mesh_->directory.may_refute(gossip->content);
    }
    // Non-neighbours share one rate limit, because an attacker can use many keys.
    const bool is_stray = !is_neighbor && std::holds_alternative<wire::BroadcastMessage>(message);
    if (!is_stray || (gate_ != nullptr && gate_->is_closed() && gate_->is_member(from))) return true;
    if (strays_.take(base::strangers::kStrayBroadcasts, now_)) return true;
    ++refusals_.stray;
    return false;
}

bool Node::is_valid_gossip(const base::EndpointId& from, const base::SwarmId& swarm,
                           const wire::SwarmMessage& message) {
    const wire::Gossip* gossip = content_of(message);
    const Swarm* joined = gossip_.find(swarm);
    if (gossip == nullptr || joined == nullptr || joined->broadcast().store().seen(gossip->id, now_)) return true;
    // Require swarm scope. An accusation sent only to neighbours might never reach the accused.
    if (is_mesh_swarm(swarm) && gossip->scope.kind != wire::ScopeKind::swarm) {
        ++refusals_.stray;
        return false;
    }
    const base::Bytes& content = gossip->content;
    Service* owner = is_mesh_swarm(swarm) ? service_for(content) : reserved_[swarm].owner;
    const directory::ValidationResult validity =
        owner != nullptr ? owner->validate_gossip(content) : mesh_->directory.validate(content, now_);
    if (validity == directory::ValidationResult::doubtful) return is_within_rate(from, FrameClass::doubtful);
    if (validity == directory::ValidationResult::superseded && is_within_rate(from, FrameClass::doubtful))
        gossip_.ignore(swarm, *gossip, now_);
    return validity == directory::ValidationResult::good;
}

// An attacker's digests can claim any address, so half of the attempts use only addresses that we have reached before.
void Node::resist_eclipse() {
    const Swarm* swarm = now_ < mesh_->resist_at ? nullptr : gossip_.find(mesh_->swarm);
    const auto crowd = swarm == nullptr ? std::nullopt : swarm->membership().crowded_by(now_);
    if (!crowd) return;
    mesh_->resist_at = now_ + kResistEvery;
    const bool takes_claims = rng_.chance(0.5);
    const auto member = pick_member([&](const base::EndpointId& id, const wire::Digest& digest) {
        bool fits = false;
        for (const wire::TransportAddr& addr : digest.addrs) {
            const auto* direct = std::get_if<base::SocketAddr>(&addr);
            if (direct == nullptr) continue;
            if (base::network_of(*direct) == *crowd) return false;
            fits = fits || takes_claims || book_.vouches(paths::AddressSource::observed, id, *direct, now_);
        }
        return fits && !mesh_->directory.is_suspected(id);
    });
    if (!member) return;
    book_.learn(member->id, member->addrs, paths::AddressSource::directory, now_);
    gossip_.ask_for_room(mesh_->swarm, member->id, membership::Asking::insisting, now_, work_.gossip);
}

}  // namespace grapevine::node
