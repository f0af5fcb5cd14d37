#pragma once

// All gossip topics of a node. It routes inputs by topic and merges the deadlines. A peer is disconnected only when no
// topic needs it; iroh-gossip 0.101 disconnects when any topic is done with it, and dials again.
//
// A topic exists from subscribe() until leave(), so peers cannot create one. There are at most
// GossipConfig::topics_max. Messages for other topics are counted and ignored.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "kernel/node/topic.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::node {

inline constexpr std::size_t kTopicsMax = 64;

struct GossipConfig {
    TopicConfig topic;
    // The mesh's own topic. It finds neighbours through the directory (membership::Growth::by_owner).
    std::optional<base::TopicId> mesh_topic;
    std::size_t topics_max = kTopicsMax;
};

// An effect of one topic. DisconnectPeer and PeerDataLearned apply to the peer across all topics.
struct GossipEffect {
    base::TopicId topic;
    TopicEffect effect;
    friend bool operator==(const GossipEffect&, const GossipEffect&) = default;
};
using GossipEffects = std::vector<GossipEffect>;

struct GossipCounters {
    std::uint64_t unknown_topic = 0;     // Messages for topics that this node is not in.
    std::uint64_t topics_refused = 0;    // Subscriptions beyond the limit.
    std::uint64_t disconnects_kept = 0;  // Peers that one topic let go and another one still wanted.
};

class Gossip {
public:
    Gossip(const base::EndpointId& self, const GossipConfig& config, base::Rng& rng, telemetry::Ledger& ledger);

    // Our AddrInfo, as it rides on membership messages of every topic, present and future.
    void set_own_data(const wire::PeerData& data);
    // Enters the topic if need be and sends Join to the peers, which must be dialable. Also to join again after
    // Isolated. ErrorCode::exhausted beyond the limit of topics.
    base::Status subscribe(const base::TopicId& topic, const std::vector<base::EndpointId>& peers, base::TimePoint now,
                           GossipEffects& out);
    // See membership::HyParView::ask_for_room; no effect when not in the topic.
    void ask_for_room(const base::TopicId& topic, const base::EndpointId& peer, membership::Asking asking,
                      base::TimePoint now, GossipEffects& out);
    // Says goodbye and forgets the topic; no effect when not in it.
    void leave(const base::TopicId& topic, base::TimePoint now, GossipEffects& out);
    // ErrorCode::not_found when not in the topic; otherwise as broadcast::Plumtree::broadcast.
    base::Result<broadcast::Receipt> broadcast(const base::TopicId& topic, base::Bytes content, wire::ScopeKind scope,
                                               base::TimePoint now, GossipEffects& out);

    void on_message(const base::EndpointId& from, const base::TopicId& topic, wire::TopicMessage message, base::Now now,
                    GossipEffects& out);
    // See broadcast::Plumtree::ignore. The topic must be subscribed.
    void ignore(const base::TopicId& topic, const wire::Gossip& message, base::TimePoint now) {
        topics_.at(topic).ignore(message, now);
    }
    // The last connection to the peer is gone, or dialling it failed.
    void on_peer_disconnected(const base::EndpointId& peer, base::TimePoint now, GossipEffects& out);
    // Like on_peer_disconnected(), but for one topic only.
    void on_peer_lost(const base::TopicId& topic, const base::EndpointId& peer, base::TimePoint now,
                      GossipEffects& out);
    // Before the topic is joined. See broadcast::Config::dispatch_timeout_max.
    void set_dispatch_max(const base::TopicId& topic, base::Duration wait) { dispatch_max_[topic] = wait; }
    void on_deadline(base::Now now, GossipEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // Null when not in the topic.
    [[nodiscard]] const Topic* find(const base::TopicId& topic) const;
    [[nodiscard]] std::vector<base::TopicId> topics() const;
    // True while any topic has a use for a connection to the peer.
    [[nodiscard]] bool wants(const base::EndpointId& peer) const;
    [[nodiscard]] const GossipCounters& counters() const { return counters_; }

private:
    void forward(const base::TopicId& topic, GossipEffects& out);

    base::EndpointId self_;
    GossipConfig config_;
    base::Rng& rng_;
    telemetry::Ledger& ledger_;
    wire::PeerData own_data_;
    std::map<base::TopicId, Topic> topics_;
    TopicEffects effects_;  // Reused between calls.
    std::map<base::TopicId, base::Duration> dispatch_max_;
    GossipCounters counters_;
};

}  // namespace grapevine::node
