#include "tools/console/http/http_message.hpp"

#include <algorithm>
#include <charconv>

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "base/encoding.hpp"
#include "base/socket_addr.hpp"
#include "base/utf8.hpp"
#include "services/common/operation.hpp"
#include "tools/console/http/gunzip.hpp"

namespace grapevine::httpd {
namespace {

std::string_view reason_code(unsigned status) {
    switch (status) {
        case 400:
        case 405:
        case 409:
        case 415: return "invalid";
        case 401:
        case 403: return "denied";
        case 404:
        case 410: return "not_found";
        case 413:
        case 429:
        case 431: return "exhausted";
        case 408:
        case 504: return "timed_out";
        case 503: return "busy";
        default: return "failed";
    }
}

unsigned status_of(base::ErrorCode code) {
    switch (code) {
        case base::ErrorCode::invalid: return 400;
        case base::ErrorCode::not_found: return 404;
        case base::ErrorCode::exhausted: return 409;
        case base::ErrorCode::busy: return 503;
        case base::ErrorCode::denied: return 403;
        case base::ErrorCode::failed: break;
    }
    return 500;
}

}  // namespace

std::string media_type(std::string_view value) {
    return base::lower_case(base::trimmed(value.substr(0, value.find(';'))));
}

bool is_local_host(std::string_view host) {
    const bool bracketed = host.starts_with('[');
    const std::size_t colon = bracketed ? host.find(':', host.find(']')) : host.find(':');
    const std::string name = base::lower_case(host.substr(0, colon));
    return name == "localhost" || base::SocketAddr::parse(name + ":1").has_value();
}

std::string_view HttpRequest::parameter(std::string_view name) const {
    const auto found = std::find_if(parameters.begin(), parameters.end(),
                                    [&](const auto& parameter) { return parameter.first == name; });
    return found == parameters.end() ? std::string_view() : std::string_view(found->second);
}

base::Result<std::uint64_t> parse_number(std::string_view name, std::string_view text, std::uint64_t low,
                                         std::uint64_t high) {
    std::uint64_t value = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (error != std::errc{} || end != text.data() + text.size() || value < low || value > high) {
        return base::invalid(std::string(name) + ": '" + base::printable(text) + "' is not a number from " +
                             std::to_string(low) + " to " + std::to_string(high));
    }
    return value;
}

base::Result<std::uint64_t> HttpRequest::number(std::string_view name, std::uint64_t fallback, std::uint64_t low,
                                                std::uint64_t high) const {
    const std::string_view text = parameter(name);
    return text.empty() ? base::Result<std::uint64_t>(fallback) : parse_number(name, text, low, high);
}

HttpResponse http_error(unsigned status, std::string_view message, std::string_view field) {
    boost::json::object error{{"code", reason_code(status)}, {"message", base::repaired_utf8(message)}};
    if (!field.empty()) error["field"] = base::repaired_utf8(field);
    return json_response(boost::json::object{{"error", std::move(error)}}, status);
}

HttpResponse compressed(HttpResponse response) {
    constexpr std::size_t kWorthIt = 32U * 1024U;
    const bool is_encoded = std::any_of(response.headers.begin(), response.headers.end(),
                                        [](const auto& header) { return header.first == "Content-Encoding"; });
    if (is_encoded || response.body.size() < kWorthIt) return response;
    response.body = gzip(response.body);
    response.headers.emplace_back("Content-Encoding", "gzip");
    response.headers.emplace_back("Vary", "Accept-Encoding");
    return response;
}

HttpResponse error_response(const base::Error& error) {
    return json_response(
        boost::json::object{{"error", boost::json::object{{"code", services::name(error.code)},
                                                          {"message", base::repaired_utf8(error.message)}}}},
        status_of(error.code));
}

HttpResponse json_response(const boost::json::value& body, unsigned status) {
    HttpResponse out;
    out.status = status;
    out.body = boost::json::serialize(body);
    return out;
}

}  // namespace grapevine::httpd
