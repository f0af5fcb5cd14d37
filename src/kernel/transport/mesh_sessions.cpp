#include "kernel/transport/mesh_sessions.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "kernel/wire/mesh.hpp"

namespace grapevine::transport {

MeshSessions::MeshSessions(quic::Endpoint& endpoint, telemetry::Ledger& ledger, MeshSpans& spans, wire::Hello own,
                           Candidates candidates, PeerPolicy policy)
    : endpoint_(endpoint),
      ledger_(ledger),
      spans_(spans),
      own_(std::move(own)),
      candidates_(std::move(candidates)),
      policy_(std::move(policy)) {}

MeshSessions::Session& MeshSessions::add_session(quic::ConnectionRef connection, const base::EndpointId& peer) {
    Session& session = sessions_[connection];
    if (!session.ledger_entry) session.ledger_entry = telemetry::LedgerEntry(ledger_, telemetry::Kind::mesh_session);
    session.connection = connection;
    session.peer = peer;
    of_peers_.emplace(peer, connection);
    active_.emplace(connection, &session);
    return session;
}

std::vector<quic::ConnectionRef> MeshSessions::sessions_with(const base::EndpointId& peer) const {
    std::vector<quic::ConnectionRef> all;
    for (auto it = of_peers_.lower_bound({peer, {}}); it != of_peers_.end() && it->first == peer; ++it)
        all.push_back(it->second);
    return all;
}

void MeshSessions::close_idlest(base::TimePoint now, SessionEffects& out) {
    std::optional<std::pair<base::TimePoint, quic::ConnectionRef>> idlest;
    for (const auto& [connection, session] : active_) {
        if (!session->is_idle() || (idlest && idlest->first <= session->idle_since)) continue;
        if (const auto own = by_peer_.find(session->peer); own != by_peer_.end() && own->second == connection)
            idlest.emplace(session->idle_since, connection);
    }
    if (!idlest) return;
    endpoint_.close(idlest->second, kCloseIdle, "idle", now);
    end_session(idlest->second, "idle", now, out);
}

MeshSessions::Session* MeshSessions::session_to(const base::EndpointId& peer, base::TimePoint now,
                                                quic::TrafficClass use, std::string& error, SessionEffects& out) {
    const auto it = by_peer_.find(peer);
    if (it != by_peer_.end()) return &sessions_.at(it->second);
    const auto candidates = candidates_(peer);
    // Sessions in use may be many more. A console keeps a stream to each of 1,024 nodes, and its node must still dial.
    constexpr std::size_t kInUseMax = 1024 + kMeshConnectionsMax;
    if (!candidates.empty() && by_peer_.size() >= kMeshConnectionsMax + checks_.size()) close_idlest(now, out);
    if (candidates.empty() || by_peer_.size() >= kInUseMax + checks_.size()) {
        error = candidates.empty() ? "unreachable: no address is known" : "busy: too many mesh connections";
        return nullptr;
    }
    const auto connection = endpoint_.connect(peer, candidates, wire::kMeshAlpn, now);
    if (!connection) {
        error = connection.error().message;
        return nullptr;
    }
    ++counters_.dials;
    out.push_back(SessionDialled{*connection, peer, use});
    endpoint_.note_use(*connection, use);
    by_peer_[peer] = *connection;
    Session& session = add_session(*connection, peer);
    session.idle_since = now;
    return &session;
}

void MeshSessions::want_session(const base::EndpointId& peer, base::TimePoint now, SessionEffects& out) {
    std::string error;
    Session* session = session_to(peer, now, quic::TrafficClass::data, error, out);
    if (session == nullptr) {
        out.push_back(SessionDown{peer, SessionEnd::unreachable, std::move(error)});
        return;
    }
    session->wanted = true;
    if (session->greeted) tell_up(by_peer_.at(peer), *session, now, out);
}

// Emits SessionUp only once per session, even if it is released and wanted again.
void MeshSessions::tell_up(quic::ConnectionRef connection, Session& session, base::TimePoint now, SessionEffects& out) {
    if (!session.probe_at && !session.attachment) session.probe_at = now + kMeshSilence;
    if (!std::exchange(session.told_up, true)) out.push_back(SessionUp{session.peer, connection, session.incarnation});
}

void MeshSessions::release_session(const base::EndpointId& peer, base::TimePoint now) {
    const auto it = by_peer_.find(peer);
    if (it == by_peer_.end()) return;
    Session& session = sessions_.at(it->second);
    session.wanted = false;
    session.probe_at.reset();
    session.probed_at.reset();
    session.idle_since = now;
}

std::optional<Sender> MeshSessions::hand_over(const quic::StreamData& event) {
    const auto it = sessions_.find(event.connection);
    if (it == sessions_.end() || !it->second.greeted || event.data.empty()) return std::nullopt;
    Session& session = it->second;
    if (session.standing == PeerRole::host) return std::nullopt;
    const auto exchange = session.exchanges.find(event.stream);
    if (exchange == session.exchanges.end() || exchange->second.id || exchange->second.is_greeting) return std::nullopt;
    if (!exchange->second.reader.at_boundary()) return std::nullopt;
    session.exchanges.erase(exchange);
    ++session.users;
    return Sender{session.peer, session.incarnation, session.standing, session.mesh, session.type, session.is_leaf};
}

void MeshSessions::retain(quic::ConnectionRef connection) {
    const auto it = sessions_.find(connection);
    if (it != sessions_.end()) ++it->second.users;
}

void MeshSessions::release(quic::ConnectionRef connection, base::TimePoint now) {
    const auto it = sessions_.find(connection);
    if (it == sessions_.end() || it->second.users == 0) return;
    --it->second.users;
    it->second.idle_since = now;
}

void MeshSessions::on_connected(const quic::Connected& event, base::TimePoint now, SessionEffects& out) {
    Session& session = add_session(event.connection, event.peer);
    session.origin = event.origin;
    session.source = event.source;
    session.connected = true;
    session.idle_since = now;
    if (event.origin == quic::Origin::incoming) return;
    const auto stream = endpoint_.open_stream(event.connection, quic::Direction::bidirectional);
    if (!stream) return violate(event.connection, "no stream for the hello", now, out);
    Exchange& exchange = add_exchange(session, *stream);
    exchange.is_greeting = true;
    exchange.deadline = now + kHelloMax;
    wire::Hello own = own_;
    policy_.introduce(event.peer, own);
    const wire::Hello hello = spans_.hello(own, event.connection);
    session.hello_sent_unix_ns = hello.context.sent_unix_ns;
    write(event.connection, *stream, exchange, hello, Last::yes);
}

void MeshSessions::on_hello(quic::ConnectionRef connection, quic::StreamRef stream, const wire::Hello& hello,
                            telemetry::OpenSpan& span, base::TimePoint now, SessionEffects& out) {
    const Session& session = sessions_.at(connection);
    if (session.greeted || session.turned_away) return violate(connection, "a second hello", now, out);
    const auto caller = session.origin == quic::Origin::outgoing ? node::Caller::us : node::Caller::them;
    const bool is_full = caller == node::Caller::them && guests_.size() >= kMeshConnectionsMax;
    const auto to_go = is_full ? session_to_evict(session.source) : std::nullopt;
    if (is_full && !to_go) {
        ++counters_.connections_refused;
        span.fail("busy");
        return turn_away(connection, stream, {wire::RefusalCode::busy, "too many sessions"}, now, out);
    }
    auto judgement = policy_.judge(session.peer, hello, caller, now);
    std::vector<quic::ConnectionRef> earlier;
    if (judgement.is_narrowed) earlier = sessions_with(session.peer);
    std::erase_if(earlier, [&](quic::ConnectionRef other) { return !sessions_.at(other).greeted; });
    answer_hello({connection, stream, hello, span}, std::move(judgement), to_go, now, out);
    for (const quic::ConnectionRef other : earlier)
        if (sessions_.contains(other)) close_unadmitted(other, true, now, out);
}

void MeshSessions::answer_hello(const Greeting& greeting, node::Judgement judgement,
                                std::optional<quic::ConnectionRef> to_go, base::TimePoint now, SessionEffects& out) {
    const auto& [connection, stream, hello, span] = greeting;
    const Session& session = sessions_.at(connection);
    if (judgement.is_busy) {
        span.fail("busy");
        return turn_away(connection, stream, {wire::RefusalCode::busy, "too many hellos"}, now, out);
    }
    if (judgement.standing == PeerRole::outsider) {
        ++counters_.refused_outsider;
        if (judgement.got_ticket) endpoint_.prove(connection, quic::Proof::protocol);
        span.fail("not admitted");
        if (!judgement.why.empty()) out.push_back(SessionDenied{session.peer, std::move(judgement.why)});
        judgement.words.resize(std::min(judgement.words.size(), wire::kRefusalTextMax));
        return turn_away(connection, stream,
                         {wire::RefusalCode::not_admitted, std::move(judgement.words), std::move(judgement.detail)},
                         now, out);
    }
    if (hello.version < own_.version) {
        ++counters_.refused_version;
        span.fail("bad version");
        return refuse(connection, stream,
                      {wire::RefusalCode::bad_version, "version " + std::to_string(own_.version) + " is spoken here"});
    }
    if (to_go) {
        ++counters_.dropped_for_room;
        endpoint_.close(*to_go, kCloseIdle, "too many sessions", now);
        end_session(*to_go, "too many sessions", now, out);
    }
    welcome(connection, stream, hello, judgement.standing, span, now, out);
}

void MeshSessions::welcome(quic::ConnectionRef connection, quic::StreamRef stream, const wire::Hello& hello,
                           PeerRole standing, telemetry::OpenSpan& span, base::TimePoint now, SessionEffects& out) {
    Session& session = sessions_.at(connection);
    session.standing = standing;
    ++(standing == PeerRole::member ? counters_.members_greeted : counters_.visitors_greeted);
    session.incarnation = hello.incarnation;
    session.mesh = hello.mesh;
    session.type = hello.type;
    session.is_leaf = hello.is_leaf;
    session.greeted = true;
    if (session.origin == quic::Origin::incoming) {
        endpoint_.prove(connection, quic::Proof::protocol);
        guests_.add(connection, session.source, now);
        Exchange& exchange = session.exchanges.at(stream);
        exchange.is_greeting = true;
        wire::Hello own = own_;
        policy_.introduce(session.peer, own);
        write(connection, stream, exchange, spans_.hello_back(own, hello, span), Last::yes);
    }
    // Report the new session before ending the old ones, because a peer with no session is forgotten.
    out.push_back(SessionBegan{peer_of(connection, session)});
    end_former_incarnations(session, now, out);
    if (session.origin == quic::Origin::incoming) return;
    const quic::ConnectionRef current = unpark_for(connection, now);
    if (sessions_.at(current).wanted) tell_up(current, sessions_.at(current), now, out);
    open_waiting(current, sessions_.at(current), now, out);
}

void MeshSessions::refuse(quic::ConnectionRef connection, quic::StreamRef stream, const wire::Refused& refusal) {
    Exchange* exchange = find(connection, stream);
    if (exchange != nullptr) write(connection, stream, *exchange, refusal, Last::yes);
}

void MeshSessions::violate(quic::ConnectionRef connection, std::string_view rule, base::TimePoint now,
                           SessionEffects& out) {
    ++counters_.bad_frames;
    endpoint_.close(connection, kCloseViolation, rule, now);
    end_session(connection, "protocol violation: " + std::string(rule), now, out);
}

void MeshSessions::end_session(quic::ConnectionRef connection, const std::string& error, base::TimePoint now,
                               SessionEffects& out) {
    const auto it = sessions_.find(connection);
    if (it == sessions_.end()) return;
    end_attachment(it->second);
    Session session = std::move(it->second);
    sessions_.erase(it);
    of_peers_.erase({session.peer, connection});
    active_.erase(connection);
    guests_.erase(connection);
    end_work(connection, session, error, now, out);
}

void MeshSessions::end_work(quic::ConnectionRef connection, Session& session, const std::string& error,
                            base::TimePoint now, SessionEffects& out) {
    const auto peer = by_peer_.find(session.peer);
    if (peer != by_peer_.end() && peer->second == connection) by_peer_.erase(peer);
    for (const auto& request : session.waiting)
        fail(request, error, out);
    std::vector<Request> again;
    for (auto& [stream, exchange] : std::exchange(session.exchanges, {})) {
        if (!exchange.id) continue;
        exchanges_.erase(*exchange.id);
        if (exchange.again && !session.refused)
            again.push_back(std::move(*exchange.again));
        else
            out.push_back(ExchangeOver{session.peer, *exchange.id, error});
    }
    const auto standing = session.greeted ? std::optional(session.standing) : std::nullopt;
    if (owns(connection))
        out.push_back(SessionParked{connection});
    else
        out.push_back(SessionEnded{connection, session.peer, standing});
    if (session.wanted || session.told_up) out.push_back(SessionDown{session.peer, end_of(session), error});
    for (Request& repeated : again) {
        repeated.is_second = true;
        request(std::move(repeated), now, out);
    }
}

// Distinguishes sessions that may have delivered messages, which determines whether those can be retried.
SessionEnd MeshSessions::end_of(const Session& session) {
    if (session.refused) return SessionEnd::refused;
    return session.greeted ? SessionEnd::lost : SessionEnd::unreachable;
}

void MeshSessions::on_closed(const quic::Closed& event, base::TimePoint now, SessionEffects& out) {
    std::string error = "unreachable: " + std::string(quic::name(event.reason.cause));
    if (!event.reason.text.empty()) error += ": " + event.reason.text;
    end_session(event.connection, error, now, out);
}

void MeshSessions::on_deadline(base::TimePoint now, SessionEffects& out) {
    end_late(now, out);
    end_lost(now, out);
    check_attachments(now, out);
    for (const auto connection : idle_sessions(now)) {
        endpoint_.close(connection, kCloseIdle, "idle", now);
        end_session(connection, "idle", now, out);
    }
}

bool MeshSessions::heard_since(quic::ConnectionRef connection, base::TimePoint then) const {
    const auto heard = endpoint_.last_answered(connection);
    return heard && *heard > then;
}

void MeshSessions::end_late(base::TimePoint now, SessionEffects& out) {
    std::vector<Place> late;
    std::vector<base::EndpointId> slow_dials;
    for (const auto& [connection, session] : active_) {
        for (const auto& [stream, exchange] : session->exchanges)
            if (exchange.deadline <= now) late.emplace_back(connection, stream);
        if (expire_waiting(*session, now, out)) slow_dials.push_back(session->peer);
    }
    for (const auto& peer : slow_dials)
        give_up(peer, now, out);
    for (const auto& [connection, stream] : late) {
        const Exchange* exchange = find(connection, stream);
        if (exchange == nullptr) continue;
        ++counters_.stream_timeouts;
        if (exchange->is_greeting && !sessions_.at(connection).greeted) {
            on_silent(connection, "the peer did not answer", now, out);
            continue;
        }
        const bool lost = exchange->id && exchange->id->is_ours() && !heard_since(connection, exchange->begun);
        reset_exchange(connection, stream, kCloseViolation, kDeadlinePassed, now, out);
        if (lost) on_silent(connection, "the peer did not answer", now, out);
    }
}

bool MeshSessions::has_session(const base::EndpointId& peer) const {
    return by_peer_.contains(peer) || std::ranges::any_of(sessions_with(peer), [this](quic::ConnectionRef connection) {
               const Session& session = sessions_.at(connection);
               return session.greeted && session.standing == PeerRole::member;
           });
}

std::size_t MeshSessions::peers_in_touch(base::TimePoint since) const {
    std::set<base::EndpointId> peers;
    for (const auto& [connection, session] : active_) {
        const bool is_invited = session->greeted || session->turned_away || session->origin == quic::Origin::outgoing;
        if (is_invited && !session->attachment && (!session->is_idle() || session->idle_since > since))
            peers.insert(session->peer);
    }
    return peers.size() + checks_.size();
}

std::vector<quic::ConnectionRef> MeshSessions::idle_sessions(base::TimePoint now) const {
    std::vector<quic::ConnectionRef> idle;
    for (const auto& [connection, session] : active_)
        if (session->is_idle() && session->idle_since + kMeshIdle <= now) idle.push_back(connection);
    return idle;
}

bool MeshSessions::expire_waiting(Session& session, base::TimePoint now, SessionEffects& out) {
    return std::erase_if(session.waiting, [&](const Request& request) {
               if (!request.begin.by || *request.begin.by > now) return false;
               fail(request, kDeadlinePassed, out);
               return true;
           }) > 0;
}

std::optional<base::TimePoint> MeshSessions::next_deadline() const {
    std::optional<base::TimePoint> deadline;
    if (!checks_.empty()) deadline = checks_.begin()->first;
    for (const auto& [connection, session] : active_) {
        for (const auto& [stream, exchange] : session->exchanges)
            deadline = base::earliest(deadline, exchange.deadline);
        for (const auto& request : session->waiting)
            deadline = base::earliest(deadline, request.begin.by);
        if (session->is_idle()) deadline = base::earliest(deadline, session->idle_since + kMeshIdle);
        deadline = base::earliest(deadline, session->probe_at);
    }
    return deadline;
}

}  // namespace grapevine::transport
