#pragma once

// HTTP proxies: which one the environment names for a server, and the CONNECT exchange (RFC 9110, section 9.3.6).
// There is no input or output here; client_stream.hpp does that. docs/reference/relay.md has the rules for users.
//
// Rules
//  1. https_proxy counts for servers with TLS, and http_proxy for others. A WebSocket without TLS takes https_proxy if
//     there is no http_proxy (compare RFC 6455, section 4.1). A lower-case name wins over its upper-case form.
//  2. no_proxy lists exceptions, separated by commas or blanks: `*`, a name with all names below it, an IP address, or
//     a network such as 10.0.0.0/8. A name or an address may have a port. Names are not resolved for this.
//  3. The URL of a proxy may hold a password. No text from here contains any part of the URL but its host and port.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace grapevine::host {

inline constexpr std::size_t kProxyUrlMax = 2048;

struct Proxy {
    std::string variable;  // The variable that set it, such as "HTTPS_PROXY".
    std::string host;      // Name or address without brackets.
    std::uint16_t port = 80;
    std::string credentials;  // "user:password" in base64; empty: none.

    // "proxy host:3128 (HTTPS_PROXY)"
    [[nodiscard]] std::string text() const;
    // Returns the `Proxy-Authorization` header with its line ending; empty without credentials.
    [[nodiscard]] std::string authorization() const;
};

// "[http://][user[:password]@]host[:port][/]". Errors name the variable and the rule.
base::Result<Proxy> parse_proxy(std::string_view variable, std::string_view url);
bool is_exempt(std::string_view no_proxy, std::string_view host, std::uint16_t port);
// `localhost`, a name below it, or a loopback address.
bool is_loopback_host(std::string_view host);

enum class ProxiedProtocol : std::uint8_t { http, https, plain_websocket };
using ProxyVariables = std::function<const char*(const char*)>;  // As getenv.
// Returns nullopt if the server is reached directly. Errors: as parse_proxy().
base::Result<std::optional<Proxy>> find_proxy(const ProxyVariables& variables, ProxiedProtocol protocol,
                                              std::string_view host, std::uint16_t port);
// This overload reads the environment of the process.
base::Result<std::optional<Proxy>> find_proxy(ProxiedProtocol protocol, std::string_view host, std::uint16_t port);

std::string connect_request(const Proxy& proxy, std::string_view host, std::uint16_t port);

struct ConnectAnswer {
    enum class State : std::uint8_t {
        incomplete,
        open,         // All further bytes are the server's.
        server_away,  // The proxy accepted the request, but cannot reach the server.
        refused,
    };
    State state = State::incomplete;
    std::string why{};  // A phrase to append to Proxy::text().
};
// `input` is everything that the proxy has sent. Once it has wire::kHttpHeadMax bytes, the result is never incomplete.
ConnectAnswer read_connect_answer(const Proxy& proxy, std::string_view input);

}  // namespace grapevine::host
