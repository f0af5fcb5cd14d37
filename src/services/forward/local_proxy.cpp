#include "services/forward/local_proxy.hpp"

#include <algorithm>

#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "base/socket_addr.hpp"
#include "kernel/wire/digest.hpp"
#include "kernel/wire/names.hpp"
#include "net/wire/stream_addr.hpp"

namespace grapevine::services::forward {

namespace {

constexpr std::string_view kProxySuffix = ".internal";
constexpr char kSocksVersion = 5, kSocksConnect = 1, kSocksDomain = 3;
constexpr char kSocksNotAllowed = 2, kSocksHostUnreachable = 4, kSocksRefused = 5, kSocksNoSuchCommand = 7;

std::string socks_reply(char code) {
    return {kSocksVersion, code, 0, 1, 0, 0, 0, 0, 0, 0};  // The bound address is 0.0.0.0:0.
}

std::string http_response(std::string_view status, std::string_view type, const std::string& body) {
    return "HTTP/1.1 " + std::string(status) + "\r\nContent-Type: " + std::string(type) +
           "\r\nContent-Length: " + std::to_string(body.size()) +
           "\r\nX-Content-Type-Options: nosniff\r\nConnection: close\r\n\r\n" + body;
}

ProxyHandshake::Finish bad_request(const std::string& why) {
    return {http_response("400 Bad Request", "text/plain", "grapevine: " + why + '\n'), why};
}

// Calls `visit(name in lower case, value, whole line)` for each header field.
template <typename Visit>
void for_each_field(std::string_view headers, Visit visit) {
    while (!headers.empty()) {
        const std::string_view line = base::take_until(headers, '\n');
        std::string_view value = line;
        const std::string name = base::lower_case(base::take_until(value, ':'));
        visit(name, base::trimmed(value), line);
    }
}

// Returns the head of a request as the service gets it, without the fields that were meant for the proxy.
std::string origin_head(std::string request_line, std::string_view headers, std::string_view authority) {
    bool upgrades = false;
    std::string head = std::move(request_line) + "\r\nHost: " + std::string(authority) + "\r\n";
    for_each_field(headers, [&](const std::string& name, std::string_view, std::string_view line) {
        upgrades = upgrades || name == "upgrade";
        if (name != "host" && name != "connection" && name != "keep-alive" && !name.starts_with("proxy-"))
            head.append(line) += '\n';
    });
    return head + (upgrades ? "Connection: upgrade, close\r\n\r\n" : "Connection: close\r\n\r\n");
}

}  // namespace

base::Result<std::string> service_for_host(std::string_view host, std::string_view own_mesh) {
    const auto refused = [&] {
        return base::fail(base::ErrorCode::denied,
                          "'" + base::printable(host) +
                              "': this proxy leads only to services of the mesh, named SERVICE.NAME." +
                              std::string(own_mesh) + ".internal");
    };
    const std::string lower = base::lower_case(host.ends_with('.') ? host.substr(0, host.size() - 1) : host);
    if (!lower.ends_with(kProxySuffix)) return refused();
    std::string_view rest = std::string_view(lower).substr(0, lower.size() - kProxySuffix.size());
    const std::string service(base::take_until(rest, '.'));
    const std::size_t dot = rest.rfind('.');
    const std::string node(rest.substr(0, dot)), mesh(dot == std::string_view::npos ? own_mesh : rest.substr(dot + 1));
    if (!wire::parse_name("", service) || !wire::parse_name("", mesh) || !wire::split_name(mesh + '.' + node))
        return refused();
    if (node == own_mesh && dot == std::string_view::npos) return refused();  // The service was left out.
    return (mesh == own_mesh ? node : mesh + '.' + node) + '/' + service;
}

std::string proxy_success(ProxyDialect dialect) {
    if (dialect == ProxyDialect::http) return {};
    return dialect == ProxyDialect::socks ? socks_reply(0) : "HTTP/1.1 200 Connection established\r\n\r\n";
}

std::string proxy_failure(ProxyDialect dialect, ProxyFailure failure, const std::string& reason) {
    using enum ProxyFailure;
    if (dialect == ProxyDialect::socks)
        return socks_reply(failure == not_allowed ? kSocksNotAllowed
                           : failure == refused   ? kSocksRefused
                                                  : kSocksHostUnreachable);
    return http_response(failure == not_allowed ? "403 Forbidden" : "502 Bad Gateway", "text/plain",
                         "grapevine: " + reason + '\n');
}

ProxyHandshake::Step ProxyHandshake::on_bytes(std::string_view bytes) {
    input_ += bytes;
    if (input_.empty()) return Continue{};
    return is_greeted_ || input_.front() == kSocksVersion ? on_socks() : on_http();
}

ProxyHandshake::Step ProxyHandshake::connect_to(ProxyDialect dialect, std::string_view host, std::string early) const {
    auto service = service_for_host(host, meshes_.front());
    if (!service)
        return Finish{proxy_failure(dialect, ProxyFailure::not_allowed, service.error().message),
                      service.error().message};
    return Connect{dialect, std::move(*service), std::move(early)};
}

// A client need not wait for the answer to its greeting, so its request may be here already.
ProxyHandshake::Step ProxyHandshake::on_socks() {
    if (is_greeted_) return on_socks_request();
    const std::size_t size = input_.size() < 2 ? 2 : 2 + std::size_t{static_cast<std::uint8_t>(input_[1])};
    if (input_.size() < size) return Continue{};
    if (input_.substr(2, size - 2).find('\0') == std::string::npos)
        return Finish{{kSocksVersion, '\xff'}, "the SOCKS client insists on authentication"};
    input_.erase(0, size);
    is_greeted_ = true;
    Step step = on_socks_request();
    std::visit([](auto& next) { next.reply.insert(0, {kSocksVersion, 0}); }, step);
    return step;
}

ProxyHandshake::Step ProxyHandshake::on_socks_request() {
    constexpr std::size_t kHead = 5, kPort = 2;  // Version, command, reserved, address type, length of the name.
    if (input_.size() < kHead) return Continue{};
    if (input_[0] != kSocksVersion || input_[1] != kSocksConnect)
        return Finish{socks_reply(kSocksNoSuchCommand), "the proxy serves only the SOCKS command CONNECT"};
    if (input_[3] != kSocksDomain)
        return Finish{socks_reply(kSocksNotAllowed),
                      "the SOCKS client gave an IP address; it must leave names to the proxy, as with socks5h://"};
    const std::size_t length = static_cast<std::uint8_t>(input_[4]);
    if (input_.size() < kHead + length + kPort) return Continue{};
    return connect_to(ProxyDialect::socks, input_.substr(kHead, length), input_.substr(kHead + length + kPort));
}

ProxyHandshake::Step ProxyHandshake::on_http() {
    if (input_.front() < 'A' || input_.front() > 'Z') return bad_request("the client speaks neither SOCKS5 nor HTTP");
    const std::size_t end = input_.find("\r\n\r\n");
    if (std::min(end, input_.size()) > kProxyHeadMax)
        return bad_request("the head of the request has more than 64 KiB");
    if (end == std::string::npos) return Continue{};
    std::string_view headers = std::string_view(input_).substr(0, end + 2);
    std::string_view line = base::trimmed(base::take_until(headers, '\n'));
    const std::string method(base::take_until(line, ' '));
    std::string_view target = base::take_until(line, ' ');
    if (line != "HTTP/1.1" && line != "HTTP/1.0") return bad_request("the request is not HTTP/1.1");
    const std::string early = input_.substr(end + 4);
    if (method == "CONNECT") return connect_to(ProxyDialect::http_connect, target.substr(0, target.rfind(':')), early);
    if (target.starts_with('/')) return configuration_file(headers);
    constexpr std::string_view kScheme = "http://";
    if (base::lower_case(target.substr(0, kScheme.size())) != kScheme)
        return bad_request("the URL must begin with http://; others need CONNECT");
    target.remove_prefix(kScheme.size());
    const std::string_view authority = target.substr(0, target.find_first_of("/?"));
    if (authority.find('@') != std::string_view::npos) return bad_request("the URL must not have a user name");
    const std::string_view path = target.substr(authority.size());
    const std::string request_line =
        method + (path.starts_with('/') ? " " : " /") + std::string(path) + ' ' + std::string(line);
    return connect_to(ProxyDialect::http, authority.substr(0, authority.find(':')),
                      origin_head(request_line, headers, authority) + early);
}

// The file names the address by which the client has reached this port. That must be an IP address or localhost, or
// else a web page could read the names of the meshes by DNS rebinding.
ProxyHandshake::Step ProxyHandshake::configuration_file(std::string_view headers) const {
    std::string_view host;
    for_each_field(headers, [&](const std::string& name, std::string_view value, std::string_view) {
        host = name == "host" ? value : host;
    });
    const auto addr = wire::StreamAddr::parse(host);
    if (!addr || (addr->host != "localhost" && !base::SocketAddr::parse(addr->text())))
        return bad_request("ask for the configuration file by IP address and port");
    const std::string matches = base::joined(
        meshes_, " || ", [](const std::string& mesh) { return "dnsDomainIs(host, \"." + mesh + ".internal\")"; });
    return Finish{http_response("200 OK", "application/x-ns-proxy-autoconfig",
                                "function FindProxyForURL(url, host) {\n    return " + matches + " ? \"PROXY " +
                                    addr->text() + "\" : \"DIRECT\";\n}\n")};
}

}  // namespace grapevine::services::forward
