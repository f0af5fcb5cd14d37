#pragma once

// One gossip swarm: HyParView chooses the neighbours, and Plumtree broadcasts over the links to them. All other effects
// are passed on in order.
//
// A broadcast from a peer that is not a neighbour is still delivered. The peer is occasionally told of its mistake, so
// that asymmetric views heal.

#include <optional>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "kernel/broadcast/plumtree.hpp"
#include "kernel/membership/hyparview.hpp"
#include "kernel/wire/gossip.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::node {

struct SwarmConfig {
    membership::Config membership;
    broadcast::Config broadcast;
};

struct SendGossip {
    std::vector<base::EndpointId> to;
    wire::SwarmMessage message;
    friend bool operator==(const SendGossip&, const SendGossip&) = default;
};
using SwarmEffect = std::variant<SendGossip, membership::DisconnectPeer, membership::NeighborUp,
                                 membership::NeighborDown, membership::PeerDataLearned, membership::Isolated,
                                 membership::Rejoined, broadcast::Deliver, broadcast::LinkStateChanged>;
using SwarmEffects = std::vector<SwarmEffect>;

class Swarm {
public:
    Swarm(const base::EndpointId& self, const SwarmConfig& config, base::Rng& rng, telemetry::Ledger& ledger);

    void set_own_data(wire::PeerData data) { membership_.set_own_data(std::move(data)); }
    void join(const std::vector<base::EndpointId>& peers, base::TimePoint now, SwarmEffects& out);
    void ask_for_room(const base::EndpointId& peer, membership::Asking asking, base::TimePoint now, SwarmEffects& out);
    // See broadcast::Plumtree::broadcast.
    base::Result<broadcast::Receipt> broadcast(base::Bytes content, wire::ScopeKind scope, base::TimePoint now,
                                               SwarmEffects& out);
    void on_message(const base::EndpointId& from, wire::SwarmMessage message, base::Now now, SwarmEffects& out);
    void ignore(const wire::Gossip& message, base::TimePoint now) { broadcast_.ignore(message, now); }
    void on_peer_disconnected(const base::EndpointId& peer, base::TimePoint now, SwarmEffects& out);
    void quit(base::TimePoint now, SwarmEffects& out);

    void on_deadline(base::Now now, SwarmEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // Whether this swarm needs a connection to the peer.
    [[nodiscard]] bool wants(const base::EndpointId& peer) const { return membership_.wants(peer); }
    [[nodiscard]] const membership::HyParView& membership() const { return membership_; }
    [[nodiscard]] const broadcast::Plumtree& broadcast() const { return broadcast_; }
    void reset_quality() { broadcast_.reset_quality(); }

private:
    void route_membership(base::TimePoint now, SwarmEffects& out);
    void route_broadcast(SwarmEffects& out);

    membership::HyParView membership_;
    broadcast::Plumtree broadcast_;
    telemetry::LedgerEntry ledger_entry_;
    // Reused between calls, so that a message costs no allocation here.
    membership::Effects membership_effects_;
    broadcast::Effects broadcast_effects_;
};

}  // namespace grapevine::node
