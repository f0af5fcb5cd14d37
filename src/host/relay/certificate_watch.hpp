#pragma once

// Detects, on the client's side, that a relay's certificate expires soon.
//
// A connection may last for months, during which the certificate may have been renewed. So before reporting a problem,
// this class opens another connection to fetch the current certificate. It rechecks every kLookAgain until the
// certificate is renewed. It has no timer: the link calls it after each ping.

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "host/http/client_stream.hpp"
#include "platform/loop/runtime.hpp"
#include "platform/net/certificate_validity.hpp"

namespace grapevine::host {

class CertificateWatch {
public:
    static constexpr base::Duration kLookAgain = std::chrono::minutes(5);
    static constexpr base::Duration kLookTimeout = std::chrono::seconds(10);

    // `runtime` outlives this. `changed` is called after each check.
    CertificateWatch(io::Runtime& runtime, std::function<void()> changed)
        : runtime_(runtime), changed_(std::move(changed)) {}

    // A handshake has just shown this certificate.
    void on_seen(const std::optional<io::CertificateValidity>& validity);
    // Rechecks the server's certificate if a check is due.
    void check(const ClientStream& connection);
    // CertificateValidity::problem() as of the last check.
    [[nodiscard]] const std::string& problem() const { return problem_; }

private:
    void end_look(const std::optional<io::CertificateValidity>& validity);

    io::Runtime& runtime_;
    const std::function<void()> changed_;
    std::optional<io::CertificateValidity> validity_;
    base::WallTime seen_at_;
    std::string problem_;
    std::unique_ptr<ClientStream> look_;
};

}  // namespace grapevine::host
