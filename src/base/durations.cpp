#include "base/durations.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <optional>

#include "base/encoding.hpp"

namespace grapevine::base {
namespace {

struct Unit {
    std::string_view name;
    Duration size;
};
constexpr std::array<Unit, 7> kUnits{{{"us", std::chrono::microseconds(1)},
                                      {"ms", std::chrono::milliseconds(1)},
                                      {"s", std::chrono::seconds(1)},
                                      {"m", std::chrono::minutes(1)},
                                      {"h", std::chrono::hours(1)},
                                      {"d", std::chrono::hours(24)},
                                      {"w", std::chrono::hours(24 * 7)}}};
constexpr std::size_t kDecimalsMax = 3;
constexpr std::int64_t kThousand = 1000;  // 10 to the power of kDecimalsMax.

std::optional<std::int64_t> whole_number(std::string_view digits) {
    std::int64_t value = 0;
    const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), value);
    const bool plain = !digits.empty() && digits.front() != '-' && end == digits.data() + digits.size();
    return plain && error == std::errc{} ? std::optional(value) : std::nullopt;
}

// Parses the digits after the decimal point as a number of thousandths.
std::optional<std::int64_t> thousandths(std::string_view digits) {
    if (digits.size() > kDecimalsMax) return std::nullopt;
    auto value = whole_number(digits);
    for (std::size_t i = digits.size(); value && i < kDecimalsMax; ++i)
        *value *= 10;
    return value;
}

std::optional<Duration> read(std::string_view text, const DurationRange& range) {
    const std::size_t digits = std::min(text.find_first_not_of("0123456789."), text.size());
    Duration unit = range.bare;
    if (const std::string_view suffix = text.substr(digits); !suffix.empty()) {
        const auto* const found =
            std::find_if(kUnits.begin(), kUnits.end(), [&](const Unit& known) { return known.name == suffix; });
        if (found == kUnits.end()) return std::nullopt;
        unit = found->size;
    }
    const std::string_view number = text.substr(0, digits);
    const std::size_t point = number.find('.');
    const auto whole = whole_number(number.substr(0, point));
    const auto part =
        point == std::string_view::npos ? std::optional<std::int64_t>(0) : thousandths(number.substr(point + 1));
    if (!whole || !part || *whole > range.most / unit) return std::nullopt;
    // A unit is at most a week, so multiplying it by a thousand cannot overflow.
    const Duration sum = unit * *whole + unit * *part / kThousand;
    return sum >= range.least && sum <= range.most ? std::optional(sum) : std::nullopt;
}

}  // namespace

Result<Duration> parse_duration(std::string_view what, std::string_view text, const DurationRange& range) {
    const auto duration = read(text, range);
    if (duration) return *duration;
    const bool seconds = range.bare == std::chrono::seconds(1);
    return invalid(std::string(what) + ": '" + printable(text) + "' is not a time from " + written(range.least) +
                   " to " + written(range.most) +
                   ": a number with us, ms, s, m, h, d or w (without: " + (seconds ? "seconds)" : "milliseconds)"));
}

std::string written(Duration duration) {
    if (duration == Duration::zero()) return "0s";
    for (auto unit = kUnits.rbegin(); unit != kUnits.rend(); ++unit)
        if (duration % unit->size == Duration::zero())
            return std::to_string(duration / unit->size) + std::string(unit->name);
    const std::string part = std::to_string(duration.count() % kThousand);
    return std::to_string(duration.count() / kThousand) + "." + std::string(kDecimalsMax - part.size(), '0') + part +
           "us";
}

}  // namespace grapevine::base
