#include "kernel/node/gossip.hpp"

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>

namespace grapevine::node {

namespace {

// The most catch-up messages that a newcomer fetches. A longer backlog is mostly digests from a mass join, which the
// newcomer gets more cheaply by directory sync.
constexpr std::size_t kNewcomerFetchesMax = 40;
constexpr base::Duration kMeshDispatchMax = std::chrono::milliseconds(50);
// The mesh's swarm shuffles this many times less often. Each reply costs a handshake, and a mesh node, unlike an iroh
// endpoint, can find neighbours in its directory.
constexpr int kMeshShufflesRarer = 10;

}  // namespace

Gossip::Gossip(const base::EndpointId& self, const GossipConfig& config, base::Rng& rng, telemetry::Ledger& ledger)
    : self_(self), config_(config), rng_(rng), ledger_(ledger) {}

void Gossip::set_own_data(const wire::PeerData& data) {
    own_data_ = data;
    for (auto& [id, swarm] : swarms_)
        swarm.set_own_data(data);
}

base::Status Gossip::subscribe(const base::SwarmId& swarm, const std::vector<base::EndpointId>& peers,
                               base::TimePoint now, GossipEffects& out) {
    auto it = swarms_.find(swarm);
    if (it == swarms_.end()) {
        if (swarms_.size() >= config_.swarms_max) {
            ++counters_.swarms_refused;
            return base::fail(base::ErrorCode::exhausted, "swarm '" + swarm.short_hex() + "': already in " +
                                                              std::to_string(config_.swarms_max) + " swarms");
        }
        SwarmConfig config = config_.swarm;
        if (dispatch_max_.contains(swarm)) config.broadcast.dispatch_timeout_max = dispatch_max_[swarm];
        if (swarm == config_.mesh_swarm) {
            config.membership.growth = membership::Growth::by_owner;
            config.membership.shuffle_interval *= kMeshShufflesRarer;
            config.broadcast.dispatch_timeout_max = kMeshDispatchMax;
            config.broadcast.newcomer_fetches_max = kNewcomerFetchesMax;
        }
        it = swarms_
                 .emplace(std::piecewise_construct, std::forward_as_tuple(swarm),
                          std::forward_as_tuple(self_, config, rng_, ledger_))
                 .first;
        it->second.set_own_data(own_data_);
    }
    it->second.join(peers, now, effects_);
    forward(swarm, out);
    return {};
}

void Gossip::ask_for_room(const base::SwarmId& swarm, const base::EndpointId& peer, membership::Asking asking,
                          base::TimePoint now, GossipEffects& out) {
    const auto it = swarms_.find(swarm);
    if (it == swarms_.end()) return;
    it->second.ask_for_room(peer, asking, now, effects_);
    forward(swarm, out);
}

void Gossip::leave(const base::SwarmId& swarm, base::TimePoint now, GossipEffects& out) {
    const auto it = swarms_.find(swarm);
    if (it == swarms_.end()) return;
    it->second.quit(now, effects_);
    swarms_.erase(it);
    forward(swarm, out);
}

base::Result<broadcast::Receipt> Gossip::broadcast(const base::SwarmId& swarm, base::Bytes content,
                                                   wire::ScopeKind scope, base::TimePoint now, GossipEffects& out) {
    const auto it = swarms_.find(swarm);
    if (it == swarms_.end())
        return base::fail(base::ErrorCode::not_found, "swarm '" + swarm.short_hex() + "': not subscribed");
    auto receipt = it->second.broadcast(std::move(content), scope, now, effects_);
    forward(swarm, out);
    return receipt;
}

void Gossip::on_message(const base::EndpointId& from, const base::SwarmId& swarm, wire::SwarmMessage message,
                        base::Now now, GossipEffects& out) {
    const auto it = swarms_.find(swarm);
    if (it == swarms_.end()) {
        ++counters_.unknown_swarm;
        return;
    }
    it->second.on_message(from, std::move(message), now, effects_);
    forward(swarm, out);
}

void Gossip::on_peer_disconnected(const base::EndpointId& peer, base::TimePoint now, GossipEffects& out) {
    for (auto& [id, swarm] : swarms_) {
        swarm.on_peer_disconnected(peer, now, effects_);
        forward(id, out);
    }
}

void Gossip::on_peer_lost(const base::SwarmId& swarm, const base::EndpointId& peer, base::TimePoint now,
                          GossipEffects& out) {
    const auto it = swarms_.find(swarm);
    if (it == swarms_.end()) return;
    it->second.on_peer_disconnected(peer, now, effects_);
    forward(swarm, out);
}

void Gossip::on_deadline(base::Now now, GossipEffects& out) {
    for (auto& [id, swarm] : swarms_) {
        const auto deadline = swarm.next_deadline();
        if (deadline && *deadline <= now) {
            swarm.on_deadline(now, effects_);
            forward(id, out);
        }
    }
}

std::optional<base::TimePoint> Gossip::next_deadline() const {
    std::optional<base::TimePoint> deadline;
    for (const auto& [id, swarm] : swarms_)
        deadline = base::earliest(deadline, swarm.next_deadline());
    return deadline;
}

const Swarm* Gossip::find(const base::SwarmId& swarm) const {
    const auto it = swarms_.find(swarm);
    return it == swarms_.end() ? nullptr : &it->second;
}

std::vector<base::SwarmId> Gossip::swarms() const {
    std::vector<base::SwarmId> ids;
    for (const auto& [id, swarm] : swarms_)
        ids.push_back(id);
    return ids;
}

bool Gossip::wants(const base::EndpointId& peer) const {
    return std::any_of(swarms_.begin(), swarms_.end(), [&](const auto& entry) { return entry.second.wants(peer); });
}

void Gossip::forward(const base::SwarmId& swarm, GossipEffects& out) {
    for (SwarmEffect& effect : effects_) {
        const auto* disconnect = std::get_if<membership::DisconnectPeer>(&effect);
        if (disconnect != nullptr && wants(disconnect->peer)) {
            ++counters_.disconnects_kept;
            continue;
        }
        out.push_back({swarm, std::move(effect)});
    }
    effects_.clear();
}

}  // namespace grapevine::node
