#pragma once

// Lengths of time as people write them: on command lines, in settings and in scenarios.
//
// A number and its unit, one of us, ms, s, m, h, d and w: "250ms", "5s", "1.5h", "52w". At most three digits follow the
// point. A number alone is in seconds, except for settings that were always in milliseconds (DurationRange::bare).

#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/time.hpp"

namespace grapevine::base {

// The inclusive range that a flag, setting or key accepts.
struct DurationRange {
    Duration least;
    Duration most;
    Duration bare = std::chrono::seconds(1);  // The unit assumed for a number written without one.
};

// Fails with `invalid`. The message names `what`, quotes the text, and gives the expected form and range.
Result<Duration> parse_duration(std::string_view what, std::string_view text, const DurationRange& range);

// Formats a non-negative duration for parse_duration(), in the largest unit that divides it: "90s", "2h", "0s".
std::string written(Duration duration);

}  // namespace grapevine::base
