// Stack-wide checks: the limits of base/strangers.hpp, and access to the application's protocols.

#include "base/encoding.hpp"
#include "base/strangers.hpp"
#include "host/stack/stack_impl.hpp"
#include "net/paths/relay_addrs.hpp"
#include "services/admission/core/admission_types.hpp"

namespace grapevine::stack {

namespace {

// Counting held bytes visits every stream, so it is done only after this many bytes were sent or received.
constexpr std::uint64_t kCountHeldEvery = base::strangers::kHeldBytesMax / 8;

}  // namespace

base::SocketAddr Stack::Impl::source_of(const base::SocketAddr& remote) const {
    const paths::RelayedPeer* client = paths::is_relayed(remote) ? node_.relay_addrs().find(remote) : nullptr;
    if (client == nullptr) return remote;
    const bool is_member = node_.digest_of(client->peer) != nullptr;
    return paths::source_behind(client->relay, is_member ? paths::RelayClient::member : paths::RelayClient::stranger);
}

// Closes connections while peers hold too much memory. Their owners get an ordinary Closed event.
void Stack::Impl::limit_held_bytes() {
    const std::uint64_t moved = endpoint_.counters().bytes_received + endpoint_.counters().stream_bytes_written +
                                links_.counters().bytes_sent +
                                (services_ ? services_->streams.small().counters().bytes_sent : 0) +
                                (sessions_ ? sessions_->counters().bytes_sent : 0);
    if (moved - moved_when_counted_ < kCountHeldEvery) return;
    moved_when_counted_ = moved;
    transport::HeldBytes held;
    links_.count_held(held);
    if (sessions_) sessions_->count_held(held);
    if (streams_) streams_->count_held(held);
    base::FairShare<quic::ConnectionRef> holdings;
    for (const auto& [connection, bytes] : held) {
        const auto stats = bytes == 0 ? std::nullopt : endpoint_.stats(connection);
        if (!stats) continue;  // It may be closed already.
        holdings.add(connection, source_of(stats->remote), now_, bytes);
    }
    while (holdings.weight() > base::strangers::kHeldBytesMax + (services_ ? services_->delivery.reply_bytes() : 0)) {
        const quic::ConnectionRef connection = holdings.evict();
        ++dropped_unread_;
        endpoint_.penalize(connection, now_);
        endpoint_.close(connection, transport::kCloseViolation, "too much unread data is buffered", now_);
    }
}

void Stack::Impl::refuse_protocol(const quic::Connected& event) {
    services_->admission.on_denied(
        event.peer, event.peer.short_hex() + " connects to '" + base::printable(event.alpn) + "' and is not admitted",
        now_);
    endpoint_.close(event.connection, transport::kCloseRefused, admission::kDenialText, now_);
}

void Stack::Impl::close_unadmitted(const std::optional<base::EndpointId>& peer) {
    for (const auto& [connection, ledger_entry] : app_) {
        const auto stats = endpoint_.stats(connection);
        if (stats && stats->origin == quic::Origin::incoming && (!peer || *peer == stats->peer) &&
            !services_->admission.admits_to_protocol(stats->peer, stats->alpn))
            endpoint_.close(connection, transport::kCloseRefused, admission::kDenialText, now_);
    }
}

}  // namespace grapevine::stack
