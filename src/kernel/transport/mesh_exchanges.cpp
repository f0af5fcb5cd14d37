// Handles the frames of incoming and outgoing exchanges on mesh sessions.

#include <algorithm>
#include <utility>

#include "base/overloaded.hpp"
#include "kernel/transport/mesh_sessions.hpp"

namespace grapevine::transport {

namespace {

// Limit on the bytes buffered for a session before its hello. Small enough that all unproven connections together
// cannot cause a session's eviction (held_bytes.hpp).
constexpr std::size_t kUngreetedBytesMax = base::strangers::kHeldBytesMax / base::strangers::kConnectionsMax / 4;

// Returns the frame's traffic class, or nothing if the frame should not change the class of its session.
std::optional<quic::TrafficClass> class_of(const wire::MeshFrame& frame) {
    using enum quic::TrafficClass;
    using Class = std::optional<quic::TrafficClass>;
    return std::visit(
        base::Overloaded{
            [](const wire::Ping& ping) -> Class { return ping.nonce == wire::kGreetingNonce ? membership : data; },
            [](const wire::Echo&) -> Class { return data; },
            [](const wire::ServiceFrame& it) { return it.kind >= wire::ServiceFrame::kFirstDataKind ? data : Class(); },
            [](const wire::SyncTurn&) -> Class { return membership; },
            [](const wire::PunchMe&) -> Class { return paths; },
            [](const wire::Introduce&) -> Class { return paths; },
            [](const wire::Locate&) -> Class { return paths; },
            [](const auto&) -> Class { return std::nullopt; },
        },
        frame);
}

// Advances the send time in the frame's trace context by the time that it waited for a connection.
void postpone(wire::MeshFrame& frame, base::Duration by) {
    std::visit(
        [&](auto& f) {
            if constexpr (requires { f.context.sent_unix_ns; })
                if (f.context.sent_unix_ns != 0) f.context.sent_unix_ns += static_cast<std::uint64_t>(by.count());
        },
        frame);
}

}  // namespace

MeshSessions::Exchange& MeshSessions::add_exchange(Session& session, quic::StreamRef stream) {
    active_.emplace(session.connection, &session);
    Exchange& exchange = session.exchanges[stream];
    if (!exchange.ledger_entry) exchange.ledger_entry = telemetry::LedgerEntry(ledger_, telemetry::Kind::mesh_exchange);
    return exchange;
}

MeshSessions::Exchange* MeshSessions::find(quic::ConnectionRef connection, quic::StreamRef stream) {
    const auto session = sessions_.find(connection);
    if (session == sessions_.end()) return nullptr;
    const auto exchange = session->second.exchanges.find(stream);
    return exchange == session->second.exchanges.end() ? nullptr : &exchange->second;
}

node::Peer MeshSessions::peer_of(quic::ConnectionRef connection, const Session& session) const {
    node::Peer peer;
    peer.id = session.peer;
    peer.standing = session.standing;
    peer.is_leaf = session.is_leaf;
    if (const auto stats = endpoint_.stats(connection)) {
        peer.remote = stats->remote;
        peer.rtt = stats->smoothed_rtt;
    }
    return peer;
}

void MeshSessions::begin(node::BeginExchange begin, base::TimePoint now, SessionEffects& out) {
    request({std::move(begin), now}, now, out);
}

void MeshSessions::request(Request request, base::TimePoint now, SessionEffects& out) {
    const base::EndpointId peer = request.begin.peer;
    if (const node::SessionChoice session = request.begin.session;
        session == node::SessionChoice::existing || session == node::SessionChoice::any) {
        const std::vector<quic::ConnectionRef> all = sessions_with(peer);
        for (auto newest = all.rbegin(); newest != all.rend(); ++newest)
            if (Session& one = sessions_.at(*newest); one.greeted && !one.parked)
                return open(*newest, one, std::move(request), now, out);
        if (session == node::SessionChoice::existing) return fail(request, "there is no session", out);
    }
    std::string error;
    const auto use = class_of(request.begin.frame).value_or(quic::TrafficClass::membership);
    Session* session = session_to(peer, now, use, error, out);
    if (session == nullptr) return fail(request, error, out);
    if (session->greeted) return open(by_peer_.at(peer), *session, std::move(request), now, out);
    if (session->waiting.size() >= kMeshRequestsMax) {
        ++counters_.requests_dropped;
        return fail(request, "peer busy: too many requests wait for its connection", out);
    }
    session->waiting.push_back(std::move(request));
}

void MeshSessions::fail(const Request& request, std::string_view error, SessionEffects& out) {
    out.push_back(ExchangeOver{request.begin.peer, request.begin.exchange, std::string(error)});
}

void MeshSessions::open(quic::ConnectionRef connection, Session& session, Request request, base::TimePoint now,
                        SessionEffects& out) {
    node::BeginExchange& begin = request.begin;
    if (begin.members_only && session.standing != node::PeerRole::member)
        return fail(request, "the peer belongs to another mesh", out);
    const auto stream = endpoint_.open_stream(connection, quic::Direction::bidirectional);
    if (!stream) return fail(request, stream.error().message, out);
    Exchange& exchange = add_exchange(session, *stream);
    exchange.id = begin.exchange;
    exchanges_[begin.exchange] = {connection, *stream};
    exchange.begun = request.asked;
    exchange.deadline = begin.by.value_or(now + kMeshStreamMax);
    postpone(begin.frame, now - request.asked);
    write(connection, *stream, exchange, begin.frame, begin.last);
    if (begin.session == node::SessionChoice::dial_again && !request.is_second) exchange.again = std::move(request);
}

void MeshSessions::open_waiting(quic::ConnectionRef connection, Session& session, base::TimePoint now,
                                SessionEffects& out) {
    for (auto& request : std::exchange(session.waiting, {}))
        open(connection, session, std::move(request), now, out);
}

void MeshSessions::send(const node::SendFrame& frame, base::TimePoint now, SessionEffects& out) {
    const auto place = exchanges_.find(frame.exchange);
    if (place == exchanges_.end()) return;
    const auto [connection, stream] = place->second;
    Exchange& exchange = *find(connection, stream);
    if (exchange.fin) return;
    if (frame.last == node::Last::no)
        exchange.deadline = std::min(now + kMeshStreamMax, exchange.begun + kMeshTurnsMax);
    write(connection, stream, exchange, frame.frame, frame.last);
    end_if_finished(connection, stream, now, out);
}

// An exchange that is still waiting for its session is dropped without an ExchangeOver.
void MeshSessions::end(const node::EndExchange& end, base::TimePoint now, SessionEffects& out) {
    const auto place = exchanges_.find(end.exchange);
    if (place == exchanges_.end()) {
        for (auto& [connection, session] : sessions_)
            std::erase_if(session.waiting, [&](const auto& request) { return request.begin.exchange == end.exchange; });
        return;
    }
    const auto [connection, stream] = place->second;
    switch (end.cause) {
        case node::EndCause::finished: {
            Exchange& exchange = *find(connection, stream);
            exchange.fin = true;
            push(connection, stream, exchange);
            return end_if_finished(connection, stream, now, out);
        }
        case node::EndCause::given_up: return reset_exchange(connection, stream, kCloseIdle, "given up", now, out);
        case node::EndCause::refused: return reset_exchange(connection, stream, kCloseRefused, "refused", now, out);
        case node::EndCause::violated: return violate(connection, end.rule, now, out);
    }
}

void MeshSessions::write(quic::ConnectionRef connection, quic::StreamRef stream, Exchange& exchange,
                         const wire::MeshFrame& frame, Last last) {
    const base::Bytes bytes = wire::encode(frame);
    if (const auto use = class_of(frame)) endpoint_.note_use(connection, *use);
    ++counters_.frames_sent;
    counters_.bytes_sent += bytes.size();
    exchange.pending.insert(exchange.pending.end(), bytes.begin(), bytes.end());
    exchange.fin = last == Last::yes;
    push(connection, stream, exchange);
}

void MeshSessions::push(quic::ConnectionRef connection, quic::StreamRef stream, Exchange& exchange) {
    const auto taken = endpoint_.write(connection, stream, exchange.pending, exchange.fin);
    if (!taken) return;
    exchange.pending.erase(exchange.pending.begin(), exchange.pending.begin() + static_cast<std::ptrdiff_t>(*taken));
    if (exchange.pending.empty()) base::release(exchange.pending);
}

void MeshSessions::end_if_finished(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now,
                                   SessionEffects& out) {
    const Exchange* exchange = find(connection, stream);
    if (exchange != nullptr && exchange->fin && exchange->peer_fin && exchange->pending.empty())
        end_exchange(connection, stream, {}, now, out);
}

void MeshSessions::end_exchange(quic::ConnectionRef connection, quic::StreamRef stream, std::string_view error,
                                base::TimePoint now, SessionEffects& out) {
    Session& session = sessions_.at(connection);
    const auto exchange = session.exchanges.extract(stream);
    session.idle_since = now;
    const std::optional<ExchangeId> id = exchange.mapped().id;
    if (!id) return;
    exchanges_.erase(*id);
    out.push_back(ExchangeOver{session.peer, *id, std::string(error)});
}

void MeshSessions::reset_exchange(quic::ConnectionRef connection, quic::StreamRef stream, std::uint64_t code,
                                  std::string_view error, base::TimePoint now, SessionEffects& out) {
    endpoint_.reset_stream(connection, stream, code);
    endpoint_.stop_sending(connection, stream, code);
    end_exchange(connection, stream, error, now, out);
}

void MeshSessions::on_stream_opened(const quic::StreamOpened& event, base::TimePoint now) {
    const auto it = sessions_.find(event.connection);
    if (it == sessions_.end()) return;
    if (!event.stream.is_bidirectional())
        return endpoint_.stop_sending(event.connection, event.stream, kCloseViolation);
    Exchange& exchange = add_exchange(it->second, event.stream);
    exchange.begun = now;
    exchange.deadline = now + kMeshStreamMax;
}

void MeshSessions::on_stream_data(const quic::StreamData& event, base::TimePoint now, SessionEffects& out) {
    endpoint_.consume(event.connection, event.stream, event.data.size());
    Exchange* exchange = find(event.connection, event.stream);
    if (exchange == nullptr) return;
    counters_.bytes_received += event.data.size();
    exchange->reader.feed(event.data);
    take_frames(event.connection, event.stream, now, out);
    if (event.fin) on_fin(event.connection, event.stream, now, out);
    const auto session = sessions_.find(event.connection);
    const bool is_ungreeted = session != sessions_.end() && !session->second.greeted;
    if (is_ungreeted && session->second.buffered_bytes() > kUngreetedBytesMax)
        violate(event.connection, "too much data before the hello", now, out);
}

// If the peer started the exchange, it may still await our reply. If we started it, we finish our side too.
void MeshSessions::on_fin(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now,
                          SessionEffects& out) {
    Exchange* exchange = find(connection, stream);
    if (exchange == nullptr) return;
    exchange->peer_fin = true;
    if (!exchange->fin && (!exchange->id || exchange->id->is_ours())) {
        exchange->fin = true;
        push(connection, stream, *exchange);
    }
    end_if_finished(connection, stream, now, out);
}

void MeshSessions::take_frames(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now,
                               SessionEffects& out) {
    while (Exchange* exchange = find(connection, stream)) {
        auto frame = exchange->reader.next();
        if (!frame) return violate(connection, frame.error().message, now, out);
        if (!pass_over_unknown(connection, stream, now, out) || !*frame) return;
        ++counters_.frames_received;
        on_frame(connection, stream, **frame, now, out);
    }
}

bool MeshSessions::pass_over_unknown(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now,
                                     SessionEffects& out) {
    const Session& session = sessions_.at(connection);
    Exchange& exchange = sessions_.at(connection).exchanges.at(stream);
    const std::size_t unknown = exchange.reader.take_unknown();
    if (unknown == 0) return true;
    counters_.unknown_frames += unknown;
    if (!session.greeted) {
        violate(connection, "a frame came before the hello", now, out);
        return false;
    }
    if (exchange.id || exchange.is_greeting) return true;
    reset_exchange(connection, stream, kCloseRefused, "unknown", now, out);
    return false;
}

void MeshSessions::on_frame(quic::ConnectionRef connection, quic::StreamRef stream, wire::MeshFrame& frame,
                            base::TimePoint now, SessionEffects& out) {
    Session& session = sessions_.at(connection);
    if (const auto use = class_of(frame); use && session.greeted) endpoint_.note_use(connection, *use);
    if (auto* hello = std::get_if<wire::Hello>(&frame)) {
        auto span = spans_.hello_came(connection, session.peer, *hello, session.hello_sent_unix_ns, now);
        on_hello(connection, stream, *hello, span, now, out);
        return spans_.end(std::move(span));
    }
    if (const auto* refused = std::get_if<wire::Refused>(&frame)) {
        ++counters_.refused_by_peer;
        session.refused = true;
        if (refused->code == wire::RefusalCode::not_admitted) out.push_back(RefusedByPeer{session.peer, *refused});
        const std::string reason = "refused by the peer: " + refused->text;
        endpoint_.close(connection, kCloseRefused, "refused", now);
        return end_session(connection, reason, now, out);
    }
    if (!session.greeted) return violate(connection, "a frame came before the hello", now, out);
    Exchange& exchange = session.exchanges.at(stream);
    if (exchange.is_greeting) return violate(connection, "a frame came on the stream of the hello", now, out);
    if (!exchange.id) {
        exchange.id = ExchangeId{next_theirs_};
        next_theirs_ += 2;
        exchanges_[*exchange.id] = {connection, stream};
    }
    exchange.again.reset();
    out.push_back(FrameCame{peer_of(connection, session), *exchange.id, std::move(frame)});
}

void MeshSessions::on_stream_ended(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now,
                                   SessionEffects& out) {
    const Exchange* exchange = find(connection, stream);
    if (exchange == nullptr) return;
    const bool well = exchange->fin && exchange->peer_fin;
    end_exchange(connection, stream, well ? "" : "the peer reset the stream", now, out);
}

void MeshSessions::on_writable(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now,
                               SessionEffects& out) {
    Exchange* exchange = find(connection, stream);
    if (exchange == nullptr) return;
    push(connection, stream, *exchange);
    end_if_finished(connection, stream, now, out);
}

}  // namespace grapevine::transport
