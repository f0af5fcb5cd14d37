#pragma once

// Formats counts, sizes and durations for people.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"
#include "cli/shared/terminal.hpp"

namespace grapevine::apps {

// `format` is a printf format that takes one double.
std::string formatted(const char* format, double value);
// "1.25", "0.031": three significant figures at most.
std::string short_number(double value);
// 1234 -> "1.2 MB" from KiB.
std::string memory_text(std::uint64_t kib);
// "350 ms", "12 s", "3 min", "5 h".
std::string duration_text(std::uint64_t milliseconds);
std::string duration_text(base::Duration duration);
// "4.56 ms", of microseconds.
std::string milliseconds_text(double microseconds);
// "812 ns", "12.3 us", "4.56 ms", "1.23 s", "3 min".
std::string nanoseconds_text(std::int64_t nanoseconds);
// Returns "17:44:01" if `unix_s` is on the same day as `now_s`. Otherwise uses the strftime format `other_day`.
std::string local_time(std::int64_t unix_s, std::int64_t now_s, const char* other_day);
// "17:44:01.123" today, "11-22 17:44:01" on another day; local time.
std::string clock_text(std::int64_t unix_us);
// "3 s ago".
std::string ago_text(std::int64_t unix_us);
// Short, with k, M, G: "1.25", "12.4k"; a byte unit takes KiB, MiB.
std::string amount_text(double value, std::string_view unit);

// Draws the newest `columns` values, one character each, scaled between their minimum and maximum.
std::string sparkline(const Terminal& terminal, const std::vector<double>& values, std::size_t columns);

}  // namespace grapevine::apps
