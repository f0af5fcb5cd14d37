#pragma once

// A small HTTP/1.1 server on the runtime's loop. It has a table of routes, whose handlers answer at once, later, or
// with an open stream. Boost.Beast implements the protocol, and is not visible in this header.
//
// Rules
//  1. HttpLimits bounds everything that a client can consume: connections, headers, each body before and after
//     decompression, all bodies together, the time to send a request, and idle time.
//  2. At connections_max, the connection that has waited longest for its client is closed, so idle clients cannot lock
//     others out. If all are waiting for the server, the new one is closed.
//  3. A body that is too long gets 413, and one without room gets 503 with Retry-After, before it is read. Further
//     input is discarded for a moment, so that the client sees the answer instead of a reset.
//  4. On loopback and without a gate, Host must be "localhost" or an IP address (else 403), against DNS rebinding. A
//     gate checks Host itself.
//  5. Responses forbid caching and content sniffing, unless the route says otherwise. There are no CORS headers.
//  6. With a certificate, the server speaks only TLS. Handshakes have their own timeout. At handshakes_max, new clients
//     wait until one finishes, or until the oldest has taken 250 ms and is closed.
//  7. There are at most streams_max streams (else 503), and they have no idle timeout. One whose backlog would exceed
//     stream_backlog_max is closed and counted.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "host/http/tls_stream.hpp"
#include "platform/loop/runtime.hpp"
#include "tools/console/http/http_message.hpp"

namespace grapevine::httpd {

struct HttpLimits {
    std::size_t connections_max = 128;
    std::size_t header_bytes_max = 16U * 1024U;
    std::size_t body_bytes_max = 4U * 1024U * 1024U;     // Applies before and after decompression.
    std::size_t bodies_bytes_max = 32U * 1024U * 1024U;  // Total over all connections, before decompression.
    base::Duration request_time = std::chrono::seconds(10);
    base::Duration idle_time = std::chrono::seconds(75);  // More than an exporter's usual interval of 60 s.
    base::Duration handshake_time = std::chrono::seconds(10);
    std::size_t handshakes_max = 16;
    std::size_t streams_max = 24;
    std::size_t stream_backlog_max = 2U * 1024U * 1024U;  // Per stream; the kernel buffers about 64 KiB more.
};

// Settings that apply to every request.
struct HttpPolicy {
    // Called before the body is read. If it returns a response, that is sent instead of running the handler.
    std::function<std::optional<HttpResponse>(const HttpRequest&)> gate{};
    // Default headers for every response. A handler can override them.
    std::vector<std::pair<std::string, std::string>> headers{};
    // Called in a later loop iteration after either side ends a stream.
    std::function<void(HttpExchange)> stream_ended{};
    // The host name that url() uses instead of the address.
    std::string name{};
    // The TLS identity. Without one, the server speaks plain HTTP.
    host::TlsIdentity identity{};
};

using HttpHandler = std::function<HttpResponse(const HttpRequest&)>;

struct HttpRoute {
    std::string method;  // "GET", "POST"
    std::string path;    // "/api/traces", or "/api/traces/*" for any path below. The first match wins.
    HttpHandler handler;
};

class HttpServer {
public:
    class Impl;
    struct Counters {
        std::uint64_t accepted = 0;
        std::uint64_t requests = 0;
        std::uint64_t connections_refused = 0;  // No room.
        std::uint64_t connections_evicted = 0;  // Idle connections closed to make room.
        std::uint64_t malformed = 0;            // 400, 431 and broken gzip.
        std::uint64_t too_large = 0;            // 413
        std::uint64_t no_room = 0;              // Answered with 503.
        std::uint64_t host_refused = 0;         // Answered with 403.
        std::uint64_t timed_out = 0;            // Requests that did not arrive in request_time.
        std::uint64_t unknown_route = 0;        // 404, 405
        std::uint64_t gate_refused = 0;
        std::uint64_t streams = 0;
        std::uint64_t streams_refused = 0;  // Too many.
        std::uint64_t streams_dropped = 0;  // Too far behind.
        std::uint64_t handshakes = 0;       // Of TLS.
        std::uint64_t handshakes_failed = 0;
        std::uint64_t handshakes_timed_out = 0;
        std::uint64_t handshakes_evicted = 0;
    };

    // Listens at once. `runtime` outlives the server. Errors: the address is taken (busy) or not ours.
    static base::Result<std::unique_ptr<HttpServer>> start(io::Runtime& runtime, const base::SocketAddr& address,
                                                           const HttpLimits& limits, std::vector<HttpRoute> routes,
                                                           HttpPolicy policy = {});
    // Closes all connections; no handler is called afterwards.
    ~HttpServer();
    HttpServer(const HttpServer&) = delete;
    HttpServer& operator=(const HttpServer&) = delete;

    // Replaces HttpPolicy::identity for new connections.
    void set_identity(host::TlsIdentity identity);
    // Sends a deferred response (HttpResponse::later). Does nothing if the connection is closed.
    void reply(HttpExchange exchange, HttpResponse response);
    // Appends to a stream. Returns false if the stream is closed, or is dropped by this call.
    bool push(HttpExchange exchange, std::string_view text);
    [[nodiscard]] std::size_t streams() const;

    // The bound address, with the port that was chosen.
    [[nodiscard]] base::SocketAddr address() const;
    [[nodiscard]] std::string url() const;
    [[nodiscard]] const Counters& counters() const;
    [[nodiscard]] std::size_t connections() const;

private:
    // Owned by this object and by the operations that are under way, which may outlive it.
    explicit HttpServer(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
    std::shared_ptr<Impl> impl_;
};

}  // namespace grapevine::httpd
