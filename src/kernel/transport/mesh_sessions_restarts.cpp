// Sessions whose peer has restarted, or does not answer.

#include <utility>
#include <vector>

#include "kernel/transport/mesh_sessions.hpp"

namespace grapevine::transport {

namespace {

constexpr std::uint64_t kCloseOver = 0;

}  // namespace

// Closes all sessions, in either direction, with other incarnations of this peer.
void MeshSessions::end_former_incarnations(const Session& session, base::TimePoint now, SessionEffects& out) {
    std::vector<quic::ConnectionRef> former;
    for (const auto connection : sessions_with(session.peer))
        if (const Session& other = sessions_.at(connection); other.greeted && other.incarnation != session.incarnation)
            former.push_back(connection);
    for (const auto connection : former) {
        endpoint_.close(connection, kCloseOver, "another incarnation", now);
        end_session(connection, "the peer has restarted", now, out);
    }
}

void MeshSessions::probe(const base::EndpointId& peer, base::TimePoint now, SessionEffects& out) {
    const auto session = by_peer_.find(peer);
    if (session == by_peer_.end()) return;
    sessions_.at(session->second).connected ? endpoint_.ping(session->second) : give_up(peer, now, out);
}

// Probes a silent peer, and returns true if it stayed silent. Any answer postpones the next probe.
bool MeshSessions::is_lost(quic::ConnectionRef connection, Session& session, base::TimePoint now) {
    if (!session.probe_at || *session.probe_at > now) return false;
    const base::TimePoint heard = endpoint_.last_answered(connection).value_or(now);
    if (session.probed_at && heard <= *session.probed_at) return true;
    session.probed_at.reset();
    session.probe_at = heard + kMeshSilence;
    if (*session.probe_at > now) return false;
    endpoint_.ping(connection);
    session.probed_at = now;
    session.probe_at = now + kMeshSilence;
    return false;
}

void MeshSessions::end_lost(base::TimePoint now, SessionEffects& out) {
    std::vector<quic::ConnectionRef> lost;
    for (const auto& [connection, session] : active_)
        if (is_lost(connection, *session, now)) lost.push_back(connection);
    for (const auto connection : lost) {
        ++counters_.silent;
        on_silent(connection, std::string(kSilentText), now, out);
    }
}

bool MeshSessions::has_isolated_streams(quic::ConnectionRef connection) const {
    const auto stats = endpoint_.stats(connection);
    return stats && stats->streams_isolated > 0;
}

void MeshSessions::on_silent(quic::ConnectionRef connection, const std::string& error, base::TimePoint now,
                             SessionEffects& out) {
    // A silent leaf's connection stays for the moment, so that its parent can see when it was last heard.
    Session& session = sessions_.at(connection);
    const bool is_of_leaf = error == kSilentText && session.attachment && session.origin == quic::Origin::incoming;
    if (!has_isolated_streams(connection) && !is_of_leaf) {
        endpoint_.close(connection, kCloseOver, "no answer", now);
        return end_session(connection, error, now, out);
    }
    endpoint_.ping(connection);  // So that QUIC notices the outage, too.
    end_attachment(session);
    session.probe_at = session.probed_at = std::nullopt;
    // A parent also sends on a session that its leaf has dialled.
    const auto used = by_peer_.find(session.peer);
    const bool is_ours =
        session.origin == quic::Origin::outgoing || (used != by_peer_.end() && used->second == connection);
    if (!is_ours || std::exchange(session.parked, true)) return;
    for (const auto& [stream, exchange] : session.exchanges) {
        endpoint_.reset_stream(connection, stream, kCloseOver);
        endpoint_.stop_sending(connection, stream, kCloseOver);
    }
    end_work(connection, session, error, now, out);
    session.wanted = session.told_up = false;
}

void MeshSessions::check_on(quic::ConnectionRef connection, base::TimePoint now, SessionEffects& out) {
    if (!owns(connection) || sessions_.at(connection).attachment) return;
    const base::EndpointId peer = sessions_.at(connection).peer;
    on_silent(connection, std::string(kSilentText), now, out);
    std::string error;
    if (session_to(peer, now, quic::TrafficClass::data, error, out) != nullptr) endpoint_.ping(by_peer_.at(peer));
}

// A session with long-lived (isolated) streams may still lead to the peer's old process. A ping finds that out: the new
// process answers with a reset, or the silence makes check_on() run.
void MeshSessions::on_restarted(const base::EndpointId& peer) {
    for (const auto connection : sessions_with(peer))
        if (has_isolated_streams(connection)) endpoint_.ping(connection);
}

// Resumes a parked session in place of the new session, whose handshake showed that the path works again. The new
// session closes when it is idle.
quic::ConnectionRef MeshSessions::unpark_for(quic::ConnectionRef greeted, base::TimePoint now) {
    Session& fresh = sessions_.at(greeted);
    for (const auto connection : sessions_with(fresh.peer)) {
        Session& session = sessions_.at(connection);
        if (!session.parked) continue;
        session.parked = false;
        endpoint_.resume(connection, now);
        session.wanted = std::exchange(fresh.wanted, false);
        session.waiting = std::exchange(fresh.waiting, {});
        session.idle_since = now;
        return by_peer_[session.peer] = connection;
    }
    return greeted;
}

}  // namespace grapevine::transport
