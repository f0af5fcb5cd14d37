#include "host/http/tls_server_stream.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include <gnutls/gnutls.h>

#include "base/assert.hpp"
#include "platform/net/stream_io.hpp"

namespace grapevine::io {

using State = StreamStep::State;

struct TlsServerStream::Hooks {
    static TlsServerStream& self(gnutls_transport_ptr_t stream) { return *static_cast<TlsServerStream*>(stream); }

    static ssize_t pull(gnutls_transport_ptr_t stream, void* out, std::size_t size) {
        TlsServerStream& it = self(stream);
        if (it.shaking_hands_) {
            const Transfer got = receive_some(it.fd_, {static_cast<std::uint8_t*>(out), size});
            if (!got.would_block && got.error == 0) return static_cast<ssize_t>(got.bytes);
            gnutls_transport_set_errno(it.session_, got.would_block ? EAGAIN : got.error);
            return -1;
        }
        const std::size_t taken = std::min(size, it.arrived_.size());
        if (taken == 0) {
            gnutls_transport_set_errno(it.session_, EAGAIN);
            return -1;
        }
        std::memcpy(out, it.arrived_.data(), taken);
        it.arrived_ = it.arrived_.subspan(taken);
        return static_cast<ssize_t>(taken);
    }
    static int pull_timeout(gnutls_transport_ptr_t /*stream*/, unsigned /*ms*/) { return 1; }

    // Buffers all the data. The callers write it to the socket.
    static ssize_t push(gnutls_transport_ptr_t stream, const giovec_t* pieces, int count) {
        base::Bytes& unsent = self(stream).unsent_;
        const std::size_t before = unsent.size();
        for (const giovec_t& piece : std::span(pieces, static_cast<std::size_t>(count))) {
            const auto* const begin = static_cast<const std::uint8_t*>(piece.iov_base);
            unsent.insert(unsent.end(), begin, begin + piece.iov_len);
        }
        return static_cast<ssize_t>(unsent.size() - before);
    }
};

TlsServerStream::TlsServerStream(int fd, const TlsIdentity& identity, base::Bytes& spare)
    : fd_(fd), identity_(identity), session_(open_tls_session(GNUTLS_SERVER, identity)), spare_(spare) {
    gnutls_transport_set_ptr(session_, this);
    gnutls_transport_set_pull_function(session_, &Hooks::pull);
    gnutls_transport_set_pull_timeout_function(session_, &Hooks::pull_timeout);
    gnutls_transport_set_vec_push_function(session_, &Hooks::push);
}

TlsServerStream::~TlsServerStream() {
    gnutls_deinit(session_);
}

StreamStep TlsServerStream::handshake() {
    const int result = gnutls_handshake(session_);
    if (flush() == State::failed) return {State::failed, 0, "TLS: the socket is broken"};
    if (result == 0) {
        shaking_hands_ = false;
        return {State::done, 0, {}};
    }
    return gnutls_error_is_fatal(result) != 0 ? failure(result) : StreamStep{State::want_read, 0, {}};
}

bool TlsServerStream::was_certificate_refused() const {
    const gnutls_alert_description_t alert = gnutls_alert_get(session_);
    return (alert >= GNUTLS_A_BAD_CERTIFICATE && alert <= GNUTLS_A_CERTIFICATE_UNKNOWN) || alert == GNUTLS_A_UNKNOWN_CA;
}

StreamStep TlsServerStream::read(std::span<std::uint8_t> sealed, std::span<std::uint8_t> out) {
    GRAPEVINE_ASSERT(out.size() >= 2 * kRecordBytes, "the output buffer must hold two TLS records");
    const Transfer got = receive_some(fd_, sealed.first(std::min(sealed.size(), out.size() - kRecordBytes)));
    if (got.bytes == 0)
        return {got.would_block ? State::want_read : got.error != 0 ? State::failed : State::closed, 0, {}};
    arrived_ = sealed.first(got.bytes);
    StreamStep step{State::done, 0, {}};
    while (step.state == State::done) {
        const std::size_t left = arrived_.size();
        const ssize_t result = gnutls_record_recv(session_, out.data() + step.bytes, out.size() - step.bytes);
        if (result > 0)
            step.bytes += static_cast<std::size_t>(result);
        else if (result == 0)
            step.state = State::closed;
        else if (gnutls_error_is_fatal(static_cast<int>(result)) != 0)
            step = {State::failed, step.bytes, failure(static_cast<int>(result)).error};
        else if (arrived_.empty() || arrived_.size() == left)  // Otherwise it was an internal TLS message.
            break;
    }
    arrived_ = {};
    if (flush() == State::failed) step.state = State::failed;
    return step;
}

// Each gnutls_record_send() call produces one record.
bool TlsServerStream::encrypt(base::ByteView data) {
    while (!data.empty()) {
        const ssize_t taken = gnutls_record_send(session_, data.data(), data.size());
        if (taken <= 0) return false;
        data = data.subspan(static_cast<std::size_t>(taken));
    }
    return true;
}

StreamStep TlsServerStream::write(std::span<const base::ByteView> pieces) {
    if (has_unsent()) return {State::want_write, 0, {}};
    std::swap(unsent_, spare_);
    std::array<std::uint8_t, kRecordBytes> small;
    std::size_t filled = 0, bytes = 0;
    bool well = true;
    const auto finish_record = [&] { well = well && encrypt(base::ByteView(small).first(std::exchange(filled, 0))); };
    for (base::ByteView piece : pieces) {
        piece = piece.first(std::min(piece.size(), kWriteBytes - bytes));
        bytes += piece.size();
        while (!piece.empty() && well) {
            const std::size_t part = std::min(piece.size(), kRecordBytes - filled);
            if (part == kRecordBytes) {
                well = encrypt(piece.first(part));
            } else {
                std::memcpy(small.data() + filled, piece.data(), part);
                filled += part;
            }
            piece = piece.subspan(part);
            if (filled == kRecordBytes) finish_record();
        }
    }
    finish_record();
    const State state = send_unsent();
    if (!has_unsent()) std::swap(unsent_, spare_);
    if (!well || state == State::failed) return {State::failed, 0, "TLS: cannot write"};
    return {State::done, bytes, {}};
}

State TlsServerStream::flush() {
    const State state = send_unsent();
    if (!has_unsent()) base::release(unsent_);
    return state;
}

State TlsServerStream::send_unsent() {
    std::size_t sent = 0;
    while (sent < unsent_.size()) {
        const Transfer step = send_some(fd_, base::ByteView(unsent_).subspan(sent));
        if (step.error != 0) return State::failed;
        if (step.would_block) break;
        sent += step.bytes;
    }
    if (sent == unsent_.size()) {
        unsent_.clear();
        return State::done;
    }
    unsent_ = base::Bytes(unsent_.begin() + static_cast<std::ptrdiff_t>(sent), unsent_.end());
    return State::want_write;
}

StreamStep TlsServerStream::failure(int error) {
    gnutls_alert_send_appropriate(session_, error);  // The peer is told what it did wrong.
    flush();
    return {State::failed, 0, std::string("TLS: ") + gnutls_strerror(error)};
}

void TlsServerStream::close() {
    gnutls_bye(session_, GNUTLS_SHUT_WR);
    flush();
}

}  // namespace grapevine::io
