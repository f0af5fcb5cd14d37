#pragma once

// The mesh service, ALPN grapevine/mesh/1: connections dialled on demand, hellos, and exchanges of frames, whatever
// these are about (node/exchange.hpp). What happens to sessions is in mesh_sessions.cpp, what on them in
// mesh_exchanges.cpp.
//
// Rules
//  1. The dialler's first stream carries Hello; nothing else is served before both sides have said theirs.
//  2. What a peer is, the node says by its hello (services/admission/mesh_admission.hpp). An outsider is answered with
//     Refused {not_admitted}, in the same words whatever was wrong, before anything else is looked at; one that we
//     dialled is closed. Who was turned away may not try again on the same connection. A Hello of a lower version than
//     ours is answered by Refused, too.
//  3. Every stream has a deadline, ours and the peer's: a stream that never ends is reset. Where nothing at all came
//     from the peer since we asked, the session is lost: it may be with a former incarnation of the peer. Each turn of
//     this side renews the deadline, up to kMeshTurnsMax: a large directory takes a hundred round trips.
//  4. A connection that has had no stream for kMeshIdle, and is not in use for deliveries, is closed.
//  5. An exchange that changes nothing is begun once more on a new session if its own is lost before an answer.
//  6. Exchanges with one peer that wait for its connection are bounded by kMeshRequestsMax.
//  7. While a session is wanted, a peer that was silent for kMeshSilence is asked for a sign of life, and when none
//     comes for as long again, the session is lost. QUIC would wait for its idle timeout of 30 s, and nothing else
//     notices a peer that has started again at another address. Nor is any session kept with a peer that
//     greets as another incarnation.
//  8. Over its limit of hellos a peer is refused as busy.
//  9. An incoming connection is unproven until its hello is accepted (quic/unproven.hpp). If all places for greeted
//     ones are taken, a source that holds more than its share makes room, else an idle session, else nobody.
// 10. A stream that begins with a frame of a later release is reset, so that its sender knows, and the session goes on.
//     On a stream that has begun otherwise, such a frame is passed over. Both are counted.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/strangers.hpp"
#include "base/time.hpp"
#include "quic/endpoint.hpp"
#include "telemetry/ledger.hpp"
#include "transport/held_bytes.hpp"
#include "transport/mesh_spans.hpp"
#include "transport/session_types.hpp"
#include "wire/mesh.hpp"

namespace grapevine::transport {

class MeshSessions {
public:
    using Candidates = std::function<std::vector<base::SocketAddr>(const base::EndpointId&)>;

    // All outlive the sessions.
    MeshSessions(quic::Endpoint& endpoint, telemetry::Ledger& ledger, MeshSpans& spans, wire::Hello own,
                 Candidates candidates, PeerPolicy policy);

    // What the node wants of exchanges.
    void begin(node::BeginExchange begin, base::TimePoint now, SessionEffects& out);
    void send(const node::SendFrame& frame, base::TimePoint now, SessionEffects& out);
    void end(const node::EndExchange& end, base::TimePoint now, SessionEffects& out);
    // A session to the peer, for as long as it is wanted: SessionUp follows unless it was told before, and SessionDown
    // when it ends or comes to nothing.
    void want_session(const base::EndpointId& peer, base::TimePoint now, SessionEffects& out);
    void release_session(const base::EndpointId& peer, base::TimePoint now);
    // If this is the beginning of a peer's stream on a session that has greeted, the stream is no exchange any more,
    // and the session is in use until release().
    std::optional<Sender> hand_over(const quic::StreamData& event);
    // For a stream that was handed over, and that no service takes.
    void count_unknown_stream() { ++counters_.unknown_frames; }
    void retain(quic::ConnectionRef connection);  // The same for a stream of ours.
    void release(quic::ConnectionRef connection, base::TimePoint now);
    // All sessions with the peer, whoever dialled them; without one, all that there are.
    void close_sessions(const std::optional<base::EndpointId>& peer, base::TimePoint now, SessionEffects& out);
    // Asks for a sign of life on the session that we dialled. A peer that does not know it any more says so at once. A
    // dial that is still under way is given up: the next one goes where the peer is said to be now.
    void probe(const base::EndpointId& peer, base::TimePoint now, SessionEffects& out);
    // The session that we dialled does not answer: the next request dials anew.
    void give_up(const base::EndpointId& peer, base::TimePoint now, SessionEffects& out);
    // Somebody else found that the peer broke a rule on this session.
    void end(quic::ConnectionRef connection, std::string_view rule, base::TimePoint now, SessionEffects& out) {
        violate(connection, rule, now, out);
    }

    void on_connected(const quic::Connected& event, base::TimePoint now, SessionEffects& out);
    void on_stream_opened(const quic::StreamOpened& event, base::TimePoint now);
    void on_stream_data(const quic::StreamData& event, base::TimePoint now, SessionEffects& out);
    void on_stream_ended(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now,
                         SessionEffects& out);
    void on_writable(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now, SessionEffects& out);
    void on_closed(const quic::Closed& event, base::TimePoint now, SessionEffects& out);
    void on_deadline(base::TimePoint now, SessionEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    [[nodiscard]] bool owns(quic::ConnectionRef connection) const { return sessions_.contains(connection); }
    // Also what QUIC holds of answers on streams that were handed over.
    void count_held(HeldBytes& out) const;
    // That were dialled or have greeted, and have a session that was not idle since `since` or before.
    [[nodiscard]] std::size_t peers_in_touch(base::TimePoint since) const;
    [[nodiscard]] const SessionCounters& counters() const { return counters_; }

private:
    using Last = node::Last;
    using ExchangeId = node::ExchangeId;
    using Place = std::pair<quic::ConnectionRef, quic::StreamRef>;
    struct Request {
        node::BeginExchange begin;
        base::TimePoint asked;
        bool is_second = false;
    };
    struct Exchange {                  // One stream.
        std::optional<ExchangeId> id;  // Absent: it is for a hello, or has not begun.
        bool is_greeting = false;
        std::optional<Request> again;  // For one retry, until something came.
        wire::MeshFrameReader reader;
        base::Bytes pending;
        bool fin = false;       // This side says no more,
        bool peer_fin = false;  // nor does the other one.
        base::TimePoint begun;
        base::TimePoint deadline;
        telemetry::Life life;
    };
    struct Session {  // One connection.
        base::EndpointId peer;
        quic::Origin origin = quic::Origin::outgoing;
        base::SocketAddr source;
        bool connected = false;
        bool greeted = false;  // Both hellos were said.
        PeerRole standing = PeerRole::visitor;
        std::uint64_t incarnation = 0;
        bool wanted = false;       // By us, for deliveries.
        bool told_up = false;      // By SessionUp.
        bool refused = false;      // By the peer, or the peer by us.
        bool turned_away = false;  // Its hello was refused: it has nothing to say any more.
        std::size_t users = 0;     // Streams of the peer that carry deliveries, and streams by name.
        base::TimePoint idle_since;
        std::optional<base::TimePoint> probe_at;  // While it is wanted and greeted.
        std::optional<base::TimePoint> probed_at;
        std::uint64_t hello_sent_unix_ns = 0;  // Ours, if it was traced.
        std::map<quic::StreamRef, Exchange> exchanges;
        std::vector<Request> waiting;
        telemetry::Life life;
        [[nodiscard]] std::size_t buffered_bytes() const;
        [[nodiscard]] bool is_idle() const { return connected && exchanges.empty() && !wanted && users == 0; }
    };

    void request(Request request, base::TimePoint now, SessionEffects& out);
    Session* session_to(const base::EndpointId& peer, base::TimePoint now, std::string& error, SessionEffects& out);
    void open(quic::ConnectionRef connection, Session& session, Request request, base::TimePoint now,
              SessionEffects& out);
    void open_waiting(quic::ConnectionRef connection, Session& session, base::TimePoint now, SessionEffects& out);
    static void fail(const Request& request, std::string_view error, SessionEffects& out);
    void write(quic::ConnectionRef connection, quic::StreamRef stream, Exchange& exchange, const wire::MeshFrame& frame,
               Last last);
    void push(quic::ConnectionRef connection, quic::StreamRef stream, Exchange& exchange);
    // Where both sides have said all.
    void end_if_finished(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now,
                         SessionEffects& out);
    void end_exchange(quic::ConnectionRef connection, quic::StreamRef stream, std::string_view error,
                      base::TimePoint now, SessionEffects& out);
    void reset_exchange(quic::ConnectionRef connection, quic::StreamRef stream, std::uint64_t code,
                        std::string_view error, base::TimePoint now, SessionEffects& out);
    // False: the stream, or the session, is over.
    bool pass_over_unknown(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now,
                           SessionEffects& out);
    void take_frames(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now, SessionEffects& out);
    void on_frame(quic::ConnectionRef connection, quic::StreamRef stream, wire::MeshFrame& frame, base::TimePoint now,
                  SessionEffects& out);
    void on_hello(quic::ConnectionRef connection, quic::StreamRef stream, const wire::Hello& hello,
                  telemetry::OpenSpan& span, base::TimePoint now, SessionEffects& out);
    void refuse(quic::ConnectionRef connection, quic::StreamRef stream, wire::RefusalCode code, std::string text);
    void turn_away(quic::ConnectionRef connection, quic::StreamRef stream, wire::RefusalCode code, std::string text,
                   base::TimePoint now, SessionEffects& out);
    void welcome(quic::ConnectionRef connection, quic::StreamRef stream, const wire::Hello& hello, PeerRole standing,
                 telemetry::OpenSpan& span, base::TimePoint now, SessionEffects& out);
    // The table is full. Absent: nobody makes room.
    [[nodiscard]] std::optional<quic::ConnectionRef> guest_to_go(const base::SocketAddr& newcomer) const;
    void violate(quic::ConnectionRef connection, std::string_view rule, base::TimePoint now, SessionEffects& out);
    void end_session(quic::ConnectionRef connection, const std::string& error, base::TimePoint now,
                     SessionEffects& out);
    static void tell_up(quic::ConnectionRef connection, Session& session, base::TimePoint now, SessionEffects& out);
    [[nodiscard]] bool is_lost(quic::ConnectionRef connection, Session& session, base::TimePoint now);
    void end_lost(base::TimePoint now, SessionEffects& out);
    void end_former_incarnations(const Session& session, base::TimePoint now, SessionEffects& out);
    [[nodiscard]] static SessionEnd end_of(const Session& session);
    void on_fin(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now, SessionEffects& out);
    void end_late(base::TimePoint now, SessionEffects& out);
    [[nodiscard]] bool heard_since(quic::ConnectionRef connection, base::TimePoint then) const;
    [[nodiscard]] std::vector<quic::ConnectionRef> idle_sessions(base::TimePoint now) const;
    // True if the dial itself takes too long.
    [[nodiscard]] static bool expire_waiting(Session& session, base::TimePoint now, SessionEffects& out);
    [[nodiscard]] node::Peer peer_of(quic::ConnectionRef connection, const Session& session) const;
    Exchange* find(quic::ConnectionRef connection, quic::StreamRef stream);
    Session& add_session(quic::ConnectionRef connection);
    Exchange& add_exchange(Session& session, quic::StreamRef stream);

    quic::Endpoint& endpoint_;
    telemetry::Ledger& ledger_;
    MeshSpans& spans_;
    wire::Hello own_;
    Candidates candidates_;
    PeerPolicy policy_;
    std::map<quic::ConnectionRef, Session> sessions_;
    std::map<base::EndpointId, quic::ConnectionRef> by_peer_;  // The one that we dialled.
    std::map<ExchangeId, Place> exchanges_;
    base::FairShare<quic::ConnectionRef> guests_;  // Incoming and greeted.
    std::uint64_t next_theirs_ = 1;
    SessionCounters counters_;
};

}  // namespace grapevine::transport
