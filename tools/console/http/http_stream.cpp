#include "tools/console/http/http_stream.hpp"
#include "host/http/tls_session.hpp"

#include <array>
#include <string_view>

#include <boost/asio/error.hpp>

namespace grapevine::httpd {
namespace {

namespace asio = boost::asio;

using State = io::StreamStep::State;

constexpr std::uint8_t kHandshakeRecord = 0x16;  // RFC 8446, section 5.1.
constexpr std::string_view kPlainAnswer =
    "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\nContent-Length: 34\r\n\r\n"
    "this port speaks HTTPS, not HTTP.\n";

}  // namespace

HttpStream::HttpStream(io::Runtime& runtime, Socket socket, const host::TlsIdentity& identity)
    : runtime_(runtime), socket_(std::move(socket)) {
    error_code ignored;
    socket_.non_blocking(true, ignored);
    if (identity)
        stream_ = std::make_unique<host::TlsSession>(socket_.native_handle(), identity, host::TlsSide::server);
    else
        stream_ = std::make_unique<io::PlainStream>(socket_.native_handle());
}

void HttpStream::expires_after(base::Duration time) {
    expires_never();
    if (!socket_.is_open()) return;
    timer_.after(runtime_, time, {}, [this] {
        expired_ = true;
        error_code ignored;
        socket_.cancel(ignored);  // Pending operations retry and fail.
    });
}

void HttpStream::expires_never() {
    timer_.cancel();
    expired_ = false;
}

void HttpStream::close() {
    expires_never();
    error_code ignored;
    socket_.close(ignored);
}

void HttpStream::say_goodbye() {
    if (socket_.is_open()) stream_->close();
}

// Rejects plain HTTP. Reads its input first, because closing a socket with unread data resets the connection.
io::StreamStep HttpStream::greet() {
    if (greeted_) return stream_->handshake();
    std::uint8_t first = 0;
    error_code error;
    socket_.receive(asio::buffer(&first, 1), Socket::message_peek, error);
    if (error == asio::error::would_block) return {State::want_read, 0, {}};
    if (error) return {};
    greeted_ = first == kHandshakeRecord;
    if (greeted_) return stream_->handshake();
    std::array<char, 16U * 1024U> waste{};
    socket_.receive(asio::buffer(waste), 0, error);
    socket_.send(asio::buffer(kPlainAnswer), 0, error);
    return {};
}

HttpStream::error_code HttpStream::error_of(const io::StreamStep& step) const {
    switch (step.state) {
        case State::done: return {};
        case State::want_read:
        case State::want_write: return boost::beast::error::timeout;
        case State::closed: return asio::error::eof;
        case State::failed: break;
    }
    return asio::error::connection_aborted;
}

}  // namespace grapevine::httpd
