// Probes a connection, with an echo (echoes.hpp) instead of a PING whenever an echo is sufficient.
//
// Rules
// - An echo uses the connection's current path, and is ignored on any other. If it is not answered within a probe
//   timeout, a PING follows. So retransmission and migration are left to QUIC.
// - QUIC does not see echoes, and would close the connection as idle. So a probe is a PING if QUIC has received nothing
//   for 0.3 of the idle timeout. QUIC's own keep-alive waits for half of the timeout.
// - A challenge from the peer may be old, and does not prove that the peer hears us. So it counts as an answer only if
//   a QUIC packet arrived within a third of the idle timeout.
// - Users see QUIC's RTT estimate. If two echoes in a row disagree with it, the next probes are PINGs, which update it.
// - PINGs cost more than echoes, so overload must not cause them. Under load (base/timeout.hpp), an echo gets more
//   time, and its RTT is ignored.
// - With Liveness::by_owner, an idle connection *rests*: ngtcp2's clock is stopped, so echoes alone keep it open. Their
//   RTT is ignored too, because the first packet after a long pause may have to wake a radio.

#include "net/quic/connection.hpp"

namespace grapevine::quic {
namespace {

// An RTT difference below this, or below an eighth of the RTT if that is more, counts as noise.
constexpr base::Duration kRttNoise = std::chrono::milliseconds(2);
constexpr base::Duration::rep kMeasuringPingsMax = 4;

}  // namespace

Echoes* Connection::echoes() {
    if (!echoes_ && established_ && secret_) echoes_.emplace(*secret_, origin_);
    return echoes_ ? &*echoes_ : nullptr;
}

void Connection::probe(base::Now now) {
    echo_multiplier_ = static_cast<std::uint8_t>(now.multiplier);
    if (echo_due_ && echo_multiplier_ > 1) return;  // The previous echo is still pending.
    const bool measures = measuring_pings_ > 0;
    if (measures) --measuring_pings_;
    const bool needs_packet = !is_resting_ && now - last_received_ >= idle_timeout() * 3 / 10;
    const bool is_calm = !waiting_since_ && !echo_due_ && !measures && !needs_packet;
    echo_wanted_ = is_calm && echoes() != nullptr && echoes_->may_ask();
    if (!echo_wanted_ || !echoes_->are_known()) ping();
}

void Connection::receive_echo(const ReceivedPacket& packet, base::TimePoint now) {
    if (!steering_ && packet.remote != remote_) {
        ++shared_.counters.dropped_wrong_path;
        return;
    }
    const bool were_known = echoes_ && echoes_->are_known();
    const Echoes::Heard heard = echoes() != nullptr ? echoes_->take(packet.payload) : Echoes::Heard::nothing;
    if (heard == Echoes::Heard::nothing) {
        ++shared_.counters.dropped_malformed;
        return;
    }
    bytes_received_ += packet.payload.size();
    echoed_at_ = now;
    const bool is_fresh = heard == Echoes::Heard::answer || now - last_received_ < idle_timeout() / 3;
    if (is_fresh && !waiting_since_) acknowledged_at_ = now;
    if (now - acknowledged_at_ < kNoAckTimeout) last_answered_ = now;
    if (!were_known) {
        set_keep_alive();
        request_write();
    }
    if (heard == Echoes::Heard::answer) {
        echo_due_.reset();
        resume(now);
        const auto off = std::chrono::abs(now - echo_sent_ - echo_rtt_) / std::max(kRttNoise, echo_rtt_ / 8);
        const bool is_off = off > 0 && echo_multiplier_ == 1 && liveness_ == Liveness::keep_alive;
        if (std::exchange(was_echo_off_, is_off) && is_off)
            measuring_pings_ = static_cast<std::uint8_t>(std::min(off, kMeasuringPingsMax));
    }
}

void Connection::write_echoes(PacketBatch& batch, base::TimePoint now) {
    const bool asks = std::exchange(echo_wanted_, false);
    if (!asks && !(echoes_ && echoes_->owes_answer())) return;
    const ngtcp2_cid* cid = ngtcp2_conn_get_dcid(conn_);
    if (cid->datalen != kCidBytes) return;
    const Echoes::PeerCid peer(cid->data, kCidBytes);
    Destination to;
    fill_destination(to, *ngtcp2_conn_get_path(conn_), NGTCP2_ECN_NOT_ECT);
    const auto send = [&](const Echoes::Packet& packet) {
        batch.add(packet, to);
        bytes_sent_ += packet.size();
    };
    if (echoes_->owes_answer()) send(echoes_->answer(peer));
    if (!asks) return;
    send(echoes_->ask(peer));
    echo_sent_ = now;
    echo_rtt_ = smoothed_rtt();
    if (echoes_->are_known()) echo_due_ = now + probe_timeout() * echo_multiplier_;
}

bool Connection::misses_echo(base::TimePoint now) {
    if (!echo_due_ || now < *echo_due_) return false;
    echo_due_.reset();
    ping();
    return last_heard() < echo_sent_;
}

// The smaller of the two ends' idle timeouts (RFC 9000, section 10.1).
base::Duration Connection::idle_timeout() const {
    const ngtcp2_transport_params* peer = ngtcp2_conn_get_remote_transport_params(conn_);
    const ngtcp2_duration ours = to_native(shared_.config.idle_timeout);
    if (peer == nullptr || peer->max_idle_timeout == 0 || peer->max_idle_timeout >= ours)
        return shared_.config.idle_timeout;
    return base::Duration(static_cast<base::Duration::rep>(peer->max_idle_timeout));
}

void Connection::set_liveness(Liveness liveness) {
    liveness_ = liveness;
    set_keep_alive();
}

void Connection::set_keep_alive() {
    base::Duration after = shared_.config.keep_alive;
    if (after <= base::Duration::zero() || liveness_ == Liveness::by_owner)
        return ngtcp2_conn_set_keep_alive_timeout(conn_, UINT64_MAX);
    if (echoes_ && echoes_->are_known()) after = std::max(after, idle_timeout() / 2);
    ngtcp2_conn_set_keep_alive_timeout(conn_, to_native(after));
}

}  // namespace grapevine::quic
