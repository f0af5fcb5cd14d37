// Gossip swarms: the mesh's, those of services, and those of the application.

#include <algorithm>
#include <utility>

#include "base/blake3.hpp"
#include "base/overloaded.hpp"
#include "kernel/node/node.hpp"

namespace grapevine::node {

using base::Overloaded;

namespace {

base::Status not_for_applications() {
    return base::invalid("swarm: the mesh's own swarms are not for applications");
}

}  // namespace

void Node::post_seeds(const base::SwarmId& swarm, paths::SeedEffects& effects) {
    if (!effects.empty()) work_.post(SeedWork{swarm, std::exchange(effects, {})}, tracer_.cause());
}

void Node::on_gossip(const base::EndpointId& from, const base::SwarmId& swarm, wire::SwarmMessage message,
                     base::TimePoint now) {
    if (left_) return;
    const Input input(*this, now);
    if (is_own_swarm(swarm) && !takes_gossip(from, swarm, message)) return;
    if (gate_ != nullptr && !gate_->may_receive(from, swarm, message)) return;
    if (is_own_swarm(swarm) && !is_valid_gossip(from, swarm, message)) return;
    if (is_mesh_swarm(swarm)) mesh_->exchanges.on_sends_here(from, now_);
    const auto* membership = std::get_if<wire::MembershipMessage>(&message);
    const auto* goodbye = membership == nullptr ? nullptr : std::get_if<wire::Disconnect>(membership);
    const bool is_last = is_mesh_swarm(swarm) && goodbye != nullptr && !goodbye->alive;
    gossip_.on_message(from, swarm, std::move(message), now_, work_.gossip);
    if (is_last) let_go(from);  // The peer left or expelled us. The link may stay for another swarm.
}

void Node::carry_out(GossipEffects& effects) {
    for (auto& effect : effects)
        on_effect(effect.swarm, effect.effect);
}

void Node::on_effect(const base::SwarmId& swarm, SwarmEffect& effect) {
    std::visit(Overloaded{
                   [&](SendGossip& e) {
                       const auto* membership = std::get_if<wire::MembershipMessage>(&e.message);
                       const bool goodbye =
                           membership != nullptr && std::holds_alternative<wire::Disconnect>(*membership);
                       send_gossip(e.to, swarm, std::move(e.message));
                       if (goodbye)
                           for (const auto& peer : e.to)
                               work_.tell(FinishSwarm{peer, swarm});
                   },
                   [&](membership::DisconnectPeer& e) {
                       let_go(e.peer);
                       work_.tell(DropPeer{e.peer});
                   },
                   [&](membership::NeighborUp& e) {
                       if (is_mesh_swarm(swarm) && e.priority == wire::Priority::high)
                           mesh_->directory.on_urgent_neighbor(e.peer, now_);
                       on_neighbor_up(swarm, e.peer);
                   },
                   [&](membership::NeighborDown& e) { on_neighbor_down(swarm, e.peer, e.reason); },
                   [&](membership::PeerDataLearned& e) { on_peer_data(e.peer, e.data); },
                   [&](membership::Isolated&) { set_connectivity(swarm, paths::Connectivity::isolated); },
                   [&](membership::Rejoined&) { set_connectivity(swarm, paths::Connectivity::connected); },
                   [&](broadcast::Deliver& e) {
                       if (is_mesh_swarm(swarm)) return on_signed_message(e);
                       if (is_reserved(swarm)) return reserved_[swarm].owner->on_gossip(e);
                       const auto step = tracer_.heard(swarm, e.from, e.scope.round.value, e.content.size());
                       work_.tell(SwarmReceived{swarm, e.from, std::move(e.content), e.scope.round.value});
                   },
                   [](broadcast::LinkStateChanged&) {},
               },
               effect);
}

void Node::on_neighbor_up(const base::SwarmId& swarm, const base::EndpointId& peer) {
    const Within step(*this, tracer_.neighbor_up(swarm, peer));
    tracer_.seed_live(peer);
    (void)monitor_.link_up(peer, now_);
    silent_until_.erase(peer);
    const auto seeds = swarm_seeds_.find(swarm);
    if (seeds != swarm_seeds_.end()) seeds->second.on_seed_live(peer);
    if (is_reserved(swarm)) return reserved_[swarm].owner->on_swarm_neighbor(peer, NeighborChange::up);
    if (!is_mesh_swarm(swarm)) {
        work_.tell(SwarmNeighborChanged{swarm, NeighborChange::up, peer});
        return;
    }
    mesh_->seeds.on_seed_live(peer);
    note_live_seeds();
    mesh_->remembered.forget(peer);
    work_.tell(MeshNeighborChanged{NeighborChange::up, peer});
    update_neighbors();
    using enum DirectoryExchanges::Company;
    using enum DirectoryExchanges::Reach;
    const bool is_alone = mesh_neighbors().size() == 1;
    mesh_->exchanges.on_new_neighbor(peer, is_alone ? had_none : had_some,
                                     observed_.mapping() == paths::NatMapping::none ? is_public : unknown_or_nat, now_,
                                     work_);
}

void Node::on_neighbor_down(const base::SwarmId& swarm, const base::EndpointId& peer, membership::DownReason reason) {
    const Within step(*this, tracer_.neighbor_down(swarm, peer, reason));
    if (!is_neighbor(peer)) {
        monitor_.link_down(peer);
        silent_until_.erase(peer);
    }
    if (is_mesh_swarm(swarm)) {
        work_.tell(MeshNeighborChanged{NeighborChange::down, peer});
        update_neighbors();
        const bool is_left_alone = reason == membership::DownReason::left && mesh_neighbors().empty();
        if (reason == membership::DownReason::connection_closed || is_left_alone) replace_neighbor(peer);
        return;
    }
    if (is_reserved(swarm))
        reserved_[swarm].owner->on_swarm_neighbor(peer, NeighborChange::down);
    else
        work_.tell(SwarmNeighborChanged{swarm, NeighborChange::down, peer});
    const auto seeds = swarm_seeds_.find(swarm);
    if (seeds == swarm_seeds_.end() || reason == membership::DownReason::quit) return;
    // Do not retry a live seed if the link ended only because a view was full. Otherwise all nodes would keep competing
    // for the few slots in the seed's view.
    const bool parted = reason == membership::DownReason::evicted || reason == membership::DownReason::disconnected;
    const Swarm* rest = gossip_.find(swarm);
    if (parted && rest != nullptr && !rest->membership().active().empty()) return;
    paths::SeedEffects effects;
    seeds->second.on_seed_lost(peer, "no neighbour any more", now_, effects);
    post_seeds(swarm, effects);
}

bool Node::is_neighbor(const base::EndpointId& peer) const {
    const auto swarms = gossip_.swarms();
    return std::any_of(swarms.begin(), swarms.end(), [&](const base::SwarmId& swarm) {
        const Swarm* found = gossip_.find(swarm);
        return found != nullptr && found->membership().is_active(peer);
    });
}

void Node::on_peer_data(const base::EndpointId& peer, const wire::PeerData& data) {
    const auto info = wire::decode_addr_info(data);
    if (!info) return;
    std::vector<wire::TransportAddr> addrs(info->relays.begin(), info->relays.end());
    addrs.insert(addrs.end(), info->direct.begin(), info->direct.end());
    book_.learn(peer, addrs, paths::AddressSource::peer_data, now_);
}

void Node::set_connectivity(const base::SwarmId& swarm, paths::Connectivity connectivity) {
    paths::SeedEffects effects;
    if (is_mesh_swarm(swarm)) {
        mesh_->remembered.set_connectivity(connectivity, now_);
        mesh_->seeds.set_connectivity(connectivity, now_, effects);
    } else if (const auto seeds = swarm_seeds_.find(swarm); seeds != swarm_seeds_.end()) {
        seeds->second.set_connectivity(connectivity, now_, effects);
    }
    post_seeds(swarm, effects);
}

void Node::carry_out(SeedWork& work) {
    for (auto& effect : work.effects) {
        if (auto* join = std::get_if<paths::JoinVia>(&effect)) {
            tracer_.seed_tried(join->seed.id);
            if (!is_own_swarm(work.swarm)) ++swarm_seed_attempts_;
            join_via(work.swarm, join->seed, paths::AddressSource::ticket);
            continue;
        }
        auto& retry = std::get<paths::SeedRetry>(effect);
        tracer_.seed_waits(retry.id, retry.attempt, retry.delay, retry.reason);
        work_.tell(SeedRetry{retry.id, retry.attempt, retry.delay, std::move(retry.reason)});
    }
}

base::Status Node::enter_swarm(const base::SwarmId& swarm, const std::vector<wire::EndpointAddr>& bootstrap) {
    base::Status status;
    {
        const Within step(*this, tracer_.subscribing(swarm, {}));
        status = gossip_.subscribe(swarm, {}, now_, work_.gossip);
    }
    if (!status) return status;
    auto& seeds = swarm_seeds_.try_emplace(swarm, self_, paths::SeedConfig{}, rng_).first->second;
    paths::SeedEffects joins;
    for (const auto& seed : bootstrap)
        (void)seeds.add_seed(seed, now_, joins);
    post_seeds(swarm, joins);
    return {};
}

void Node::exit_swarm(const base::SwarmId& swarm) {
    tracer_.join_over(swarm, "the swarm was left");
    gossip_.leave(swarm, now_, work_.gossip);
    swarm_seeds_.erase(swarm);
}

base::Status Node::broadcast(const base::SwarmId& swarm, base::ByteView content, base::TimePoint now) {
    if (is_own_swarm(swarm)) return not_for_applications();
    const Input input(*this, now);
    const Within step(*this, tracer_.said(swarm, content.size()));
    const auto receipt = gossip_.broadcast(swarm, base::Bytes(content.begin(), content.end()), wire::ScopeKind::swarm,
                                           now_, work_.gossip);
    if (!receipt) return tl::unexpected(receipt.error());
    if (receipt->novelty == broadcast::Novelty::duplicate)
        return base::invalid("content: the same bytes were broadcast within 90 s and count as one message");
    return {};
}

base::Status Node::join_swarm(const base::SwarmId& swarm, const std::vector<wire::EndpointAddr>& bootstrap,
                              base::TimePoint now) {
    if (is_own_swarm(swarm)) return not_for_applications();
    const Input input(*this, now);
    return enter_swarm(swarm, bootstrap);
}

void Node::leave_swarm(const base::SwarmId& swarm, base::TimePoint now) {
    const Input input(*this, now);
    if (!is_own_swarm(swarm)) exit_swarm(swarm);
}

void Node::reserve_swarm(const ReservedSwarm& swarm, Service& owner) {
    reserved_[swarm.id] = {swarm.name, &owner};
    gossip_.set_dispatch_max(swarm.id, swarm.dispatch_max);
}

void Node::join_via(const base::SwarmId& swarm, const wire::EndpointAddr& peer, paths::AddressSource source) {
    learn_address(peer, source);
    if (is_leaf() && is_mesh_swarm(swarm)) return work_.post(JoinWanted{peer.id}, tracer_.cause());
    const Swarm* joined = gossip_.find(swarm);
    if (joined == nullptr || joined->membership().active().empty()) tracer_.join_asked(swarm, peer.id, now_);
    (void)gossip_.subscribe(swarm, {peer.id}, now_, work_.gossip);
}

std::vector<paths::SeedProgress> Node::seeds_of(const base::SwarmId& swarm) const {
    const auto seeds = swarm_seeds_.find(swarm);
    return seeds == swarm_seeds_.end() ? std::vector<paths::SeedProgress>{} : seeds->second.standings();
}

void Node::retry_seed(const base::SwarmId& swarm, const base::EndpointId& peer, const std::string& reason) {
    paths::SeedEffects retries;
    if (is_mesh_swarm(swarm))
        mesh_->seeds.on_attempt_failed(peer, reason, now_, retries);
    else if (const auto seeds = swarm_seeds_.find(swarm); seeds != swarm_seeds_.end())
        seeds->second.on_attempt_failed(peer, reason, now_, retries);
    post_seeds(swarm, retries);
}

void Node::fail_joins(const std::vector<base::SwarmId>& swarms, const base::EndpointId& peer,
                      const std::string& reason) {
    for (const base::SwarmId& swarm : swarms)
        gossip_.on_peer_lost(swarm, peer, now_, work_.gossip);
    work_.post(tracer_.cause());  // Queue the gossip effects before the seed retries, which depend on them.
    for (const base::SwarmId& swarm : swarms)
        retry_seed(swarm, peer, reason);
}

void Node::expel(const std::vector<base::SwarmId>& swarms, const base::EndpointId& peer) {
    mesh_->directory.expel(peer, now_, work_.directory);
    if (const Contact* known = contact(peer)) remove_contact(peer, known->source);
    for (const base::SwarmId& swarm : swarms) {
        gossip_.on_peer_lost(swarm, peer, now_, work_.gossip);
        gossip_.on_peer_lost(swarm, peer, now_, work_.gossip);  // The second call clears the passive view.
    }
    mesh_->remembered.forget(peer);
}

void Node::send_gossip(std::vector<base::EndpointId> to, const base::SwarmId& swarm, wire::SwarmMessage message) {
    if (gate_ != nullptr) gate_->hold_back(to, swarm, message);
    if (!to.empty()) work_.tell(SendMessage{std::move(to), swarm, std::move(message)});
}

void Node::broadcast_on(const base::SwarmId& swarm, base::Bytes content) {
    (void)gossip_.broadcast(swarm, std::move(content), wire::ScopeKind::swarm, now_, work_.gossip);
}

void Node::send_whole(const base::EndpointId& peer, const base::SwarmId& swarm, const base::Bytes& content,
                      wire::ScopeKind scope) {
    const wire::Gossip message{base::MessageId{base::blake3(content)}, content, {scope, wire::Round{0}}};
    send_gossip({peer}, swarm, wire::BroadcastMessage(message));
}

}  // namespace grapevine::node
