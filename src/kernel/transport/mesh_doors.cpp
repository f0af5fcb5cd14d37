// Refusing and evicting sessions.

#include <algorithm>
#include <utility>

#include "kernel/transport/mesh_sessions.hpp"
#include "kernel/wire/mesh.hpp"

namespace grapevine::transport {

// An incoming peer is sent the refusal. An outgoing connection is simply closed.
void MeshSessions::turn_away(quic::ConnectionRef connection, quic::StreamRef stream, const wire::Refused& refusal,
                             base::TimePoint now, SessionEffects& out) {
    Session& session = sessions_.at(connection);
    session.turned_away = true;
    session.refused = true;
    if (session.origin == quic::Origin::incoming) return refuse(connection, stream, refusal);
    endpoint_.close(connection, kCloseRefused, refusal.text, now);
    end_session(connection, "the peer is not admitted to this mesh", now, out);
}

std::optional<quic::ConnectionRef> MeshSessions::session_to_evict(const base::SocketAddr& newcomer) const {
    if (const auto next = guests_.next_victim(); guests_.owes_room(next.source, newcomer)) return next.key;
    // Otherwise evict an idle session, unless its source has a smaller share than the newcomer's. Such a session will
    // soon be used or end anyway.
    for (const auto& guest : guests_.places())
        if (sessions_.at(guest.key).is_idle() && !guests_.owes_room(newcomer, guest.source)) return guest.key;
    return std::nullopt;
}

std::size_t MeshSessions::Session::buffered_bytes() const {
    std::size_t bytes = 0;
    for (const auto& [stream, exchange] : exchanges)
        bytes += exchange.reader.allocated_bytes() + exchange.pending.capacity();
    return bytes;
}

void MeshSessions::count_held(HeldBytes& out) const {
    // A parent may send the same digests to all its leaves at once. So the first frames of an attachment are free.
    for (const auto& [connection, session] : sessions_) {
        const std::size_t held = session.buffered_bytes() + endpoint_.unacknowledged_answers(connection);
        const std::size_t free = session.attachment ? wire::kMeshFrameMax : 0;
        if (held > free) out[connection] += held - free;
    }
}

void MeshSessions::close_sessions(const std::optional<base::EndpointId>& peer, base::TimePoint now,
                                  SessionEffects& out) {
    std::vector<quic::ConnectionRef> ended = peer ? sessions_with(*peer) : std::vector<quic::ConnectionRef>();
    if (!peer)
        for (const auto& [connection, session] : sessions_)
            ended.push_back(connection);
    for (const auto connection : ended)
        close_unadmitted(connection, peer.has_value(), now, out);
}

void MeshSessions::close_unadmitted(quic::ConnectionRef connection, bool is_refused, base::TimePoint now,
                                    SessionEffects& out) {
    ++counters_.closed_by_admission;
    sessions_.at(connection).refused = is_refused;
    endpoint_.close(connection, kCloseRefused, wire::kDenialText, now);
    end_session(connection, "not admitted any more", now, out);
}

void MeshSessions::give_up(const base::EndpointId& peer, base::TimePoint now, SessionEffects& out) {
    const auto found = by_peer_.find(peer);
    if (found != by_peer_.end()) on_silent(found->second, "the peer did not answer", now, out);
}

}  // namespace grapevine::transport
