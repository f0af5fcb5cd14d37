// Sessions whose peer has restarted.

#include <vector>

#include "transport/mesh_sessions.hpp"

namespace grapevine::transport {

namespace {

constexpr std::uint64_t kCloseOver = 0;

}  // namespace

// Whoever dialled: what the former incarnation asked for and opened has no owner any more.
void MeshSessions::end_former_incarnations(const Session& session, base::TimePoint now, SessionEffects& out) {
    std::vector<quic::ConnectionRef> former;
    for (const auto& [connection, other] : sessions_)
        if (other.peer == session.peer && other.greeted && other.incarnation != session.incarnation)
            former.push_back(connection);
    for (const auto connection : former) {
        endpoint_.close(connection, kCloseOver, "another incarnation", now);
        end_session(connection, "the peer has started again", now, out);
    }
}

void MeshSessions::probe(const base::EndpointId& peer, base::TimePoint now, SessionEffects& out) {
    const auto session = by_peer_.find(peer);
    if (session == by_peer_.end()) return;
    sessions_.at(session->second).connected ? endpoint_.ping(session->second) : give_up(peer, now, out);
}

// A peer that is heard puts the next look off.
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
    for (auto& [connection, session] : sessions_)
        if (is_lost(connection, session, now)) lost.push_back(connection);
    for (const auto connection : lost) {
        ++counters_.silent;
        endpoint_.close(connection, kCloseOver, "silent", now);
        end_session(connection, "unreachable: silent", now, out);
    }
}

}  // namespace grapevine::transport
