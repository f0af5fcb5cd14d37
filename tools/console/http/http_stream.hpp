#pragma once

// Adapts a plain or TLS byte stream (platform/net/byte_stream.hpp) to Boost's AsyncReadStream and AsyncWriteStream.
// Only the HTTP server's sources include it.
//
// Rules
//  1. One read and one write may be pending at a time, or else one handshake. No operation completes within its own
//     call. Handlers keep the stream's owner alive.
//  2. After the time of expires_after(), any operation that would wait fails with beast::error::timeout.
//  3. A write takes at most kWriteMax bytes, one TLS record, and completes when the socket has taken them. That bounds
//     the memory of a connection.
//  4. A client that speaks plain HTTP to a TLS port gets a plain answer that says to use HTTPS.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <boost/asio/basic_stream_socket.hpp>
#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/beast/core/error.hpp>

#include "base/time.hpp"
#include "host/http/tls_stream.hpp"
#include "platform/loop/task.hpp"

namespace grapevine::httpd {

class HttpStream {
public:
    static constexpr std::size_t kWriteMax = 16U * 1024U;

    using executor_type = boost::asio::io_context::executor_type;
    using Socket = boost::asio::basic_stream_socket<boost::asio::ip::tcp, executor_type>;
    using error_code = boost::beast::error_code;

    // Uses TLS if an identity is given. The owner must call close() before destruction.
    HttpStream(io::Runtime& runtime, Socket socket, const host::TlsIdentity& identity);
    HttpStream(const HttpStream&) = delete;
    HttpStream& operator=(const HttpStream&) = delete;

    executor_type get_executor() noexcept { return socket_.get_executor(); }
    [[nodiscard]] Socket& socket() { return socket_; }
    void expires_after(base::Duration time);
    void expires_never();
    // Pending operations complete with an error.
    void close();

    // Performs the TLS handshake. Call it first.
    template <typename Handler>
    void async_handshake(Handler&& handler) {
        run([this] { return greet(); }, std::forward<Handler>(handler));
    }
    // Signals the end of output, if that is possible without blocking.
    void say_goodbye();

    // Reads only into the first buffer; all callers pass just one.
    template <typename Buffers, typename Handler>
    void async_read_some(const Buffers& buffers, Handler&& handler) {
        const boost::asio::mutable_buffer room(*boost::asio::buffer_sequence_begin(buffers));
        run([this, room] { return stream_->read({static_cast<std::uint8_t*>(room.data()), room.size()}); },
            std::forward<Handler>(handler));
    }

    template <typename Buffers, typename Handler>
    void async_write_some(const Buffers& buffers, Handler&& handler) {
        std::string data(std::min(boost::asio::buffer_size(buffers), kWriteMax), '\0');
        boost::asio::buffer_copy(boost::asio::buffer(data), buffers);
        run([this, data = std::move(data)] { return stream_->write(data, io::More::no); },
            std::forward<Handler>(handler));
    }

private:
    io::StreamStep greet();
    [[nodiscard]] error_code error_of(const io::StreamStep& step) const;

    // Retries `attempt` until it no longer would block.
    template <typename Attempt, typename Handler>
    void run(Attempt attempt, Handler&& handler) {
        using State = io::StreamStep::State;
        const io::StreamStep step = socket_.is_open() ? attempt() : io::StreamStep{};
        const bool waits = step.state == State::want_read || step.state == State::want_write;
        if (waits && !expired_) {
            socket_.async_wait(step.state == State::want_read ? Socket::wait_read : Socket::wait_write,
                               [this, attempt = std::move(attempt), handler = std::forward<Handler>(handler)](
                                   const error_code&) mutable { run(std::move(attempt), std::move(handler)); });
            return;
        }
        boost::asio::post(get_executor(), [handler = std::forward<Handler>(handler), error = error_of(step),
                                           bytes = step.bytes]() mutable { std::move(handler)(error, bytes); });
    }

    io::Runtime& runtime_;
    Socket socket_;
    std::unique_ptr<io::ByteStream> stream_;
    io::Task timer_;
    bool expired_ = false;
    bool greeted_ = false;  // The client's first byte was that of a TLS handshake.
};

}  // namespace grapevine::httpd
