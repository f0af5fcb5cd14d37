#pragma once

// Authorizes requests to the console before their bodies are read (docs/design/0003-console.md, "Safety").
//
// Rules
//  1. On loopback, Host must be a loopback address or "localhost", with any port, so that `ssh -L` works. Otherwise it
//     must be the listening address. The configured names with our port are allowed too. Anything else gets 403, which
//     defeats DNS rebinding.
//  2. A request with a foreign Origin gets 403. Another port on the same host is foreign too.
//  3. A POST below /api needs the type application/json (else 415), our Origin (403), the token (401), a console that
//     is not read-only (403), and room within kChangesMax (429). The token is compared in constant time.
//  4. On loopback, OTLP (POST below /v1) needs only the first two checks. Exporters have no token, and their data is
//     only displayed.
//  5. Methods other than GET and POST get 405.
//  6. On any other address, /api, /v1 and /metrics need the token, or for reading a session cookie (else 401). The
//     static pages and the liveness check are public.
//  7. POST /api/session exchanges the token for that cookie, because a browser's EventSource cannot send headers. The
//     cookie is a one-way function of the token, and allows only reading. It is HttpOnly, SameSite=Strict and Secure,
//     and is issued only over TLS. A read-only console issues it too.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "tools/console/http/http_message.hpp"

namespace grapevine::httpd {

enum class Access : std::uint8_t { full, read_only };
enum class Scheme : std::uint8_t { http, https };

// Compares two strings in a time that depends only on the length of `given`.
bool same_secret(std::string_view secret, std::string_view given);

class Guard {
public:
    static constexpr base::RateLimit kChangesMax{10, 20};

    struct Counters {
        std::uint64_t host = 0, origin = 0, token = 0, read_only = 0, type = 0, rate = 0, method = 0;
    };

    // `hosts` lists the names or addresses, without ports, that the Host header may have besides our own address.
    Guard(std::string token, Access access, Scheme scheme = Scheme::http, std::vector<std::string> hosts = {});

    // Sets the listening address. Until then, all requests are refused.
    void listens_on(const base::SocketAddr& address) { address_ = address; }
    // Returns an error response if the request is refused.
    [[nodiscard]] std::optional<HttpResponse> check(const HttpRequest& request, base::TimePoint now);
    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] Access access() const { return access_; }

    // Returns the response to a POST /api/session that has passed check().
    [[nodiscard]] HttpResponse session() const;

    // The headers that every response carries, such as Content-Security-Policy.
    static std::vector<std::pair<std::string, std::string>> headers();

private:
    [[nodiscard]] bool is_our_host(std::string_view host) const;
    [[nodiscard]] bool is_our_origin(std::string_view origin, std::string_view host) const;
    [[nodiscard]] std::string words_for(std::string_view host) const;
    [[nodiscard]] bool may_look(const HttpRequest& request) const;
    [[nodiscard]] HttpResponse refuse_token();
    [[nodiscard]] std::optional<HttpResponse> check_change(const HttpRequest& request, base::TimePoint now);

    std::string token_;
    std::string session_;  // The value of the session cookie.
    Access access_;
    Scheme scheme_;
    std::vector<std::string> hosts_;  // In lower case.
    std::optional<base::SocketAddr> address_;
    base::TokenBucket changes_;
    Counters counters_;
};

}  // namespace grapevine::httpd
