#include "host/http/proxy.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>
#include <vector>

#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "base/socket_addr.hpp"
#include "host/http/text.hpp"
#include "net/wire/http_head.hpp"
#include "platform/process/process.hpp"

namespace grapevine::host {

namespace {

std::string bracketed(std::string_view host) {
    return host.find(':') == std::string_view::npos ? std::string(host) : '[' + std::string(host) + ']';
}

std::optional<base::SocketAddr> ip_in(std::string_view host) {
    const auto addr = base::SocketAddr::parse(bracketed(host) + ":0");
    return addr ? std::optional(*addr) : std::nullopt;
}

struct HostAndPort {
    std::string_view host;  // Without brackets.
    std::optional<std::string_view> port;
};

HostAndPort split_port(std::string_view text) {
    HostAndPort out{text, std::nullopt};
    const std::size_t colon = text.rfind(':');
    if (colon != std::string_view::npos && colon > 0 && (text.find(':') == colon || text[colon - 1] == ']'))
        out = {text.substr(0, colon), text.substr(colon + 1)};
    if (out.host.starts_with('[') && out.host.ends_with(']')) out.host = out.host.substr(1, out.host.size() - 2);
    return out;
}

bool is_proxy_host(std::string_view host) {
    const auto is_of_name = [](char c) {
        return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || c == '-' || c == '.' || c == '_';
    };
    return !host.empty() && (std::all_of(host.begin(), host.end(), is_of_name) || ip_in(host));
}

std::string plain_name(std::string_view name) {
    if (name.starts_with("*.")) name.remove_prefix(1);
    if (name.starts_with('.')) name.remove_prefix(1);
    if (name.ends_with('.')) name.remove_suffix(1);
    return base::lower_case(name);
}

bool is_in_network(std::string_view network, std::string_view length, std::string_view host) {
    const auto prefix = ip_in(split_port(network).host), ip = ip_in(host);
    const auto bits = base::to_number<std::uint16_t>(length);
    if (!prefix || !ip || !bits || prefix->family != ip->family) return false;
    if (*bits > (ip->family == base::IpFamily::v4 ? 32 : 128)) return false;
    for (std::size_t bit = 0; bit < *bits; ++bit)
        if (((prefix->ip[bit / 8] ^ ip->ip[bit / 8]) & (0x80U >> (bit % 8))) != 0) return false;
    return true;
}

bool exempts(std::string_view entry, std::string_view host, std::uint16_t port) {
    if (entry == "*") return true;
    if (const std::size_t slash = entry.find('/'); slash != std::string_view::npos)
        return is_in_network(entry.substr(0, slash), entry.substr(slash + 1), host);
    const HostAndPort wanted = split_port(entry);
    if (wanted.port && base::to_number<std::uint16_t>(*wanted.port) != port) return false;
    if (const auto ip = ip_in(host)) return ip == ip_in(wanted.host);
    const std::string domain = plain_name(wanted.host), name = plain_name(host);
    return !domain.empty() && (name == domain || name.ends_with('.' + domain));
}

// Returns the name and value of the first non-empty variable.
std::pair<std::string_view, std::string_view> first_set(const ProxyVariables& variables,
                                                        const std::vector<const char*>& names) {
    for (const char* name : names)
        if (const char* value = variables(name); value != nullptr && !base::trimmed(value).empty())
            return {name, base::trimmed(value)};
    return {};
}

}  // namespace

std::string Proxy::text() const {
    return "proxy " + bracketed(host) + ':' + std::to_string(port) + " (" + variable + ')';
}

std::string Proxy::authorization() const {
    return credentials.empty() ? "" : "Proxy-Authorization: Basic " + credentials + "\r\n";
}

base::Result<Proxy> parse_proxy(std::string_view variable, std::string_view url) {
    const auto refuse = [&](const char* rule) { return base::invalid(std::string(variable) + " is ignored: " + rule); };
    if (url.size() > kProxyUrlMax) return refuse("it is too long");
    if (const std::size_t scheme = url.find("://"); scheme != std::string_view::npos) {
        if (base::lower_case(url.substr(0, scheme)) != "http") return refuse("only http:// proxies are supported");
        url.remove_prefix(scheme + 3);
    }
    Proxy proxy{std::string(variable), {}, 80, {}};
    // Split at the last '@', because passwords are often not escaped.
    if (const std::size_t at = url.rfind('@'); at != std::string_view::npos) {
        std::string secret = decode_percent(url.substr(0, at)).value_or(std::string(url.substr(0, at)));
        if (secret.find(':') == std::string::npos) secret += ':';
        proxy.credentials = base::base64_encode(base::as_bytes(secret));
        url.remove_prefix(at + 1);
    }
    if (url.ends_with('/')) url.remove_suffix(1);
    const HostAndPort place = split_port(url);
    proxy.host = base::lower_case(place.host);
    if (place.port) proxy.port = base::to_number<std::uint16_t>(*place.port).value_or(0);
    if (!is_proxy_host(proxy.host) || proxy.port == 0) return refuse("it must be http://[USER:PASSWORD@]HOST[:PORT]");
    return proxy;
}

bool is_exempt(std::string_view no_proxy, std::string_view host, std::uint16_t port) {
    while (!no_proxy.empty()) {
        const std::size_t end = std::min(no_proxy.find_first_of(", \t"), no_proxy.size());
        if (exempts(no_proxy.substr(0, end), host, port)) return true;
        no_proxy.remove_prefix(std::min(end + 1, no_proxy.size()));
    }
    return false;
}

bool is_loopback_host(std::string_view host) {
    return is_exempt("localhost,127.0.0.0/8,::1,0.0.0.0,::", host, 0);
}

base::Result<std::optional<Proxy>> find_proxy(const ProxyVariables& variables, ProxiedProtocol protocol,
                                              std::string_view host, std::uint16_t port) {
    std::vector<const char*> names;
    if (protocol != ProxiedProtocol::https) names = {"http_proxy", "HTTP_PROXY"};
    if (protocol != ProxiedProtocol::http) names.insert(names.end(), {"https_proxy", "HTTPS_PROXY"});
    // In a CGI program, a client can set HTTP_PROXY by sending a `Proxy` header (CVE-2016-5385).
    if (variables("REQUEST_METHOD") != nullptr) std::erase(names, std::string_view("HTTP_PROXY"));
    const auto [name, url] = first_set(variables, names);
    if (url.empty() || is_exempt(first_set(variables, {"no_proxy", "NO_PROXY"}).second, host, port))
        return std::nullopt;
    auto proxy = parse_proxy(name, url);
    if (!proxy) return tl::unexpected(proxy.error());
    return std::optional(std::move(*proxy));
}

base::Result<std::optional<Proxy>> find_proxy(ProxiedProtocol protocol, std::string_view host, std::uint16_t port) {
    return find_proxy(io::variable, protocol, host, port);
}

std::string connect_request(const Proxy& proxy, std::string_view host, std::uint16_t port) {
    const std::string target = bracketed(host) + ':' + std::to_string(port);
    return "CONNECT " + target + " HTTP/1.1\r\nHost: " + target + "\r\n" + proxy.authorization() + "\r\n";
}

ConnectAnswer read_connect_answer(const Proxy& proxy, std::string_view input) {
    using enum ConnectAnswer::State;
    const auto head = wire::parse_http_head(input);
    const bool is_http = std::string_view("HTTP/").starts_with(input.substr(0, 5));
    if (!head || !is_http) return {refused, "does not answer as an HTTP proxy does"};
    if (!*head) return {};
    const std::string_view code = (*head)->second;
    const std::string status = " (" + base::printable(code, 3) + ' ' + base::printable((*head)->third, 40) + ')';
    // In both TLS and HTTP the client speaks first, so any bytes after the head must come from the proxy itself.
    if (code.starts_with('2') && input.size() == (*head)->bytes) return {open};
    if (code.starts_with('2') || code.starts_with('3') || code == "511")
        return {refused, "answers with a web page, as a captive portal does" + status};
    if (code == "407" && proxy.credentials.empty())
        return {refused, "wants a password" + status + ": write http://USER:PASSWORD@HOST:PORT"};
    if (code == "407" || code == "401") return {refused, "does not accept the user name and password" + status};
    if (code.starts_with('5') && code != "501") return {server_away, "cannot reach the server" + status};
    return {refused, "refuses to connect to the server" + status + ": have it allowed, or add the host to NO_PROXY"};
}

}  // namespace grapevine::host
