#pragma once

// Lines of styled text with a known width, of which the pages of `grapevine top` consist.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/top/picture.hpp"

namespace grapevine::apps {

// A text style. Styles never carry information alone, so a terminal without colours loses nothing.
enum class Look : std::uint8_t { plain, dim, bold, good, warn, bad, unknown, title, chosen, loud };

struct TopSpan {
    std::string text;  // Sanitized.
    Look look = Look::plain;
    friend bool operator==(const TopSpan&, const TopSpan&) = default;
};
using TopLine = std::vector<TopSpan>;

std::string plain_text(const TopLine& line);
std::size_t width_of(const TopLine& line);

// A part of a line. When space is short, parts with the highest `drop` are removed first; 0 is never removed. Just
// before parts with drop 1 are removed, a flexible part is shortened, keeping at least half and twelve columns.
struct TopPart {
    std::string text;  // Need not be sanitized.
    Look look = Look::plain;
    std::size_t drop = 0;
    enum class Room : std::uint8_t { fixed, flexible } room = Room::fixed;
};
// Joins the parts, two spaces apart, into a line of at most `columns`.
TopLine line_of_parts(std::vector<TopPart> parts, std::size_t columns);
// A full-width line in a single style.
TopLine bar_of_parts(std::vector<TopPart> parts, std::size_t columns, Look look);

// Shortens the text in the middle, because names differ at both ends.
std::string squeezed_to(std::string_view text, std::size_t columns);

Look look_of(Trouble trouble);
Look look_of(Overall overall);
Look look_of(console::Severity severity);

// "23:14:55" for today, and "11-28 23:14" for another day.
std::string clock_of(std::uint64_t unix_ms, const console::Moment& at);
// "3 s", "2 min", "5 h", "4 d".
std::string span_of(std::uint64_t milliseconds);
// "since 23:14:55"
std::string since_of(std::uint64_t unix_ms, const console::Moment& at);
// "(2 min)"
std::string lasting_of(std::uint64_t unix_ms, const console::Moment& at);
// The age of a node's digest; 0 if it has none.
std::uint64_t age_ms(const console::Digest& digest, const console::Moment& at);
// "120/500m", or "!612/500m" if the budget is exceeded, or "120m" if there is no budget.
std::string cpu_of(const console::Load& load);
std::string memory_of(const console::Load& load);
// "-" where it is not known.
std::string rate_of(const std::optional<double>& per_second);

}  // namespace grapevine::apps
