#pragma once

// Keeps characters beyond ASCII away from toml++ 3.3 and 3.4. Their test for white space has undefined behaviour for
// many of those below U+FEFF, as in a key with an umlaut. So the parser sees each such byte as a private-use character,
// from U+F0080 to U+F00FF, and what it returns is translated back.

#include <algorithm>
#include <cstddef>
#include <stdexcept>
#include <string>
#include <string_view>

namespace grapevine::base {

// Limits the dots in a TOML text. Each dot can nest a table, and the parser recurses once for each level.
inline constexpr std::ptrdiff_t kTomlDotsMax = 8192;

// Throws std::length_error beyond kTomlDotsMax, which callers catch with the errors of the parser.
[[nodiscard]] inline std::string to_toml_parser(std::string_view text) {
    if (std::ranges::count(text, '.') > kTomlDotsMax)
        throw std::length_error("more than " + std::to_string(kTomlDotsMax) + " dots");
    if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);  // A byte order mark.
    std::string out;
    for (const char c : text)
        if ((c & 0x80) == 0)
            out += c;
        else
            out += {'\xf3', '\xb0', (c & 0x40) == 0 ? '\x82' : '\x83', static_cast<char>(c & ~0x40)};
    return out;
}

[[nodiscard]] inline std::string from_toml_parser(std::string_view text) {
    std::string out;
    while (!text.empty()) {
        const bool is_byte = text.size() >= 4 && (text.starts_with("\xf3\xb0\x82") || text.starts_with("\xf3\xb0\x83"));
        out += is_byte ? static_cast<char>(text[3] | (text[2] & 1) << 6) : text[0];
        text.remove_prefix(is_byte ? 4 : 1);
    }
    return out;
}

}  // namespace grapevine::base
