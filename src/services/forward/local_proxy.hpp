#pragma once

// The handshake of a local proxy port, which leads to services of the mesh by name. The first byte selects the
// protocol: SOCKS5 (RFC 1928; CONNECT, without authentication), or an HTTP proxy (RFC 9110, section 9.3.6; RFC 9112,
// section 3.2.2). A plain HTTP request to the port itself gets a proxy auto-configuration file.
//
// Rules
//  1. A destination is SERVICE.NAME.MESH.internal, where ".MESH" may be left out for this node's mesh. Its port is
//     ignored. ICANN has reserved "internal" for private use. Every other destination is refused.
//  2. A connection leads to one service. A client may reuse a connection to an HTTP proxy for another host, so a
//     request without Upgrade is passed on with "Connection: close".
//  3. A client may send at most kProxyHeadMax bytes before its request is complete.

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/result.hpp"

namespace grapevine::services::forward {

inline constexpr std::size_t kProxyHeadMax = 64U << 10U;

// Returns the name of the service that a host name stands for: "photos.nas.home.internal" gives "nas/photos" in mesh
// home.
base::Result<std::string> service_for_host(std::string_view host, std::string_view own_mesh);

enum class ProxyDialect : std::uint8_t { socks, http_connect, http };
enum class ProxyFailure : std::uint8_t { not_allowed, unreachable, refused };
// The bytes that tell a client the outcome. SOCKS has no room for `reason`.
std::string proxy_success(ProxyDialect dialect);
std::string proxy_failure(ProxyDialect dialect, ProxyFailure failure, const std::string& reason);

class ProxyHandshake {
public:
    // Send `reply`, if any, and read on.
    struct Continue {
        std::string reply{};
    };
    // Connect to `service`, answer the client, and send `early` to the service.
    struct Connect {
        ProxyDialect dialect = ProxyDialect::socks;
        std::string service;
        std::string early{};
        std::string reply{};  // To be sent at once.
    };
    // Send `reply` and close. `refusal` says why, and is empty if the client asked for the configuration file.
    struct Finish {
        std::string reply;
        std::string refusal{};
    };
    using Step = std::variant<Continue, Connect, Finish>;

    // `meshes` are this node's mesh, followed by the others that the configuration file sends here.
    explicit ProxyHandshake(std::vector<std::string> meshes) : meshes_(std::move(meshes)) {}

    // Must not be called again after Connect or Finish.
    [[nodiscard]] Step on_bytes(std::string_view bytes);

private:
    [[nodiscard]] Step on_socks();
    [[nodiscard]] Step on_socks_request();
    [[nodiscard]] Step on_http();
    [[nodiscard]] Step connect_to(ProxyDialect dialect, std::string_view host, std::string early) const;
    [[nodiscard]] Step configuration_file(std::string_view headers) const;

    std::vector<std::string> meshes_;
    std::string input_;
    bool is_greeted_ = false;  // SOCKS only.
};

}  // namespace grapevine::services::forward
