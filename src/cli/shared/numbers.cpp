#include "cli/shared/numbers.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <ctime>

#include "base/units.hpp"
#include "platform/loop/clock.hpp"

namespace grapevine::apps {
namespace {

constexpr const char* kTimeOfDay = "%H:%M:%S";
constexpr std::size_t kTimeColumns = 8;

std::int64_t now_us() {
    return std::chrono::duration_cast<std::chrono::microseconds>(std::chrono::system_clock::now().time_since_epoch())
        .count();
}

}  // namespace

std::string formatted(const char* format, double value) {
    std::array<char, 80> text{};
    std::snprintf(text.data(), text.size(), format, value);  // NOLINT: each format takes one double.
    return text.data();
}

std::string short_number(double value) {
    return formatted(value >= 100 ? "%.0f" : value >= 10 ? "%.1f" : value >= 1 ? "%.2f" : "%.3f", value);
}

std::string memory_text(std::uint64_t kib) {
    if (kib == 0) return "-";
    return kib < 1000 ? std::to_string(kib) + " kB" : short_number(static_cast<double>(kib) / 1024.0) + " MB";
}

std::string duration_text(std::uint64_t milliseconds) {
    if (milliseconds < 1000) return std::to_string(milliseconds) + " ms";
    const std::uint64_t seconds = milliseconds / 1000;
    return seconds < 120    ? std::to_string(seconds) + " s"
           : seconds < 7200 ? std::to_string(seconds / 60) + " min"
                            : std::to_string(seconds / 3600) + " h";
}

std::string duration_text(base::Duration duration) {
    return duration_text(static_cast<std::uint64_t>(std::max<std::int64_t>(base::in_ms(duration), 0)));
}

std::string milliseconds_text(double microseconds) {
    return short_number(microseconds / 1000.0) + " ms";
}

std::string nanoseconds_text(std::int64_t nanoseconds) {
    const double value = static_cast<double>(nanoseconds);
    if (nanoseconds < 1000) return std::to_string(nanoseconds) + " ns";
    if (nanoseconds < 1'000'000) return short_number(value / 1e3) + " us";
    if (nanoseconds < 1'000'000'000) return short_number(value / 1e6) + " ms";
    return nanoseconds < 120'000'000'000 ? short_number(value / 1e9) + " s"
                                         : duration_text(static_cast<std::uint64_t>(nanoseconds / 1'000'000));
}

std::string local_time(std::int64_t unix_s, std::int64_t now_s, const char* other_day) {
    const std::tm then = io::local_date(unix_s), today = io::local_date(now_s);
    const bool same_day = then.tm_yday == today.tm_yday && then.tm_year == today.tm_year;
    std::array<char, 48> text{};
    return std::strftime(text.data(), text.size(), same_day ? kTimeOfDay : other_day, &then) == 0 ? "-" : text.data();
}

std::string clock_text(std::int64_t unix_us) {
    const std::string text = local_time(unix_us / 1'000'000, now_us() / 1'000'000, "%m-%d %H:%M:%S");
    std::array<char, 8> part{};
    std::snprintf(part.data(), part.size(), ".%03d", static_cast<int>(unix_us / 1000 % 1000));
    return text.size() == kTimeColumns ? text + part.data() : text;
}

std::string ago_text(std::int64_t unix_us) {
    const std::int64_t ago = now_us() - unix_us;
    return unix_us <= 0      ? "-"
           : ago < 1'000'000 ? "now"
                             : duration_text(static_cast<std::uint64_t>(ago / 1000)) + " ago";
}

std::string amount_text(double value, std::string_view unit) {
    const bool bytes = unit == "By";
    const double step = bytes ? 1024.0 : 1000.0;
    static constexpr std::array<std::string_view, 5> kPlain{"", "k", "M", "G", "T"};
    static constexpr std::array<std::string_view, 5> kBytes{" B", " KiB", " MiB", " GiB", " TiB"};
    std::size_t power = 0;
    double scaled = std::abs(value);
    while (scaled >= step && power + 1 < kPlain.size()) {
        scaled /= step;
        ++power;
    }
    const bool whole = power == 0 && scaled == std::floor(scaled);
    const std::string number = whole ? std::to_string(static_cast<std::int64_t>(scaled)) : short_number(scaled);
    return (value < 0 ? "-" : "") + number + std::string(bytes ? kBytes[power] : kPlain[power]);
}

std::string sparkline(const Terminal& terminal, const std::vector<double>& values, std::size_t columns) {
    static constexpr std::array<std::string_view, 8> kDrawn{"▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"};
    static constexpr std::array<std::string_view, 8> kPlain{"_", ".", "-", "=", "+", "*", "%", "#"};
    if (values.empty()) return {};
    const std::size_t shown = std::min(columns, values.size());
    const auto first = values.end() - static_cast<std::ptrdiff_t>(shown);
    const auto [low, high] = std::minmax_element(first, values.end());
    std::string out;
    for (auto value = first; value != values.end(); ++value) {
        const double part = *high > *low ? (*value - *low) / (*high - *low) : 0.0;
        const auto level = std::min<std::size_t>(static_cast<std::size_t>(part * 8.0), 7);
        out += terminal.utf8 ? kDrawn[level] : kPlain[level];
    }
    return out;
}

}  // namespace grapevine::apps
