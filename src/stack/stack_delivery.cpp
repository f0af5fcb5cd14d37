// How deliveries meet the rest of a stack: frames to and from the node, streams to and from sessions.

#include <utility>

#include "base/overloaded.hpp"
#include "stack/stack_impl.hpp"

namespace grapevine::stack {

using base::Overloaded;

void Stack::Impl::carry_out(DeliveryEffects& effects) {
    node::Effects& out = wants_.node;
    for (auto& effect : effects)
        std::visit(Overloaded{
                       [&](DeliveryOpened& e) { node_.on_sender_up(e.peer, e.incarnation, now_, out); },
                       [&](DeliveryEnded& e) { node_.on_sender_down(e.peer, now_, out); },
                       [&](DeliveryCame& e) { node_.on_delivery(e.peer, std::move(e.frame), now_, out); },
                       [&](DeliveryViolation& e) { sessions_->end(e.connection, e.rule, now_, wants_.sessions); },
                       [&](DeliveryRetained& e) { sessions_->retain(e.connection); },
                       [&](DeliveryReleased& e) { sessions_->release(e.connection, now_); },
                       [&](PayloadCame& e) { node_.on_payload(e.peer, e.message, std::move(e.payload), now_, out); },
                       [&](PayloadWritten& e) { payload_streams_.on_written(e.connection, wants_.deliveries); },
                       [&](ByteStreamEvent& e) { on_stream(e); },
                   },
                   effect);
}

// The end of a stream's message comes before what then happens on the stream.
void Stack::Impl::report(delivery::Finished& finished) {
    const delivery::MessageSequence message = finished.message;
    const delivery::Ending ending = finished.ending;
    peer_history_.on(finished, now_);
    failing_.on_finished(finished, now_);
    events_.emplace_back(DeliveryReport(std::move(finished)));
    byte_streams_.on_finished(message, ending, wants_.deliveries);
    local_streams_.on_finished(message, ending, wants_.deliveries);
    payload_streams_.on_finished(message, wants_.deliveries);
}

void Stack::Impl::report(delivery::Handle& handle) {
    const bool is_stream = handle.kind == delivery::MessageKind::stream;
    if (is_stream && handle.from == endpoint_.id())
        local_streams_.on_handle(handle);
    else if (is_stream)
        byte_streams_.on_handle(handle);
    events_.emplace_back(DeliveryReport(std::move(handle)));
}

void Stack::Impl::report(delivery::HandlerLate& late) {
    byte_streams_.on_late(late.handle);
    local_streams_.on_late(late.handle);
    events_.emplace_back(DeliveryReport(std::move(late)));
}

// True if the event was about one of these streams.
template <typename Streams>
bool Stack::Impl::on_stream_event(Streams& streams, quic::Event& event) {
    DeliveryEffects& effects = wants_.deliveries;
    return std::visit(
        [&](auto& e) {
            using E = std::decay_t<decltype(e)>;
            if constexpr (requires { e.stream; }) {
                if (!streams.owns(e.connection, e.stream)) return false;
                if constexpr (std::is_same_v<E, quic::StreamData>) streams.on_stream_data(e, now_, effects);
                if constexpr (std::is_same_v<E, quic::StreamWritable>)
                    streams.on_writable(e.connection, e.stream, effects);
                if constexpr (std::is_same_v<E, quic::StreamReset>) streams.on_reset(e, effects);
                if constexpr (std::is_same_v<E, quic::StreamStopped>) streams.on_stopped(e, effects);
                if constexpr (std::is_same_v<E, quic::StreamClosed>) streams.on_closed(e.connection, e.stream, effects);
                return true;
            }
            return false;
        },
        event);
}

void Stack::Impl::send(const delivery::SendOpenStream& open) {
    byte_streams_.open(open.peer, deliveries_.session_to(open.peer), open.frame, wants_.deliveries);
    deliveries_.mark_writable(open.peer);
}

void Stack::Impl::send(delivery::SendLarge& large) {
    payload_streams_.send(large.peer, deliveries_.session_to(large.peer), std::move(large.frame), wants_.deliveries);
    deliveries_.mark_writable(large.peer);
}

// On the stream that the message came on, if it had one of its own. A peer that lies may have one of each kind.
void Stack::Impl::say(delivery::SendOutcome& outcome) {
    DeliveryEffects& out = wants_.deliveries;
    const bool is_for_bytes = byte_streams_.say(outcome.peer, outcome.frame, out);
    const bool is_for_payload = payload_streams_.say(outcome.peer, outcome.frame, out);
    if (!is_for_bytes && !is_for_payload) deliveries_.say(outcome.peer, std::move(outcome.frame), out);
}

// True, since the event needs nothing more.
bool Stack::Impl::refuse_stream(quic::ConnectionRef connection, quic::StreamRef stream) {
    endpoint_.reset_stream(connection, stream, kCloseRefused);
    endpoint_.stop_sending(connection, stream, kCloseRefused);
    sessions_->release(connection, now_);
    return true;
}

// The first byte of a peer's stream says what it is for.
void Stack::Impl::begin_stream(const MeshSessions::Sender& sender, const quic::StreamData& event) {
    const base::TimePoint now = now_;
    DeliveryEffects& out = wants_.deliveries;
    const delivery::Incarnation life{sender.incarnation};
    const std::uint8_t tag = event.data.front();
    if (wire::is_open_stream_tag(tag)) {
        deliveries_.note_sender(sender.peer, life, event.connection, out);
        byte_streams_.adopt(sender.peer, event.connection, event.stream, now);
        byte_streams_.on_stream_data(event, now, out);
    } else if (wire::is_large_tag(tag)) {
        deliveries_.note_sender(sender.peer, life, event.connection, out);
        payload_streams_.adopt(sender.peer, event.connection, event.stream, now);
        payload_streams_.on_stream_data(event, now, out);
    } else {
        deliveries_.adopt(sender.peer, life, event.connection, event.stream, out);
    }
}

// True if the event was about a stream that carries deliveries.
bool Stack::Impl::on_delivery_event(quic::Event& event) {
    if (on_stream_event(byte_streams_, event) || on_stream_event(payload_streams_, event)) return true;
    DeliveryEffects& effects = wants_.deliveries;
    const auto ended = [&](quic::ConnectionRef connection, quic::StreamRef stream) {
        if (!deliveries_.owns(connection, stream)) return false;
        const bool theirs = deliveries_.is_theirs(connection, stream);
        deliveries_.on_stream_ended(connection, stream, effects);
        if (theirs) sessions_->release(connection, now_);
        return true;
    };
    return std::visit(Overloaded{
                          [&](const quic::StreamData& e) {
                              if (!deliveries_.owns(e.connection, e.stream)) {
                                  const auto sender = sessions_ ? sessions_->hand_over(e) : std::nullopt;
                                  if (!sender) return false;
                                  const std::uint8_t tag = e.data.front();
                                  const bool own = wire::is_open_stream_tag(tag) || wire::is_large_tag(tag);
                                  const auto stream = admission::FrameClass::stream;
                                  if (own && node_.admits(sender->peer, stream, now_) == base::Admitted::no)
                                      return refuse_stream(e.connection, e.stream);
                                  begin_stream(*sender, e);
                                  if (!deliveries_.owns(e.connection, e.stream)) return true;
                              }
                              deliveries_.on_stream_data(e, effects);
                              if (e.fin) ended(e.connection, e.stream);
                              return true;
                          },
                          [&](const quic::StreamWritable& e) {
                              if (!deliveries_.owns(e.connection, e.stream)) return false;
                              deliveries_.on_writable(e.connection, e.stream);
                              return true;
                          },
                          [&](const quic::StreamReset& e) { return ended(e.connection, e.stream); },
                          [&](const quic::StreamStopped& e) { return ended(e.connection, e.stream); },
                          [&](const quic::StreamClosed& e) { return ended(e.connection, e.stream); },
                          [](const auto&) { return false; },
                      },
                      event);
}

// What the outbox may write next, peer by peer, until streams are full or nothing is left.
void Stack::Impl::write_on() {
    for (auto peers = deliveries_.take_writable(); !peers.empty(); peers = deliveries_.take_writable()) {
        for (const auto& peer : peers)
            node_.on_writable(peer, now_, wants_.node);
        run();
    }
}

tl::expected<delivery::MessageId, delivery::SubmitRefusal> Stack::submit(delivery::Submission submission,
                                                                         base::TimePoint now) {
    std::string followed = impl_->failing_.follows(submission.target.name) ? submission.target.name : std::string();
    return impl_->drive(now, [&](auto& out) {
        auto id = impl_->node_.submit(std::move(submission), now, out);
        if (id && !followed.empty()) impl_->failing_.on_submitted(id->sequence, std::move(followed));
        return id;
    });
}

std::vector<FailingName> Stack::failing(base::TimePoint now) const {
    return impl_->failing_.failing(now);
}

tl::expected<delivery::Announcement, delivery::PublishRefusal> Stack::publish(base::Bytes content,
                                                                              base::TimePoint now) {
    return impl_->drive(now, [&](auto& out) { return impl_->node_.publish(std::move(content), now, out); });
}

void Stack::cancel(delivery::MessageSequence message, base::TimePoint now) {
    impl_->drive(now, [&](auto& out) { impl_->node_.cancel(message, now, out); });
}

base::Admitted Stack::serve(const std::string& name, const delivery::Service& service, base::TimePoint now) {
    return impl_->drive(now, [&](auto& out) { return impl_->node_.serve(name, service, now, out); });
}

void Stack::stop_serving(const std::string& name, base::TimePoint now) {
    impl_->drive(now, [&](auto& out) { impl_->node_.stop_serving(name, now, out); });
}

delivery::Answered Stack::answer(delivery::HandleId handle, delivery::Answer answer, base::TimePoint now) {
    const delivery::Verdict verdict = answer.verdict;
    const auto answered =
        impl_->drive(now, [&](auto& out) { return impl_->node_.answer(handle, std::move(answer), now, out); });
    if (answered == delivery::Answered::late) return answered;
    impl_->byte_streams_.on_answered(handle, verdict, impl_->wants_.deliveries);
    impl_->local_streams_.on_answered(handle, verdict, impl_->wants_.deliveries);
    impl_->run();
    return answered;
}

base::Result<std::size_t> Stack::write(const ByteStreamRef& stream, base::ByteView data, node::Last last,
                                       base::TimePoint now) {
    return impl_->drive(now, [&](auto&) {
        return impl_->local_streams_.owns(stream)
                   ? impl_->local_streams_.write(stream, data, last, impl_->wants_.deliveries)
                   : impl_->byte_streams_.write(stream, data, last);
    });
}

void Stack::consume(const ByteStreamRef& stream, std::size_t bytes, base::TimePoint now) {
    impl_->drive(now, [&](auto&) {
        impl_->byte_streams_.consume(stream, bytes);
        impl_->local_streams_.consume(stream, bytes, impl_->wants_.deliveries);
    });
}

void Stack::reset(const ByteStreamRef& stream, std::uint32_t code, base::TimePoint now) {
    impl_->drive(now, [&](auto&) {
        impl_->byte_streams_.reset(stream, code, impl_->wants_.deliveries);
        impl_->local_streams_.reset(stream, code, impl_->wants_.deliveries);
    });
}

}  // namespace grapevine::stack
