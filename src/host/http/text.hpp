#pragma once

// ASCII string helpers, which leave all other bytes unchanged.

#include <optional>
#include <string>
#include <string_view>

namespace grapevine::io {

// Removes leading and trailing blanks and line endings.
std::string_view trim_blanks(std::string_view text);
std::string lower_case(std::string_view text);
// %XX becomes its byte; nothing if a % is not followed by two hex digits.
std::optional<std::string> decode_percent(std::string_view text);

}  // namespace grapevine::io
