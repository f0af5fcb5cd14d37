#include "net/quic/connection.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.hpp"

namespace grapevine::quic {

Connection::Connection(Shared& shared, ConnectionRef ref, Origin origin, base::TimePoint now)
    : shared_(shared),
      ref_(ref),
      origin_(origin),
      ledger_entry_(shared.ledger, telemetry::Kind::connection),
      starting_(shared.ledger, origin == Origin::outgoing ? telemetry::Kind::dial : telemetry::Kind::handshake),
      heap_(shared.peer_heap_bytes),
      datagrams_(shared.config.limits.datagram_queue_max),
      created_(now),
      last_received_(now),
      last_answered_(now),
      acknowledged_at_(now) {}

Connection::~Connection() {
    shared_.budget.change(in_budget_, 0);
    shared_.cids.remove_all(cids);
    if (peer_counted_) {
        std::vector<ConnectionRef>& of_peer = shared_.per_peer.at(peer_);
        of_peer.erase(std::ranges::find(of_peer, ref_));  // Only one, because a restarted dial keeps its ref.
        if (of_peer.empty()) shared_.per_peer.erase(peer_);
    }
    if (conn_ != nullptr) ngtcp2_conn_del(conn_);
}

// Converts `now` to an ngtcp2 timestamp, which must never decrease.
ngtcp2_tstamp Connection::stamp(base::TimePoint now) {
    if (std::exchange(is_resting_, false) || suspended_until_) ahead_ = to_time(last_stamp_) - now;
    last_stamp_ = std::max(last_stamp_, to_native(now + ahead_));
    return last_stamp_;
}

void Connection::receive(const ReceivedPacket& packet, base::TimePoint now) {
    if (ending_) return;
    if (is_echo(packet.payload)) return receive_echo(packet, now);
    const bool is_tried =
        std::find(also_.begin(), also_.end(), packet.remote) != also_.end() || is_path_of_peer(packet.remote);
    if (origin_ == Origin::outgoing && winner_known_ && !steering_ && packet.remote != remote_ && !is_tried) {
        ++shared_.counters.dropped_wrong_path;
        return;
    }
    if (origin_ == Origin::outgoing && !steering_ && !is_tried) remote_ = packet.remote;
    bytes_received_ += packet.payload.size();
    if (may_send_ && packet.remote == remote_) *may_send_ += kAmplificationMax * packet.payload.size();
    const NativePath native{NativeAddr(packet.local), NativeAddr(packet.remote)};
    const bool true_path = origin_ == Origin::incoming && established_ && !steering_;
    const ngtcp2_path path = true_path ? native.view() : *ngtcp2_conn_get_path(conn_);
    const ngtcp2_pkt_info info{static_cast<std::uint8_t>(packet.ecn)};
    static_cast<void>(take_authenticated());
    ngtcp2_conn_info before{};
    ngtcp2_conn_get_conn_info(conn_, &before);
    const bool is_plain = established_ && !tls_ && !traversal_ && (steering_ || packet.remote == remote_);
    bool may_wait = false;
    got_data_ = false;
    ExtensionNews news;
    std::optional<Translation> translation;
    if (has_extensions_) translation.emplace(news);
    heap_.set_counting(established_);
    const int rv = ngtcp2_conn_read_pkt(conn_, &path, &info, packet.payload.data(), packet.payload.size(), stamp(now));
    heap_.set_counting(false);
    translation.reset();
    if (take_authenticated()) {
        follow_handshake(packet, now);
        if (has_extensions_) take_news(news, now);
        follow_to_direct_path(packet.remote);
        answered_ = true;
        outage_ends_.reset();
        resume(now);
        last_received_ = now;
        ngtcp2_conn_info after{};
        ngtcp2_conn_get_conn_info(conn_, &after);
        const bool has_acknowledged = after.bytes_in_flight < before.bytes_in_flight;
        if (after.bytes_in_flight == 0 || has_acknowledged) acknowledged_at_ = now;
        if (has_acknowledged && established_) {
            const base::Duration rtt(static_cast<base::Duration::rep>(after.latest_rtt));
            shared_.recent_rtt = std::min(rtt, (shared_.recent_rtt + rtt) / 2);
            flight_limit_.on_acknowledged(before.bytes_in_flight - after.bytes_in_flight, rtt);
        }
        // A shrinking congestion window indicates loss, and retransmission must not be delayed.
        may_wait = is_plain && after.cwnd >= before.cwnd && (got_data_ || (ack_due_ && has_acknowledged));
        if (now - acknowledged_at_ < kNoAckTimeout) last_answered_ = now;
        if (!also_.empty()) settle_on(packet.remote);
    }
    acknowledge(packet, may_wait, now);
    if (rv != 0) fail(rv, now);
    if (established_ && tls_ && !ending_ && !tells_address()) finish_tls(now);
}

void Connection::acknowledge(const ReceivedPacket& packet, bool may_wait, base::TimePoint now) {
    ack_bytes_ += packet.payload.size();
    if (!may_wait || ack_bytes_ >= kAckWaitBytesMax || has_data()) return request_write();
    if (!ack_due_) ack_due_ = now + kAckWait;
}

void Connection::follow_handshake(const ReceivedPacket& packet, base::TimePoint now) {
    if (origin_ == Origin::incoming && !established_ && now - last_received_ >= kInitialRtt) {
        if (packet.remote != remote_) {
            has_moved_ = has_moved_ || base::host_of(packet.remote) != base::host_of(remote_);
            may_send_ = kAmplificationMax * packet.payload.size();
        }
        remote_ = packet.remote;
        local_ = packet.local;
    }
}

void Connection::expire(base::TimePoint now) {
    if (ending_ || waits_out_outage(now)) return;
    if (const Armed over = telling_deadline(); over && *over <= now) return end_unanswered();
    request_write();
    const int rv = ngtcp2_conn_handle_expiry(conn_, stamp(now));
    if (rv != 0) return fail(rv, now);
    if (!misses_echo(now) && !is_unanswered(now)) return;
    quiet_told_at_ = now;
    if (!quiet_at_ || last_received_ > *quiet_at_) {
        quiet_at_ = now;
        is_elsewhere_ = false;
    }
    shared_.events.push(PeerQuiet{ref_});
}

// True at most once in a probe timeout, because ngtcp2 does not say which of its timers has expired. Otherwise the
// pacing deadline of a PING that answers PeerQuiet would cause the next PeerQuiet.
bool Connection::is_unanswered(base::TimePoint now) const {
    if (!established_ || !waiting_since_ || last_received_ > *waiting_since_) return false;
    return now - std::max(*waiting_since_, quiet_told_at_) >= probe_timeout();
}

base::Duration Connection::smoothed_rtt() const {
    ngtcp2_conn_info info{};
    ngtcp2_conn_get_conn_info(conn_, &info);
    return base::Duration(static_cast<base::Duration::rep>(info.smoothed_rtt));
}

base::Duration Connection::probe_timeout() const {
    return base::Duration(static_cast<base::Duration::rep>(ngtcp2_conn_get_pto(conn_)));
}

void Connection::try_also(const std::vector<base::SocketAddr>& addresses) {
    if (ending_ || steering_ || origin_ != Origin::outgoing || !established_) return;
    also_.clear();
    for (const base::SocketAddr& address : addresses)
        if (address != remote_ && also_.size() + 1 < kCandidatesMax) also_.push_back(address);
    ping_wanted_ = ping_wanted_ || !also_.empty();
}

void Connection::settle_on(const base::SocketAddr& remote) {
    also_.clear();
    if (remote == remote_) return;
    remote_ = remote;
    flight_limit_ = {};
    ++shared_.counters.path_changes;
    shared_.events.push(PathChanged{ref_, remote_});
}

bool Connection::steer(const Steering& steering) {
    if (ending_ || steering_ == steering) return false;
    const bool is_elsewhere = remote_ != steering.remote;
    steering_ = steering;
    also_.clear();
    remote_ = steering.remote;
    ping_wanted_ = ping_wanted_ || is_elsewhere;  // Detects losses on the old path quickly.
    is_elsewhere_ = is_elsewhere_ || is_elsewhere;
    if (is_elsewhere) flight_limit_ = {};
    return true;
}

void Connection::on_unreachable(const base::SocketAddr& remote) {
    if (ending_ || !dialing_ || answered_ || !dialing_->candidates.strike(remote)) return;
    if (dialing_->candidates.empty())
        end({CloseCause::unreachable, 0, "each candidate address is reported unreachable"});
}

bool Connection::add_candidates(const std::vector<base::SocketAddr>& candidates, base::TimePoint now) {
    if (!is_unanswered_dial() || !dialing_->candidates.add(candidates)) return false;
    restart_dial(now);
    return true;
}

bool Connection::dial_again(base::Duration age_min, base::TimePoint now) {
    if (!is_unanswered_dial() || now - dialing_->started < age_min) return false;
    restart_dial(now);
    return true;
}

void Connection::restart_dial(base::TimePoint now) {
    dialing_->started = now;
    end({CloseCause::unreachable, 0, "another path became known"});
    ending_->retry_dial = true;
}

void Connection::on_stateless_reset() {
    if (!ending_) {
        ++shared_.counters.resets_received;
        end({CloseCause::stateless_reset, 0, {}});
        ending_->linger = linger_time();
    }
}

void Connection::close(CloseCause cause, std::uint64_t code, std::string_view reason, base::TimePoint now) {
    if (ending_) return;
    reason = reason.substr(0, kReasonBytesMax);
    const base::ByteView bytes = base::as_bytes(reason);
    ngtcp2_ccerr error{};
    ngtcp2_ccerr_set_application_error(&error, std::min<std::uint64_t>(code, NGTCP2_MAX_VARINT), bytes.data(),
                                       bytes.size());
    std::vector<base::Bytes> packets = write_final_packets(now);
    end_with_packet({cause, code, std::string(reason)}, error, now);
    std::move(ending_->packets.begin(), ending_->packets.end(), std::back_inserter(packets));
    ending_->packets = std::move(packets);
}

// Writes pending acknowledgements, which ngtcp2 does not send with CONNECTION_CLOSE. Otherwise, if the application
// closes right after reading the end of a stream, a peer that awaits the acknowledgement would assume the data lost.
std::vector<base::Bytes> Connection::write_final_packets(base::TimePoint now) {
    std::vector<base::Bytes> packets;
    std::array<std::uint8_t, kPacketBytesMax> room;
    while (established_ && packets.size() < kFinalPacketsMax) {
        ngtcp2_path_storage path;
        ngtcp2_path_storage_zero(&path);
        ngtcp2_pkt_info info{};
        const ngtcp2_ssize bytes = write_stream_frame(nullptr, room, stamp(now), &path.path, &info);
        if (bytes <= 0) break;
        packets.emplace_back(room.begin(), room.begin() + bytes);
    }
    return packets;
}

// Callbacks.

// Returns false if the peer did not authenticate, or already has too many connections.
bool Connection::admit_peer() {
    const base::EndpointId* seen = tls_->establish_peer();
    if (seen == nullptr) return false;
    if (origin_ == Origin::incoming) {
        if (shared_.connections_of(*seen) >= shared_.config.limits.connections_per_peer_max) {
            ++shared_.counters.dropped_peer_limit;
            refused_ = true;
            return false;
        }
        peer_ = *seen;
        peer_counted_ = true;
        shared_.per_peer[peer_].push_back(ref_);
    }
    alpn_ = tls_->alpn();
    return true;
}

void Connection::announce() {
    announced_ = true;
    const bool is_validated = established_ && !has_moved_;
    const base::SocketAddr source = is_validated ? shared_.source_of(remote_) : base::SocketAddr{};
    shared_.events.push(Connected{ref_, peer_, alpn_, origin_, remote_, early_data_, source});
}

int Connection::on_handshake_completed() {
    if (origin_ == Origin::incoming && tls_->alpn() == kAddressDiscoveryAlpn) return begin_telling_address();
    if (!announced_ && !admit_peer()) return NGTCP2_ERR_CALLBACK_FAILURE;
    established_ = true;
    may_send_.reset();
    if (!has_moved_) shared_.dial_budget.on_answered(remote_);
    established_at_ = to_time(last_stamp_);
    starting_ = telemetry::LedgerEntry();
    dialing_.reset();
    ++shared_.counters.handshakes_completed;
    secret_ = tls_->export_secret();
    has_extensions_ = origin_ == Origin::outgoing && tls_->has_extensions();
    set_keep_alive();
    settle_early_data();
    if (!announced_) announce();
    return 0;
}

void Connection::on_server_hello() {
    winner_known_ = true;
}

void Connection::on_path_validated(const ngtcp2_path& path) {
    const base::SocketAddr remote = from_native(path.remote);
    if (origin_ == Origin::incoming && !steering_ && remote != remote_) {
        remote_ = remote;
        ++shared_.counters.path_changes;
        shared_.events.push(PathChanged{ref_, remote_});
    }
}

// Ending.

void Connection::end(CloseReason reason) {
    ending_.emplace();
    ending_->reason = std::move(reason);
    ending_->silent = origin_ == Origin::incoming && !answered_ && !announced_;
}

base::Duration Connection::linger_time() const {
    return 3 * probe_timeout();
}

void Connection::end_with_packet(CloseReason reason, const ngtcp2_ccerr& error, base::TimePoint now) {
    std::array<std::uint8_t, kPacketBytesMax> room;
    ngtcp2_path_storage path;
    ngtcp2_path_storage_zero(&path);
    ngtcp2_pkt_info info{};
    const ngtcp2_ssize bytes =
        ngtcp2_conn_write_connection_close(conn_, &path.path, &info, room.data(), room.size(), &error, stamp(now));
    end(std::move(reason));
    if (bytes > 0) {
        ending_->packets.emplace_back(room.begin(), room.begin() + bytes);
        fill_destination(ending_->destination, path.path, info.ecn);
        limit_amplification(ending_->destination, static_cast<std::size_t>(bytes), now);
        ending_->linger = linger_time();
    }
}

void Connection::end_unanswered() {
    if (origin_ == Origin::outgoing && !answered_)
        end({CloseCause::unreachable, 0, "no candidate address answered"});
    else
        end({CloseCause::handshake_timeout, 0, "the handshake did not finish in time"});
}

void Connection::on_peer_closed() {
    if (reset_seen_) {
        ++shared_.counters.resets_received;
        end({CloseCause::stateless_reset, 0, {}});
    } else {
        const ngtcp2_ccerr* error = ngtcp2_conn_get_ccerr(conn_);
        const bool application = error->type == NGTCP2_CCERR_TYPE_APPLICATION;
        const bool alert = (error->error_code & ~0xffULL) == NGTCP2_CRYPTO_ERROR;
        CloseCause cause = alert ? CloseCause::tls : CloseCause::transport_remote;
        cause = application ? CloseCause::application_remote : cause;
        const auto text = base::as_text({error->reason, std::min(error->reasonlen, kReasonBytesMax)});
        end({cause, error->error_code, std::string(text), last_received_ - acknowledged_at_ >= kNoAckAtClose});
        blame_candidate();
    }
    ending_->linger = linger_time();
}

void Connection::fail_tls(base::TimePoint now) {
    const bool wrong = tls_ && tls_->peer().wrong;
    const std::uint8_t alert = ngtcp2_conn_get_tls_alert(conn_);
    ngtcp2_ccerr error{};
    ngtcp2_ccerr_set_tls_alert(&error, alert, nullptr, 0);
    const CloseCause cause = wrong ? CloseCause::wrong_peer : CloseCause::tls;
    const char* text = wrong ? "the peer's key is not the id that was dialled" : "the TLS handshake failed";
    end_with_packet({cause, error.error_code, text}, error, now);
    shared_.counters.wrong_peer += wrong ? 1 : 0;
    blame_candidate();
}

// Drops the candidate that answered, as the wrong peer or unusable. The dial continues with any remaining ones.
void Connection::blame_candidate() {
    if (dialing_ && dialing_->candidates.strike(remote_)) ending_->retry_dial = !dialing_->candidates.empty();
}

void Connection::fail(int rv, base::TimePoint now) {
    ngtcp2_ccerr error{};
    switch (rv) {
        case NGTCP2_ERR_DRAINING: return on_peer_closed();
        case NGTCP2_ERR_CRYPTO: return fail_tls(now);
        case NGTCP2_ERR_HANDSHAKE_TIMEOUT: return end_unanswered();
        case NGTCP2_ERR_IDLE_CLOSE: return established_ ? end({CloseCause::idle_timeout, 0, {}}) : end_unanswered();
        case NGTCP2_ERR_RECV_VERSION_NEGOTIATION:
            return end({CloseCause::version, 0, "the peer does not speak QUIC version 1"});
        case NGTCP2_ERR_DROP_CONN:
        case NGTCP2_ERR_RETRY: return end({CloseCause::transport_local, 0, ngtcp2_strerror(rv)});
        default: break;
    }
    if (refused_) {
        ngtcp2_ccerr_set_transport_error(&error, NGTCP2_CONNECTION_REFUSED, nullptr, 0);
        return end_with_packet({CloseCause::transport_local, error.error_code, "too many connections"}, error, now);
    }
    ngtcp2_ccerr_set_liberr(&error, rv, nullptr, 0);
    end_with_packet({CloseCause::transport_local, error.error_code, ngtcp2_strerror(rv)}, error, now);
}

ConnectionStats Connection::stats() const {
    ConnectionStats out;
    out.peer = peer_;
    out.alpn = alpn_;
    out.origin = origin_;
    out.remote = remote_;
    if (origin_ == Origin::incoming)
        out.local = established_ ? from_native(ngtcp2_conn_get_path(conn_)->local) : local_;
    out.created = created_;
    out.last_received = last_heard();
    out.smoothed_rtt = smoothed_rtt();
    out.bytes_sent = bytes_sent_;
    out.bytes_received = bytes_received_;
    out.packets_lost = frames_lost_;
    out.handshake_complete = established_;
    out.early_data = early_data_;
    out.streams_open = out.streams_isolated = streams_.isolated();
    for (const auto& [ref, stream] : streams_.ordinary())
        out.streams_open += stream.closed ? 0 : 1;
    return out;
}

}  // namespace grapevine::quic
