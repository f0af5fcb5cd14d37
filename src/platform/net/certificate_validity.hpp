#pragma once

// The validity period of an X.509 certificate, and the messages about it.
//
// A certificate is about to expire in its last kCertificateWarning, or in the last quarter of its lifetime if that is
// shorter. ACME clients renew when a third is left, so a timely renewal causes no warning.

#include <cstdint>
#include <string>

#include "base/time.hpp"

namespace grapevine::io {

inline constexpr base::Duration kCertificateWarning = std::chrono::hours(14 * 24);

struct CertificateValidity {
    base::WallTime begins, ends;

    enum class State : std::uint8_t { not_yet_valid, valid, near_end, expired };
    [[nodiscard]] State state(base::WallTime now) const;
    // Returns a phrase to append to a subject, such as "expired on 2030-01-31 12:00 UTC". Empty in State::valid.
    [[nodiscard]] std::string problem(base::WallTime now) const;
    friend bool operator==(const CertificateValidity&, const CertificateValidity&) = default;
};

}  // namespace grapevine::io
