#pragma once

// Formats the expiry times of admission tickets, which are Unix seconds, and compares them with the wall clock.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/time.hpp"

namespace grapevine::admission {

// Formats as "2026-11-28T07:56:41Z" (RFC 3339 section 5.6). Times are clamped to the end of the year 9999.
std::string utc_text(std::uint64_t unix_s);

// Parses the format of utc_text(), or a date alone ("2026-11-28"), meaning midnight. Only UTC is accepted. The error
// does not name the field being parsed.
base::Result<std::uint64_t> parse_utc(std::string_view text);

// Whether `wall` has reached the expiry time. The expiry second itself counts as expired.
[[nodiscard]] inline bool has_expired(std::uint64_t expires_unix_s, base::WallTime wall) {
    return wall.unix_ms / 1000 >= expires_unix_s;
}

}  // namespace grapevine::admission
