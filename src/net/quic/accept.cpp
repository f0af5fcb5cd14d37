// Handles packets that belong to no connection: accepts new connections, and sends stateless replies.
//
// Rules
// - A reply is at most three times as large as the packet that caused it (RFC 9000 section 8.1). A stateless reset is
//   smaller than that packet, so that two endpoints cannot reset each other for ever (section 10.3.3).
// - Every kind of answer has a rate limit of its own. Whatever is dropped is counted by cause.
// - A new connection is checked against, in this order: shutdown, the connection limit, its host's budget, the token
//   (Retry), and the handshake limit (unproven.hpp). Once Limits::retry_above_handshakes is reached, only clients that
//   have proved their address get any state. A share of all connections is reserved for this endpoint's own dials.

#include <algorithm>

#include <ngtcp2/ngtcp2_crypto.h>

#include "base/strangers.hpp"
#include "net/quic/endpoint_impl.hpp"

namespace grapevine::quic {
namespace {

// The smallest valid short-header packet: header with our eight-byte id, packet number and AEAD tag.
constexpr std::size_t kShortPacketBytesMin = 1 + kCidBytes + 4 + 16;
constexpr std::size_t kResetBytesMin = NGTCP2_MIN_STATELESS_RESET_RANDLEN + NGTCP2_STATELESS_RESET_TOKENLEN;
// Size limit of a stateless reset. Large enough for it to look like an ordinary short-header packet.
constexpr std::size_t kResetBytesMax = 43;
constexpr base::Duration kTokenLifetime = base::Duration(std::chrono::seconds(10));
constexpr std::size_t kKeptForDials = 16;  // 1/n of Limits::connections_max is reserved for dials.
constexpr base::RateLimit kAnswerRate{100, 100};
constexpr base::RateLimit kRetryRate{5000, 256};

// Whether this is a Handshake packet (RFC 9000 section 17.2.4). Its sender has our reset token, and may have completed
// the handshake after we dropped the connection. Without a reset it would wait for its idle timeout.
bool is_handshake(base::ByteView packet) {
    return (packet.front() & 0xF0U) == 0xE0U;
}

}  // namespace

void Endpoint::Impl::on_stranger(const ReceivedPacket& packet, const ngtcp2_version_cid& header, base::TimePoint now) {
    if (header.version == 0 && (packet.payload.front() & 0x80U) == 0) return on_unknown_short(packet, now);
    ngtcp2_pkt_hd full{};
    if (ngtcp2_accept(&full, packet.payload.data(), packet.payload.size()) != 0) {
        // A packet of a handshake that we have forgotten, or an Initial that breaks the rules.
        ++shared_.counters.dropped_unknown_connection;
        if (is_handshake(packet.payload) && header.dcidlen == kCidBytes)
            answer_reset(packet, Cid(base::ByteView(header.dcid, header.dcidlen)), now);
        return;
    }
    on_initial(packet, full, now);
}

// Either this is the peer's stateless reset, or we have lost the connection's state.
void Endpoint::Impl::on_unknown_short(const ReceivedPacket& packet, base::TimePoint now) {
    const base::ByteView bytes = packet.payload;
    if (bytes.size() >= kResetBytesMin && shared_.cids.has_tokens()) {
        const auto token = bytes.last(NGTCP2_STATELESS_RESET_TOKENLEN);
        const auto ref = shared_.cids.find_token(shared_.secrets.token_digest(token));
        Connection* connection = ref ? touch(*ref) : nullptr;
        if (connection != nullptr) {
            connection->on_stateless_reset();
            return settle(*connection, now);
        }
    }
    ++shared_.counters.dropped_unknown_connection;
    if (bytes.size() >= kShortPacketBytesMin) answer_reset(packet, Cid(bytes.subspan(1, kCidBytes)), now);
}

void Endpoint::Impl::on_initial(const ReceivedPacket& packet, const ngtcp2_pkt_hd& header, base::TimePoint now) {
    const base::SocketAddr source = shared_.source_of(packet.remote);
    if (!may_accept(source, now)) return;
    Accepting accepting{header, header.dcid, false, packet.local, packet.remote};
    if (!check_token(packet, accepting, now)) return;
    const bool is_crowded = unproven_.handshakes() >= shared_.config.limits.retry_above_handshakes;
    if (!accepting.after_retry && (is_crowded || !unproven_.takes_unvalidated(now)))
        return answer_retry(packet, header, now);
    if (make_room_for_handshake(source, now)) accept(packet, accepting, now);
}

bool Endpoint::Impl::make_room_for_handshake(const base::SocketAddr& source, base::TimePoint now) {
    if (unproven_.handshakes() < shared_.config.limits.handshakes_max) return true;
    const auto other = unproven_.handshakes() > 0 ? unproven_.handshake_to_go(source, now) : std::nullopt;
    ++(other ? shared_.counters.dropped_unproven : shared_.counters.dropped_handshake_limit);
    if (other) close(*other, CloseCause::application_local, 0, "too many handshakes", now);
    return other.has_value();
}

// The handshake validates the client's address only if the client did not change hosts during it.
void Endpoint::Impl::on_established(Connection& connection, base::TimePoint now) {
    unproven_.on_established(connection.ref(), connection.has_moved() ? Validated::no : Validated::yes, now);
    if (!shared_.config.awaits_proof) (void)unproven_.on_proven(connection.ref(), Proof::application);
}

void Endpoint::Impl::close_unproven(base::TimePoint now) {
    while (const auto ref = unproven_.connection_to_go(now)) {
        ++shared_.counters.dropped_unproven;
        unproven_.on_closed(*ref);
        close(*ref, CloseCause::application_local, 0, "the connection was not used", now);
    }
}

void Endpoint::Impl::limit_gaps(const Connection& grown, base::TimePoint now) {
    if (grown.peer_heap_bytes() <= base::strangers::kGapBytesUsual) return;
    if (shared_.peer_heap_bytes <= base::strangers::kGapBytesMax) return;
    base::FairShare<ConnectionRef> holdings;
    // After one lost packet, a fast stream legitimately has a whole window of out-of-order data.
    std::uint64_t excusable = shared_.config.limits.stream_memory_bytes / 2;
    for (const auto& [ref, connection] : connections_) {
        const std::uint64_t usual =
            connection->has_isolated_streams() ? 2 * shared_.config.limits.connection_window_bytes : 0;
        const std::uint64_t excused = std::min<std::uint64_t>({connection->peer_heap_bytes(), usual, excusable});
        excusable -= excused;
        if (const std::size_t bytes = connection->peer_heap_bytes() - excused; bytes > base::strangers::kGapBytesUsual)
            holdings.add(ref, shared_.source_of(connection->remote()), now, bytes);
    }
    if (holdings.weight() <= base::strangers::kGapBytesMax) return;
    const ConnectionRef most = holdings.evict();
    ++shared_.counters.dropped_gaps;
    penalize(most, now);
    close(most, CloseCause::application_local, 0, "too much out-of-order data", now);
}

void Endpoint::Impl::prove(ConnectionRef ref, Proof proof) {
    if (!unproven_.on_proven(ref, proof)) return;
    Connection* connection = touch(ref);
    if (connection == nullptr) return;
    connection->open_window();
    connection->meter.if_unused = TrafficClass::membership;
}

void Endpoint::Impl::penalize(ConnectionRef ref, base::TimePoint now) {
    const Connection* connection = find(ref);
    if (connection != nullptr) unproven_.penalize(shared_.source_of(connection->remote()), clamp(now));
}

bool Endpoint::Impl::may_accept(const base::SocketAddr& source, base::TimePoint now) {
    if (shut_down_ || shared_.tls.alpns().empty()) {
        ++shared_.counters.dropped_shutdown;
        return false;
    }
    const std::size_t all = shared_.config.limits.connections_max;
    if (connections_.size() >= all - all / kKeptForDials) {
        ++shared_.counters.dropped_connection_limit;
        return false;
    }
    if (!unproven_.can_pay(source, now)) {
        ++shared_.counters.dropped_source_limit;
        return false;
    }
    return true;
}

// False if the packet carries a Retry token that is not ours, not for this address, or too old.
bool Endpoint::Impl::check_token(const ReceivedPacket& packet, Accepting& accepting, base::TimePoint now) {
    const ngtcp2_pkt_hd& header = accepting.header;
    if (header.tokenlen == 0 || header.token[0] != NGTCP2_CRYPTO_TOKEN_MAGIC_RETRY2)
        return true;  // No Retry token. Other kinds of token are ignored.
    const NativeAddr remote(packet.remote);
    const Secret& secret = shared_.secrets.retry_secret();
    const ngtcp2_addr addr = remote.view();
    const int rv = ngtcp2_crypto_verify_retry_token2(
        &accepting.original_dcid, header.token, header.tokenlen, secret.data(), secret.size(), header.version,
        addr.addr, addr.addrlen, &header.dcid, to_native(kTokenLifetime), to_native(now));
    accepting.after_retry = rv == 0;
    shared_.counters.dropped_bad_token += rv == 0 ? 0 : 1;
    return rv == 0;
}

void Endpoint::Impl::accept(const ReceivedPacket& packet, const Accepting& accepting, base::TimePoint now) {
    const ConnectionRef ref{++last_ref_};
    auto made = Connection::accept(shared_, ref, accepting, now);
    if (!made) {
        ++shared_.counters.dropped_malformed;
        return;
    }
    ++shared_.counters.handshakes_started;
    unproven_.on_accepted(ref, shared_.source_of(packet.remote), accepting.after_retry ? Validated::yes : Validated::no,
                          now);
    connections_[ref] = std::move(*made);
    deliver(ref, packet, now);
}

void Endpoint::Impl::answer_version(const ReceivedPacket& packet, const ngtcp2_version_cid& header,
                                    base::TimePoint now) {
    if (packet.payload.size() < kInitialBytesMin || header.version == 0) {
        ++shared_.counters.dropped_malformed;
        return;
    }
    if (!versions_.take(kAnswerRate, now)) {
        ++shared_.counters.dropped_rate_limit;
        return;
    }
    std::array<std::uint8_t, 256> out{};
    std::uint8_t unused = 0;
    shared_.secrets.fill({&unused, 1});
    const std::array<std::uint32_t, 1> supported{NGTCP2_PROTO_VER_V1};
    const ngtcp2_ssize bytes =
        ngtcp2_pkt_write_version_negotiation(out.data(), out.size(), unused, header.scid, header.scidlen, header.dcid,
                                             header.dcidlen, supported.data(), supported.size());
    if (bytes > 0 && answer(packet, base::ByteView(out).first(static_cast<std::size_t>(bytes))))
        ++shared_.counters.version_negotiations_sent;
}

void Endpoint::Impl::answer_retry(const ReceivedPacket& packet, const ngtcp2_pkt_hd& header, base::TimePoint now) {
    if (!retries_.take(kRetryRate, now)) {
        ++shared_.counters.dropped_rate_limit;
        return;
    }
    const ngtcp2_cid own = shared_.secrets.new_cid();
    const NativeAddr remote(packet.remote);
    const ngtcp2_addr addr = remote.view();
    const Secret& secret = shared_.secrets.retry_secret();
    std::array<std::uint8_t, NGTCP2_CRYPTO_MAX_RETRY_TOKENLEN2> token{};
    const ngtcp2_ssize token_bytes =
        ngtcp2_crypto_generate_retry_token2(token.data(), secret.data(), secret.size(), header.version, addr.addr,
                                            addr.addrlen, &own, &header.dcid, to_native(now));
    if (token_bytes < 0) return;
    std::array<std::uint8_t, 512> out{};
    const ngtcp2_ssize bytes =
        ngtcp2_crypto_write_retry(out.data(), out.size(), header.version, &header.scid, &own, &header.dcid,
                                  token.data(), static_cast<std::size_t>(token_bytes));
    if (bytes > 0 && answer(packet, base::ByteView(out).first(static_cast<std::size_t>(bytes))))
        ++shared_.counters.retries_sent;
}

void Endpoint::Impl::answer_reset(const ReceivedPacket& packet, const Cid& cid, base::TimePoint now) {
    const std::size_t size = std::min(packet.payload.size() - 1, kResetBytesMax);
    if (size < kResetBytesMin) return;
    if (!resets_.take(kAnswerRate, now)) {
        ++shared_.counters.dropped_rate_limit;
        return;
    }
    ngtcp2_cid native{};
    ngtcp2_cid_init(&native, cid.bytes.data(), cid.length);
    const ResetToken token = shared_.secrets.reset_token(native);
    std::array<std::uint8_t, kResetBytesMax> random{};
    shared_.secrets.fill(random);
    std::array<std::uint8_t, kResetBytesMax> out{};
    const ngtcp2_ssize bytes = ngtcp2_pkt_write_stateless_reset(out.data(), size, token.data(), random.data(),
                                                                size - NGTCP2_STATELESS_RESET_TOKENLEN);
    if (bytes > 0 && answer(packet, base::ByteView(out).first(static_cast<std::size_t>(bytes))))
        ++shared_.counters.stateless_resets_sent;
}

bool Endpoint::Impl::answer(const ReceivedPacket& packet, base::ByteView bytes) {
    if (answers_.size() >= kAnswersMax) {
        ++shared_.counters.dropped_rate_limit;
        return false;
    }
    Destination destination;
    destination.local = packet.local;
    destination.add(packet.remote);
    answers_.push_back({destination, base::Bytes(bytes.begin(), bytes.end())});
    return true;
}

}  // namespace grapevine::quic
