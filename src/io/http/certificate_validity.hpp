#pragma once

// When an X.509 certificate is valid, and what people are told about that.
//
// A certificate is near its end in the last kCertificateWarning, or in the last quarter of its lifetime if that is
// shorter. ACME clients renew with a third of the life left, so a certificate that is renewed in time never gets there.

#include <cstdint>
#include <string>

#include "base/time.hpp"

namespace grapevine::io {

inline constexpr base::Duration kCertificateWarning = std::chrono::hours(14 * 24);

struct CertificateValidity {
    base::WallTime begins, ends;

    enum class State : std::uint8_t { not_yet_valid, valid, near_end, expired };
    [[nodiscard]] State state(base::WallTime now) const;
    // "expired on 2030-01-31 12:00 UTC", to follow the subject of a sentence. Empty in State::valid.
    [[nodiscard]] std::string problem(base::WallTime now) const;
    friend bool operator==(const CertificateValidity&, const CertificateValidity&) = default;
};

}  // namespace grapevine::io
