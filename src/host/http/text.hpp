#pragma once

// Percent-encoding (RFC 3986, section 2.1).

#include <optional>
#include <string>
#include <string_view>

namespace grapevine::host {

// %XX becomes its byte; nothing if a % is not followed by two hex digits.
std::optional<std::string> decode_percent(std::string_view text);

}  // namespace grapevine::host
