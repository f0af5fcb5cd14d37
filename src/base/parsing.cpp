#include "base/parsing.hpp"

#include <algorithm>
#include <array>
#include <numeric>
#include <vector>
#include "base/encoding.hpp"

namespace grapevine::base {

namespace {

// The optimal string alignment distance: swapping two neighbours is one edit.
std::size_t edit_distance(std::string_view a, std::string_view b) {
    std::vector<std::size_t> row(b.size() + 1), above = row, above_that = row;
    std::iota(row.begin(), row.end(), 0);
    for (std::size_t i = 1; i <= a.size(); ++i) {
        above_that = std::exchange(above, row);
        row[0] = i;
        for (std::size_t j = 1; j <= b.size(); ++j) {
            row[j] = std::min({above[j] + 1, row[j - 1] + 1, above[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1)});
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                row[j] = std::min(row[j], above_that[j - 2] + 1);
        }
    }
    return row.back();
}

// True for "pub" and "publish", in either order. Two letters, or the dashes of an option, are not enough.
bool is_abbreviation(std::string_view a, std::string_view b) {
    const std::string_view shorter = a.size() < b.size() ? a : b;
    return shorter.size() >= (shorter.starts_with("--") ? 5U : 3U) && a.starts_with(shorter) && b.starts_with(shorter);
}

}  // namespace

Result<std::uint64_t> parse_number(std::string_view what, std::string_view text, std::uint64_t low,
                                   std::uint64_t high) {
    const auto value = to_number<std::uint64_t>(text);
    if (!value || *value < low || *value > high) {
        return invalid(std::string(what) + ": '" + printable(text) + "' is not a number from " + std::to_string(low) +
                       " to " + std::to_string(high));
    }
    return *value;
}

Result<std::uint64_t> parse_size(std::string_view flag, std::string_view text) {
    static constexpr std::array<std::pair<std::string_view, std::uint64_t>, 8> kSizes{{{"KiB", 1ULL << 10U},
                                                                                       {"MiB", 1ULL << 20U},
                                                                                       {"GiB", 1ULL << 30U},
                                                                                       {"kB", 1000},
                                                                                       {"MB", 1'000'000},
                                                                                       {"GB", 1'000'000'000},
                                                                                       {"B", 1},
                                                                                       {"", 1}}};
    for (const auto& [unit, size] : kSizes) {
        const auto number =
            parse_number("", text.substr(0, text.size() - std::min(unit.size(), text.size())), 1, (1ULL << 50U) / size);
        if (text.ends_with(unit) && number) return *number * size;
    }
    return invalid(std::string(flag) + ": '" + printable(text) + "' is not a size, as in 64MiB, 500MB or 1GiB");
}

std::string_view closest(std::string_view word, std::span<const std::string_view> candidates) {
    std::string_view best;
    std::size_t best_distance = 3;  // Suggest nothing beyond two edits, or half the word.
    for (const std::string_view candidate : candidates) {
        const std::size_t distance = edit_distance(word.substr(0, 64), candidate);
        if (distance < best_distance && 2 * distance <= candidate.size()) {
            best_distance = distance;
            best = candidate;
        }
    }
    const auto begun =
        std::ranges::find_if(candidates, [&](std::string_view one) { return is_abbreviation(word, one); });
    return best.empty() && begun != candidates.end() ? *begun : best;
}

std::string did_you_mean(std::string_view word, std::span<const std::string_view> candidates) {
    const std::string_view near = closest(word, candidates);
    return near.empty() ? std::string() : "; did you mean " + std::string(near) + "?";
}

}  // namespace grapevine::base
