#pragma once

// A small asynchronous HTTP/1.1 client: one server, one connection that is kept alive, one request at a time.
//
// Rules
//  1. Requests are served in order; at most kQueueMax wait. A request's timeout starts when its turn comes, and covers
//     name resolution, connecting, TLS, sending and the whole response.
//  2. If the server closes a reused connection before responding, the request is retried once on a new connection: a
//     server may drop an idle connection just as a request arrives (RFC 9110, section 9.2.2). So a request may, rarely,
//     arrive twice.
//  3. Addresses of the server are tried in turn, each with its share of the time that is left (client_stream.hpp).
//  4. The response size is bounded (http_client_answer.hpp). Redirects are returned, not followed.
//  5. An idle connection has no timer. It is closed when the server closes it.
//  6. The proxy of the environment is used (proxy.hpp), except for servers on loopback. A malformed variable is logged
//     and ignored.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <tl/expected.hpp>

#include "base/named_enum.hpp"
#include "base/time.hpp"
#include "host/http/http_client_answer.hpp"
#include "host/http/proxy.hpp"
#include "host/http/tls_stream.hpp"
#include "platform/loop/task.hpp"
#include "platform/net/host_resolver.hpp"
#include "platform/net/stream_io.hpp"

namespace grapevine::host {

struct HttpServer {
    bool https = false;
    std::string host;  // Name or address without brackets.
    std::uint16_t port = 80;
    TlsFiles tls;
    friend auto operator<=>(const HttpServer&, const HttpServer&) = default;
};

struct HttpRequest {
    std::string method = "GET";
    std::string path = "/";                                         // With its query, as it goes on the wire.
    std::vector<std::pair<std::string, std::string>> headers = {};  // See is_http_client_header().
    std::string_view body = {};  // Must outlive the request, that is until `done` or cancel().
    base::Duration timeout = std::chrono::seconds(10);
    std::size_t answer_bytes_max = 64 * 1024;
};

GRAPEVINE_NAMED_ENUM(HttpFailure,
                     invalid,  // The request breaks a rule: a control character in a header, an empty method.
                     busy,     // kQueueMax requests wait.
                     resolve,  // The host has no address, or no name server answered.
                     connect,  // No address accepted the connection.
                     proxy,    // The proxy refuses, or wants a password.
                     tls,      // The certificate was rejected, or the handshake failed.
                     closed,   // The connection broke before the answer was complete.
                     timeout,
                     broken,      // The response is not HTTP.
                     too_large);  // The response exceeded its size limit.

// Whether `key` is a token and `value` has no control characters, as a header requires (RFC 9110, section 5).
bool is_http_header(std::string_view key, std::string_view value);
// Whether the client sets this header itself: Host, Content-Length, Transfer-Encoding or Connection. Ignores case.
bool is_http_client_header(std::string_view key);

struct HttpError {
    HttpFailure failure = HttpFailure::closed;
    std::string message;  // "http://host:4318: connection refused"
};
using HttpResult = tl::expected<HttpAnswer, HttpError>;
// Returns the reason not to dial an address, or an empty string to allow it.
using AddressFilter = std::function<std::string(const base::SocketAddr&)>;

struct HttpRequestId {
    std::uint64_t value = 0;
    friend auto operator<=>(const HttpRequestId&, const HttpRequestId&) = default;
};

struct HttpClientCounters {
    std::uint64_t connections = 0;  // Opened so far.
    std::uint64_t reconnects = 0;
    std::uint64_t bytes_sent = 0, bytes_received = 0;
};

// The proxy that the environment names, if any. A malformed variable is logged, and counts as none.
std::optional<Proxy> proxy_for(const HttpServer& server, ProxiedProtocol protocol, io::Log& log);

class HttpConnection;

class HttpClient {
public:
    static constexpr std::size_t kQueueMax = 16;
    static constexpr std::size_t kHeadBytesMax = 16 * 1024;  // Limit on a request's head.

    using Done = std::function<void(HttpResult)>;

    HttpClient(io::Runtime& runtime, HttpServer server, io::ResolverOptions options = {}, AddressFilter refuses = {});
    // Overrides the environment: use this proxy, or connect directly if it is nullopt.
    void set_proxy(std::optional<Proxy> proxy) { proxy_ = std::move(proxy); }
    // Cancels pending requests.
    ~HttpClient();
    HttpClient(const HttpClient&) = delete;
    HttpClient& operator=(const HttpClient&) = delete;

    // `done` is called once, in a later turn; it may call this client again, or destroy it.
    HttpRequestId request(HttpRequest request, Done done);
    // `done` will not be called. Cancelling a request in flight closes its connection.
    void cancel(HttpRequestId id);

    [[nodiscard]] bool connected() const;
    [[nodiscard]] const HttpServer& server() const { return server_; }
    [[nodiscard]] const HttpClientCounters& counters() const { return counters_; }

private:
    struct Waiting {
        HttpRequestId id;
        HttpRequest request;
        Done done;
    };

    void schedule();
    void schedule_refusals();
    void start_next();
    void begin();
    void on_done(HttpResult result);
    void finish(HttpResult result);
    [[nodiscard]] HttpError explain(HttpError error) const;

    io::Runtime& runtime_;
    const HttpServer server_;
    std::optional<Proxy> proxy_;
    HttpClientCounters counters_;
    std::unique_ptr<HttpConnection> connection_;
    std::deque<Waiting> queue_;  // The first one is under way if `busy_`.
    std::deque<Waiting> refused_;
    bool busy_ = false;
    bool again_ = false;  // This request was repeated on a new connection.
    base::TimePoint deadline_;
    io::Task next_;
    bool scheduled_ = false;
    io::Task timeout_;
    io::Task refusal_;
    std::uint64_t last_id_ = 0;
};

}  // namespace grapevine::host
