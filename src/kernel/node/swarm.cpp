#include "kernel/node/swarm.hpp"

#include <utility>

namespace grapevine::node {

namespace {

broadcast::NeighborRole role_of(wire::Priority priority) {
    return priority == wire::Priority::high ? broadcast::NeighborRole::essential : broadcast::NeighborRole::spare;
}

}  // namespace

Swarm::Swarm(const base::EndpointId& self, const SwarmConfig& config, base::Rng& rng, telemetry::Ledger& ledger)
    : membership_(self, config.membership, rng, ledger),
      broadcast_(self, config.broadcast, ledger),
      ledger_entry_(ledger, telemetry::Kind::gossip_swarm) {}

void Swarm::join(const std::vector<base::EndpointId>& peers, base::TimePoint now, SwarmEffects& out) {
    membership_.join(peers, now, membership_effects_);
    route_membership(now, out);
}

void Swarm::ask_for_room(const base::EndpointId& peer, membership::Asking asking, base::TimePoint now,
                         SwarmEffects& out) {
    membership_.ask_for_room(peer, asking, now, membership_effects_);
    route_membership(now, out);
}

base::Result<broadcast::Receipt> Swarm::broadcast(base::Bytes content, wire::ScopeKind scope, base::TimePoint now,
                                                  SwarmEffects& out) {
    auto receipt = broadcast_.broadcast(std::move(content), scope, now, broadcast_effects_);
    route_broadcast(out);
    return receipt;
}

void Swarm::on_message(const base::EndpointId& from, wire::SwarmMessage message, base::Now now, SwarmEffects& out) {
    if (const auto* membership = std::get_if<wire::MembershipMessage>(&message)) {
        membership_.on_message(from, *membership, now, membership_effects_);
        route_membership(now, out);
        return;
    }
    broadcast_.on_message(from, std::get<wire::BroadcastMessage>(std::move(message)), now, broadcast_effects_);
    route_broadcast(out);
    if (!membership_.is_active(from)) {
        membership_.on_stray_broadcast(from, now, membership_effects_);
        route_membership(now, out);
    }
}

void Swarm::on_peer_disconnected(const base::EndpointId& peer, base::TimePoint now, SwarmEffects& out) {
    membership_.on_peer_disconnected(peer, now, membership_effects_);
    route_membership(now, out);
}

void Swarm::quit(base::TimePoint now, SwarmEffects& out) {
    membership_.quit(now, membership_effects_);
    route_membership(now, out);
}

void Swarm::on_deadline(base::Now now, SwarmEffects& out) {
    membership_.on_deadline(now, membership_effects_);
    route_membership(now, out);
    broadcast_.on_deadline(now, broadcast_effects_);
    route_broadcast(out);
}

std::optional<base::TimePoint> Swarm::next_deadline() const {
    return base::earliest(membership_.next_deadline(), broadcast_.next_deadline());
}

void Swarm::route_membership(base::TimePoint now, SwarmEffects& out) {
    for (membership::Effect& effect : membership_effects_) {
        if (auto* send = std::get_if<membership::SendMembership>(&effect)) {
            out.emplace_back(SendGossip{{send->to}, std::move(send->message)});
            continue;
        }
        if (const auto* up = std::get_if<membership::NeighborUp>(&effect))
            broadcast_.on_neighbor_up(up->peer, role_of(up->priority), now, broadcast_effects_);
        else if (const auto* down = std::get_if<membership::NeighborDown>(&effect))
            broadcast_.on_neighbor_down(down->peer);
        std::visit(
            [&out](auto& e) {
                if constexpr (!std::is_same_v<std::decay_t<decltype(e)>, membership::SendMembership>)
                    out.emplace_back(std::move(e));
            },
            effect);
        route_broadcast(out);
    }
    membership_effects_.clear();
}

void Swarm::route_broadcast(SwarmEffects& out) {
    for (broadcast::Effect& effect : broadcast_effects_)
        if (auto* send = std::get_if<broadcast::SendBroadcast>(&effect))
            out.emplace_back(SendGossip{std::move(send->to), std::move(send->message)});
        else if (auto* deliver = std::get_if<broadcast::Deliver>(&effect))
            out.emplace_back(std::move(*deliver));
        else
            out.emplace_back(std::get<broadcast::LinkStateChanged>(effect));
    broadcast_effects_.clear();
}

}  // namespace grapevine::node
