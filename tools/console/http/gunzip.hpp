#pragma once

// Decompresses untrusted gzip data (RFC 1952). It stops as soon as the output exceeds a limit, so a decompression bomb
// does no harm.

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace grapevine::httpd {

// Errors: invalid (not gzip, corrupt, truncated, or trailing bytes), exhausted (inflates to more than `bytes_max`).
base::Result<std::string> gunzip(std::string_view packed, std::size_t bytes_max);

// For answers and tests.
std::string gzip(std::string_view plain);

}  // namespace grapevine::httpd
