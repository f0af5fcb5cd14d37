#include "host/http/tls_session.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include <gnutls/gnutls.h>

#include "base/assert.hpp"
#include "platform/net/stream_io.hpp"

namespace grapevine::host {

using State = io::StreamStep::State;

namespace {

// GnuTLS's default priorities, minus the versions that RFC 8996 deprecated. Shared, because they take 8 KB.
gnutls_priority_t shared_priority() {
    static auto* const shared = [] {
        gnutls_priority_t made = nullptr;
        GRAPEVINE_ASSERT(gnutls_priority_init(&made, "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2", nullptr) == 0,
                         "the library knows TLS 1.2 and 1.3");
        return made;
    }();
    return shared;
}

}  // namespace

struct TlsSession::Hooks {
    static TlsSession& self(gnutls_transport_ptr_t stream) { return *static_cast<TlsSession*>(stream); }

    static ssize_t pull(gnutls_transport_ptr_t stream, void* out, std::size_t size) {
        TlsSession& it = self(stream);
        if (!it.is_reading_batch_) {
            const io::Transfer got = io::receive_some(it.fd_, {static_cast<std::uint8_t*>(out), size});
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

TlsSession::TlsSession(int fd, const TlsIdentity& identity, TlsSide side, base::Bytes* spare)
    : fd_(fd), identity_(identity), spare_(spare) {
    const unsigned flags = (side == TlsSide::server ? GNUTLS_SERVER : GNUTLS_CLIENT) | GNUTLS_NONBLOCK;
    unsigned char name[] = "http/1.1";
    const gnutls_datum_t http{name, sizeof name - 1};
    const bool is_made = gnutls_init(&session_, flags) == 0 && gnutls_priority_set(session_, shared_priority()) == 0 &&
                         gnutls_credentials_set(session_, GNUTLS_CRD_CERTIFICATE, identity.get()) == 0 &&
                         gnutls_alpn_set_protocols(session_, &http, 1, 0) == 0;
    GRAPEVINE_ASSERT(is_made, "out of memory");
    gnutls_handshake_set_timeout(session_, GNUTLS_INDEFINITE_TIMEOUT);  // The stream's owner enforces the timeout.
    gnutls_transport_set_ptr(session_, this);
    gnutls_transport_set_pull_function(session_, &Hooks::pull);
    gnutls_transport_set_pull_timeout_function(session_, &Hooks::pull_timeout);
    gnutls_transport_set_vec_push_function(session_, &Hooks::push);
}

TlsSession::~TlsSession() {
    gnutls_deinit(session_);
}

io::StreamStep TlsSession::handshake() {
    constexpr int kWarningsMax = 4;  // Limit on consecutive non-fatal alerts.
    int result = 0;
    for (int i = 0; !is_established_ && result != GNUTLS_E_AGAIN; ++i) {
        result = gnutls_handshake(session_);
        is_established_ = result == 0;
        if (gnutls_error_is_fatal(result) != 0 || i > kWarningsMax) return failure(result);
    }
    const State state = flush();
    if (state == State::failed) return failure(GNUTLS_E_PUSH_ERROR);
    return {state == State::done && !is_established_ ? State::want_read : state, 0, {}};
}

io::StreamStep TlsSession::read(std::span<std::uint8_t> out) {
    const ssize_t result = gnutls_record_recv(session_, out.data(), out.size());
    if (result > 0) return {State::done, static_cast<std::size_t>(result), {}};
    if (result == 0) return {State::closed, 0, {}};
    if (result != GNUTLS_E_AGAIN && result != GNUTLS_E_INTERRUPTED) return failure(static_cast<int>(result));
    return {State::want_read, 0, {}};
}

io::StreamStep TlsSession::write(std::string_view data, io::More /*more*/) {
    if (taken_ == 0) {
        taken_ = std::min(data.size(), kRecordBytes);
        if (!encrypt(base::as_bytes(data).first(taken_))) return failure(GNUTLS_E_INVALID_SESSION);
    }
    const State state = flush();
    if (state == State::failed) return failure(GNUTLS_E_PUSH_ERROR);
    return {state, state == State::done ? std::exchange(taken_, 0) : 0, {}};
}

bool TlsSession::was_certificate_refused() const {
    const gnutls_alert_description_t alert = gnutls_alert_get(session_);
    return (alert >= GNUTLS_A_BAD_CERTIFICATE && alert <= GNUTLS_A_CERTIFICATE_UNKNOWN) || alert == GNUTLS_A_UNKNOWN_CA;
}

io::StreamStep TlsSession::read(std::span<std::uint8_t> sealed, std::span<std::uint8_t> out) {
    GRAPEVINE_ASSERT(out.size() >= 2 * kRecordBytes, "the output buffer must hold two TLS records");
    const io::Transfer got = io::receive_some(fd_, sealed.first(std::min(sealed.size(), out.size() - kRecordBytes)));
    if (got.bytes == 0)
        return {got.would_block ? State::want_read : got.error != 0 ? State::failed : State::closed, 0, {}};
    arrived_ = sealed.first(got.bytes);
    is_reading_batch_ = true;
    io::StreamStep step{State::done, 0, {}};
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
    is_reading_batch_ = false;
    if (flush() == State::failed) step.state = State::failed;
    return step;
}

// Each gnutls_record_send() call produces one record.
bool TlsSession::encrypt(base::ByteView data) {
    while (!data.empty()) {
        const ssize_t taken = gnutls_record_send(session_, data.data(), data.size());
        if (taken <= 0) return false;
        data = data.subspan(static_cast<std::size_t>(taken));
    }
    return true;
}

io::StreamStep TlsSession::write(std::span<const base::ByteView> pieces) {
    if (has_unsent()) return {State::want_write, 0, {}};
    if (spare_ != nullptr) std::swap(unsent_, *spare_);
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
    if (spare_ != nullptr && !has_unsent()) std::swap(unsent_, *spare_);
    if (!well || state == State::failed) return {State::failed, 0, "TLS: cannot write"};
    return {State::done, bytes, {}};
}

State TlsSession::flush() {
    const State state = send_unsent();
    if (!has_unsent()) base::release(unsent_);
    return state;
}

State TlsSession::send_unsent() {
    std::size_t sent = 0;
    while (sent < unsent_.size()) {
        const io::Transfer step = io::send_some(fd_, base::ByteView(unsent_).subspan(sent));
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

io::StreamStep TlsSession::failure(int error) {
    std::string text = std::string("TLS: ") + gnutls_strerror(error);
    if (error == GNUTLS_E_FATAL_ALERT_RECEIVED)
        if (const char* alert = gnutls_alert_get_name(gnutls_alert_get(session_)); alert != nullptr)
            text += std::string(" (") + alert + ')';
    gnutls_alert_send_appropriate(session_, error);  // The peer is told what it did wrong.
    flush();
    return {State::failed, 0, std::move(text)};
}

void TlsSession::close() {
    gnutls_bye(session_, GNUTLS_SHUT_WR);
    flush();
}

}  // namespace grapevine::host
