// A node among other meshes: the backbone on its topic, questions and their answers.

#include <utility>

#include "base/blake3.hpp"
#include "base/overloaded.hpp"
#include "node/node_impl.hpp"
#include "wire/names.hpp"

namespace grapevine::node {

using base::Overloaded;

void Node::Impl::refresh_fabric() {
    if (left_) return;
    mesh_->fabric.refresh(now_, work_.fabric);
}

void Node::Impl::fabric_deadline() {
    mesh_->admission.at(now_);
    mesh_->fabric.backbone().on_deadline(now_, work_.fabric);
    mesh_->fabric.resolver().on_deadline(now_, work_.resolver);
    std::vector<paths::TryRemembered> tries;
    mesh_->fabric.try_remembered(now_, tries);
    for (const auto& attempt : tries)
        subscribe(mesh_->fabric.topic(), &attempt.peer, paths::AddressSource::remembered);
}

// The seeds of the fabric are tried for ever. Of the others, which come and go, each is tried once; those of other
// meshes again when nobody is left.
void Node::Impl::join_backbone(const std::vector<wire::EndpointAddr>& peers) {
    const base::TopicId& topic = mesh_->fabric.topic();
    const bool enters = gossip_.find(topic) == nullptr;
    if (enters) (void)join_topic(topic, mesh_->config.fabric_seeds);
    const auto& seeds = mesh_->config.fabric_seeds;
    for (const auto& peer : peers) {
        const auto same = [&](const wire::EndpointAddr& seed) { return seed.id == peer.id; };
        // A seed that comes again is one that nobody names: neighbours alone do not make it part of the fabric.
        if (!enters || std::none_of(seeds.begin(), seeds.end(), same)) subscribe(topic, &peer);
    }
}

void Node::Impl::carry_out(fabric::Effects& effects) {
    for (const auto& effect : effects)
        std::visit(Overloaded{
                       [&](const fabric::Broadcast& e) {
                           (void)gossip_.broadcast(mesh_->fabric.topic(), e.envelope, wire::ScopeKind::swarm, now_,
                                                   work_.gossip);
                       },
                       [&](const fabric::Remind& e) {
                           const base::MessageId id{base::blake3(e.envelope)};
                           const wire::Gossip words{id, e.envelope, {wire::ScopeKind::neighbors, wire::Round{0}}};
                           say({e.neighbor}, mesh_->fabric.topic(), wire::BroadcastMessage(words));
                       },
                       [&](const fabric::JoinBackbone& e) { join_backbone(e.peers); },
                       [&](const fabric::LeaveBackbone& e) {
                           mesh_->watch_server.on_off_duty(work_.out());
                           mesh_->fabric.set_connectivity(paths::Connectivity::isolated, now_);
                           leave_topic(e.topic);
                       },
                       [&](const fabric::MeshAppeared& e) {
                           mesh_->fabric.remember_gateways(e.mesh, now_);
                           mesh_->watch_server.on_mesh(e.mesh, wire::WatchMeshChange::appeared, now_);
                           work_.tell(e);
                       },
                       [&](const fabric::MeshChanged& e) { mesh_->fabric.remember_gateways(e.mesh, now_); },
                       [&](const fabric::MeshGone& e) {
                           mesh_->watch_server.on_mesh(e.mesh, wire::WatchMeshChange::gone, now_);
                           work_.tell(e);
                       },
                       [&](const fabric::OwnMeshElsewhere& e) {
                           for (const auto& gateway : e.gateways)
                               if (mesh_->directory.find(gateway.id) == nullptr) subscribe(mesh_->topic, &gateway);
                       },
                       [](const fabric::Refused&) {},  // Counted by the backbone.
                   },
                   effect);
    mesh_->watch_server.pump(now_, work_.out());
}

void Node::Impl::on_summary(const broadcast::Deliver& delivery) {
    mesh_->admission.at(now_);
    mesh_->fabric.backbone().on_summary(delivery.from, delivery.content, now_, work_.fabric);
}

void Node::Impl::on_backbone_neighbor(const base::EndpointId& peer, NeighborChange change) {
    const Topic* topic = gossip_.find(mesh_->fabric.topic());
    const bool alone = topic == nullptr || topic->membership().active().empty();
    mesh_->fabric.set_connectivity(alone ? paths::Connectivity::isolated : paths::Connectivity::connected, now_);
    if (change == NeighborChange::up) mesh_->fabric.backbone().on_neighbor_up(peer, now_, work_.fabric);
}

void Node::Impl::ask_elsewhere(delivery::QuestionId question, const std::string& name) {
    const fabric::QuestionId id = mesh_->fabric.next_question();
    delivery_spans_.asked(id, name, now_);
    mesh_->admission.at(now_);
    mesh_->fabric.ask_for_delivery(question, id, name, now_, work_.resolver);
}

void Node::Impl::carry_out(fabric::ResolverEffects& effects) {
    for (auto& effect : effects)
        std::visit(Overloaded{
                       [&](fabric::SendQuestion& e) {
                           book_.learn(e.to.id, e.to.addrs, paths::AddressSource::directory, now_);
                           const auto name = wire::split_name(e.name);
                           if (name && mesh_->directory.find(e.to.id) == nullptr)  // Else it is a gateway of ours.
                               mesh_->admission.learn_mesh(e.to.id, name->mesh);
                           e.context = delivery_spans_.asking(e.name);
                           mesh_->questions.ask(std::move(e), work_);
                       },
                       [&](const fabric::DropQuestion& e) { mesh_->questions.drop(e.id, work_); },
                       [&](fabric::Answer& e) {
                           delivery_spans_.question_answered(e.ref, e.resolved);
                           mesh_->questions.answer(std::move(e), work_);
                       },
                       [&](fabric::Done& e) { on_done(e); },
                       [&](fabric::Lied& e) { work_.tell(std::move(e)); },
                   },
                   effect);
}

fabric::QuestionId Node::Impl::ask(std::string_view name, base::TimePoint deadline) {
    MeshFabric& fabric = mesh_->fabric;
    const fabric::QuestionId question = fabric.next_question();
    if (const auto id = base::EndpointId::parse(name)) {
        work_.tell(fabric::Done{question, fabric.find(*id, now_)});
        return question;
    }
    delivery_spans_.asked(question, name, now_);
    mesh_->admission.at(now_);
    fabric.resolver().ask(question, name, deadline, now_, work_.resolver);
    return question;
}

bool Node::look_again(const base::EndpointId& peer, base::TimePoint now, Effects& out) {
    if (!impl_->mesh_ || impl_->left_) return false;
    return impl_->handle(now, out, [&] {
        impl_->mesh_->admission.at(now);
        return impl_->mesh_->fabric.look_again(peer, now, impl_->work_.resolver);
    });
}

// Who was found can be dialled.
void Node::Impl::on_done(fabric::Done& done) {
    delivery_spans_.done(done);
    for (const auto& found : done.outcome.candidates) {
        if (found.id == self_) continue;
        book_.learn(found.id, found.digest.addrs, paths::AddressSource::directory, now_);
        mesh_->admission.learn_mesh(found.id, found.digest.mesh);
    }
    if (const auto sought = mesh_->fabric.looked_again(done.question)) return work_.tell(FoundAgain{*sought});
    if (on_watch_question(done) || on_witness_question(done)) return;
    const auto asked = mesh_->fabric.delivery_question(done.question);
    if (!asked) return work_.tell(std::move(done));
    auto found = mesh_->delivery.pinned(asked->name, resolution_of(done.outcome));
    mesh_->delivery.outbox().on_resolved(asked->question, std::move(found), now_, work_.outbox);
}

fabric::QuestionId Node::ask(std::string_view name, base::TimePoint deadline, base::TimePoint now, Effects& out) {
    if (!impl_->mesh_) {
        out.push_back(fabric::Done{{}, {fabric::Verdict::unknown_mesh, {}, "this endpoint has no mesh", {}, {}}});
        return {};
    }
    return impl_->handle(now, out, [&] { return impl_->ask(name, deadline); });
}

std::vector<fabric::MeshRow> Node::meshes(base::TimePoint now) const {
    return impl_->mesh_ ? impl_->mesh_->fabric.backbone().snapshot(now) : std::vector<fabric::MeshRow>{};
}

std::vector<fabric::CacheRow> Node::cache(base::TimePoint now) const {
    return impl_->mesh_ ? impl_->mesh_->fabric.resolver().cache(now) : std::vector<fabric::CacheRow>{};
}

}  // namespace grapevine::node
