#pragma once

// Parses the numbers and sizes that users write, and suggests what a mistyped word meant.

#include <cstdint>
#include <span>
#include <string_view>
#include "base/result.hpp"

namespace grapevine::base {

// A decimal number within [low, high]; errors name `what` and the bounds.
Result<std::uint64_t> parse_number(std::string_view what, std::string_view text, std::uint64_t low, std::uint64_t high);

// "64MiB", "1GiB", "500MB", "1000000": bytes. Errors name `flag`.
Result<std::uint64_t> parse_size(std::string_view flag, std::string_view text);

// The closest of `candidates`, or nothing when none is near: for "did you mean".
std::string_view closest(std::string_view word, std::span<const std::string_view> candidates);

// "; did you mean X?" with the closest candidate, or nothing.
std::string did_you_mean(std::string_view word, std::span<const std::string_view> candidates);

}  // namespace grapevine::base
