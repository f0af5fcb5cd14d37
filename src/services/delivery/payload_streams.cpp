#include "services/delivery/payload_streams.hpp"

#include <algorithm>
#include <string>

#include "services/delivery/byte_streams.hpp"

namespace grapevine::services {

void PayloadStreams::send(const base::EndpointId& peer, std::optional<quic::ConnectionRef> session,
                          wire::DeliverLarge frame, DeliveryEffects& out) {
    if (!session) return;
    Line& line = lines_[*session];
    line.peer = peer;
    line.waiting.push_back(std::move(frame));
    start_next(*session, out);
}

void PayloadStreams::start_next(quic::ConnectionRef connection, DeliveryEffects& out) {
    const auto found = lines_.find(connection);
    if (found == lines_.end()) return;
    Line& line = found->second;
    while (line.writing < kPayloadsAtOnce && !line.waiting.empty()) {
        const wire::DeliverLarge frame = std::move(line.waiting.front());
        line.waiting.pop_front();
        start(connection, line, frame, out);
    }
    if (line.writing == 0 && line.waiting.empty()) lines_.erase(found);
}

void PayloadStreams::start(quic::ConnectionRef connection, Line& line, const wire::DeliverLarge& frame,
                           DeliveryEffects& out) {
    if (source_(frame.message.sequence).size() != frame.size)  // The message has finished meanwhile.
        return out.push_back(outcome_of_ended(line.peer, frame.message.sequence));
    const auto stream = transport_.open(connection, transport::kStreamsReserved / 2);
    if (!stream) {
        ++counters_.no_credit;
        out.emplace_back(
            DeliveryCame{line.peer, wire::Outcome{frame.message.sequence, wire::OutcomeCode::busy, {}, {}, {}}});
        return;
    }
    const Key key{connection, stream->stream};
    Carrier& carrier = add(key, line.peer);
    carrier.ours = true;
    carrier.state = State::writing;
    carrier.message = frame.message.sequence;
    carrier.size = frame.size;
    ours_[carrier.message] = key;
    ++line.writing;
    // A fresh stream has room for a frame of this size.
    (void)transport_.write(*stream, wire::encode(frame));
    push(carriers_.find(key), out);
}

void PayloadStreams::push(Carriers::iterator it, DeliveryEffects& out) {
    Carrier& carrier = it->second;
    const base::ByteView payload = source_(carrier.message);
    if (carrier.state != State::writing || payload.size() != carrier.size) return;
    const auto taken = transport_.write(it->first, payload.subspan(carrier.written), node::Last::yes);
    if (!taken) return;
    carrier.written += *taken;
    counters_.bytes_sent += *taken;
    if (carrier.written < carrier.size) return;
    ++counters_.sent;
    carrier.state = State::waiting;
    out.emplace_back(PayloadWritten{it->first.connection});
}

void PayloadStreams::on_finished(delivery::MessageSequence message, DeliveryEffects& out) {
    const auto ours = ours_.find(message);
    if (ours == ours_.end()) return;
    const auto it = carriers_.find(ours->second);
    end(it, out);
    abandon(it->first, kGivenUp);
}

void PayloadStreams::end(Carriers::iterator it, DeliveryEffects& out) {
    Carrier& carrier = it->second;
    const State before = std::exchange(carrier.state, State::over);
    set_due(it->first, carrier, {});
    base::release(carrier.payload);
    carrier.reader = {};
    if (before == State::over) return;
    const auto same = [&](const auto& found, const auto& map) {
        return found != map.end() && found->second == it->first;
    };
    if (const auto ours = ours_.find(carrier.message); carrier.ours && same(ours, ours_)) ours_.erase(ours);
    const auto asked = asked_.find({carrier.peer, carrier.message});
    if (!carrier.ours && same(asked, asked_)) asked_.erase(asked);
    if (before == State::writing) out.emplace_back(PayloadWritten{it->first.connection});
}

void PayloadStreams::on_written(quic::ConnectionRef connection, DeliveryEffects& out) {
    const auto line = lines_.find(connection);
    if (line == lines_.end()) return;
    --line->second.writing;
    start_next(connection, out);
}

void PayloadStreams::adopt(const base::EndpointId& peer, quic::ConnectionRef connection, quic::StreamRef stream,
                           base::TimePoint now) {
    const Key key{connection, stream};
    set_due(key, add(key, peer), now + kStreamHeadMax);
}

void PayloadStreams::on_stream_data(const quic::StreamData& event, base::TimePoint now, DeliveryEffects& out) {
    const auto it = carriers_.find({event.connection, event.stream});
    if (it == carriers_.end()) return;
    transport_.consume({event.connection, event.stream}, event.data.size());
    Carrier& carrier = it->second;
    if (!carrier.ours) counters_.bytes_received += event.data.size();
    switch (carrier.state) {
        case State::over: return;
        case State::reading:
            carrier.reader.feed(event.data);
            carrier.fin_in = event.fin;
            return read_announcement(it, now, out);
        case State::asked: return decline(it);
        case State::receiving: return receive(it, event.data, event.fin, out);
        case State::writing:
        case State::waiting: break;
    }
    if (!carrier.ours) {
        if (!event.data.empty()) violate(it, "a payload is longer than it was announced", out);
        return;
    }
    carrier.reader.feed(event.data);
    carrier.fin_in = event.fin;
    read_outcome(it, out);
}

void PayloadStreams::read_announcement(Carriers::iterator it, base::TimePoint now, DeliveryEffects& out) {
    Carrier& carrier = it->second;
    auto frame = next_frame(carrier);
    if (!frame) return violate(it, frame.error().message, out);
    if (!*frame) return carrier.fin_in ? violate(it, "a payload was not announced", out) : void();
    auto& large = std::get<wire::DeliverLarge>(**frame);
    const auto asked = asked_.find({carrier.peer, large.message.sequence});
    if (asked != asked_.end()) {
        const auto older = carriers_.find(asked->second);  // From a session that the sender closed or parked.
        end(older, out);
        abandon(older->first, kGivenUp);
    }
    carrier.state = State::asked;
    carrier.message = large.message.sequence;
    carrier.size = large.size;
    asked_[{carrier.peer, carrier.message}] = it->first;
    set_due(it->first, carrier, now + kStreamAnswerMax);
    out.emplace_back(DeliveryCame{carrier.peer, std::move(**frame)});
}

void PayloadStreams::take(const delivery::TakePayload& wanted, DeliveryEffects& out) {
    const auto asked = asked_.find({wanted.peer, wanted.message});
    if (asked == asked_.end()) return;
    const auto it = carriers_.find(asked->second);
    Carrier& carrier = it->second;
    if (carrier.state != State::asked) return;
    if (carrier.size != wanted.size) return violate(it, "a payload was announced again in another size", out);
    carrier.state = State::receiving;
    carrier.payload.reserve(carrier.size);  // Within the inbox's limit; pages are committed as data arrives.
    const base::Bytes rest = carrier.reader.take_rest();
    receive(it, rest, carrier.fin_in, out);
}

// Rejects a payload that the inbox does not want. Otherwise it would have called take() before more data arrived.
void PayloadStreams::decline(Carriers::iterator it) {
    if (std::exchange(it->second.declined, true)) return;
    ++counters_.not_wanted;
    (void)it->second.reader.take_rest();
    transport_.stop(it->first, kGivenUp);
}

void PayloadStreams::receive(Carriers::iterator it, base::ByteView data, bool fin, DeliveryEffects& out) {
    Carrier& carrier = it->second;
    if (data.size() > carrier.size - carrier.payload.size())
        return violate(it, "a payload is longer than it was announced", out);
    carrier.payload.insert(carrier.payload.end(), data.begin(), data.end());
    if (carrier.payload.size() < carrier.size)
        return fin ? violate(it, "a payload is shorter than it was announced", out) : void();
    ++counters_.received;
    carrier.state = State::waiting;
    out.emplace_back(PayloadCame{carrier.peer, carrier.message, std::exchange(carrier.payload, {})});
}

bool PayloadStreams::say(const base::EndpointId& peer, const wire::Outcome& outcome, DeliveryEffects& out) {
    const auto asked = asked_.find({peer, outcome.sequence});
    if (asked == asked_.end()) return false;
    const auto it = carriers_.find(asked->second);
    const auto [connection, stream] = it->first;
    const bool whole = it->second.state == State::waiting;
    // The write fits: the send buffer is empty, and a reply is at most kDeliverPayloadMax.
    (void)transport_.write({connection, stream}, wire::encode(outcome), node::Last::yes);
    if (!whole) transport_.stop({connection, stream}, kGivenUp);
    end(it, out);
    return true;
}

void PayloadStreams::read_outcome(Carriers::iterator it, DeliveryEffects& out) {
    Carrier& carrier = it->second;
    auto frame = next_frame(carrier);
    if (!frame) return violate(it, frame.error().message, out);
    if (!*frame) return carrier.fin_in ? violate(it, "a payload's stream ended without an outcome", out) : void();
    const auto* outcome = std::get_if<wire::Outcome>(&**frame);
    if (outcome == nullptr || outcome->sequence != carrier.message || !carrier.reader.at_boundary())
        return violate(it, "a payload got an answer of the wrong kind", out);
    const base::EndpointId peer = carrier.peer;
    const bool whole = carrier.state == State::waiting;
    carrier.answered = true;
    end(it, out);
    if (!whole) abandon(it->first, kGivenUp);
    out.emplace_back(DeliveryCame{peer, std::move(**frame)});
}

void PayloadStreams::on_writable(quic::ConnectionRef connection, quic::StreamRef stream, DeliveryEffects& out) {
    const auto it = carriers_.find({connection, stream});
    if (it != carriers_.end()) push(it, out);
}

void PayloadStreams::on_reset(const quic::StreamReset& event, DeliveryEffects& out) {
    const auto it = carriers_.find({event.connection, event.stream});
    if (it == carriers_.end() || it->second.state == State::over) return;
    end(it, out);
    transport_.reset({event.connection, event.stream}, kGivenUp);
}

// The receiver has stopped reading the payload; the outcome follows.
void PayloadStreams::on_stopped(const quic::StreamStopped& event, DeliveryEffects& out) {
    const auto it = carriers_.find({event.connection, event.stream});
    if (it == carriers_.end()) return;
    transport_.reset({event.connection, event.stream}, event.code);
    if (it->second.state != State::writing) return;
    it->second.state = State::waiting;
    out.emplace_back(PayloadWritten{event.connection});
}

void PayloadStreams::on_closed(quic::ConnectionRef connection, quic::StreamRef stream, DeliveryEffects& out) {
    const auto it = carriers_.find({connection, stream});
    if (it == carriers_.end()) return;
    end(it, out);
    const Carrier& carrier = it->second;
    if (carrier.ours && !carrier.answered) out.push_back(outcome_of_ended(carrier.peer, carrier.message));
    carriers_.erase(it);
}

void PayloadStreams::on_session_end(quic::ConnectionRef connection, DeliveryEffects& out) {
    lines_.erase(connection);
    forget_session(connection, [&](auto it) { end(it, out); });
}

void PayloadStreams::on_deadline(base::TimePoint now, DeliveryEffects& out) {
    end_late(now, [&](auto it) { end(it, out); });
}

}  // namespace grapevine::services
