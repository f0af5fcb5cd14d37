// Early data (0-RTT) and the session tickets that make it possible. See Config::zero_rtt for what it means.

#include <algorithm>

#include "net/quic/connection.hpp"

namespace grapevine::quic {
namespace {

// Size limit of the encoded transport parameters that matter to early data: at most ten ids and varints.
constexpr std::size_t kParametersBytesMax = 256;

}  // namespace

// Client.

void Connection::offer_early_data() {
    const auto ticket = shared_.remembered.take(dialing_->peer, dialing_->alpn);
    if (!ticket || !tls_->resume(ticket->session)) return;
    const base::Bytes& parameters = ticket->parameters;
    early_offered_ = ngtcp2_conn_decode_and_set_0rtt_transport_params(conn_, parameters.data(), parameters.size()) == 0;
}

// Called at the end of the handshake. If GnuTLS offered no early data after all (the ticket was too old), nothing was
// sent, which is handled like a rejection.
void Connection::settle_early_data() {
    if (origin_ != Origin::outgoing) return;
    const bool used = !streams_.ordinary().empty();
    const bool accepted = early_offered_ && tls_->early_data_accepted();
    if (used) {
        early_data_ = accepted ? EarlyData::accepted : EarlyData::rejected;
        ++(accepted ? shared_.counters.early_data_accepted : shared_.counters.early_data_rejected);
    }
    if (early_offered_ && !accepted) ngtcp2_conn_tls_early_data_rejected(conn_);  // Cannot fail without a callback.
    if (!accepted) open_again();
    early_offered_ = false;
}

void Connection::open_again() {
    streams_.park();
    data_in_flight_ = 0;
    for (auto& [ref, stream] : streams_.ordinary()) {
        open_again(stream);
        data_in_flight_ += stream.out.in_flight();
    }
    std::erase_if(streams_.ordinary(), [](const auto& entry) { return entry.second.closed; });
}

// Reopens a stream after early data was rejected. Reopening in the original order gives the same ids. Streams beyond
// the server's new limit are closed.
void Connection::open_again(Stream& stream) {
    StreamRef ref;
    const int rv = stream.ref.is_bidirectional() ? ngtcp2_conn_open_bidi_stream(conn_, &ref.value, nullptr)
                                                 : ngtcp2_conn_open_uni_stream(conn_, &ref.value, nullptr);
    if (rv != 0 || ref != stream.ref) {
        on_stream_stopped(stream, 0);
        stream.closed = true;
        shared_.events.push(StreamClosed{ref_, stream.ref});
        return;
    }
    if (stream.reset_code) {
        ngtcp2_conn_shutdown_stream_write(conn_, 0, ref.value,
                                          std::min<std::uint64_t>(*stream.reset_code, NGTCP2_MAX_VARINT));
    }
    if (stream.stop_code) {
        ngtcp2_conn_shutdown_stream_read(conn_, 0, ref.value,
                                         std::min<std::uint64_t>(*stream.stop_code, NGTCP2_MAX_VARINT));
    }
    if (!stream.given_up && stream.has_output()) streams_.make_ready(stream);
}

StreamTable Connection::take_streams() {
    streams_.park();
    return std::exchange(streams_, StreamTable{});
}

void Connection::adopt_streams(StreamTable streams) {
    streams_ = std::move(streams);
}

void Connection::collect_tickets() {
    for (base::Bytes& session : tls_->take_tickets()) {
        base::Bytes parameters(kParametersBytesMax);
        const ngtcp2_ssize bytes =
            ngtcp2_conn_encode_0rtt_transport_params(conn_, parameters.data(), parameters.size());
        if (bytes < 0) {
            ++shared_.counters.tickets_dropped;
            continue;
        }
        parameters.resize(static_cast<std::size_t>(bytes));
        ++shared_.counters.tickets_received;
        shared_.counters.tickets_dropped +=
            shared_.remembered.put(peer_, {alpn_, std::move(session), std::move(parameters)});
    }
}

// Server.

// Announces the connection when the first early data arrives, so that the data need not wait for the handshake to end.
// The peer's key comes from the resumed session.
int Connection::announce_early() {
    if (origin_ == Origin::incoming && tls_ && tls_->alpn() == kAddressDiscoveryAlpn)
        return NGTCP2_ERR_CALLBACK_FAILURE;
    if (established_ || announced_) return 0;
    if (origin_ != Origin::incoming || !tls_ || !admit_peer()) return NGTCP2_ERR_CALLBACK_FAILURE;
    early_data_ = EarlyData::accepted;
    ++shared_.counters.early_data_accepted;
    announce();
    return 0;
}

// Both.

// Called after each packet, once the handshake is complete and for as long as the TLS session exists.
void Connection::finish_tls(base::TimePoint now) {
    if (!shared_.config.zero_rtt) return tls_.reset();
    if (origin_ == Origin::incoming) {
        tls_->send_tickets();
        shared_.counters.tickets_dropped += tls_->tickets_displaced();
        return tls_.reset();
    }
    const std::uint64_t before = shared_.counters.tickets_received;
    collect_tickets();
    if (shared_.counters.tickets_received != before || now - established_at_ > kTicketWait) tls_.reset();
}

}  // namespace grapevine::quic
