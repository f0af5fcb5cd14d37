#include "services/delivery/delivery_streams.hpp"

#include <string>

namespace grapevine::services {

namespace {

constexpr std::uint64_t kEnded = 0;
constexpr std::size_t kIdleCapacityMax = 16U * 1024U;  // Bytes that an empty queue keeps allocated.

}  // namespace

void DeliveryStreams::on_session_up(const base::EndpointId& peer, quic::ConnectionRef connection) {
    sessions_[peer] = connection;
    ours_.erase(peer);
}

DeliveryStreams::Carrier* DeliveryStreams::current(const std::map<base::EndpointId, Key>& keys,
                                                   const base::EndpointId& peer, Key& key) {
    const auto it = keys.find(peer);
    if (it == keys.end()) return nullptr;
    key = it->second;
    const auto carrier = streams_.find(key);
    return carrier == streams_.end() ? nullptr : &carrier->second;
}

void DeliveryStreams::send(delivery::SendDeliver&& deliver, DeliveryEffects& out) {
    send(deliver.peer, std::move(deliver.frame), out);
}

void DeliveryStreams::on_sent_apart(const base::EndpointId& peer, DeliveryEffects& out) {
    if (!ours_.contains(peer)) send(peer, wire::Window{}, out);
    writable_.insert(peer);
}

void DeliveryStreams::send(const base::EndpointId& peer, const wire::DeliveryFrame& frame, DeliveryEffects& out) {
    Key key;
    if (Carrier* carrier = current(ours_, peer, key)) {
        write(key, *carrier, frame);
    } else {
        const auto session = sessions_.find(peer);
        if (session == sessions_.end()) return;
        const auto stream = transport_.open(session->second);
        if (!stream) {
            out.push_back(DeliveryViolation{session->second, "no stream for deliveries: " + stream.error().message});
            return;
        }
        key = *stream;
        transport_.let_idle(key);  // The stream stays open; the outbox decides whether the session is needed.
        ours_[peer] = key;
        Carrier& fresh = streams_[key];
        fresh.peer = peer;
        write(key, fresh, frame);
    }
}

void DeliveryStreams::adopt(const base::EndpointId& peer, delivery::Incarnation incarnation,
                            quic::ConnectionRef connection, quic::StreamRef stream, DeliveryEffects& out) {
    const Key key{connection, stream};
    Carrier& carrier = streams_[key];
    carrier.peer = peer;
    carrier.side = Side::theirs;
    carrier.incarnation = incarnation;
    const auto newest = theirs_.find(peer);
    if (newest != theirs_.end() && newest->second.connection == connection && newest->second > key)
        return;  // A newer stream arrived first.
    theirs_[peer] = key;
    senders_[peer] = {connection, incarnation};
    out.push_back(DeliveryOpened{peer, incarnation});
}

void DeliveryStreams::note_sender(const base::EndpointId& peer, delivery::Incarnation incarnation,
                                  quic::ConnectionRef connection, DeliveryEffects& out) {
    const auto known = senders_.find(peer);
    if (known != senders_.end() && known->second == std::pair(connection, incarnation)) return;
    senders_[peer] = {connection, incarnation};
    out.push_back(DeliveryOpened{peer, incarnation});
}

// `peer` is passed by value, because a reference could point into the erased entry.
void DeliveryStreams::end_sender(base::EndpointId peer, quic::ConnectionRef connection, DeliveryEffects& out) {
    const auto known = senders_.find(peer);
    if (known == senders_.end() || known->second.first != connection) return;
    senders_.erase(known);
    out.push_back(DeliveryEnded{peer});
}

std::optional<quic::ConnectionRef> DeliveryStreams::session_to(const base::EndpointId& peer) const {
    const auto session = sessions_.find(peer);
    return session == sessions_.end() ? std::nullopt : std::optional(session->second);
}

std::optional<quic::ConnectionRef> DeliveryStreams::session_from(const base::EndpointId& peer) const {
    const auto sender = senders_.find(peer);
    return sender == senders_.end() ? std::nullopt : std::optional(sender->second.first);
}

void DeliveryStreams::say(const base::EndpointId& peer, wire::Outcome outcome, DeliveryEffects& out) {
    answer(peer, std::move(outcome), out);
}
void DeliveryStreams::say(const base::EndpointId& peer, const wire::Window& window, DeliveryEffects& out) {
    answer(peer, window, out);
}

void DeliveryStreams::answer(const base::EndpointId& peer, const wire::DeliveryFrame& frame, DeliveryEffects& out) {
    Key key;
    Carrier* carrier = current(theirs_, peer, key);
    if (carrier == nullptr) {
        ++counters_.dropped_no_stream;
        return;
    }
    write(key, *carrier, frame);
    if (carrier->pending.size() > kAnswerBytesMax) violate(key, "the peer does not read its outcomes", out);
}

void DeliveryStreams::write(const Key& key, Carrier& carrier, const wire::DeliveryFrame& frame) {
    base::Bytes bytes = wire::encode(frame);
    ++counters_.frames_sent;
    counters_.bytes_sent += bytes.size();
    if (carrier.pending.empty())
        carrier.pending = std::move(bytes);
    else
        carrier.pending.insert(carrier.pending.end(), bytes.begin(), bytes.end());
    push(key, carrier);
}

void DeliveryStreams::push(const Key& key, Carrier& carrier) {
    const auto taken = transport_.write(key, carrier.pending);
    if (!taken) return;
    carrier.pending.erase(carrier.pending.begin(), carrier.pending.begin() + static_cast<std::ptrdiff_t>(*taken));
    if (carrier.pending.empty() && carrier.pending.capacity() > kIdleCapacityMax) base::release(carrier.pending);
    if (carrier.side == Side::ours && carrier.pending.empty()) writable_.insert(carrier.peer);
}

void DeliveryStreams::on_stream_data(const quic::StreamData& event, DeliveryEffects& out) {
    const Key key{event.connection, event.stream};
    transport_.consume({event.connection, event.stream}, event.data.size());
    const auto it = streams_.find(key);
    if (it == streams_.end()) return;
    counters_.bytes_received += event.data.size();
    Carrier& carrier = it->second;
    const auto& newest = carrier.side == Side::ours ? ours_ : theirs_;
    const auto current = newest.find(carrier.peer);
    if (current == newest.end() || current->second != key) return;  // Ignore data on a replaced stream.
    carrier.reader.feed(event.data);
    take_frames(key, carrier, out);
}

void DeliveryStreams::take_frames(const Key& key, Carrier& carrier, DeliveryEffects& out) {
    while (true) {
        auto frame = carrier.reader.next();
        counters_.unknown_frames += carrier.reader.take_unknown();
        if (!frame) return violate(key, frame.error().message, out);
        if (!*frame) return;
        ++counters_.frames_received;
        if (carrier.side == Side::theirs && **frame == wire::DeliveryFrame(wire::Window{})) continue;
        if (!has_place(carrier.side, **frame)) return violate(key, "an unexpected delivery frame", out);
        if (carrier.side == Side::theirs) note_sender(carrier.peer, carrier.incarnation, key.connection, out);
        out.push_back(DeliveryCame{carrier.peer, std::move(**frame)});
    }
}

bool DeliveryStreams::has_place(Side side, const wire::DeliveryFrame& frame) {
    if (side == Side::theirs) return std::holds_alternative<wire::Deliver>(frame);
    return std::holds_alternative<wire::Outcome>(frame) || std::holds_alternative<wire::Window>(frame);
}

void DeliveryStreams::violate(const Key& key, std::string_view rule, DeliveryEffects& out) {
    ++counters_.violations;
    out.push_back(DeliveryViolation{key.connection, std::string(rule)});
}

void DeliveryStreams::on_writable(quic::ConnectionRef connection, quic::StreamRef stream) {
    const auto it = streams_.find({connection, stream});
    if (it != streams_.end()) push(it->first, it->second);
}

void DeliveryStreams::on_stream_ended(quic::ConnectionRef connection, quic::StreamRef stream, DeliveryEffects& out) {
    drop({connection, stream}, out);
}

// If our stream ends, its session is closed too, because the outbox detects lost messages only per session.
void DeliveryStreams::drop(const Key& key, DeliveryEffects& out) {
    const auto it = streams_.find(key);
    if (it == streams_.end()) return;
    const base::EndpointId peer = it->second.peer;
    const Side side = it->second.side;
    streams_.erase(it);
    transport_.reset(key, kEnded);
    auto& keys = side == Side::ours ? ours_ : theirs_;
    const auto newest = keys.find(peer);
    if (newest == keys.end() || newest->second != key) return;
    keys.erase(newest);
    if (side == Side::theirs)
        end_sender(peer, key.connection, out);
    else
        violate(key, "the delivery stream ended", out);
}

void DeliveryStreams::on_session_end(quic::ConnectionRef connection, DeliveryEffects& out) {
    for (auto it = streams_.begin(); it != streams_.end();) {
        if (it->first.connection != connection) {
            ++it;
            continue;
        }
        auto& keys = it->second.side == Side::ours ? ours_ : theirs_;
        const auto newest = keys.find(it->second.peer);
        if (newest != keys.end() && newest->second == it->first) keys.erase(newest);
        it = streams_.erase(it);
    }
    std::erase_if(sessions_, [&](const auto& item) { return item.second == connection; });
    for (auto it = senders_.begin(); it != senders_.end();) {
        const auto sender = it++;
        if (sender->second.first == connection) end_sender(sender->first, connection, out);
    }
}

void DeliveryStreams::count_held(transport::HeldBytes& out) const {
    for (const auto& [key, carrier] : streams_)
        out[key.connection] +=
            carrier.reader.allocated_bytes() +
            (carrier.side == Side::theirs ? std::max(carrier.pending.size(), carrier.pending.capacity() / 2) : 0);
}

}  // namespace grapevine::services
