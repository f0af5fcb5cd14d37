#pragma once

// All gossip swarms of a node. It routes inputs by swarm and merges the deadlines. A peer is disconnected only when no
// swarm needs it; iroh-gossip 0.101 disconnects when any swarm is done with it, and dials again.
//
// A swarm exists from subscribe() until leave(), so peers cannot create one. There are at most
// GossipConfig::swarms_max. Messages for other swarms are counted and ignored.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "kernel/node/swarm.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::node {

inline constexpr std::size_t kSwarmsMax = 64;

struct GossipConfig {
    SwarmConfig swarm;
    // The mesh's own swarm. It finds neighbours through the directory (membership::Growth::by_owner).
    std::optional<base::SwarmId> mesh_swarm;
    std::size_t swarms_max = kSwarmsMax;
};

// An effect of one swarm. DisconnectPeer and PeerDataLearned apply to the peer across all swarms.
struct GossipEffect {
    base::SwarmId swarm;
    SwarmEffect effect;
    friend bool operator==(const GossipEffect&, const GossipEffect&) = default;
};
using GossipEffects = std::vector<GossipEffect>;

struct GossipCounters {
    std::uint64_t unknown_swarm = 0;     // Messages for swarms that this node is not in.
    std::uint64_t swarms_refused = 0;    // Subscriptions beyond the limit.
    std::uint64_t disconnects_kept = 0;  // Disconnects skipped because another swarm still needed the peer.
};

class Gossip {
public:
    Gossip(const base::EndpointId& self, const GossipConfig& config, base::Rng& rng, telemetry::Ledger& ledger);

    // Sets our AddrInfo, which the membership messages of all current and future swarms carry.
    void set_own_data(const wire::PeerData& data);
    // Enters the swarm if necessary and sends Join to the peers, which must be dialable. Call it again to rejoin after
    // Isolated. Fails with ErrorCode::exhausted at the limit of swarms.
    base::Status subscribe(const base::SwarmId& swarm, const std::vector<base::EndpointId>& peers, base::TimePoint now,
                           GossipEffects& out);
    // See membership::HyParView::ask_for_room; no effect when not in the swarm.
    void ask_for_room(const base::SwarmId& swarm, const base::EndpointId& peer, membership::Asking asking,
                      base::TimePoint now, GossipEffects& out);
    // Says goodbye and forgets the swarm; no effect when not in it.
    void leave(const base::SwarmId& swarm, base::TimePoint now, GossipEffects& out);
    // ErrorCode::not_found when not in the swarm; otherwise as broadcast::Plumtree::broadcast.
    base::Result<broadcast::Receipt> broadcast(const base::SwarmId& swarm, base::Bytes content, wire::ScopeKind scope,
                                               base::TimePoint now, GossipEffects& out);

    void on_message(const base::EndpointId& from, const base::SwarmId& swarm, wire::SwarmMessage message, base::Now now,
                    GossipEffects& out);
    // See broadcast::Plumtree::ignore. The swarm must be subscribed.
    void ignore(const base::SwarmId& swarm, const wire::Gossip& message, base::TimePoint now) {
        swarms_.at(swarm).ignore(message, now);
    }
    // The last connection to the peer is gone, or dialling it failed.
    void on_peer_disconnected(const base::EndpointId& peer, base::TimePoint now, GossipEffects& out);
    // Like on_peer_disconnected(), but for one swarm only.
    void on_peer_lost(const base::SwarmId& swarm, const base::EndpointId& peer, base::TimePoint now,
                      GossipEffects& out);
    // Must be called before the swarm is joined. See broadcast::Config::dispatch_timeout_max.
    void set_dispatch_max(const base::SwarmId& swarm, base::Duration wait) { dispatch_max_[swarm] = wait; }
    void on_deadline(base::Now now, GossipEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // Null when not in the swarm.
    [[nodiscard]] const Swarm* find(const base::SwarmId& swarm) const;
    [[nodiscard]] std::vector<base::SwarmId> swarms() const;
    // Whether any swarm needs a connection to the peer.
    [[nodiscard]] bool wants(const base::EndpointId& peer) const;
    [[nodiscard]] const GossipCounters& counters() const { return counters_; }

private:
    void forward(const base::SwarmId& swarm, GossipEffects& out);

    base::EndpointId self_;
    GossipConfig config_;
    base::Rng& rng_;
    telemetry::Ledger& ledger_;
    wire::PeerData own_data_;
    std::map<base::SwarmId, Swarm> swarms_;
    SwarmEffects effects_;  // Reused between calls.
    std::map<base::SwarmId, base::Duration> dispatch_max_;
    GossipCounters counters_;
};

}  // namespace grapevine::node
