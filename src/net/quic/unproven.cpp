#include "net/quic/unproven.hpp"

namespace grapevine::quic {

namespace strangers = base::strangers;

bool Unproven::can_pay(const base::SocketAddr& source, base::TimePoint now) const {
    return deposits_.allows(source, now);
}

bool Unproven::takes_unvalidated(base::TimePoint now) const {
    return !unvalidated_.empty(strangers::kUnvalidatedHandshakes, now);
}

std::optional<ConnectionRef> Unproven::handshake_to_go(const base::SocketAddr& newcomer, base::TimePoint now) const {
    const auto next = handshakes_.next_victim();
    if (handshakes_.owes_room(next.source, newcomer) || now - next.since >= kHandshakeStalled) return next.key;
    return std::nullopt;
}

std::optional<ConnectionRef> Unproven::connection_to_go(base::TimePoint now) const {
    if (established_.size() > strangers::kConnectionsMax) return established_.next_victim().key;
    const auto due = next_deadline();
    return due && *due <= now ? std::optional(established_.places().front().key) : std::nullopt;
}

std::optional<base::TimePoint> Unproven::next_deadline() const {
    if (established_.size() == 0) return std::nullopt;
    return established_.places().front().since + strangers::kProofWithin;
}

void Unproven::on_accepted(ConnectionRef connection, const base::SocketAddr& source, Validated validated,
                           base::TimePoint now) {
    entries_[connection] = {source, validated == Validated::yes};
    handshakes_.add(connection, source, now);
    if (validated == Validated::yes)
        deposits_.charge(source, strangers::kDeposit, now);
    else
        unvalidated_.charge(strangers::kUnvalidatedHandshakes, 1, now);
}

void Unproven::on_established(ConnectionRef connection, Validated validated, base::TimePoint now) {
    Entry& entry = entries_.at(connection);
    entry.is_established = true;
    handshakes_.erase(connection);
    if (!entry.has_paid && validated == Validated::yes) {
        entry.has_paid = true;
        unvalidated_.refund(strangers::kUnvalidatedHandshakes, 1);
        deposits_.charge(entry.source, strangers::kDeposit, now);
    }
    if (entry.proof) return release(connection);
    established_.add(connection, entry.has_paid ? entry.source : base::SocketAddr{}, now);
}

bool Unproven::on_proven(ConnectionRef connection, Proof proof) {
    const auto it = entries_.find(connection);
    if (it == entries_.end() || it->second.proof) return false;
    it->second.proof = proof;
    if (it->second.is_established) release(connection);
    return true;
}

void Unproven::release(ConnectionRef connection) {
    const Entry& entry = entries_.at(connection);
    if (entry.has_paid) deposits_.refund(entry.source, strangers::kDeposit - (entry.proof == Proof::protocol ? 1 : 0));
    on_closed(connection);
}

void Unproven::on_closed(ConnectionRef connection) {
    if (entries_.erase(connection) == 0) return;
    handshakes_.erase(connection);
    established_.erase(connection);
}

void Unproven::penalize(const base::SocketAddr& source, base::TimePoint now) {
    deposits_.charge(source, strangers::kDeposit, now);
}

}  // namespace grapevine::quic
