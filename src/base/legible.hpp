#pragma once

// Text for people that may contain their own words, such as a path with an umlaut.

#include <cstddef>
#include <string>
#include <string_view>

#include "base/encoding.hpp"
#include "base/utf8.hpp"

namespace grapevine::base {

// Like printable(), but keeps valid UTF-8. It still escapes what controls a terminal or reorders its text: the C1
// codes, and U+2000 to U+207F.
inline std::string legible(std::string_view text, std::size_t limit) {
    if (!is_utf8(text)) return printable(text, limit);
    std::string out;
    for (std::size_t at = 0, size = 0; at < text.size(); at += size) {
        if (out.size() >= limit) return out + "...";
        const auto lead = static_cast<unsigned char>(text[at]);
        size = lead < 0x80 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
        const std::string_view one = text.substr(at, size);
        const bool is_kept = one >= "\xc2\xa0" && (one < "\xe2\x80\x80" || one >= "\xe2\x82\x80");
        out += is_kept ? std::string(one) : printable(one);
    }
    return out;
}

}  // namespace grapevine::base
