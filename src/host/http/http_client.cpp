#include "host/http/http_client.hpp"

#include <algorithm>
#include <array>

#include "base/assert.hpp"
#include "base/encoding.hpp"
#include "host/http/http_client_connection.hpp"

namespace grapevine::host {

namespace {

bool is_token(std::string_view text) {
    constexpr std::string_view kOthers = "!#$%&'*+-.^_`|~";  // RFC 9110, section 5.6.2.
    return !text.empty() && std::all_of(text.begin(), text.end(), [&](char c) {
        return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
               kOthers.find(c) != std::string_view::npos;
    });
}

bool is_printable(std::string_view text, char lowest) {
    return std::all_of(text.begin(), text.end(), [&](char c) {
        return static_cast<signed char>(c) < 0 || (c >= lowest && c != 0x7f) || (lowest == ' ' && c == '\t');
    });
}

std::string authority(const HttpServer& server) {
    const bool v6 = server.host.find(':') != std::string::npos;
    std::string text = v6 ? '[' + server.host + ']' : server.host;
    if (server.port != (server.https ? 443 : 80)) text += ':' + std::to_string(server.port);
    return text;
}

// Returns the head of a request, or an error message.
tl::expected<std::string, std::string> make_head(const HttpServer& server, const std::optional<Proxy>& proxy,
                                                 const HttpRequest& request) {
    if (!is_token(request.method)) return tl::unexpected<std::string>("the method is not a valid HTTP token");
    if (!request.path.starts_with('/') || !is_printable(request.path, '!'))
        return tl::unexpected<std::string>("the path does not begin with / or has a blank or control character");
    if (!is_printable(server.host, '!')) return tl::unexpected<std::string>("the host has a control character");
    // Without TLS, send the request to the proxy (RFC 9112, section 3.2.2): most proxies tunnel only to port 443.
    const bool is_for_proxy = proxy && !server.https;
    const std::string target = is_for_proxy ? "http://" + authority(server) + request.path : request.path;
    std::string head = request.method + ' ' + target + " HTTP/1.1\r\nHost: " + authority(server) + "\r\n";
    if (is_for_proxy) head += proxy->authorization();
    for (const auto& [key, value] : request.headers) {
        if (!is_http_header(key, value) || is_http_client_header(key))
            return tl::unexpected<std::string>(
                "a header has a control character, an invalid name, or a name that the client sets itself");
        head.append(key).append(": ").append(value).append("\r\n");
    }
    if (!request.body.empty() || request.method == "POST" || request.method == "PUT")
        head += "Content-Length: " + std::to_string(request.body.size()) + "\r\n";
    head += "\r\n";
    if (head.size() > HttpClient::kHeadBytesMax) return tl::unexpected<std::string>("the headers are too long");
    return head;
}

}  // namespace

bool is_http_header(std::string_view key, std::string_view value) {
    return is_token(key) && is_printable(value, ' ');
}

bool is_http_client_header(std::string_view key) {
    constexpr std::array<std::string_view, 4> kOwn{"host", "content-length", "transfer-encoding", "connection"};
    return std::find(kOwn.begin(), kOwn.end(), base::lower_case(key)) != kOwn.end();
}

std::optional<Proxy> proxy_for(const HttpServer& server, ProxiedProtocol protocol, io::Log& log) {
    const auto found = find_proxy(protocol, server.host, server.port);
    if (!found) log.write(io::LogLevel::warn, "io.proxy", "%s", found.error().message.c_str());
    return found.value_or(std::nullopt);
}

HttpClient::HttpClient(io::Runtime& runtime, HttpServer server, io::ResolverOptions options, AddressFilter refuses)
    : runtime_(runtime),
      server_(std::move(server)),
      connection_(std::make_unique<HttpConnection>(runtime, server_, std::move(options), std::move(refuses), counters_,
                                                   [this](HttpResult result) { on_done(std::move(result)); })) {
    if (!is_loopback_host(server_.host))
        proxy_ = proxy_for(server_, server_.https ? ProxiedProtocol::https : ProxiedProtocol::http, runtime.log());
}

HttpClient::~HttpClient() = default;

bool HttpClient::connected() const {
    return connection_->open();
}

HttpRequestId HttpClient::request(HttpRequest request, Done done) {
    const HttpRequestId id{++last_id_};
    Waiting waiting{id, std::move(request), std::move(done)};
    if (queue_.size() >= kQueueMax) {
        refused_.push_back(std::move(waiting));
        schedule_refusals();
    } else {
        queue_.push_back(std::move(waiting));
        schedule();
    }
    return id;
}

void HttpClient::cancel(HttpRequestId id) {
    std::erase_if(refused_, [&](const Waiting& one) { return one.id == id; });
    const auto it = std::find_if(queue_.begin(), queue_.end(), [&](const Waiting& one) { return one.id == id; });
    if (it == queue_.end()) return;
    if (busy_ && it == queue_.begin()) {
        busy_ = false;
        timeout_.cancel();
        connection_->close();
    }
    queue_.erase(it);
    schedule();
}

// Defers the work to a later turn, so that no callback runs inside the caller's own call.
void HttpClient::schedule() {
    if (busy_ || scheduled_ || queue_.empty()) return;
    scheduled_ = true;
    next_.at(runtime_, runtime_.now(), {}, [this] {
        scheduled_ = false;
        start_next();
    });
}

void HttpClient::schedule_refusals() {
    refusal_.at(runtime_, runtime_.now(), {}, [this] {
        if (refused_.empty()) return;
        const Done done = std::move(refused_.front().done);
        refused_.pop_front();
        if (!refused_.empty()) schedule_refusals();
        done(tl::unexpected(explain({HttpFailure::busy, "too many requests are queued"})));
    });
}

void HttpClient::start_next() {
    if (busy_ || queue_.empty()) return;
    busy_ = true;
    again_ = false;
    Waiting& waiting = queue_.front();
    deadline_ = runtime_.now() + waiting.request.timeout;
    timeout_.at(runtime_, deadline_, std::min<base::Duration>(waiting.request.timeout / 8, std::chrono::seconds(1)),
                [this] {
                    connection_->close();
                    finish(tl::unexpected(explain({HttpFailure::timeout, "no answer in time"})));
                });
    begin();
}

void HttpClient::begin() {
    const HttpRequest& request = queue_.front().request;
    auto head = make_head(server_, proxy_, request);
    if (!head) return finish(tl::unexpected(explain({HttpFailure::invalid, head.error()})));
    using Expect = HttpAnswerParser::Expect;
    connection_->start({std::move(*head), request.body, deadline_, request.answer_bytes_max,
                        request.method == "HEAD" ? Expect::no_body : Expect::body, proxy_});
}

void HttpClient::on_done(HttpResult result) {
    if (!result && connection_->failed_stale() && !again_) {
        again_ = true;
        ++counters_.reconnects;
        return begin();
    }
    if (!result) result = tl::unexpected(explain(std::move(result.error())));
    finish(std::move(result));
}

// The callback may destroy this client, so nothing is accessed after `done`.
void HttpClient::finish(HttpResult result) {
    timeout_.cancel();
    busy_ = false;
    const Done done = std::move(queue_.front().done);
    queue_.pop_front();
    schedule();
    done(std::move(result));
}

HttpError HttpClient::explain(HttpError error) const {
    error.message = (server_.https ? "https://" : "http://") + authority(server_) + ": " + error.message;
    return error;
}

}  // namespace grapevine::host
