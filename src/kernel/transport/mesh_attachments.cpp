// The sessions between leaves and their parents: rule 12 of mesh_sessions.hpp.

#include "kernel/transport/mesh_sessions.hpp"

namespace grapevine::transport {

void MeshSessions::attach(quic::ConnectionRef connection, base::Duration keep_alive, base::TimePoint now,
                          SessionEffects& out) {
    if (!owns(connection)) return;
    Session& session = sessions_.at(connection);
    if (const auto other = by_peer_.find(session.peer); other != by_peer_.end() && other->second != connection) {
        const quic::ConnectionRef former = other->second;
        on_silent(former, "the leaf has attached anew", now, out);
    }
    end_attachment(session);
    guests_.erase(connection);
    by_peer_[session.peer] = connection;
    session.parked = false;
    session.probe_at = session.probed_at = std::nullopt;
    session.attachment = {keep_alive};
    check_at(session, now + keep_alive);
    endpoint_.set_liveness(connection, quic::Liveness::by_owner);
}

void MeshSessions::detach(quic::ConnectionRef connection, base::TimePoint now, SessionEffects& out) {
    if (owns(connection) && sessions_.at(connection).attachment)
        on_silent(connection, "the leaf is detached", now, out);
}

void MeshSessions::end_attachment(Session& session) {
    if (!session.attachment) return;
    checks_.erase({session.attachment->check_at, session.connection});
    session.attachment.reset();
    active_.emplace(session.connection, &session);
    endpoint_.set_liveness(session.connection, quic::Liveness::keep_alive);
}

std::optional<quic::ConnectionRef> MeshSessions::attachment(const base::EndpointId& peer) const {
    const auto found = by_peer_.find(peer);
    if (found == by_peer_.end() || !sessions_.at(found->second).attachment) return std::nullopt;
    return found->second;
}

void MeshSessions::check_at(Session& session, base::TimePoint at) {
    checks_.erase({std::exchange(session.attachment->check_at, at), session.connection});
    checks_.emplace(at, session.connection);
}

// A parent goes on waiting, because the leaf's NAT may have lost its mapping, and the next keep-alive makes a new one.
void MeshSessions::on_quiet(quic::ConnectionRef connection, base::TimePoint now) {
    const auto found = sessions_.find(connection);
    if (found == sessions_.end() || !found->second.attachment || found->second.origin == quic::Origin::incoming) return;
    std::optional<base::TimePoint>& probed_at = found->second.attachment->probed_at;
    if (probed_at && !heard_since(connection, *probed_at)) return;
    endpoint_.probe(connection, now);  // The unanswered packet may never be sent again, like a probe of the MTU.
    probed_at = now;
    check_at(found->second, now + kAttachmentPatience);
}

std::optional<base::TimePoint> MeshSessions::check(Session& session, base::TimePoint now) {
    Attachment& attachment = *session.attachment;
    if (session.origin == quic::Origin::incoming) {
        const base::TimePoint heard = endpoint_.last_received(session.connection).value_or(now);
        const base::TimePoint lost_at = heard + attachment.keep_alive + 2 * kAttachmentPatience;
        return lost_at > now ? std::optional(lost_at) : std::nullopt;
    }
    const base::TimePoint heard = endpoint_.last_answered(session.connection).value_or(now);
    if (attachment.probed_at && heard <= *attachment.probed_at) {
        const base::TimePoint lost_at = *attachment.probed_at + kAttachmentPatience;
        return lost_at > now ? std::optional(std::min(lost_at, now + attachment.keep_alive)) : std::nullopt;
    }
    attachment.probed_at.reset();
    if (heard + attachment.keep_alive > now) return heard + attachment.keep_alive;
    endpoint_.probe(session.connection, now);
    attachment.probed_at = now;
    return now + std::min(attachment.keep_alive, kAttachmentPatience);
}

void MeshSessions::check_attachments(base::TimePoint now, SessionEffects& out) {
    if (checks_.empty()) return;
    std::erase_if(active_, [](const auto& one) { return one.second->attachment && one.second->exchanges.empty(); });
    while (!checks_.empty() && checks_.begin()->first <= now) {
        const quic::ConnectionRef connection = checks_.begin()->second;
        Session& session = sessions_.at(connection);
        if (const auto again = check(session, now)) {
            check_at(session, *again);
        } else {
            ++counters_.silent;
            on_silent(connection, std::string(kSilentText), now, out);
        }
    }
}

}  // namespace grapevine::transport
