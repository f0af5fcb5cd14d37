// The server's side of QUIC address discovery (draft-ietf-quic-address-discovery), as in iroh's relays.
//
// The client does not authenticate, and the only event for the connection is Closed. The connection counts as a
// handshake, with its limits (unproven.hpp) and timeout, until the client has acknowledged its address. Then the
// endpoint closes it. It is also closed if the client sends a stream or a datagram.

#include "net/quic/connection.hpp"

namespace grapevine::quic {

// Called at the end of the handshake, which has validated remote_.
int Connection::begin_telling_address() {
    if (!tls_->has_extensions()) return NGTCP2_ERR_CALLBACK_FAILURE;  // The client did not ask.
    purpose_ = Purpose::address_discovery;
    if (!has_moved_) may_send_.reset();
    address_due_ = true;
    return 0;
}

void Connection::tell_address(PacketBatch& batch, ngtcp2_tstamp ts, base::TimePoint now) {
    if (may_send_) return close(CloseCause::transport_local, 0, "the client has moved", now);
    const Written written = write_frames(batch, observed_address_frame(remote_), {&remote_, 1}, ts);
    address_due_ = written == Written::not_now;
    if (written == Written::never) close(CloseCause::transport_local, 0, "the address cannot be sent", now);
}

void Connection::on_datagram_acknowledged() {
    if (tells_address()) established_ = true;
}

void Connection::on_datagram_lost() {
    ++frames_lost_;
    address_due_ = tells_address();
}

Armed Connection::telling_deadline() const {
    return tells_address() ? Armed(created_ + shared_.config.handshake_timeout) : std::nullopt;
}

}  // namespace grapevine::quic
