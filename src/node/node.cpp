#include "node/node.hpp"

#include <algorithm>
#include <utility>

#include "base/assert.hpp"
#include "base/overloaded.hpp"
#include "node/node_impl.hpp"

namespace grapevine::node {

using base::Overloaded;

namespace {

// HyParView's overlays of a thousand nodes have a diameter of about five.
constexpr double kHopBounds[] = {0, 1, 2, 3, 4, 5, 6, 8, 10, 15};

GossipConfig gossip_config(const Config& config) {
    GossipConfig gossip;
    gossip.topic.membership.source_of = config.source_of;
    if (!config.mesh) return gossip;
    gossip.mesh_topic = Node::topic_of_mesh(config.mesh->mesh);
    gossip.backbone_topic = fabric::backbone_topic(config.mesh->fabric);
    gossip.topic.membership.shuffle_interval = kProbesPerRandomProbe * config.mesh->probe_interval;
    return gossip;
}

paths::LinkMonitorConfig monitor_config(const Config& config) {
    paths::LinkMonitorConfig monitor{.rtt_of = config.rtt_of};
    if (config.mesh) monitor.period = config.mesh->probe_interval;
    return monitor;
}

base::Status not_for_applications() {
    return base::invalid("topic: the mesh's own topics are not for applications");
}

}  // namespace

Node::Impl::Impl(const Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger)
    : self_(key.id()),
      tracer_(
          config.recorder, self_, [this](const base::EndpointId& id) { return label_of(id); }, config.rtt_of),
      delivery_spans_(config.recorder, tracer_, config.address_of),
      delivery_hops_(kHopBounds),
      recorder_(config.recorder),
      rng_(rng),
      ledger_(ledger),
      limits_(admission::RateConfig{}),
      gossip_(key.id(), gossip_config(config), rng, ledger),
      book_(paths::AddressBookConfig{}),
      monitor_(monitor_config(config)),
      ports_for_(config.ports_for) {
    if (config.mesh) mesh_ = std::make_unique<MeshPart>(*config.mesh, config.incarnation, key, rng, ledger, *this);
}

void Node::Impl::run(Bound bound) {
    work_.post(tracer_.cause());
    for (std::size_t done = 0; !work_.empty() && (bound == Bound::none || done < kWorkAtOnce); ++done) {
        work_.run_first([this](auto& wanted, const Tracer::Cause& cause) {
            const auto step = tracer_.resume(cause);
            carry_out(wanted);
            work_.post(tracer_.cause());
        });
    }
    work_at_ = work_.empty() ? std::nullopt : std::optional(now_ + kWorkPause);
}

void Node::Impl::post_seeds(const base::TopicId& topic, paths::SeedEffects& effects) {
    if (!effects.empty()) work_.post(SeedWork{topic, std::exchange(effects, {})}, tracer_.cause());
}

void Node::Impl::on_gossip(const base::EndpointId& from, const base::TopicId& topic, wire::TopicMessage message) {
    if (is_own_topic(topic) && !takes_gossip(from, topic, message)) return;
    if (!may_speak(from, topic, message)) return;
    if (is_mesh_topic(topic) && !has_merit(from, message)) return;
    if (is_mesh_topic(topic)) mesh_->exchanges.on_sends_here(from, now_);
    const auto* membership = std::get_if<wire::MembershipMessage>(&message);
    const auto* goodbye = membership == nullptr ? nullptr : std::get_if<wire::Disconnect>(membership);
    const bool is_last = is_mesh_topic(topic) && goodbye != nullptr && !goodbye->alive;
    gossip_.on_message(from, topic, std::move(message), now_, work_.gossip);
    if (is_last) let_go(from);  // It has left, or put us out: the link may stay for another topic.
}

void Node::Impl::carry_out(GossipEffects& effects) {
    for (auto& effect : effects)
        on_effect(effect.topic, effect.effect);
}

void Node::Impl::on_effect(const base::TopicId& topic, TopicEffect& effect) {
    std::visit(Overloaded{
                   [&](SendGossip& e) {
                       const auto* membership = std::get_if<wire::MembershipMessage>(&e.message);
                       const bool goodbye =
                           membership != nullptr && std::holds_alternative<wire::Disconnect>(*membership);
                       say(e.to, topic, std::move(e.message));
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
                       if (is_mesh_topic(topic)) return on_statement(e);
                       if (is_backbone(topic)) return on_summary(e);
                       const auto step = tracer_.heard(topic, e.from, e.scope.round.value, e.content.size());
                       work_.tell(TopicReceived{topic, e.from, std::move(e.content), e.scope.round.value});
                   },
                   [](broadcast::LinkStateChanged&) {},
               },
               effect);
}

void Node::Impl::on_neighbor_up(const base::TopicId& topic, const base::EndpointId& peer) {
    const Within step(*this, tracer_.neighbor_up(topic, peer));
    tracer_.seed_live(peer);
    (void)monitor_.link_up(peer, now_);
    silent_until_.erase(peer);
    const auto seeds = topic_seeds_.find(topic);
    if (seeds != topic_seeds_.end()) seeds->second.on_seed_live(peer);
    if (is_backbone(topic)) return on_backbone_neighbor(peer, NeighborChange::up);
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

void Node::Impl::on_neighbor_down(const base::TopicId& topic, const base::EndpointId& peer,
                                  membership::DownReason reason) {
    const Within step(*this, tracer_.neighbor_down(topic, peer, reason));
    if (!is_neighbor_anywhere(peer)) {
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
    if (is_backbone(topic))
        on_backbone_neighbor(peer, NeighborChange::down);
    else
        work_.tell(TopicNeighborChanged{topic, NeighborChange::down, peer});
    const auto seeds = topic_seeds_.find(topic);
    if (seeds == topic_seeds_.end() || reason == membership::DownReason::quit) return;
    // A seed that lives and merely has no place for us (or we none for it) is not lost: else all nodes of a topic would
    // fight for the few places in its view for ever.
    const bool parted = reason == membership::DownReason::evicted || reason == membership::DownReason::disconnected;
    const Topic* rest = gossip_.find(topic);
    if (parted && rest != nullptr && !rest->membership().active().empty()) return;
    paths::SeedEffects effects;
    seeds->second.on_seed_lost(peer, "no neighbour any more", now_, effects);
    post_seeds(topic, effects);
}

bool Node::Impl::is_neighbor_anywhere(const base::EndpointId& peer) const {
    const auto topics = gossip_.topics();
    return std::any_of(topics.begin(), topics.end(), [&](const base::TopicId& topic) {
        const Topic* found = gossip_.find(topic);
        return found != nullptr && found->membership().is_active(peer);
    });
}

void Node::Impl::on_peer_data(const base::EndpointId& peer, const wire::PeerData& data) {
    const auto info = wire::decode_addr_info(data);
    if (!info) return;
    std::vector<wire::TransportAddr> addrs(info->relays.begin(), info->relays.end());
    addrs.insert(addrs.end(), info->direct.begin(), info->direct.end());
    book_.learn(peer, addrs, paths::AddressSource::peer_data, now_);
}

void Node::Impl::set_connectivity(const base::TopicId& topic, paths::Connectivity connectivity) {
    paths::SeedEffects effects;
    if (is_mesh_topic(topic)) {
        mesh_->remembered.set_connectivity(connectivity, now_);
        mesh_->seeds.set_connectivity(connectivity, now_, effects);
    } else if (const auto seeds = topic_seeds_.find(topic); seeds != topic_seeds_.end()) {
        seeds->second.set_connectivity(connectivity, now_, effects);
    }
    post_seeds(topic, effects);
}

void Node::Impl::carry_out(SeedWork& work) {
    for (auto& effect : work.effects) {
        if (auto* join = std::get_if<paths::JoinVia>(&effect)) {
            tracer_.seed_tried(join->seed.id);
            subscribe(work.topic, &join->seed);
            continue;
        }
        auto& retry = std::get<paths::SeedRetry>(effect);
        tracer_.seed_waits(retry.id, retry.attempt, retry.delay, retry.reason);
        work_.tell(SeedRetry{retry.id, retry.attempt, retry.delay, std::move(retry.reason)});
    }
}

void Node::Impl::subscribe(const base::TopicId& topic, const wire::EndpointAddr* via, paths::AddressSource source) {
    std::vector<base::EndpointId> peers;
    if (via != nullptr) {
        book_.learn(via->id, via->addrs, source, now_);
        peers.push_back(via->id);
        const Topic* joined = gossip_.find(topic);
        if (joined == nullptr || joined->membership().active().empty()) tracer_.join_asked(topic, via->id, now_);
    }
    (void)gossip_.subscribe(topic, peers, now_, work_.gossip);
}

base::Status Node::Impl::join_topic(const base::TopicId& topic, const std::vector<wire::EndpointAddr>& bootstrap) {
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

void Node::Impl::leave_topic(const base::TopicId& topic) {
    tracer_.join_over(topic, "the topic was left");
    gossip_.leave(topic, now_, work_.gossip);
    topic_seeds_.erase(topic);
}

void Node::Impl::on_new_address() {
    paths::SeedEffects effects;
    for (auto& [topic, seeds] : topic_seeds_) {
        seeds.on_new_address(now_, effects);
        post_seeds(topic, effects);
    }
    if (!mesh_) return;
    mesh_->remembered.on_new_address(now_);
    mesh_->seeds.on_new_address(now_, effects);
    post_seeds(mesh_->topic, effects);
}

base::Status Node::Impl::broadcast(const base::TopicId& topic, base::ByteView content) {
    const Within step(*this, tracer_.said(topic, content.size()));
    const auto receipt = gossip_.broadcast(topic, base::Bytes(content.begin(), content.end()), wire::ScopeKind::swarm,
                                           now_, work_.gossip);
    if (!receipt) return tl::unexpected(receipt.error());
    if (receipt->novelty == broadcast::Novelty::duplicate)
        return base::invalid("content: the same bytes were broadcast within 90 s and count as one message");
    return {};
}

void Node::Impl::on_link_lost(const base::EndpointId& peer, LinkEnd end, std::string_view reason) {
    if (mesh_ && end == LinkEnd::lost && is_neighbor_anywhere(peer))  // Rule 4.
        accuse(peer, wire::AccusationReason::connection_lost);
    let_go(peer);
    gossip_.on_peer_disconnected(peer, now_, work_.gossip);
    work_.post(tracer_.cause());  // What the seeds want depends on it.
    paths::SeedEffects retries;
    if (mesh_) {
        mesh_->seeds.on_attempt_failed(peer, std::string(reason), now_, retries);
        post_seeds(mesh_->topic, retries);
    }
    for (auto& [topic, seeds] : topic_seeds_) {
        seeds.on_attempt_failed(peer, std::string(reason), now_, retries);
        post_seeds(topic, retries);
    }
}

void Node::Impl::carry_out(paths::LinkEffects& effects) {
    for (const auto& effect : effects)
        std::visit(Overloaded{
                       [&](const paths::Probe& e) { work_.tell(ProbePeer{e.peer}); },
                       [&](const paths::Silent& e) { on_silent(e); },
                       [&](const paths::Recovered& e) { silent_until_.erase(e.peer); },
                   },
                   effect);
}

// Rule 3.
void Node::Impl::on_silent(const paths::Silent& silent) {
    if (silent.hears_nobody) health_.on_isolated(now_);
    silent_until_[silent.peer] = now_ + kSilenceMax;
    const auto reason = silent.cause == paths::SilenceCause::unreachable ? wire::AccusationReason::unreachable
                                                                         : wire::AccusationReason::silent;
    accuse(silent.peer, reason);
    const auto neighbors = mesh_neighbors();
    const bool of_mesh = std::find(neighbors.begin(), neighbors.end(), silent.peer) != neighbors.end();
    if (mesh_ && of_mesh) replace_neighbor(silent.peer);
}

// The peer is given up: its link is closed, and every topic learns it.
void Node::Impl::abandon(const base::EndpointId& peer) {
    monitor_.link_down(peer);
    silent_until_.erase(peer);
    let_go(peer);
    work_.tell(AbandonPeer{peer});
    gossip_.on_peer_disconnected(peer, now_, work_.gossip);
}

void Node::Impl::on_deadline() {
    monitor_.on_deadline(now_, work_.links);
    gossip_.on_deadline(now_, work_.gossip);
    std::vector<base::EndpointId> given_up;
    for (const auto& [peer, until] : silent_until_)
        if (until <= now_) given_up.push_back(peer);
    for (const auto& peer : given_up)
        abandon(peer);
    for (auto& [topic, seeds] : topic_seeds_) {
        paths::SeedEffects effects;
        seeds.on_deadline(now_, effects);
        post_seeds(topic, effects);
    }
    if (mesh_) mesh_deadline();
}

std::optional<base::TimePoint> Node::Impl::next_deadline() const {
    if (left_) return std::nullopt;
    auto deadline = base::earliest(gossip_.next_deadline(), monitor_.next_deadline());
    deadline = base::earliest(deadline, work_at_);
    for (const auto& [peer, until] : silent_until_)
        deadline = base::earliest(deadline, until);
    for (const auto& [topic, seeds] : topic_seeds_)
        deadline = base::earliest(deadline, seeds.next_deadline());
    if (!mesh_) return deadline;
    deadline = base::earliest(deadline, mesh_->refill.next_deadline());
    deadline = base::earliest(deadline, mesh_->exchanges.next_deadline());
    deadline = base::earliest(deadline, mesh_->directory.next_deadline());
    deadline = base::earliest(deadline, mesh_->seeds.next_deadline());
    deadline = base::earliest(deadline, mesh_->delivery.next_deadline());
    deadline = base::earliest(deadline, mesh_->fabric.next_deadline());
    deadline = base::earliest(deadline, mesh_->admission.next_deadline());
    deadline = base::earliest(deadline, mesh_->publications.next_deadline());
    deadline = base::earliest(deadline, mesh_->watches.next_deadline());
    deadline = base::earliest(deadline, mesh_->watch_server.next_deadline());
    return base::earliest(deadline, mesh_->remembered.next_deadline());
}

// What is said last goes out while the topics are still there.
void Node::Impl::leave() {
    if (mesh_) {
        mesh_->exchanges.leave();
        mesh_->fabric.resolver().end_all(now_, work_.resolver);
        directory::Effects last;
        mesh_->directory.leave(now_, last);
        say_to_lazy(last);
        work_.post(DirectoryWork{std::move(last), {}}, tracer_.cause());
        run(Bound::none);
    }
    for (const auto& topic : gossip_.topics())
        gossip_.leave(topic, now_, work_.gossip);
    run(Bound::none);
    left_ = true;
    tracer_.end_all("the node left");
    delivery_spans_.end_all("the node left");
}

Node::Node(const Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger)
    : impl_(std::make_unique<Impl>(config, key, rng, ledger)) {}

Node::~Node() = default;

void Node::start(const std::vector<base::SocketAddr>& addrs, base::TimePoint now, Effects& out) {
    impl_->addrs_ = addrs;
    impl_->observed_.set_own(addrs);
    impl_->handle(now, out, [&] {
        impl_->announce_addrs();
        impl_->start();
    });
}

void Node::on_new_address(base::TimePoint now, Effects& out) {
    if (!impl_->left_) impl_->handle(now, out, [&] { impl_->on_new_address(); });
}

void Node::try_found(const wire::EndpointAddr& peer, base::TimePoint now, Effects& out) {
    if (impl_->mesh_ && !impl_->left_) impl_->handle(now, out, [&] { impl_->try_found(peer); });
}

void Node::give_up_found(const base::EndpointId& peer, base::TimePoint now, Effects& out) {
    if (impl_->mesh_ && !impl_->left_) impl_->handle(now, out, [&] { impl_->give_up_found(peer); });
}

void Node::set_seed(const wire::EndpointAddr& seed, base::TimePoint now, Effects& out) {
    if (impl_->mesh_ && !impl_->left_) impl_->handle(now, out, [&] { impl_->set_seed(seed); });
}

void Node::set_load(const wire::Load& load, base::TimePoint now, Effects& out) {
    if (!impl_->mesh_ || impl_->left_) return;
    impl_->handle(now, out, [&] { impl_->mesh_->directory.set_load(load, now, impl_->work_.directory); });
}

void Node::on_gossip(const base::EndpointId& from, const base::TopicId& topic, wire::TopicMessage message,
                     base::TimePoint now, Effects& out) {
    if (!impl_->left_) impl_->handle(now, out, [&] { impl_->on_gossip(from, topic, std::move(message)); });
}

void Node::on_link_up(const base::EndpointId& peer, std::optional<base::SocketAddr> remote, base::TimePoint now) {
    if (remote)
        impl_->dialled_.insert(peer);
    else
        impl_->dialled_.erase(peer);
    const auto known = remote ? impl_->book_.relays().transport_addr(*remote) : std::nullopt;
    if (!known) return;
    const wire::TransportAddr& addr = *known;
    impl_->book_.learn(peer, std::span(&addr, 1), paths::AddressSource::observed, now);
    impl_->book_.succeeded(peer, addr, now);
}

void Node::on_peer_elsewhere(const base::EndpointId& peer, base::TimePoint now) {
    if (impl_->mesh_ && !impl_->left_) impl_->mesh_->exchanges.on_sends_elsewhere(peer, now);
}

void Node::on_link_lost(const base::EndpointId& peer, LinkEnd end, std::string_view reason, base::TimePoint now,
                        Effects& out) {
    impl_->dialled_.erase(peer);
    if (!impl_->left_) impl_->handle(now, out, [&] { impl_->on_link_lost(peer, end, reason); });
}

void Node::on_unreachable(const base::EndpointId& peer, base::TimePoint now, Effects& out) {
    if (impl_->left_) return;
    impl_->handle(now, out, [&] { impl_->monitor_.unreachable(peer, impl_->now_, impl_->work_.links); });
}

void Node::heard(const base::EndpointId& peer, base::TimePoint at, base::TimePoint now, Effects& out) {
    impl_->monitor_.heard(peer, at);
    if (!impl_->mesh_ || impl_->left_) return;
    impl_->handle(now, out, [&] { impl_->mesh_->directory.on_neighbor_heard(peer, at, impl_->work_.directory); });
}

std::vector<base::EndpointId> Node::monitored() const {
    std::vector<base::EndpointId> peers;
    impl_->monitor_.for_each([&](const base::EndpointId& peer) { peers.push_back(peer); });
    return peers;
}

void Node::on_deadline(base::TimePoint now, Effects& out) {
    if (!impl_->left_) impl_->handle(now, out, [&] { impl_->on_deadline(); });
}
std::optional<base::TimePoint> Node::next_deadline() const {
    if (impl_.take_change()) {
        deadline_ = impl_->next_deadline();
        impl_->expected_at_ = deadline_ ? std::optional(std::max(*deadline_, impl_->now_.time())) : std::nullopt;
    }
#ifndef NDEBUG
    GRAPEVINE_ASSERT(deadline_ == impl_->next_deadline(), "only inputs move the deadline");
#endif
    return deadline_;
}
base::Now Node::at(base::TimePoint now) const {
    return impl_->health_.at(now);
}
void Node::leave(base::TimePoint now, Effects& out) {
    if (!impl_->left_) impl_->handle(now, out, [&] { impl_->leave(); });
}

base::Status Node::join_topic(const base::TopicId& topic, const std::vector<wire::EndpointAddr>& bootstrap,
                              base::TimePoint now, Effects& out) {
    if (impl_->is_own_topic(topic)) return not_for_applications();
    return impl_->handle(now, out, [&] { return impl_->join_topic(topic, bootstrap); });
}

void Node::leave_topic(const base::TopicId& topic, base::TimePoint now, Effects& out) {
    if (!impl_->is_own_topic(topic)) impl_->handle(now, out, [&] { impl_->leave_topic(topic); });
}

base::Status Node::broadcast(const base::TopicId& topic, base::ByteView content, base::TimePoint now, Effects& out) {
    if (impl_->is_own_topic(topic)) return not_for_applications();
    return impl_->handle(now, out, [&] { return impl_->broadcast(topic, content); });
}

}  // namespace grapevine::node
