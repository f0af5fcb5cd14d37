// Gossip topics: the mesh's, those of services, and those of the application.

#include <algorithm>
#include <utility>

#include "base/blake3.hpp"
#include "base/overloaded.hpp"
#include "kernel/node/node.hpp"

namespace grapevine::node {

using base::Overloaded;

namespace {

base::Status not_for_applications() {
    return base::invalid("topic: the mesh's own topics are not for applications");
}

}  // namespace

void Node::post_seeds(const base::TopicId& topic, paths::SeedEffects& effects) {
    if (!effects.empty()) work_.post(SeedWork{topic, std::exchange(effects, {})}, tracer_.cause());
}

void Node::on_gossip(const base::EndpointId& from, const base::TopicId& topic, wire::TopicMessage message,
                     base::TimePoint now) {
    if (left_) return;
    const Input input(*this, now);
    if (is_own_topic(topic) && !takes_gossip(from, topic, message)) return;
    if (gate_ != nullptr && !gate_->may_receive(from, topic, message)) return;
    if (is_own_topic(topic) && !is_valid_gossip(from, topic, message)) return;
    if (is_mesh_topic(topic)) mesh_->exchanges.on_sends_here(from, now_);
    const auto* membership = std::get_if<wire::MembershipMessage>(&message);
    const auto* goodbye = membership == nullptr ? nullptr : std::get_if<wire::Disconnect>(membership);
    const bool is_last = is_mesh_topic(topic) && goodbye != nullptr && !goodbye->alive;
    gossip_.on_message(from, topic, std::move(message), now_, work_.gossip);
    if (is_last) let_go(from);  // The peer left or expelled us. The link may stay for another topic.
}

void Node::carry_out(GossipEffects& effects) {
    for (auto& effect : effects)
        on_effect(effect.topic, effect.effect);
}

void Node::on_effect(const base::TopicId& topic, TopicEffect& effect) {
    std::visit(Overloaded{
                   [&](SendGossip& e) {
                       const auto* membership = std::get_if<wire::MembershipMessage>(&e.message);
                       const bool goodbye =
                           membership != nullptr && std::holds_alternative<wire::Disconnect>(*membership);
                       send_gossip(e.to, topic, std::move(e.message));
                       if (goodbye)
                           for (const auto& peer : e.to)
                               work_.tell(FinishTopic{peer, topic});
                   },
                   [&](membership::DisconnectPeer& e) {
                       let_go(e.peer);
                       work_.tell(DropPeer{e.peer});
                   },
                   [&](membership::NeighborUp& e) {
                       if (is_mesh_topic(topic) && e.priority == wire::Priority::high)
                           mesh_->directory.on_urgent_neighbor(e.peer, now_);
                       on_neighbor_up(topic, e.peer);
                   },
                   [&](membership::NeighborDown& e) { on_neighbor_down(topic, e.peer, e.reason); },
                   [&](membership::PeerDataLearned& e) { on_peer_data(e.peer, e.data); },
                   [&](membership::Isolated&) { set_connectivity(topic, paths::Connectivity::isolated); },
                   [&](membership::Rejoined&) { set_connectivity(topic, paths::Connectivity::connected); },
                   [&](broadcast::Deliver& e) {
                       if (is_mesh_topic(topic)) return on_signed_message(e);
                       if (is_reserved(topic)) return reserved_[topic].owner->on_gossip(e);
                       const auto step = tracer_.heard(topic, e.from, e.scope.round.value, e.content.size());
                       work_.tell(TopicReceived{topic, e.from, std::move(e.content), e.scope.round.value});
                   },
                   [](broadcast::LinkStateChanged&) {},
               },
               effect);
}

void Node::on_neighbor_up(const base::TopicId& topic, const base::EndpointId& peer) {
    const Within step(*this, tracer_.neighbor_up(topic, peer));
    tracer_.seed_live(peer);
    (void)monitor_.link_up(peer, now_);
    silent_until_.erase(peer);
    const auto seeds = topic_seeds_.find(topic);
    if (seeds != topic_seeds_.end()) seeds->second.on_seed_live(peer);
    if (is_reserved(topic)) return reserved_[topic].owner->on_topic_neighbor(peer, NeighborChange::up);
    if (!is_mesh_topic(topic)) {
        work_.tell(TopicNeighborChanged{topic, NeighborChange::up, peer});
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

void Node::on_neighbor_down(const base::TopicId& topic, const base::EndpointId& peer, membership::DownReason reason) {
    const Within step(*this, tracer_.neighbor_down(topic, peer, reason));
    if (!is_neighbor(peer)) {
        monitor_.link_down(peer);
        silent_until_.erase(peer);
    }
    if (is_mesh_topic(topic)) {
        work_.tell(MeshNeighborChanged{NeighborChange::down, peer});
        update_neighbors();
        const bool is_left_alone = reason == membership::DownReason::left && mesh_neighbors().empty();
        if (reason == membership::DownReason::connection_closed || is_left_alone) replace_neighbor(peer);
        return;
    }
    if (is_reserved(topic))
        reserved_[topic].owner->on_topic_neighbor(peer, NeighborChange::down);
    else
        work_.tell(TopicNeighborChanged{topic, NeighborChange::down, peer});
    const auto seeds = topic_seeds_.find(topic);
    if (seeds == topic_seeds_.end() || reason == membership::DownReason::quit) return;
    // A live seed that parted only for lack of room is not retried. Otherwise all nodes would keep competing for the
    // few slots in its view.
    const bool parted = reason == membership::DownReason::evicted || reason == membership::DownReason::disconnected;
    const Topic* rest = gossip_.find(topic);
    if (parted && rest != nullptr && !rest->membership().active().empty()) return;
    paths::SeedEffects effects;
    seeds->second.on_seed_lost(peer, "no neighbour any more", now_, effects);
    post_seeds(topic, effects);
}

bool Node::is_neighbor(const base::EndpointId& peer) const {
    const auto topics = gossip_.topics();
    return std::any_of(topics.begin(), topics.end(), [&](const base::TopicId& topic) {
        const Topic* found = gossip_.find(topic);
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

void Node::set_connectivity(const base::TopicId& topic, paths::Connectivity connectivity) {
    paths::SeedEffects effects;
    if (is_mesh_topic(topic)) {
        mesh_->remembered.set_connectivity(connectivity, now_);
        mesh_->seeds.set_connectivity(connectivity, now_, effects);
    } else if (const auto seeds = topic_seeds_.find(topic); seeds != topic_seeds_.end()) {
        seeds->second.set_connectivity(connectivity, now_, effects);
    }
    post_seeds(topic, effects);
}

void Node::carry_out(SeedWork& work) {
    for (auto& effect : work.effects) {
        if (auto* join = std::get_if<paths::JoinVia>(&effect)) {
            tracer_.seed_tried(join->seed.id);
            join_via(work.topic, join->seed, paths::AddressSource::ticket);
            continue;
        }
        auto& retry = std::get<paths::SeedRetry>(effect);
        tracer_.seed_waits(retry.id, retry.attempt, retry.delay, retry.reason);
        work_.tell(SeedRetry{retry.id, retry.attempt, retry.delay, std::move(retry.reason)});
    }
}

base::Status Node::enter_topic(const base::TopicId& topic, const std::vector<wire::EndpointAddr>& bootstrap) {
    base::Status status;
    {
        const Within step(*this, tracer_.subscribing(topic, {}));
        status = gossip_.subscribe(topic, {}, now_, work_.gossip);
    }
    if (!status) return status;
    auto& seeds = topic_seeds_.try_emplace(topic, self_, paths::SeedConfig{}, rng_).first->second;
    paths::SeedEffects joins;
    for (const auto& seed : bootstrap)
        (void)seeds.add_seed(seed, now_, joins);
    post_seeds(topic, joins);
    return {};
}

void Node::exit_topic(const base::TopicId& topic) {
    tracer_.join_over(topic, "the topic was left");
    gossip_.leave(topic, now_, work_.gossip);
    topic_seeds_.erase(topic);
}

base::Status Node::broadcast(const base::TopicId& topic, base::ByteView content, base::TimePoint now) {
    if (is_own_topic(topic)) return not_for_applications();
    const Input input(*this, now);
    const Within step(*this, tracer_.said(topic, content.size()));
    const auto receipt = gossip_.broadcast(topic, base::Bytes(content.begin(), content.end()), wire::ScopeKind::swarm,
                                           now_, work_.gossip);
    if (!receipt) return tl::unexpected(receipt.error());
    if (receipt->novelty == broadcast::Novelty::duplicate)
        return base::invalid("content: the same bytes were broadcast within 90 s and count as one message");
    return {};
}

base::Status Node::join_topic(const base::TopicId& topic, const std::vector<wire::EndpointAddr>& bootstrap,
                              base::TimePoint now) {
    if (is_own_topic(topic)) return not_for_applications();
    const Input input(*this, now);
    return enter_topic(topic, bootstrap);
}

void Node::leave_topic(const base::TopicId& topic, base::TimePoint now) {
    const Input input(*this, now);
    if (!is_own_topic(topic)) exit_topic(topic);
}

void Node::reserve_topic(const ReservedTopic& topic, Service& owner) {
    reserved_[topic.id] = {topic.name, &owner};
    gossip_.set_dispatch_max(topic.id, topic.dispatch_max);
}

void Node::join_via(const base::TopicId& topic, const wire::EndpointAddr& peer, paths::AddressSource source) {
    learn_address(peer, source);
    const Topic* joined = gossip_.find(topic);
    if (joined == nullptr || joined->membership().active().empty()) tracer_.join_asked(topic, peer.id, now_);
    (void)gossip_.subscribe(topic, {peer.id}, now_, work_.gossip);
}

std::vector<paths::SeedProgress> Node::seeds_of(const base::TopicId& topic) const {
    const auto seeds = topic_seeds_.find(topic);
    return seeds == topic_seeds_.end() ? std::vector<paths::SeedProgress>{} : seeds->second.standings();
}

void Node::retry_seed(const base::TopicId& topic, const base::EndpointId& peer, const std::string& reason) {
    paths::SeedEffects retries;
    if (is_mesh_topic(topic))
        mesh_->seeds.on_attempt_failed(peer, reason, now_, retries);
    else if (const auto seeds = topic_seeds_.find(topic); seeds != topic_seeds_.end())
        seeds->second.on_attempt_failed(peer, reason, now_, retries);
    post_seeds(topic, retries);
}

void Node::fail_joins(const std::vector<base::TopicId>& topics, const base::EndpointId& peer,
                      const std::string& reason) {
    for (const base::TopicId& topic : topics)
        gossip_.on_peer_lost(topic, peer, now_, work_.gossip);
    work_.post(tracer_.cause());  // Queue the gossip effects before the seed retries, which depend on them.
    for (const base::TopicId& topic : topics)
        retry_seed(topic, peer, reason);
}

void Node::expel(const std::vector<base::TopicId>& topics, const base::EndpointId& peer) {
    mesh_->directory.expel(peer, now_, work_.directory);
    for (const base::TopicId& topic : topics) {
        gossip_.on_peer_lost(topic, peer, now_, work_.gossip);
        gossip_.on_peer_lost(topic, peer, now_, work_.gossip);  // From the passive view, too.
    }
    mesh_->remembered.forget(peer);
}

void Node::send_gossip(std::vector<base::EndpointId> to, const base::TopicId& topic, wire::TopicMessage message) {
    if (gate_ != nullptr) gate_->hold_back(to, topic, message);
    if (!to.empty()) work_.tell(SendMessage{std::move(to), topic, std::move(message)});
}

void Node::broadcast_on(const base::TopicId& topic, base::Bytes content) {
    (void)gossip_.broadcast(topic, std::move(content), wire::ScopeKind::swarm, now_, work_.gossip);
}

void Node::send_whole(const base::EndpointId& peer, const base::TopicId& topic, const base::Bytes& content,
                      wire::ScopeKind scope) {
    const wire::Gossip message{base::MessageId{base::blake3(content)}, content, {scope, wire::Round{0}}};
    send_gossip({peer}, topic, wire::BroadcastMessage(message));
}

}  // namespace grapevine::node
