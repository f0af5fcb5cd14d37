// The application's side of streams and datagrams.
//
// Flow control: the peer gets credit only for data that the application has consumed. A closed stream stays in the
// table until its data is consumed, and only then may the peer open another in its place, so that short streams cannot
// outrun the application either. Isolated streams (Endpoint::isolate) count against the endpoint's budget instead.

#include <algorithm>

#include "net/quic/connection.hpp"

namespace grapevine::quic {
namespace {

base::Status unknown_stream(StreamRef ref) {
    return base::fail(base::ErrorCode::not_found, "stream " + std::to_string(ref.value) + ": not open for writing");
}

}  // namespace

base::Result<StreamRef> Connection::open_stream(Direction direction, std::uint64_t reserve) {
    if (ending_ || !may_use_streams())
        return base::fail("connection " + std::to_string(ref_.value) + ": not connected");
    const bool bidirectional = direction == Direction::bidirectional;
    if ((bidirectional ? ngtcp2_conn_get_streams_bidi_left(conn_) : ngtcp2_conn_get_streams_uni_left(conn_)) <=
        reserve) {
        (bidirectional ? wants_bidi_ : wants_uni_) = true;
        return base::fail(base::ErrorCode::exhausted, "the peer allows no more streams at the moment");
    }
    StreamRef ref;
    const int rv = bidirectional ? ngtcp2_conn_open_bidi_stream(conn_, &ref.value, nullptr)
                                 : ngtcp2_conn_open_uni_stream(conn_, &ref.value, nullptr);
    if (rv != 0) return base::fail(std::string("QUIC: ") + ngtcp2_strerror(rv));
    add_stream(ref);
    return ref;
}

Stream& Connection::add_stream(StreamRef ref) {
    Stream& stream = streams_.add(ref, shared_.ledger);
    stream.in = ReceiveWindow(
        first_stream_window(ref.is_bidirectional() ? Direction::bidirectional : Direction::unidirectional));
    return stream;
}

void Connection::isolate(StreamRef ref) {
    Stream* stream = streams_.find(ref);
    if (!established_ || stream == nullptr || stream->isolated || !ref.is_bidirectional()) return;
    streams_.isolate(*stream);
    account(*stream);
    if (ngtcp2_conn_is_local_stream(conn_, ref.value) == 0) ngtcp2_conn_extend_max_streams_bidi(conn_, 1);
}

// Small for every stream that may be isolated later, because credit cannot be taken back.
std::uint64_t Connection::first_stream_window(Direction direction) const {
    const std::uint64_t fixed = shared_.config.limits.stream_window_bytes;
    return direction == Direction::bidirectional ? std::min(fixed, kFirstStreamWindow) : fixed;
}

// ngtcp2 sends credit only once a quarter of the initial window has accumulated, so no window may be much smaller.
std::uint64_t Connection::window_of(const Stream& stream) const {
    if (!stream.isolated) return shared_.config.limits.stream_window_bytes;
    return std::min(stream.in.wanted(), std::max(shared_.budget.share(), kFirstStreamWindow));
}

// The limit on sent and unsent bytes together.
std::uint64_t Connection::buffer_max(const Stream& stream) const {
    return stream.isolated ? shared_.budget.share() : shared_.config.limits.send_buffer_bytes;
}

// Like TCP_NOTSENT_LOWAT: limits only the unsent bytes, and leaves the bytes in flight to congestion control.
std::uint64_t Connection::unsent_max(const Stream& stream) const {
    const std::uint64_t fixed = shared_.config.limits.send_buffer_bytes;
    if (!stream.isolated) return fixed;
    return std::min(fixed, ngtcp2_conn_get_max_stream_data_left(conn_, stream.ref.value) + kStreamShareMin);
}

std::size_t Connection::room_of(const Stream& stream) const {
    const std::size_t limit = std::min(buffer_max(stream), stream.out.in_flight() + unsent_max(stream));
    return limit - std::min(limit, stream.out.size());
}

void Connection::offer_room(Stream& stream) {
    if (!stream.want_writable || !stream.writable) return;
    if (stream.out.size() > buffer_max(stream) / 2 || stream.out.unsent_bytes() > unsent_max(stream) / 2) return;
    stream.want_writable = false;
    shared_.events.push(StreamWritable{ref_, stream.ref});
}

// Call whenever a stream's buffered bytes change. Bytes that the budget cannot cover count against the connection's
// window.
void Connection::account(Stream& stream) {
    if (stream.isolated) {
        const std::uint64_t held = stream.in.unconsumed() + stream.out.size();
        shared_.budget.change(stream.in_budget, held);
        in_budget_ = in_budget_ - std::exchange(stream.in_budget, held) + held;
    }
    const bool is_covered = stream.isolated && shared_.budget.free() > 0;
    const std::uint64_t left = is_covered ? 0 : std::min(stream.in_window, stream.in.unconsumed());
    ngtcp2_conn_extend_max_offset(conn_, std::exchange(stream.in_window, left) - left);
}

void Connection::count_losses(Stream& stream) {
    const std::uint64_t losses =
        std::max<std::uint64_t>(stream.losses, ngtcp2_conn_get_stream_loss_count(conn_, stream.ref.value));
    frames_lost_ += losses - std::exchange(stream.losses, losses);
}

base::Result<std::size_t> Connection::write_stream(StreamRef ref, base::ByteView data, bool fin) {
    Stream* stream = streams_.find(ref);
    if (ending_ || stream == nullptr || !stream->writable || stream->closed)
        return tl::unexpected(unknown_stream(ref).error());
    const std::size_t taken = std::min(room_of(*stream), data.size());
    stream->out.append(data.first(taken));
    account(*stream);
    shared_.counters.stream_bytes_written += taken;
    if (taken < data.size()) {
        stream->want_writable = true;
    } else if (fin) {
        stream->fin_wanted = true;
        stream->writable = false;
    }
    if (stream->has_output() && may_use_streams()) streams_.make_ready(*stream);
    return taken;
}

SendState Connection::send_state(StreamRef ref) const {
    const Stream* stream = streams_.find(ref);
    return stream == nullptr ? SendState{} : SendState{room_of(*stream), stream->out.size()};
}

std::size_t Connection::unacknowledged_answers() const {
    std::size_t bytes = 0;
    for (const auto& [ref, stream] : streams_.ordinary())
        if (ngtcp2_conn_is_local_stream(conn_, ref.value) == 0) bytes += stream.out.size();
    return bytes;
}

void Connection::reset_stream(StreamRef ref, std::uint64_t code) {
    Stream* stream = streams_.find(ref);
    if (!ending_ && stream != nullptr && !stream->closed) {
        stream->writable = false;
        stream->given_up = true;
        stream->reset_code = code;
        streams_.retire(*stream);
        ngtcp2_conn_shutdown_stream_write(conn_, 0, ref.value, std::min<std::uint64_t>(code, NGTCP2_MAX_VARINT));
    }
}

void Connection::stop_sending(StreamRef ref, std::uint64_t code) {
    Stream* stream = streams_.find(ref);
    if (!ending_ && stream != nullptr && !stream->closed) {
        stream->stop_code = code;
        ngtcp2_conn_shutdown_stream_read(conn_, 0, ref.value, std::min<std::uint64_t>(code, NGTCP2_MAX_VARINT));
    }
}

void Connection::consume(StreamRef ref, std::size_t bytes, base::TimePoint now) {
    Stream* stream = streams_.find(ref);
    if (ending_ || stream == nullptr) return;
    bytes = std::min<std::uint64_t>(bytes, stream->in.unconsumed());
    stream->in.on_consumed(bytes, now);
    account(*stream);
    if (!ack_due_ || bytes >= kAckWaitBytesMax || stream->closed) request_write();
    if (stream->closed) {
        if (stream->in.unconsumed() == 0) forget_stream(ref);
    } else if (const std::uint64_t credit = stream->in.grant(window_of(*stream)); credit > 0) {
        ngtcp2_conn_extend_max_stream_offset(conn_, ref.value, credit);  // Fails only for a stream that is gone.
    }
}

base::Status Connection::send_datagram(base::ByteView data) {
    if (ending_ || !(established_ || announced_))
        return base::fail("connection " + std::to_string(ref_.value) + ": not connected");
    const ngtcp2_transport_params* remote = ngtcp2_conn_get_remote_transport_params(conn_);
    const std::size_t path = ngtcp2_conn_get_path_max_tx_udp_payload_size(conn_);
    if (remote == nullptr || remote->max_datagram_frame_size == 0)
        return base::fail("the peer does not accept datagrams");
    const std::uint64_t frame = data.size() + 3;  // Type and length.
    if (data.size() + kDatagramOverhead > path || frame > remote->max_datagram_frame_size)
        return base::invalid("datagram of " + std::to_string(data.size()) + " bytes: larger than the path carries");
    if (datagrams_.push_drop_oldest(base::Bytes(data.begin(), data.end()))) ++shared_.counters.dropped_datagram_queue;
    return {};
}

// Callbacks.

int Connection::on_stream_data(StreamRef ref, base::ByteView data, bool fin) {
    Stream* stream = streams_.find(ref);
    if (stream == nullptr) return NGTCP2_ERR_CALLBACK_FAILURE;
    stream->in.on_received(data.size(), to_time(last_stamp_) - ahead_, [this] { return smoothed_rtt(); });
    stream->in_window += data.size();
    account(*stream);
    got_data_ = true;
    if (fin) request_write();  // The peer may be waiting for the stream's acknowledgement.
    shared_.events.push_data(ref_, ref, data, fin);
    return 0;
}

void Connection::on_stream_reset(StreamRef ref, std::uint64_t code) {
    Stream* stream = streams_.find(ref);
    if (stream != nullptr) {
        // Release the unconsumed data of a reset stream, so that the application need not consume it.
        stream->in = ReceiveWindow();
        account(*stream);
    }
    shared_.events.push(StreamReset{ref_, ref, code});
}

void Connection::on_acknowledged(StreamRef ref, std::size_t bytes) {
    Stream* stream = streams_.find(ref);
    if (stream == nullptr) return;
    stream->out.acknowledged(bytes);
    has_progressed_ = true;
    data_in_flight_ -= bytes;
    count_losses(*stream);
    account(*stream);
    offer_room(*stream);
}

void Connection::on_stream_credit(StreamRef ref) {
    Stream* stream = streams_.find(ref);
    if (stream == nullptr) return;
    if (stream->has_output()) streams_.make_ready(*stream);
    offer_room(*stream);
}

// ngtcp2 does not report STOP_SENDING. We infer it when a write is refused, or when the stream closes with a code
// although we neither finished nor reset our side.
void Connection::on_stream_stopped(Stream& stream, std::uint64_t code) {
    if (!stream.given_up) {
        stream.given_up = true;
        stream.writable = false;
        shared_.events.push(StreamStopped{ref_, stream.ref, code});
    }
}

void Connection::on_stream_closed(StreamRef ref, std::optional<std::uint64_t> code) {
    Stream* stream = streams_.find(ref);
    if (stream == nullptr) return;
    const bool ours = ref.is_bidirectional() || ngtcp2_conn_is_local_stream(conn_, ref.value) != 0;
    const bool finished = stream->fin_sent && stream->out.size() == 0;
    if (ours && code && !finished) on_stream_stopped(*stream, *code);
    stream->closed = true;
    streams_.retire(*stream);
    count_losses(*stream);
    data_in_flight_ -= stream->out.in_flight();
    stream->out.clear();
    account(*stream);
    shared_.events.push(StreamClosed{ref_, ref});
    if (stream->in.unconsumed() == 0) forget_stream(ref);
}

void Connection::forget_stream(StreamRef ref) {
    const bool was_isolated = streams_.find(ref)->isolated;
    streams_.erase(ref);
    if (was_isolated || ngtcp2_conn_is_local_stream(conn_, ref.value) != 0) return;
    if (ref.is_bidirectional())
        ngtcp2_conn_extend_max_streams_bidi(conn_, 1);
    else
        ngtcp2_conn_extend_max_streams_uni(conn_, 1);
}

}  // namespace grapevine::quic
