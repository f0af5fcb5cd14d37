#pragma once

// The HTTP exchange that begins a connection to a relay: a WebSocket handshake (RFC 6455, section 4) whose subprotocol
// is the version of iroh's relay protocol.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "net/wire/http_head.hpp"
#include "net/wire/relay.hpp"

namespace grapevine::relay {

using WebSocketNonce = std::array<std::uint8_t, 16>;

// The protocol versions that a client offers and accepts. Only in version 3 does its signature cover the relay's URL.
// With version 2, a malicious relay can forward another relay's challenge and impersonate the client there.
enum class ClientVersions : std::uint8_t { only_v3, v3_and_v2 };

// `token` is an optional access token. It is omitted unless it is visible ASCII.
std::string upgrade_request(const wire::RelayPlace& place, const WebSocketNonce& nonce, std::string_view token,
                            ClientVersions versions);
// The version that the relay chose, or what is wrong with its answer.
base::Result<wire::RelayVersion> check_upgrade_answer(const wire::HttpHead& answer, const WebSocketNonce& nonce,
                                                      ClientVersions versions);
// A reverse proxy says that the relay behind it does not answer.
bool is_gateway_error(const wire::HttpHead& answer);
// Returns the value of the `Host` header for requests to this relay.
std::string authority_of(const wire::RelayPlace& place);

// "HTTP/1.1 200 OK" and the like, with a body, after which the connection ends.
std::string http_answer(std::string_view status, std::string_view fields, std::string_view body);
// A relay can speak version 3 only if it knows its own URL. If the client seems to use another URL, its proof would not
// fit, so version 2 is better if the client offers that.
enum class OffersV3 : std::uint8_t { no, without_v2, yes };
struct UpgradeAnswer {
    std::string text;
    std::optional<wire::RelayVersion> version = std::nullopt;  // None: refused, and the connection ends.
};
UpgradeAnswer answer_upgrade(const wire::HttpHead& request, OffersV3 v3);
// A WebSocket request from which a reverse proxy has taken the header `Upgrade`, as nginx does by default.
bool has_lost_upgrade(const wire::HttpHead& request);
inline constexpr std::string_view kPassUpgrade =
    "a reverse proxy in front of the relay must pass WebSockets on (nginx: proxy_http_version 1.1; proxy_set_header "
    "Upgrade $http_upgrade; proxy_set_header Connection upgrade;)";
// Returns the token from `Authorization: Bearer` or `?token=`, or an empty string.
std::string_view token_of(const wire::HttpHead& request);

base::Bytes sha1(base::ByteView input);  // FIPS 180-4. Only because RFC 6455 wants it; it protects nothing.

}  // namespace grapevine::relay
