#pragma once

// Sanitizes, measures, truncates and pads text for a terminal. Names and reasons come from other nodes, so they must
// not be able to control the terminal or break the layout.
//
// Rules
//  1. Control characters (C0, DEL, C1), line and paragraph separators, direction marks and other invisible characters
//     are shown as U+FFFD, and so are bytes that are no UTF-8.
//  2. At most kMarksMax combining marks follow a character. More would reach into other lines, and are dropped.
//  3. Widths are those of the C library's locale C.UTF-8, whatever the locale of the process. Our own colour codes have
//     no width.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>
#include "base/encoding.hpp"

namespace grapevine::apps {

inline constexpr std::size_t kMarksMax = 2;

std::string harmless(std::string_view text);

// The width in columns of sanitized text.
std::size_t display_width(std::string_view text);
// Truncates sanitized text to `columns`. Truncated text ends with `mark` and leaves no colour active.
std::string cut_to(std::string_view text, std::size_t columns, std::string_view mark = "~");
// filled_to() truncates the text, or pads it with spaces, to exactly `columns`.
enum class Align : std::uint8_t { left, right };
std::string filled_to(std::string_view text, std::size_t columns, Align align = Align::left);
// Replaces each non-ASCII character of sanitized text with question marks of the same width.
std::string ascii_only(std::string_view text);
using base::joined;

}  // namespace grapevine::apps
