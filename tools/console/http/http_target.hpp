#pragma once

// Parses a request target, such as "/api/traces?limit=5".
//
// Only the origin form is accepted (RFC 9112 section 3.2.1). "%XX" is decoded and must be complete. '+' in the query is
// a space, as in HTML forms. A parameter without '=' has an empty value. If a name repeats, the first value wins.

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.hpp"

namespace grapevine::httpd {

struct HttpTarget {
    static constexpr std::size_t kBytesMax = 4096;
    static constexpr std::size_t kParametersMax = 64;

    std::string path;  // Decoded; begins with '/'.
    std::vector<std::pair<std::string, std::string>> parameters;

    // Errors: too long, not in origin form, a broken escape, too many parameters, a NUL byte.
    static base::Result<HttpTarget> parse(std::string_view text);
};

}  // namespace grapevine::httpd
