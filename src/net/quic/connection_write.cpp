// Writes a connection's packets, within congestion control and pacing, and computes its next deadline.
//
// The deadline is ngtcp2's, with two corrections. The pacing deadline is omitted when there is nothing more to send, or
// every packet would cost a wake-up. A deadline that is still due after all work is done is moved slightly into the
// future, so that the caller cannot spin.

#include <algorithm>

#include "net/quic/connection.hpp"

namespace grapevine::quic {
namespace {

// The first byte of a version 1 packet (RFC 9000 section 17.2): header form and type of an Initial.
constexpr std::uint8_t kTypeMask = 0xb0;
constexpr std::uint8_t kInitialType = 0x80;
constexpr int kBurstsPerWrite = 16;  // Then other connections have their turn.
constexpr base::Duration kSpinGuard = base::Duration(std::chrono::milliseconds(1));
constexpr base::Duration kPacingGuard = base::Duration(std::chrono::microseconds(10));
constexpr int kTimersMax = 4;  // ngtcp2 timers that may precede its probe: ACK, pacing, key update.
// The most that jump_to_probe() advances the clock: above most probe timeouts, far below the idle timeout.
constexpr base::Duration kJumpMax = base::Duration(std::chrono::seconds(5));
constexpr base::Duration kSilenceMax =
    base::Duration(std::chrono::seconds(5));  // After this long a silence, a path change does not count as a recovery.

}  // namespace

void Connection::fill_destination(Destination& out, const ngtcp2_path& path, std::uint8_t ecn) const {
    out.count = 0;
    out.local = {};
    out.ecn = static_cast<Ecn>(ecn & NGTCP2_ECN_MASK);
    if (steering_) {
        out.local = steering_->local;
        out.add(steering_->remote);
    } else if (origin_ == Origin::incoming && !established_) {
        out.local = local_;
        out.add(remote_);
    } else if (origin_ == Origin::incoming) {
        out.local = from_native(path.local);
        out.add(from_native(path.remote));
    } else if (winner_known_ || !dialing_) {
        out.local.family = remote_.family;
        out.add(remote_);
    } else {
        for (const base::SocketAddr& candidate : dialing_->candidates.left())
            out.add(candidate);
    }
}

// ngtcp2's own limit is not enough: it counts a client's bytes from any address, and is unaware of a dial's candidates.
void Connection::limit_amplification(Destination& to, std::size_t bytes, base::TimePoint now) {
    const std::size_t wanted = to.count;
    if (may_send_) {
        if (bytes > *may_send_) to.count = 0;
        *may_send_ -= bytes * to.count;
    } else if (dialing_ && !winner_known_ && purpose_ == Purpose::peer && shared_.config.trust_in) {
        std::vector<DialBudget::Target> targets;
        for (const base::SocketAddr& address : to.all()) {
            const Trust trust = shared_.config.trust_in(peer_, address);
            const bool sent_retry = bytes_received_ > 0 && address == remote_;
            targets.push_back({address, sent_retry ? std::min(trust, Trust::claimed) : trust});
        }
        to.count = 0;
        for (const base::SocketAddr& address : shared_.dial_budget.choose(targets, dialing_->unverified_sent, now))
            to.add(address);
    }
    shared_.counters.dropped_amplification += wanted - to.count;
}

void Connection::write(PacketBatch& batch, base::TimePoint now) {
    if (ending_) return;
    write_echoes(batch, now);
    if (suspended_until_ || !std::exchange(is_stirred_, false)) return;
    ack_due_.reset();
    ack_bytes_ = 0;
    bool ping = std::exchange(ping_wanted_, false) && established_;
    if (std::exchange(is_resumed_, false) || is_found_again(now)) {
        ping = true;
        if (bytes_in_flight() > 0) jump_to_probe(batch, now);
        if (ending_) return;
    }
    ngtcp2_tstamp ts = stamp(now);
    if (ping) {
        // ngtcp2 has no call to send a PING, so make its keep-alive due immediately.
        ngtcp2_conn_set_keep_alive_timeout(conn_, 1);
        ts = ++last_stamp_;
    }
    const auto sent_before = bytes_sent_;
    bool tries_also = ping && !also_.empty();
    if (tries_also) knock_at_relays(batch, ts);
    if (established_) traverse(batch, ts, now);
    if (address_due_) tell_address(batch, ts, now);
    if (ending_) return;
    bool more = true;
    for (int burst = 0; more && burst < kBurstsPerWrite; ++burst) {
        more = write_burst(batch, ts, now, tries_also);
        if (ending_) return;
        expiry_ = ngtcp2_conn_get_expiry(conn_);
        ngtcp2_conn_update_pkt_tx_time(conn_, ts);
        if (more && ngtcp2_conn_get_expiry(conn_) > ts) break;
    }
    if (ping) set_keep_alive();
    // If the window is open and nothing was written, pacing has held the PING back. It goes at the pacing deadline.
    if (ping && bytes_sent_ == sent_before && ngtcp2_conn_get_cwnd_left(conn_) > 0) ping_wanted_ = true;
    pacing_ = more;
    if (more || ping) expiry_ = ngtcp2_conn_get_expiry(conn_);
    end_if_stuck(now);
    if (!established_ || ending_) return;
    note_in_flight(now);
    note_stall(now);
    // With nothing in flight, a timer that is this far away is the idle timeout.
    is_resting_ = liveness_ == Liveness::by_owner && !waiting_since_ && !ping_wanted_ &&
                  expiry_ > last_stamp_ + to_native(idle_timeout() / 2);
}

// Checks data_in_flight_ too, because ngtcp2's count may include lost probes for ever (see end_if_stuck()).
bool Connection::is_flight_full(base::TimePoint now) {
    const std::uint64_t in_flight = bytes_in_flight();
    flight_limit_.on_sending(in_flight, now);
    const std::uint64_t limit = flight_limit_.bytes();
    if (!established_ || in_flight < limit || data_in_flight_ < limit) return false;
    flight_limit_.on_reached();
    if (flight_limit_.tells_slow()) shared_.events.push(PeerQuiet{ref_});  // Another path may be faster.
    return true;
}

// Black hole detection (RFC 8899 section 4.3), which ngtcp2 lacks. On PeerQuiet, an owner that steers the connection
// measures the path again.
void Connection::note_stall(base::TimePoint now) {
    const bool has_progressed = std::exchange(has_progressed_, false);
    if (has_progressed) stalls_ = 0;
    if (bytes_in_flight() == 0 || data_in_flight_ == 0) return unacknowledged_since_.reset();
    if (has_progressed || !unacknowledged_since_) unacknowledged_since_ = now;
    const bool is_heard = last_received_ > *unacknowledged_since_;
    if (!is_heard || now - *unacknowledged_since_ < kStalledAfter * probe_timeout()) return;
    unacknowledged_since_ = now;
    is_narrow_ = is_narrow_ || ++stalls_ > 1;
    shared_.events.push(PeerQuiet{ref_});
}

std::uint64_t Connection::bytes_in_flight() const {
    ngtcp2_conn_info info{};
    ngtcp2_conn_get_conn_info(conn_, &info);
    return info.bytes_in_flight;
}

// Returns true, once per silence, when the peer is heard again on another path or without acknowledging anything. Until
// then it may still send acknowledgements on the old path, because each side switches paths independently.
bool Connection::is_found_again(base::TimePoint now) {
    if (quiet_at_ && now - *quiet_at_ > kSilenceMax) quiet_at_.reset();
    if (!quiet_at_ || last_received_ <= *quiet_at_) return false;
    if (!is_elsewhere_ && acknowledged_at_ > *quiet_at_) return false;
    quiet_at_.reset();
    is_elsewhere_ = false;
    return established_;
}

// Advances this connection's clock, permanently, to ngtcp2's next probe timeout. If lost packets fill the window, only
// that probe detects it (RFC 9002 section 6.2.4), and the timeout doubles with each lost probe. Waiting is pointless
// once the peer is heard, but there is no other way to shorten it. A PING does not help, because ngtcp2 omits it when
// it sends an acknowledgement.
void Connection::jump_to_probe(PacketBatch& batch, base::TimePoint now) {
    const std::uint64_t before = bytes_in_flight();
    for (int timer = 0; timer < kTimersMax && bytes_in_flight() == before; ++timer) {
        const ngtcp2_tstamp due = std::max(ngtcp2_conn_get_expiry(conn_), last_stamp_);
        if (due - last_stamp_ > to_native(kJumpMax)) return;
        ahead_ += to_time(due) - to_time(last_stamp_);
        last_stamp_ = due;
        if (const int rv = ngtcp2_conn_handle_expiry(conn_, due); rv != 0) return fail(rv, now);
        bool tries_also = false;
        write_burst(batch, due, now, tries_also);
        if (ending_) return;
    }
}

void Connection::note_in_flight(base::TimePoint now) {
    if (!waiting_since_) acknowledged_at_ = now;  // Until now, there was nothing to acknowledge.
    if (bytes_in_flight() == 0)
        waiting_since_.reset();
    else if (!waiting_since_ || last_received_ > *waiting_since_)
        waiting_since_ = now;
}

void Connection::end_if_stuck(base::TimePoint now) {
    const bool waits = established_ && streams_.next_ready() != nullptr && ngtcp2_conn_get_cwnd_left(conn_) == 0;
    // Isolated streams get longer: after several short outages, the connection may just be awaiting a retransmission.
    const base::Duration limit = has_isolated_streams() ? std::max(kStuckMax, shared_.config.outage_max) : kStuckMax;
    if (!waits)
        stuck_since_.reset();
    else if (!stuck_since_)
        stuck_since_ = now;
    else if (now - *stuck_since_ >= limit && last_received_ > *stuck_since_)
        close(CloseCause::transport_local, 0, "nothing could be sent", now);
}

// Writes one send quantum. Returns true if there may be more to send now. If `tries_also` is set, the next packet is
// also sent to also_; only one, because those addresses are unverified.
bool Connection::write_burst(PacketBatch& batch, ngtcp2_tstamp ts, base::TimePoint now, bool& tries_also) {
    const std::size_t quantum = ngtcp2_conn_get_send_quantum(conn_);
    std::size_t written = 0;
    Destination to;
    while (written < quantum) {
        std::span<std::uint8_t> room = batch.room();
        if (steering_ || is_narrow_)
            room = room.first(std::min(room.size(), steering_ ? steering_->packet_max : kInitialBytesMin));
        const ngtcp2_ssize bytes = write_packet(room, ts, now, to);
        if (bytes < 0) {
            fail(static_cast<int>(bytes), now);
            return false;
        }
        if (bytes == 0) return false;
        if (std::exchange(tries_also, false))
            for (const base::SocketAddr& address : also_)
                to.add(address);
        if (!established_) limit_amplification(to, static_cast<std::size_t>(bytes), now);
        written += static_cast<std::size_t>(bytes);
        bytes_sent_ += static_cast<std::size_t>(bytes) * to.count;
        batch.commit(static_cast<std::size_t>(bytes), to);
    }
    return true;
}

// Writes one packet, from datagrams first, then from the streams in turn. Returns 0 if nothing can be sent now.
ngtcp2_ssize Connection::write_packet(std::span<std::uint8_t> room, ngtcp2_tstamp ts, base::TimePoint now,
                                      Destination& to) {
    ngtcp2_path_storage path;
    ngtcp2_path_storage_zero(&path);
    ngtcp2_pkt_info info{};
    const bool must_wait = early_data_must_wait() || (streams_.any_ready() && is_flight_full(now));
    for (;;) {
        ngtcp2_ssize rv = 0;
        Stream* stream = nullptr;
        if (!datagrams_.empty()) {
            rv = write_datagram(room, ts, &path.path, &info);
        } else {
            stream = must_wait ? nullptr : streams_.next_ready();
            rv = write_stream_frame(stream, room, ts, &path.path, &info);
        }
        if (rv == NGTCP2_ERR_WRITE_MORE || (stream != nullptr && skip_stream(*stream, rv))) continue;
        if (rv > 0) {
            fill_destination(to, path.path, info.ecn);
            rv = fill_up_initial(room, static_cast<std::size_t>(rv));
        }
        return rv;
    }
}

// ngtcp2 puts an Initial's padding in the 0-RTT packet that follows it. If the congestion window has no room for that
// packet, the datagram is too short, and the server must drop it (RFC 9000 section 14.1). So early data waits until
// both packets fit.
bool Connection::early_data_must_wait() const {
    return early_offered_ && ngtcp2_conn_get_cwnd_left(conn_) < kPacketBytesMax;
}

// Pads a short Initial datagram that early_data_must_wait() did not prevent. Receivers ignore the bytes after the last
// packet (RFC 9000 section 12.2).
ngtcp2_ssize Connection::fill_up_initial(std::span<std::uint8_t> room, std::size_t bytes) const {
    const bool initial = origin_ == Origin::outgoing && (room[0] & kTypeMask) == kInitialType;
    if (initial && bytes < kInitialBytesMin) {
        std::fill(room.begin() + static_cast<std::ptrdiff_t>(bytes), room.begin() + kInitialBytesMin, std::uint8_t{0});
        bytes = kInitialBytesMin;
    }
    return static_cast<ngtcp2_ssize>(bytes);
}

ngtcp2_ssize Connection::write_datagram(std::span<std::uint8_t> room, ngtcp2_tstamp ts, ngtcp2_path* path,
                                        ngtcp2_pkt_info* info) {
    base::Bytes& data = datagrams_.front();
    if (data.size() + kDatagramOverhead > std::min(ngtcp2_conn_get_path_max_tx_udp_payload_size(conn_), room.size())) {
        // The path MTU has shrunk since the datagram was queued.
        ++shared_.counters.dropped_datagram_queue;
        static_cast<void>(datagrams_.pop());
        return NGTCP2_ERR_WRITE_MORE;
    }
    int accepted = 0;
    const ngtcp2_vec vector{data.data(), data.size()};  // ngtcp2 rejects an empty vector.
    const ngtcp2_ssize rv =
        ngtcp2_conn_writev_datagram(conn_, path, info, room.data(), room.size(), &accepted,
                                    NGTCP2_WRITE_DATAGRAM_FLAG_MORE, 0, &vector, data.empty() ? 0 : 1, ts);
    if (accepted != 0) static_cast<void>(datagrams_.pop());
    return rv;
}

// With a null `stream`, writes only ngtcp2's own frames and finishes the current packet.
ngtcp2_ssize Connection::write_stream_frame(Stream* stream, std::span<std::uint8_t> room, ngtcp2_tstamp ts,
                                            ngtcp2_path* path, ngtcp2_pkt_info* info) {
    if (stream == nullptr) {
        return ngtcp2_conn_writev_stream(conn_, path, info, room.data(), room.size(), nullptr,
                                         NGTCP2_WRITE_STREAM_FLAG_NONE, -1, nullptr, 0, ts);
    }
    std::array<ngtcp2_vec, kVectorsPerWrite> vectors;
    const std::size_t count = stream->out.unsent(vectors, room.size());
    std::size_t offered = 0;
    for (std::size_t i = 0; i < count; ++i)
        offered += vectors[i].len;
    const bool fin = stream->fin_wanted && offered == stream->out.unsent_bytes();
    const std::uint32_t flags =
        NGTCP2_WRITE_STREAM_FLAG_MORE | (fin ? NGTCP2_WRITE_STREAM_FLAG_FIN : NGTCP2_WRITE_STREAM_FLAG_NONE);
    ngtcp2_ssize taken = -1;
    const ngtcp2_ssize rv = ngtcp2_conn_writev_stream(conn_, path, info, room.data(), room.size(), &taken, flags,
                                                      stream->ref.value, vectors.data(), count, ts);
    if (taken >= 0 && (rv > 0 || rv == NGTCP2_ERR_WRITE_MORE)) {
        stream->out.sent(static_cast<std::size_t>(taken));
        data_in_flight_ += static_cast<std::uint64_t>(taken);
        if (taken > 0) stuck_since_.reset();
        stream->fin_sent = stream->fin_sent || (fin && static_cast<std::size_t>(taken) == offered);
        streams_.end_turn(*stream);
    }
    return rv;
}

// Returns true if `rv` affects only this stream, which is then removed from the round robin.
bool Connection::skip_stream(Stream& stream, ngtcp2_ssize rv) {
    switch (rv) {
        case NGTCP2_ERR_STREAM_DATA_BLOCKED: streams_.leave(stream); return true;
        case NGTCP2_ERR_STREAM_SHUT_WR: on_stream_stopped(stream, 0); [[fallthrough]];
        case NGTCP2_ERR_STREAM_NOT_FOUND: streams_.retire(stream); return true;
        default: return false;
    }
}

Armed Connection::deadline(base::TimePoint now) const {
    if (ending_) return std::nullopt;
    if (suspended_until_) return std::max(*suspended_until_, now + kSpinGuard);
    Armed due = traversal_ ? traversal_->next_deadline() : telling_deadline();
    due = base::earliest(due, base::earliest(ack_due_, echo_due_));
    due = base::earliest(due, suspension_due());
    if (expiry_ != UINT64_MAX && !is_resting_) due = base::earliest(due, Armed(to_time(expiry_) - ahead_));
    if (!due || *due > now) return due;
    return now + (pacing_ ? kPacingGuard : kSpinGuard);
}

}  // namespace grapevine::quic
