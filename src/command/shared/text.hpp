#pragma once

// Text on a terminal: what it may hold, how wide it is, and how it is cut and filled. Names and reasons come from other
// nodes: whatever they hold, they take the columns that are counted here and do nothing else to a terminal.
//
// Rules
//  1. Control characters (C0, DEL, C1), line and paragraph separators, direction marks and other invisible characters
//     are shown as U+FFFD, and so are bytes that are no UTF-8.
//  2. At most kMarksMax combining marks follow a character; more are left out, since they reach into other lines.
//  3. A width is what the C library's C.UTF-8 says of a character, whatever the locale of the process. Our own colour
//     codes take no columns.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace grapevine::apps {

inline constexpr std::size_t kMarksMax = 2;

std::string harmless(std::string_view text);

// Columns of a text that is harmless.
std::size_t display_width(std::string_view text);
// Of a harmless text what fits into `columns`; what was cut ends with `mark`, and without a colour.
std::string cut_to(std::string_view text, std::size_t columns, std::string_view mark = "~");
// Cut or filled with spaces to exactly `columns`.
enum class Align : std::uint8_t { left, right };
std::string filled_to(std::string_view text, std::size_t columns, Align align = Align::left);
// A harmless text for a terminal without UTF-8: each other character as question marks, as wide as it was.
std::string ascii_only(std::string_view text);
std::string joined(const std::vector<std::string>& texts, std::string_view between = ", ");

}  // namespace grapevine::apps
