#pragma once

// The request and response types of the HTTP server, and helpers for their headers.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/json/fwd.hpp>

#include "base/result.hpp"

namespace grapevine::httpd {

struct HttpRequest {
    std::string method;
    std::string path;          // Decoded, without the query.
    std::string rest;          // The part of the path that matched the route's '*'.
    std::string content_type;  // Lower case, without parameters; empty if absent.
    std::vector<std::pair<std::string, std::string>> parameters;
    std::string body;  // Inflated.
    // The raw header values; empty if absent.
    std::string host{};
    std::string origin{};
    std::string authorization{};
    std::string cookie{};
    std::string last_event_id{};
    std::string peer{};  // Address and port of the client.
    bool accepts_gzip = false;

    // The value of a parameter of the query, or empty.
    [[nodiscard]] std::string_view parameter(std::string_view name) const;
    // Parses the parameter as a number; `fallback` if it is absent.
    [[nodiscard]] base::Result<std::uint64_t> number(std::string_view name, std::uint64_t fallback, std::uint64_t low,
                                                     std::uint64_t high) const;
};

// Identifies a pending request by its connection and its number on that connection.
struct HttpExchange {
    std::uint64_t connection = 0;
    std::uint64_t request = 0;
    friend auto operator<=>(const HttpExchange&, const HttpExchange&) = default;
};

struct HttpResponse {
    unsigned status = 200;
    std::string content_type = "application/json";
    std::string body;
    std::vector<std::pair<std::string, std::string>> headers{};
    // If set, the fields above are ignored and the response is sent with HttpServer::reply(), now or later.
    std::function<void(HttpExchange)> later{};
    // If set, the status and headers are sent now. HttpServer::push() sends the body until either side closes.
    std::function<void(HttpExchange)> stream{};
};
HttpResponse json_response(const boost::json::value& body, unsigned status = 200);
// Returns {"error":{"code":CODE,"message":MESSAGE}}, plus "field" if a particular field caused the error.
HttpResponse http_error(unsigned status, std::string_view message, std::string_view field = {});
// Like http_error(), with the status and code derived from `error`.
HttpResponse error_response(const base::Error& error);
// Compresses the body with gzip, unless it is short or already encoded. The client must accept gzip.
HttpResponse compressed(HttpResponse response);

// A decimal number within [low, high]. The error names `name` and the bounds.
base::Result<std::uint64_t> parse_number(std::string_view name, std::string_view text, std::uint64_t low,
                                         std::uint64_t high);
// "Text/Plain; charset=x" -> "text/plain".
std::string media_type(std::string_view value);
// Whether a Host header is "localhost" or an IP address, with an optional port. These are safe from DNS rebinding.
bool is_local_host(std::string_view host);

}  // namespace grapevine::httpd
