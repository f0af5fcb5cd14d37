// Sessions with peers: dispatches frames to services, and enforces each service's Terms.

#include <utility>

#include "kernel/node/node.hpp"

namespace grapevine::node {

void Node::on_frame(const Peer& from, ExchangeId exchange, wire::MeshFrame frame, base::TimePoint now) {
    const Input input(*this, now);
    const bool begins = !exchange.is_ours() && exchange > newest_theirs_;
    if (begins) newest_theirs_ = exchange;
    if (left_) return work_.tell(EndExchange{exchange, EndCause::refused});
    const auto refuse = [&](std::uint64_t& count) {
        ++count;
        work_.tell(EndExchange{exchange, EndCause::refused});
    };
    const bool is_sync = std::holds_alternative<wire::SyncTurn>(frame);
    if ((is_sync && from.is_leaf) || (is_leaf() && (is_sync || std::holds_alternative<wire::Introduce>(frame))))
        return refuse(refusals_.visitor);
    for (Service* service : mesh_->services) {
        const auto terms = service->terms(frame);
        if (!terms) continue;
        if (terms->limit && !is_within_rate(from.id, *terms->limit)) return refuse(refusals_.rate);
        if (begins && from.standing == PeerRole::host) return refuse(refusals_.host);
        if (begins && terms->members_only && from.standing != PeerRole::member) return refuse(refusals_.visitor);
        return service->on_frame(from, exchange, frame, now_, work_);
    }
    if (std::holds_alternative<wire::ServiceFrame>(frame)) return work_.tell(EndExchange{exchange, EndCause::refused});
    work_.tell(EndExchange{exchange, EndCause::violated, "an unexpected frame"});
}

void Node::on_exchange_over(const base::EndpointId& peer, ExchangeId exchange, std::string_view error,
                            base::TimePoint now) {
    const Input input(*this, now);
    for (Service* service : mesh_->services)
        service->on_exchange_over(peer, exchange, error, now_, work_);
}

Judgement Node::greet(const base::EndpointId& peer, const wire::Hello& hello, Caller caller, base::TimePoint now) {
    const Input input(*this, now);
    if (!is_within_rate(peer, FrameClass::hello)) {
        ++refusals_.rate;
        return {PeerRole::outsider, {}, {}, true};
    }
    if (gate_ != nullptr) return gate_->greet(peer, hello, caller);
    return {hello.mesh == mesh_->config.mesh ? PeerRole::member : PeerRole::visitor};
}

void Node::on_session_began(const Peer& peer, base::TimePoint now) {
    const Input input(*this, now);
    // A neighbour may have crashed and come back as a leaf. A link for another swarm would hide that.
    if (peer.is_leaf && !is_leaf() && is_mesh_neighbor(peer.id))
        gossip_.on_peer_lost(mesh_->swarm, peer.id, now_, work_.gossip);
    for (Service* service : mesh_->services)
        service->on_peer_up(peer, now_, work_);
}

void Node::on_session_ended(const base::EndpointId& peer, PeerRole standing, base::TimePoint now) {
    const Input input(*this, now);
    for (Service* service : mesh_->services)
        service->on_peer_down(peer, standing);
}

void Node::on_refused(const base::EndpointId& peer, const wire::Refused& refusal, base::TimePoint now) {
    if (!mesh_) return;
    const Input input(*this, now);
    for (Service* service : mesh_->services)
        service->on_refused(peer, refusal);
}

RequestId Node::ping(const base::EndpointId& peer, base::TimePoint now) {
    const Input input(*this, now);
    if (mesh_) return mesh_->pings.ask(peer, now, work_);
    work_.tell(PingDone{{}, peer, std::nullopt, "this endpoint belongs to no mesh"});
    return {};
}

}  // namespace grapevine::node
