#pragma once

// The sessions of the mesh protocol, ALPN grapevine/mesh/1. A *session* is a QUIC connection, dialled on demand, on
// which both sides have sent a Hello. It carries exchanges of frames (kernel/node/exchange.hpp). mesh_sessions.cpp
// handles sessions, and mesh_exchanges.cpp the exchanges.
//
// Rules
//  1. The dialler's first stream carries Hello. Nothing else is served until both sides have sent theirs.
//  2. The node decides a peer's role from its hello (services/admission/mesh_admission.hpp). An outsider gets Refused
//     {not_admitted} before any other check, always with the same text, and cannot retry on that connection. If we
//     dialled it, the connection is closed. A Hello with a lower version than ours is refused too.
//  3. Every exchange has a deadline, after which its stream is reset. If the peer has sent nothing at all since our
//     request, the session is dropped too, because the peer may have restarted. Each of our turns renews the deadline,
//     up to kMeshTurnsMax, since a large directory takes a hundred round trips.
//  4. A session that has had no stream for kMeshIdle, and is not used for deliveries, is closed. So is the one that has
//     been idle longest, if this node has dialled kMeshConnectionsMax and needs another.
//  5. An idempotent exchange is retried once on a new session if its session is lost before an answer.
//  6. At most kMeshRequestsMax exchanges wait for the connection to one peer.
//  7. While this node wants a session for deliveries, a peer that was silent for kMeshSilence is probed, and dropped
//     after the same time again. QUIC would take 30 s to notice a peer that has restarted at another address. A hello
//     from a new incarnation ends the sessions with the old one.
//  8. A peer that exceeds its rate of hellos is refused as busy.
//  9. An incoming connection is unproven until its hello is accepted (net/quic/unproven.hpp). If all slots for sessions
//     are taken, one of a source that has more than its share is evicted, or else an idle one. Otherwise the new one is
//     refused.
// 10. A stream that begins with a frame from a later release is reset, so that its sender knows. Later in a stream,
//     such a frame is skipped. Both are counted, and the session continues.
// 11. A silent session with isolated streams (streams.hpp) is not closed; QUIC waits for the end of the outage. If we
//     dialled it, it is *parked*: it counts as ended, except for these streams. Both sides keep dialling. A hello from
//     another incarnation ends the session. A hello from the same incarnation makes it the current session again, so
//     that outages do not leave ever more connections behind.
// 12. An *attachment* is the session of a leaf with its parent (mesh_attachments.cpp). Both use it as if they had
//     dialled it, and it takes no slot of rule 9. Rule 7 does not apply: the leaf sends an echo after a silence of its
//     keep-alive, and the parent sends nothing. An idle attachment costs no work in a turn.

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
#include "kernel/transport/held_bytes.hpp"
#include "kernel/transport/mesh_spans.hpp"
#include "kernel/transport/session_types.hpp"
#include "kernel/wire/mesh.hpp"
#include "net/quic/endpoint.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::transport {

class MeshSessions {
public:
    using Candidates = std::function<std::vector<base::SocketAddr>(const base::EndpointId&)>;

    // Arguments passed by reference must outlive this object.
    MeshSessions(quic::Endpoint& endpoint, telemetry::Ledger& ledger, MeshSpans& spans, wire::Hello own,
                 Candidates candidates, PeerPolicy policy);

    // The node's commands for exchanges.
    void begin(node::BeginExchange begin, base::TimePoint now, SessionEffects& out);
    void send(const node::SendFrame& frame, base::TimePoint now, SessionEffects& out);
    void end(const node::EndExchange& end, base::TimePoint now, SessionEffects& out);
    // Keeps a session to the peer until it is released. SessionUp follows unless already reported. SessionDown follows
    // when the session ends or the dial fails.
    void want_session(const base::EndpointId& peer, base::TimePoint now, SessionEffects& out);
    void release_session(const base::EndpointId& peer, base::TimePoint now);
    // Hands a new incoming stream on an established session over to a service. The stream stops being an exchange, and
    // the session counts as in use until release().
    std::optional<Sender> hand_over(const quic::StreamData& event);
    // Counts a stream that was handed over but that no service accepted.
    void count_unknown_stream() { ++counters_.unknown_frames; }
    void retain(quic::ConnectionRef connection);  // Marks the session as in use by an outgoing stream.
    void release(quic::ConnectionRef connection, base::TimePoint now);
    // Closes all sessions with `peer` in either direction, or every session if `peer` is absent.
    void close_sessions(const std::optional<base::EndpointId>& peer, base::TimePoint now, SessionEffects& out);
    // Pings our outgoing session; a peer that has lost it resets it at once. A dial in progress is abandoned instead,
    // so that the next one uses the peer's current address.
    void probe(const base::EndpointId& peer, base::TimePoint now, SessionEffects& out);
    // Gives up on our unresponsive outgoing session, so that the next request dials again.
    void give_up(const base::EndpointId& peer, base::TimePoint now, SessionEffects& out);
    // Checks whether the peer has restarted or moved, by sending a hello on a new connection.
    void check_on(quic::ConnectionRef connection, base::TimePoint now, SessionEffects& out);
    void on_restarted(const base::EndpointId& peer);
    // Makes a session an attachment, or ends that by treating the peer as silent. Both sides must call attach().
    void attach(quic::ConnectionRef connection, base::Duration keep_alive, base::TimePoint now, SessionEffects& out);
    void detach(quic::ConnectionRef connection, base::TimePoint now, SessionEffects& out);
    // Call when an acknowledgement is overdue. A leaf then need not wait for its keep-alive to find its parent dead.
    void on_quiet(quic::ConnectionRef connection, base::TimePoint now);
    // Closes a session for a protocol violation detected elsewhere.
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
    // Whether there is a session on which this node may begin an exchange.
    [[nodiscard]] bool has_session(const base::EndpointId& peer) const;
    [[nodiscard]] std::optional<quic::ConnectionRef> attachment(const base::EndpointId& peer) const;
    [[nodiscard]] bool has_greeted() const { return counters_.members_greeted + counters_.visitors_greeted > 0; }
    // Adds the bytes buffered for each session, including unacknowledged answers on streams that were handed over.
    void count_held(HeldBytes& out) const;
    // Counts the peers, dialled or greeted, with a session that was in use after `since`.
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
        std::optional<ExchangeId> id;  // Absent if the stream carries a hello, or the exchange has not begun.
        bool is_greeting = false;
        std::optional<Request> again;  // Kept for one retry until a response arrives.
        wire::MeshFrameReader reader;
        base::Bytes pending;
        bool fin = false;       // We have finished sending.
        bool peer_fin = false;  // The peer has finished sending.
        base::TimePoint begun;
        base::TimePoint deadline;
        telemetry::LedgerEntry ledger_entry;
    };
    struct Attachment {
        base::Duration keep_alive{};
        base::TimePoint check_at{};
        std::optional<base::TimePoint> probed_at{};
    };
    struct Session {  // One connection.
        quic::ConnectionRef connection;
        base::EndpointId peer;
        quic::Origin origin = quic::Origin::outgoing;
        base::SocketAddr source;
        bool connected = false;
        bool greeted = false;  // Hellos were exchanged.
        PeerRole standing = PeerRole::visitor;
        std::uint64_t incarnation = 0;
        std::string mesh, type;
        bool is_leaf = false;
        std::optional<Attachment> attachment;
        bool wanted = false;   // want_session() was called, and not yet released.
        bool told_up = false;  // SessionUp was emitted.
        bool refused = false;  // One side refused the other.
        bool parked = false;
        bool turned_away = false;  // We refused its hello and accept nothing further.
        std::size_t users = 0;     // Services' streams that keep the session in use.
        base::TimePoint idle_since;
        std::optional<base::TimePoint> probe_at;  // When to probe the peer. Set while wanted and greeted.
        std::optional<base::TimePoint> probed_at;
        std::uint64_t hello_sent_unix_ns = 0;  // When our hello was sent, if it was traced.
        std::map<quic::StreamRef, Exchange> exchanges;
        std::vector<Request> waiting;
        telemetry::LedgerEntry ledger_entry;
        [[nodiscard]] std::size_t buffered_bytes() const;
        [[nodiscard]] bool is_idle() const { return connected && exchanges.empty() && !wanted && users == 0; }
    };

    void request(Request request, base::TimePoint now, SessionEffects& out);
    void close_idlest(base::TimePoint now, SessionEffects& out);
    Session* session_to(const base::EndpointId& peer, base::TimePoint now, quic::TrafficClass use, std::string& error,
                        SessionEffects& out);
    void open(quic::ConnectionRef connection, Session& session, Request request, base::TimePoint now,
              SessionEffects& out);
    void open_waiting(quic::ConnectionRef connection, Session& session, base::TimePoint now, SessionEffects& out);
    static void fail(const Request& request, std::string_view error, SessionEffects& out);
    void write(quic::ConnectionRef connection, quic::StreamRef stream, Exchange& exchange, const wire::MeshFrame& frame,
               Last last);
    void push(quic::ConnectionRef connection, quic::StreamRef stream, Exchange& exchange);
    // Ends the exchange if both sides have finished sending.
    void end_if_finished(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now,
                         SessionEffects& out);
    void end_exchange(quic::ConnectionRef connection, quic::StreamRef stream, std::string_view error,
                      base::TimePoint now, SessionEffects& out);
    void reset_exchange(quic::ConnectionRef connection, quic::StreamRef stream, std::uint64_t code,
                        std::string_view error, base::TimePoint now, SessionEffects& out);
    // Handles skipped frames from a later release (rule 10). Returns false if that ended the stream or the session.
    bool pass_over_unknown(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now,
                           SessionEffects& out);
    void take_frames(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now, SessionEffects& out);
    void on_frame(quic::ConnectionRef connection, quic::StreamRef stream, wire::MeshFrame& frame, base::TimePoint now,
                  SessionEffects& out);
    void on_hello(quic::ConnectionRef connection, quic::StreamRef stream, const wire::Hello& hello,
                  telemetry::OpenSpan& span, base::TimePoint now, SessionEffects& out);
    void refuse(quic::ConnectionRef connection, quic::StreamRef stream, const wire::Refused& refusal);
    void turn_away(quic::ConnectionRef connection, quic::StreamRef stream, const wire::Refused& refusal,
                   base::TimePoint now, SessionEffects& out);
    struct Greeting {
        quic::ConnectionRef connection;
        quic::StreamRef stream;
        const wire::Hello& hello;
        telemetry::OpenSpan& span;
    };
    // `to_go` is the session that makes room for this one.
    void answer_hello(const Greeting& greeting, node::Judgement judgement, std::optional<quic::ConnectionRef> to_go,
                      base::TimePoint now, SessionEffects& out);
    void close_unadmitted(quic::ConnectionRef connection, bool is_refused, base::TimePoint now, SessionEffects& out);
    void welcome(quic::ConnectionRef connection, quic::StreamRef stream, const wire::Hello& hello, PeerRole standing,
                 telemetry::OpenSpan& span, base::TimePoint now, SessionEffects& out);
    // Chooses an incoming session to evict from the full table, if any qualifies.
    [[nodiscard]] std::optional<quic::ConnectionRef> session_to_evict(const base::SocketAddr& newcomer) const;
    void violate(quic::ConnectionRef connection, std::string_view rule, base::TimePoint now, SessionEffects& out);
    void end_session(quic::ConnectionRef connection, const std::string& error, base::TimePoint now,
                     SessionEffects& out);
    // Ends the session's exchanges, and its use for deliveries.
    void end_work(quic::ConnectionRef connection, Session& session, const std::string& error, base::TimePoint now,
                  SessionEffects& out);
    // Closes or parks a session whose peer is silent.
    void on_silent(quic::ConnectionRef connection, const std::string& error, base::TimePoint now, SessionEffects& out);
    [[nodiscard]] bool has_isolated_streams(quic::ConnectionRef connection) const;
    // Resumes a parked session with the same peer, if any (rule 11). Returns the session that is now the current one.
    quic::ConnectionRef unpark_for(quic::ConnectionRef greeted, base::TimePoint now);
    static void tell_up(quic::ConnectionRef connection, Session& session, base::TimePoint now, SessionEffects& out);
    [[nodiscard]] bool is_lost(quic::ConnectionRef connection, Session& session, base::TimePoint now);
    void end_lost(base::TimePoint now, SessionEffects& out);
    void end_former_incarnations(const Session& session, base::TimePoint now, SessionEffects& out);
    [[nodiscard]] static SessionEnd end_of(const Session& session);
    void on_fin(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now, SessionEffects& out);
    void end_late(base::TimePoint now, SessionEffects& out);
    [[nodiscard]] bool heard_since(quic::ConnectionRef connection, base::TimePoint then) const;
    [[nodiscard]] std::vector<quic::ConnectionRef> idle_sessions(base::TimePoint now) const;
    // Fails the requests whose deadline passed while they waited for the dial. Returns true if there were any.
    [[nodiscard]] static bool expire_waiting(Session& session, base::TimePoint now, SessionEffects& out);
    [[nodiscard]] node::Peer peer_of(quic::ConnectionRef connection, const Session& session) const;
    Exchange* find(quic::ConnectionRef connection, quic::StreamRef stream);
    Session& add_session(quic::ConnectionRef connection, const base::EndpointId& peer);
    // Oldest first.
    [[nodiscard]] std::vector<quic::ConnectionRef> sessions_with(const base::EndpointId& peer) const;

    // mesh_attachments.cpp
    void check_attachments(base::TimePoint now, SessionEffects& out);
    // Returns when to check again, or nothing if the peer is lost.
    [[nodiscard]] std::optional<base::TimePoint> check(Session& session, base::TimePoint now);
    void check_at(Session& session, base::TimePoint at);
    void end_attachment(Session& session);
    Exchange& add_exchange(Session& session, quic::StreamRef stream);

    quic::Endpoint& endpoint_;
    telemetry::Ledger& ledger_;
    MeshSpans& spans_;
    wire::Hello own_;
    Candidates candidates_;
    PeerPolicy policy_;
    std::map<quic::ConnectionRef, Session> sessions_;
    std::map<base::EndpointId, quic::ConnectionRef> by_peer_;  // The one that we dialled, or the attachment.
    std::set<std::pair<base::EndpointId, quic::ConnectionRef>> of_peers_;  // All sessions.
    std::map<quic::ConnectionRef, Session*> active_;                       // All but attachments without an exchange.
    std::set<std::pair<base::TimePoint, quic::ConnectionRef>> checks_;     // One for each attachment.
    std::map<ExchangeId, Place> exchanges_;
    base::FairShare<quic::ConnectionRef> guests_;  // Incoming and greeted.
    std::uint64_t next_theirs_ = 1;
    SessionCounters counters_;
};

}  // namespace grapevine::transport
