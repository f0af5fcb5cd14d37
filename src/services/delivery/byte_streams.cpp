#include "services/delivery/byte_streams.hpp"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "services/topics/wire/event_holders.hpp"

namespace grapevine::services {

namespace {

// Reset codes on the wire. The library's own codes come first, and the application's are above them.
constexpr std::uint64_t kLeaving = 1;
constexpr std::uint64_t kApplication = 16;

std::uint32_t code_of(std::uint64_t wire_code) {
    const std::uint64_t code = wire_code < kApplication ? 0 : wire_code - kApplication;
    return static_cast<std::uint32_t>(std::min<std::uint64_t>(code, std::numeric_limits<std::uint32_t>::max()));
}

StreamEnding ending_of(std::uint64_t wire_code) {
    return wire_code == kLeaving ? StreamEnding::leaving : StreamEnding::reset;
}

base::Result<std::size_t> no_stream(std::string_view rule) {
    return base::fail(base::ErrorCode::not_found, "stream: " + std::string(rule));
}

}  // namespace

ByteStreams::Carriers::iterator ByteStreams::find(const ByteStreamRef& stream) {
    const auto key = by_ref_.find(stream);
    return key == by_ref_.end() ? carriers_.end() : carriers_.find(key->second);
}

bool ByteStreams::is_open(const ByteStreamRef& stream) const {
    const auto key = by_ref_.find(stream);
    return key != by_ref_.end() && carriers_.at(key->second).state == State::open;
}

void ByteStreams::count_held(transport::HeldBytes& out) const {
    for (const auto& [due, key] : due_)
        out[key.connection] += carriers_.at(key).reader.allocated_bytes();
}

wire::Outcome ByteStreams::busy(delivery::MessageSequence message) {
    return {message, wire::OutcomeCode::busy, base::to_bytes("too many streams"), {}, {}};
}

void ByteStreams::open(const base::EndpointId& peer, std::optional<quic::ConnectionRef> session,
                       const wire::OpenStream& frame, DeliveryEffects& out) {
    if (!session || (!lines_.contains(*session) && try_open(peer, *session, frame, out))) return;
    ++counters_.no_credit;
    Line& line = lines_[*session];
    line.peer = peer;
    line.waiting[frame.sequence] = frame;
}

void ByteStreams::open_waiting(quic::ConnectionRef session, DeliveryEffects& out) {
    const auto line = lines_.find(session);
    if (line == lines_.end()) return;
    auto& [peer, waiting] = line->second;
    while (!waiting.empty() && try_open(peer, session, waiting.begin()->second, out))
        waiting.erase(waiting.begin());
    if (waiting.empty()) lines_.erase(line);
}

bool ByteStreams::try_open(const base::EndpointId& peer, quic::ConnectionRef session, const wire::OpenStream& frame,
                           DeliveryEffects& out) {
    if (counted_ >= kByteStreamsMax) {
        ++counters_.busy_all;
        out.emplace_back(DeliveryCame{peer, busy(frame.sequence)});
        return true;
    }
    const auto stream = transport_.open(session, transport::kStreamsReserved);
    if (!stream) return false;
    const Key key = *stream;
    Carrier& carrier = add(key, peer);
    carrier.state = State::asked;
    carrier.sequence = frame.sequence;
    carrier.is_of_application = !wire::is_reserved_name(frame.name);
    carrier.ref = ref_of(frame.sequence);
    by_ref_[*carrier.ref] = key;
    count(carrier);
    // A fresh stream has room for a frame of this size.
    (void)transport_.write(*stream, wire::encode(frame));
    return true;
}

void ByteStreams::on_finished(delivery::MessageSequence message, delivery::Ending ending, DeliveryEffects& out) {
    for (auto& [session, line] : lines_)
        if (line.waiting.erase(message) > 0) out.push_back(outcome_of_ended(line.peer, message));
    const auto it = find(ref_of(message));
    if (it == carriers_.end()) return;
    if (ending != delivery::Ending::acknowledged) {
        end(it, StreamEnding::reset_here, 0, out);
        return abandon(it->first, kGivenUp);
    }
    Carrier& carrier = it->second;
    ++counters_.opened;
    if (carrier.is_of_application) transport_.isolate(it->first);
    carrier.state = State::open;
    base::Bytes rest = carrier.reader.take_rest();
    transport_.consume(it->first, carrier.unconsumed - rest.size());
    carrier.unconsumed = 0;
    if (!rest.empty() || carrier.fin_in) pass_on(carrier, std::move(rest), out);
}

void ByteStreams::adopt(const base::EndpointId& peer, quic::ConnectionRef connection, quic::StreamRef stream,
                        base::TimePoint now) {
    const Key key{connection, stream};
    Carrier& carrier = add(key, peer);
    carrier.side = StreamSide::theirs;
    set_due(key, carrier, now + kStreamHeadMax);
}

void ByteStreams::on_handle(const delivery::Handle& handle) {
    handles_.insert(handle.handle);
    const auto asked = asked_.find({handle.from, handle.message.sequence});
    if (asked == asked_.end()) return;
    const ByteStreamRef ref = ref_of(handle.handle);
    carriers_.at(asked->second).ref = ref;
    by_ref_[ref] = asked->second;
}

bool ByteStreams::take(const base::EndpointId& peer, delivery::MessageSequence message, const ByteStreamRef& ref,
                       DeliveryEffects& out) {
    const auto asked = asked_.find({peer, message});
    if (asked == asked_.end()) return false;
    carriers_.at(asked->second).ref = ref;
    by_ref_[ref] = asked->second;
    return say(peer, {message, wire::OutcomeCode::acknowledged, {}, {}, {}}, out);
}

void ByteStreams::on_late(delivery::HandleId handle) {
    handles_.erase(handle);
    by_ref_.erase(ref_of(handle));
}

bool ByteStreams::say(const base::EndpointId& peer, const wire::Outcome& outcome, DeliveryEffects& out) {
    const auto asked = asked_.find({peer, outcome.sequence});
    if (asked == asked_.end()) return false;
    const auto it = carriers_.find(asked->second);
    asked_.erase(asked);
    const bool is_acknowledged = outcome.code == wire::OutcomeCode::acknowledged;
    if (is_acknowledged && !it->second.ref) {  // No handler has seen this stream: the inbox repeats an older outcome.
        violate(it, "a stream has the number of an earlier message", out);
        end(it, StreamEnding::reset_here, 0, out);
        return true;
    }
    answer(it->first, outcome);
    if (is_acknowledged) {
        ++counters_.accepted;
        it->second.state = State::open;
        set_due(it->first, it->second, {});
    } else {
        end(it, StreamEnding::reset_here, 0, out);
    }
    return true;
}

// Any outcome but an acknowledgement ends the stream.
void ByteStreams::answer(const Key& key, const wire::Outcome& outcome) {
    const bool is_last = outcome.code != wire::OutcomeCode::acknowledged;
    (void)transport_.write(key, wire::encode(outcome), is_last ? node::Last::yes : node::Last::no);
    if (is_last) transport_.stop(key, kGivenUp);
}

void ByteStreams::on_answered(delivery::HandleId handle, delivery::Disposition verdict, DeliveryEffects& out) {
    if (handles_.erase(handle) == 0) return;
    const ByteStreamRef ref = ref_of(handle);
    // Normally a rejected stream is not open. It can be if another message with its sequence number was acknowledged.
    if (verdict != delivery::Disposition::done) return reset(ref, 0, out);
    if (is_open(ref)) return;
    if (const auto it = find(ref); it != carriers_.end()) {
        end(it, StreamEnding::lost, 0, out);
        abandon(it->first, kGivenUp);
    }
    ++counters_.lost;
    out.emplace_back(ByteStreamEvent(StreamOver{ref, StreamEnding::lost, 0}));
}

base::Result<std::size_t> ByteStreams::write(const ByteStreamRef& stream, base::ByteView data, node::Last last) {
    const auto it = find(stream);
    if (it == carriers_.end() || it->second.state != State::open) return no_stream("it is not open");
    if (it->second.stopped) return no_stream("the peer has stopped reading");
    auto taken = transport_.write(it->first, data, last);
    if (!taken) return no_stream("it was finished");
    counters_.bytes_sent += *taken;
    return taken;
}

quic::SendState ByteStreams::send_state(const ByteStreamRef& stream) {
    const auto it = find(stream);
    return it == carriers_.end() ? quic::SendState{} : transport_.send_state(it->first);
}

void ByteStreams::consume(const ByteStreamRef& stream, std::size_t bytes) {
    const auto it = find(stream);
    if (it == carriers_.end()) return;
    Carrier& carrier = it->second;
    const std::size_t credit = std::min(bytes, carrier.unconsumed);
    carrier.unconsumed -= credit;
    transport_.consume(it->first, credit);
}

void ByteStreams::reset(const ByteStreamRef& stream, std::uint32_t code, DeliveryEffects& out) {
    const auto it = find(stream);
    if (it == carriers_.end() || it->second.state != State::open) return;
    end(it, StreamEnding::reset_here, code, out);
    abandon(it->first, kApplication + code);
}

void ByteStreams::leave(DeliveryEffects& out) {
    for (auto it = carriers_.begin(); it != carriers_.end(); ++it) {
        if (it->second.state != State::open) continue;
        end(it, StreamEnding::leaving, 0, out);
        abandon(it->first, kLeaving);
    }
}

void ByteStreams::end(Carriers::iterator it, StreamEnding ending, std::uint32_t code, DeliveryEffects& out) {
    Carrier& carrier = it->second;
    const State before = std::exchange(carrier.state, State::over);
    set_due(it->first, carrier, {});
    carrier.reader = {};
    // After a refusal, the same ref may already belong to a stream to another peer.
    if (const auto named = carrier.ref ? by_ref_.find(*carrier.ref) : by_ref_.end();
        named != by_ref_.end() && named->second == it->first)
        by_ref_.erase(named);
    transport_.consume(it->first, std::exchange(carrier.unconsumed, 0));
    if (before == State::reading || before == State::over) return;
    --live_;
    if (carrier.side == StreamSide::theirs) asked_.erase({carrier.peer, carrier.sequence});
    if (before != State::open) return;
    auto& counter = ending == StreamEnding::finished ? counters_.finished
                    : ending == StreamEnding::lost   ? counters_.lost
                                                     : counters_.reset;
    ++counter;
    out.emplace_back(ByteStreamEvent(StreamOver{*carrier.ref, ending, code}));
}

void ByteStreams::on_stream_data(const quic::StreamData& event, base::TimePoint now, DeliveryEffects& out) {
    const auto it = carriers_.find({event.connection, event.stream});
    if (it == carriers_.end()) return;
    Carrier& carrier = it->second;
    carrier.fin_in = carrier.fin_in || event.fin;
    counters_.bytes_received += event.data.size();
    switch (carrier.state) {
        case State::over: return transport_.consume({event.connection, event.stream}, event.data.size());
        case State::open: return pass_on(carrier, event.data, out);
        case State::reading:
        case State::asked: break;
    }
    carrier.reader.feed(event.data);
    carrier.unconsumed += event.data.size();
    if (carrier.side == StreamSide::ours) return read_answer(it, out);
    if (carrier.state == State::asked && (event.fin || !event.data.empty()))
        return violate(it, "a stream sent data before it was accepted", out);
    read_query(it, now, out);
}

void ByteStreams::pass_on(Carrier& carrier, base::Bytes data, DeliveryEffects& out) {
    carrier.unconsumed += data.size();
    out.emplace_back(ByteStreamEvent(StreamBytes{*carrier.ref, std::move(data), carrier.fin_in}));
}

void ByteStreams::read_query(Carriers::iterator it, base::TimePoint now, DeliveryEffects& out) {
    Carrier& carrier = it->second;
    auto frame = next_frame(carrier);
    if (!frame) return violate(it, frame.error().message, out);
    auto* open = *frame ? std::get_if<wire::OpenStream>(&**frame) : nullptr;
    const bool went_on = carrier.fin_in || (open != nullptr && !carrier.reader.at_boundary());
    if (went_on) return violate(it, "a stream sent data before it was accepted", out);
    if (open == nullptr) return;
    transport_.consume(it->first, std::exchange(carrier.unconsumed, 0));
    if (asked_.contains({carrier.peer, open->sequence})) return violate(it, "a stream was asked for twice", out);
    if (is_full(carrier.peer)) {
        answer(it->first, busy(open->sequence));
        return end(it, StreamEnding::reset_here, 0, out);
    }
    carrier.state = State::asked;
    carrier.sequence = open->sequence;
    carrier.reader = {};
    carrier.is_of_application = !wire::is_reserved_name(open->name);
    if (carrier.is_of_application) transport_.isolate(it->first);
    asked_[{carrier.peer, open->sequence}] = it->first;
    count(carrier);
    set_due(it->first, carrier, now + kStreamAnswerMax);
    out.emplace_back(DeliveryCame{carrier.peer, std::move(*open)});
}

void ByteStreams::count(Carrier& carrier) {
    carrier.is_counted = true;
    ++live_;
    ++counted_;
    if (carrier.side == StreamSide::theirs) ++of_peer_[carrier.peer];
}

void ByteStreams::uncount(const Carrier& carrier) {
    if (!carrier.is_counted) return;
    --counted_;
    if (carrier.side == StreamSide::theirs && --of_peer_.at(carrier.peer) == 0) of_peer_.erase(carrier.peer);
}

bool ByteStreams::is_full(const base::EndpointId& peer) {
    const auto found = of_peer_.find(peer);
    const bool peer_full = found != of_peer_.end() && found->second >= kByteStreamsOfPeer;
    const bool all_full = counted_ >= kByteStreamsMax;
    if (peer_full) ++counters_.busy_peer;
    if (!peer_full && all_full) ++counters_.busy_all;
    return peer_full || all_full;
}

// Data after the acknowledgement stays in the reader until the outbox reports the stream as open.
void ByteStreams::read_answer(Carriers::iterator it, DeliveryEffects& out) {
    Carrier& carrier = it->second;
    if (carrier.ref == std::nullopt) return;
    auto frame = next_frame(carrier);
    if (!frame) return violate(it, frame.error().message, out);
    if (!*frame) return carrier.fin_in ? violate(it, "a stream ended without an outcome", out) : void();
    const auto* outcome = std::get_if<wire::Outcome>(&**frame);
    if (outcome == nullptr || outcome->sequence != carrier.sequence)
        return violate(it, "a stream got an answer of the wrong kind", out);
    const base::EndpointId peer = carrier.peer;
    carrier.answered = true;
    if (outcome->code != wire::OutcomeCode::acknowledged) {
        end(it, StreamEnding::reset_here, 0, out);
        abandon(it->first, kGivenUp);
    }
    out.emplace_back(DeliveryCame{peer, std::move(**frame)});
}

void ByteStreams::on_writable(quic::ConnectionRef connection, quic::StreamRef stream, DeliveryEffects& out) {
    const auto it = carriers_.find({connection, stream});
    if (it != carriers_.end() && it->second.state == State::open)
        out.emplace_back(ByteStreamEvent(StreamRoom{*it->second.ref}));
}

void ByteStreams::on_reset(const quic::StreamReset& event, DeliveryEffects& out) {
    const auto it = carriers_.find({event.connection, event.stream});
    if (it == carriers_.end() || it->second.state == State::over) return;
    it->second.unconsumed = 0;  // QUIC has given the credit back.
    if (it->second.side == StreamSide::ours && !std::exchange(it->second.answered, true)) {
        // If the peer accepts a stream and resets it at once, the reset discards the outcome.
        const wire::Outcome failed{
            it->second.sequence, wire::OutcomeCode::handler_failed, base::to_bytes("reset by the peer"), {}, {}};
        out.emplace_back(DeliveryCame{it->second.peer, failed});
    }
    end(it, ending_of(event.code), code_of(event.code), out);
    transport_.reset({event.connection, event.stream}, kGivenUp);
}

// A grapevine peer sends a reset along with STOP_SENDING, so the end is reported from there.
void ByteStreams::on_stopped(const quic::StreamStopped& event, DeliveryEffects&) {
    const auto it = carriers_.find({event.connection, event.stream});
    if (it == carriers_.end()) return;
    it->second.stopped = event.code;
    transport_.reset({event.connection, event.stream}, event.code);
}

void ByteStreams::on_closed(quic::ConnectionRef connection, quic::StreamRef stream, DeliveryEffects& out) {
    const auto it = carriers_.find({connection, stream});
    if (it == carriers_.end()) return;
    const auto& stopped = it->second.stopped;
    end(it, stopped ? ending_of(*stopped) : StreamEnding::finished, stopped ? code_of(*stopped) : 0, out);
    const Carrier& carrier = it->second;
    if (carrier.side == StreamSide::ours && !carrier.answered)
        out.push_back(outcome_of_ended(carrier.peer, carrier.sequence));
    uncount(carrier);
    carriers_.erase(it);
}

void ByteStreams::on_session_end(quic::ConnectionRef connection, DeliveryEffects& out) {
    lines_.erase(connection);
    forget_session(connection, [&](auto it) {
        end(it, StreamEnding::lost, 0, out);
        uncount(it->second);
    });
}

void ByteStreams::on_session_parked(quic::ConnectionRef connection, DeliveryEffects& out) {
    lines_.erase(connection);
    for (auto it = carriers_.lower_bound({connection, {}}); it != carriers_.end() && it->first.connection == connection;
         ++it) {
        if (it->second.is_of_application && it->second.state == State::open) continue;
        it->second.answered = true;  // The outbox learns separately that the session is down.
        end(it, StreamEnding::lost, 0, out);
    }
}

void ByteStreams::on_deadline(base::TimePoint now, DeliveryEffects& out) {
    end_late(now, [&](auto it) { end(it, StreamEnding::reset_here, 0, out); });
}

}  // namespace grapevine::services
