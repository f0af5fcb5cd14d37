// The delivery of a node: what callers, peers and the layer below have to say to outbox and inbox, and what these want.

#include <utility>

#include "base/overloaded.hpp"
#include "node/node_impl.hpp"
#include "wire/names.hpp"

namespace grapevine::node {

using base::Overloaded;

// To the peer, or to this node itself.
template <typename Sent>
void Node::Impl::send(Sent& sent) {
    if (sent.peer != self_) return work_.tell(std::move(sent));
    deliver_here(sent.frame);
    mesh_->delivery.outbox().on_writable(self_, now_, work_.outbox);
}

void Node::Impl::deliver_here(wire::Deliver& frame) {
    mesh_->delivery.inbox().on_deliver(self_, std::move(frame), now_, work_.inbox);
}
void Node::Impl::deliver_here(wire::DeliverLarge& frame) {
    mesh_->delivery.inbox().on_deliver_large(self_, std::move(frame), now_, work_.inbox);
}
void Node::Impl::deliver_here(wire::OpenStream& frame) {
    mesh_->delivery.inbox().on_open_stream(self_, std::move(frame), now_, work_.inbox);
}

void Node::Impl::carry_out(delivery::OutboxEffects& effects) {
    MeshDelivery& mesh = mesh_->delivery;
    for (auto& effect : effects)
        std::visit(Overloaded{
                       [&](delivery::Resolve& e) { resolve(e); },
                       [&](delivery::WantSession& e) {
                           if (e.peer != self_) return work_.tell(e);
                           if (!mesh.begin_own_session()) return;
                           mesh.inbox().on_session_up(self_, mesh.incarnation(), now_, work_.inbox);
                           mesh.outbox().on_session_up(self_, mesh.incarnation(), now_, work_.outbox);
                       },
                       [&](delivery::ReleaseSession& e) {
                           if (e.peer != self_) work_.tell(e);
                       },
                       [&](delivery::Finished& e) { on_finished(e); },
                       [&](delivery::RoomAgain& e) { work_.tell(std::move(e)); },
                       [&](auto& sent) { send(sent); },
                   },
                   effect);
}

void Node::Impl::carry_out(delivery::InboxEffects& effects) {
    MeshDelivery& mesh = mesh_->delivery;
    for (auto& effect : effects)
        std::visit(Overloaded{
                       [&](delivery::Handle& e) {
                           delivery_spans_.handed_over(e, now_);
                           work_.tell(std::move(e));
                       },
                       [&](delivery::HandlerLate& e) {
                           delivery_spans_.late(e.handle);
                           work_.tell(std::move(e));
                       },
                       [&](const delivery::TakePayload& e) {
                           if (e.peer != self_) return work_.tell(e);
                           const base::ByteView held = mesh.outbox().payload(e.message);
                           mesh.inbox().on_payload(self_, e.message, {held.begin(), held.end()}, now_, work_.inbox);
                       },
                       [&](delivery::SendOutcome& e) {
                           if (e.peer != self_) return work_.tell(std::move(e));
                           delivery_spans_.answer_came(e.frame.sequence, e.frame.context);
                           mesh.outbox().on_outcome(self_, e.frame, now_, work_.outbox);
                       },
                       [&](const delivery::SendWindow& e) {
                           if (e.peer != self_) return work_.tell(e);
                           mesh.outbox().on_window(self_, e.frame, now_, work_.outbox);
                       },
                   },
                   effect);
}

void Node::Impl::resolve(const delivery::Resolve& asked) {
    const auto parts = wire::split_name(asked.name);
    if (parts && parts->mesh != mesh_->config.mesh) return ask_elsewhere(asked.question, asked.name);
    MeshDelivery& mesh = mesh_->delivery;
    mesh.outbox().on_resolved(asked.question, mesh.pinned(asked.name, mesh.candidates(asked.name)), now_, work_.outbox);
}

// Rule 5 of mesh_delivery.hpp.
void Node::Impl::on_finished(delivery::Finished& finished) {
    if (on_watch_message(finished)) return;
    if (auto chunk = mesh_->publications.ended(finished)) {
        delivery::Publications& core = mesh_->publications.core();
        if (mesh_->publications.leaving()) return;
        if (chunk->bytes) return core.on_chunk(chunk->fetch, *chunk->bytes, now_, work_.publications);
        return core.on_no_chunk(chunk->fetch, now_, work_.publications);
    }
    delivery_spans_.finished(finished);
    work_.tell(std::move(finished));
}

// Rule 4 of mesh_delivery.hpp.
void Node::Impl::on_gone(const base::EndpointId& peer) {
    MeshDelivery& mesh = mesh_->delivery;
    (void)mesh.take_parted(peer);
    if (peer == self_ || mesh.outbox().size_at(peer) == 0) return;
    mesh.outbox().on_session_down(peer, delivery::SessionEnd::gone, now_, work_.outbox);
}

void Node::Impl::on_delivery(const base::EndpointId& peer, wire::DeliveryFrame& frame) {
    if (!passes(peer, admission::FrameClass::delivery)) return;
    MeshDelivery& mesh = mesh_->delivery;
    std::visit(Overloaded{
                   [&](wire::Deliver& f) {
                       if (!wire::is_reserved_name(f.name))
                           return mesh.inbox().on_deliver(peer, std::move(f), now_, work_.inbox);
                       auto answer = mesh_->publications.answer(peer, f, now_);
                       if (answer) work_.tell(delivery::SendOutcome{peer, *std::move(answer)});
                   },
                   [&](wire::DeliverLarge& f) { mesh.inbox().on_deliver_large(peer, std::move(f), now_, work_.inbox); },
                   [&](wire::Outcome& f) {
                       delivery_spans_.answer_came(f.sequence, f.context);
                       mesh.outbox().on_outcome(peer, f, now_, work_.outbox);
                   },
                   [&](wire::Window& f) { mesh.outbox().on_window(peer, f, now_, work_.outbox); },
                   [&](wire::OpenStream& f) {
                       if (!wire::is_reserved_name(f.name))
                           return mesh.inbox().on_open_stream(peer, std::move(f), now_, work_.inbox);
                       if (!passes(peer, admission::FrameClass::watch))
                           return mesh_->watch_server.refuse(peer, f, WatchRefusal::too_often, work_.out());
                       mesh_->watch_server.on_open(peer, f, mesh_->fabric.backbone(), now_, work_.out());
                   },
               },
               frame);
}

// Publications first: what they have asked for need not be waited for, and those who wait for them are told.
void Node::Impl::leave_delivery() {
    delivery::Outbox& outbox = mesh_->delivery.outbox();
    for (const auto message : mesh_->publications.leave())
        outbox.cancel(message, now_, work_.outbox);
    for (auto& answer : mesh_->publications.release_all())
        work_.tell(std::move(answer));
    mesh_->watches.leave(work_.watches);
    run(Bound::none);
    mesh_->delivery.inbox().leave(now_, work_.inbox);
    outbox.leave(now_, work_.outbox);
}

tl::expected<delivery::MessageId, delivery::SubmitRefusal> Node::submit(delivery::Submission submission,
                                                                        base::TimePoint now, Effects& out) {
    if (!impl_->mesh_) return tl::unexpected<delivery::SubmitRefusal>(delivery::SubmitRefusal::bad_name);
    return impl_->handle(now, out, [&] {
        DeliverySpans& spans = impl_->delivery_spans_;
        spans.submitting(submission, now);
        const auto id = impl_->mesh_->delivery.outbox().submit(std::move(submission), now, impl_->work_.outbox);
        id ? spans.submitted(id->sequence) : spans.refused(id.error());
        return id;
    });
}

void Node::cancel(delivery::MessageSequence message, base::TimePoint now, Effects& out) {
    if (!impl_->mesh_) return;
    impl_->handle(now, out, [&] { impl_->mesh_->delivery.outbox().cancel(message, now, impl_->work_.outbox); });
}

base::Admitted Node::serve(const std::string& name, const delivery::Service& service, base::TimePoint now,
                           Effects& out) {
    if (!impl_->mesh_ || wire::is_reserved_name(name)) return base::Admitted::no;
    return impl_->handle(now, out,
                         [&] { return impl_->mesh_->delivery.inbox().serve(name, service, now, impl_->work_.inbox); });
}

void Node::stop_serving(const std::string& name, base::TimePoint now, Effects& out) {
    if (!impl_->mesh_) return;
    impl_->handle(now, out, [&] { impl_->mesh_->delivery.inbox().stop(name, now, impl_->work_.inbox); });
}

delivery::Answered Node::answer(delivery::HandleId handle, delivery::Answer answer, base::TimePoint now, Effects& out) {
    if (!impl_->mesh_) return delivery::Answered::late;
    return impl_->handle(now, out, [&] {
        impl_->delivery_spans_.answering(handle, answer);
        return impl_->mesh_->delivery.inbox().answer(handle, std::move(answer), now, impl_->work_.inbox);
    });
}

void Node::on_session_up(const base::EndpointId& peer, delivery::Incarnation incarnation, const wire::Window& window,
                         base::TimePoint now, Effects& out) {
    if (!impl_->mesh_) return;
    impl_->handle(now, out, [&] {
        MeshDelivery& mesh = impl_->mesh_->delivery;
        (void)mesh.take_parted(peer);
        mesh.outbox().on_session_up(peer, incarnation, now, impl_->work_.outbox);
        mesh.outbox().on_window(peer, window, now, impl_->work_.outbox);
    });
}

void Node::on_session_down(const base::EndpointId& peer, delivery::SessionEnd end, base::TimePoint now, Effects& out) {
    if (!impl_->mesh_) return;
    impl_->handle(now, out, [&] {
        impl_->mesh_->fabric.resolver().forget(peer);
        MeshDelivery& mesh = impl_->mesh_->delivery;
        const auto known = mesh.take_parted(peer) ? delivery::SessionEnd::gone : end;
        mesh.outbox().on_session_down(peer, known, now, impl_->work_.outbox);
    });
}

void Node::on_sender_up(const base::EndpointId& peer, delivery::Incarnation incarnation, base::TimePoint now,
                        Effects& out) {
    if (!impl_->mesh_) return;
    impl_->mesh_->publications.forget(peer);
    impl_->handle(now, out,
                  [&] { impl_->mesh_->delivery.inbox().on_session_up(peer, incarnation, now, impl_->work_.inbox); });
}

void Node::on_sender_down(const base::EndpointId& peer, base::TimePoint now, Effects& out) {
    if (!impl_->mesh_) return;
    impl_->mesh_->publications.forget(peer);
    impl_->handle(now, out, [&] { impl_->mesh_->delivery.inbox().on_session_down(peer, now, impl_->work_.inbox); });
}

void Node::on_delivery(const base::EndpointId& peer, wire::DeliveryFrame frame, base::TimePoint now, Effects& out) {
    if (impl_->mesh_) impl_->handle(now, out, [&] { impl_->on_delivery(peer, frame); });
}

base::ByteView Node::payload(delivery::MessageSequence message) const {
    return impl_->mesh_ ? impl_->mesh_->delivery.outbox().payload(message) : base::ByteView();
}

void Node::on_payload(const base::EndpointId& peer, delivery::MessageSequence message, base::Bytes payload,
                      base::TimePoint now, Effects& out) {
    if (!impl_->mesh_) return;
    impl_->handle(now, out, [&] {
        impl_->mesh_->delivery.inbox().on_payload(peer, message, std::move(payload), now, impl_->work_.inbox);
    });
}

void Node::on_writable(const base::EndpointId& peer, base::TimePoint now, Effects& out) {
    if (!impl_->mesh_) return;
    impl_->handle(now, out, [&] { impl_->mesh_->delivery.outbox().on_writable(peer, now, impl_->work_.outbox); });
}

void Node::leave_delivery(base::TimePoint now, Effects& out) {
    if (impl_->mesh_) impl_->handle(now, out, [&] { impl_->leave_delivery(); });
}

void Node::end_delivery(base::TimePoint now, Effects& out) {
    if (!impl_->mesh_) return;
    impl_->handle(now, out, [&] { impl_->mesh_->delivery.outbox().abandon(now, impl_->work_.outbox); });
}

std::size_t Node::deliveries_in_hand() const {
    if (!impl_->mesh_) return 0;
    return impl_->mesh_->delivery.inbox().open_messages() + impl_->mesh_->delivery.outbox().size();
}

}  // namespace grapevine::node
