#pragma once

// Parsers for the values of OTEL_* variables.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.hpp"

namespace grapevine::host {

using OtelPairs = std::vector<std::pair<std::string, std::string>>;

// Accepts decimal digits only, ignoring surrounding blanks.
std::optional<std::uint64_t> parse_otel_number(std::string_view text);
// 0 to 1.
std::optional<double> parse_otel_ratio(std::string_view text);
// Comma-separated words, trimmed, in lower case; empty ones are left out.
std::vector<std::string> parse_otel_list(std::string_view text);

// Parses "key=value,key2=value2", which is W3C baggage without properties. Blanks around keys and values are ignored,
// and values are percent-decoded. Errors give the pair's number and the broken rule, but never its text, which may be a
// secret.
base::Result<OtelPairs> parse_otel_pairs(std::string_view text, std::size_t pairs_max);

struct OtelUrl {
    bool https = false;
    std::string host;  // Without brackets.
    std::uint16_t port = 0;
    std::string path;  // Includes the query. Begins with '/', and ends with one only if it is "/".
    bool has_path = false;
};
// Accepts only http and https, without credentials, which belong in a header. Errors name the rule, not the URL.
base::Result<OtelUrl> parse_otel_url(std::string_view text);

}  // namespace grapevine::host
