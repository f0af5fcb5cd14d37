#pragma once

// Parses the numbers and sizes that users write, and suggests what a mistyped word meant.

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include "base/result.hpp"

namespace grapevine::base {

// Parses all of `text` as a decimal number. Returns nothing if it is malformed or out of range.
template <typename Number>
std::optional<Number> to_number(std::string_view text) {
    Number value{};
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    return error == std::errc() && end == text.data() + text.size() ? std::optional(value) : std::nullopt;
}

// Removes and returns the text before the first `end`, and drops that `end` too. With no `end`, takes it all.
inline std::string_view take_until(std::string_view& text, char end) {
    const std::string_view taken = text.substr(0, text.find(end));
    text.remove_prefix(std::min(taken.size() + 1, text.size()));
    return taken;
}

// A decimal number within [low, high]; errors name `what` and the bounds.
Result<std::uint64_t> parse_number(std::string_view what, std::string_view text, std::uint64_t low, std::uint64_t high);

// Parses a size such as "64MiB", "1GiB", "500MB" or "1000000" into bytes. Errors name `flag`.
Result<std::uint64_t> parse_size(std::string_view flag, std::string_view text);

// Returns the candidate most similar to `word`, or an empty string if none is similar enough to suggest.
std::string_view closest(std::string_view word, std::span<const std::string_view> candidates);

// "; did you mean X?" with the closest candidate, or nothing.
std::string did_you_mean(std::string_view word, std::span<const std::string_view> candidates);

}  // namespace grapevine::base
