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
// Whether this is a reverse proxy's report that the relay behind it does not answer.
bool is_gateway_error(const wire::HttpHead& answer);
// Returns the value of the `Host` header for requests to this relay.
std::string authority_of(const wire::RelayPlace& place);

// Builds an HTTP response with a body, such as "HTTP/1.1 200 OK". The connection must be closed after it.
std::string http_answer(std::string_view status, std::string_view fields, std::string_view body);
// Whether the relay offers version 3, which requires it to know its own URL. `without_v2` means only to clients that
// lack version 2. That is for a client that seems to use another URL, whose version 3 proof would fail.
enum class OffersV3 : std::uint8_t { no, without_v2, yes };
struct UpgradeAnswer {
    std::string text;
    std::optional<wire::RelayVersion> version = std::nullopt;  // nullopt: refused, and the connection ends.
};
UpgradeAnswer answer_upgrade(const wire::HttpHead& request, OffersV3 v3);
// Whether this is a WebSocket request whose `Upgrade` header a reverse proxy has removed, as nginx does by default.
bool has_lost_upgrade(const wire::HttpHead& request);
inline constexpr std::string_view kPassUpgrade =
    "a reverse proxy in front of the relay must pass WebSockets on (nginx: proxy_http_version 1.1; proxy_set_header "
    "Upgrade $http_upgrade; proxy_set_header Connection upgrade;)";
// Returns the token from `Authorization: Bearer` or `?token=`, or an empty string.
std::string_view token_of(const wire::HttpHead& request);

base::Bytes sha1(base::ByteView input);  // FIPS 180-4. Required by RFC 6455, and not used for security.

}  // namespace grapevine::relay
