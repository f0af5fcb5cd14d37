#include "tools/console/collector/open_metrics.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <functional>

namespace grapevine::console {
namespace {

constexpr std::string_view kTotal = "_total";
constexpr double kWholeMax = 9007199254740992.0;  // 2^53: above it a double does not hold every whole number.
constexpr double kPlainMax = 1e6;                 // Bounds from here on are written with an exponent, as Go does.
constexpr double kPlainMin = 1e-4;

bool is_letter(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
}

// Colons are reserved for the recording rules of Prometheus.
std::string valid_name(std::string_view text) {
    std::string name;
    for (const char c : text)
        name += is_letter(c) || (c >= '0' && c <= '9') ? c : '_';
    return name.empty() || !is_letter(name.front()) ? "_" + name : name;
}

std::string escaped(std::string_view text) {
    std::string out;
    for (const char c : text)
        if (c == '\n')
            out += "\\n";
        else
            out += c == '\\' || c == '"' ? std::string{'\\', c} : std::string{c};
    return out;
}

// Returns the shortest text that parses back to the same number.
template <typename... Format>
std::string shortest(double value, Format... format) {
    std::array<char, 64> buffer{};
    const auto end = std::to_chars(buffer.data(), buffer.data() + buffer.size(), value, format...).ptr;
    return {buffer.data(), end};
}

std::string number(double value) {
    if (std::isnan(value)) return "NaN";
    if (std::isinf(value)) return value > 0 ? "+Inf" : "-Inf";
    if (std::abs(value) < kWholeMax && value == std::trunc(value))
        return std::to_string(static_cast<std::int64_t>(value));
    return shortest(value);
}

// OpenMetrics, "Considerations: Canonical Numbers": bounds are compared as text, so each needs a single form.
std::string canonical(double bound) {
    const bool plain = bound == 0 || (std::abs(bound) >= kPlainMin && std::abs(bound) < kPlainMax);
    const std::string text = shortest(bound, plain ? std::chars_format::fixed : std::chars_format::scientific);
    return text.find_first_of(".e") == std::string::npos ? text + ".0" : text;
}

std::string labels_text(const OpenMetrics::Labels& labels) {
    std::set<std::string> names;
    std::string out;
    for (const auto& [label, value] : labels) {
        const std::string name = valid_name(label);
        if (!value.empty() && names.insert(name).second)
            out += (out.empty() ? "" : ",") + name + "=\"" + escaped(value) + "\"";
    }
    return out;
}

std::string in_braces(const std::string& labels) {
    return labels.empty() ? labels : "{" + labels + "}";
}

std::span<const std::string_view> suffixes_of(OpenMetrics::Kind kind) {
    static constexpr std::array<std::string_view, 3> kCounter{"", kTotal, "_created"};
    static constexpr std::array<std::string_view, 5> kHistogram{"", "_bucket", "_count", "_sum", "_created"};
    static constexpr std::array<std::string_view, 1> kGauge{""};
    switch (kind) {
        case OpenMetrics::Kind::counter: return kCounter;
        case OpenMetrics::Kind::histogram: return kHistogram;
        case OpenMetrics::Kind::gauge: break;
    }
    return kGauge;
}

std::string name_of(const OpenMetrics::Family& family) {
    const bool counted = family.kind == OpenMetrics::Kind::counter && family.name.ends_with(kTotal);
    return valid_name(family.name.substr(0, family.name.size() - (counted ? kTotal.size() : 0)));
}

std::string_view word_of(OpenMetrics::Kind kind) {
    return kind == OpenMetrics::Kind::counter ? "counter" : kind == OpenMetrics::Kind::gauge ? "gauge" : "histogram";
}

}  // namespace

OpenMetrics::Lines* OpenMetrics::lines_of(const Family& family, const std::string& name) {
    if (const auto found = families_.find(name); found != families_.end())
        return found->second.kind == family.kind && found->second.author == author_ ? &found->second : nullptr;
    const auto suffixes = suffixes_of(family.kind);
    if (std::any_of(suffixes.begin(), suffixes.end(),
                    [&](std::string_view suffix) { return taken_.contains(name + std::string(suffix)); })) {
        return nullptr;
    }
    for (const std::string_view suffix : suffixes)
        taken_.insert(name + std::string(suffix));
    return &families_.emplace(name, Lines{family.kind, std::string(family.help), author_, {}}).first->second;
}

void OpenMetrics::claim(const Family& family) {
    static_cast<void>(lines_of(family, name_of(family)));
}

bool OpenMetrics::put(const Family& family, const std::string& name, const std::string& labels, std::string lines) {
    Lines* const into = samples_ < kSamplesMax ? lines_of(family, name) : nullptr;
    if (into == nullptr || !into->samples.emplace(labels, std::move(lines)).second) {
        ++left_out_;
        return false;
    }
    ++samples_;
    return true;
}

bool OpenMetrics::add(const Family& family, const Labels& labels, double value) {
    const std::string name = name_of(family);
    const std::string text = labels_text(labels);
    const bool counter = family.kind == OpenMetrics::Kind::counter;
    if (counter && !(value >= 0)) {
        ++left_out_;  // A counter must not be NaN or negative.
        return false;
    }
    return put(family, name, text,
               name + (counter ? std::string(kTotal) : "") + in_braces(text) + " " + number(value) + "\n");
}

bool OpenMetrics::add_histogram(const Family& family, const Labels& labels, std::span<const double> bounds,
                                std::span<const std::uint64_t> buckets, double sum) {
    const auto rises = [](double a, double b) { return a < b; };
    if (buckets.size() != bounds.size() + 1 ||
        std::adjacent_find(bounds.begin(), bounds.end(), std::not_fn(rises)) != bounds.end() ||
        !std::all_of(bounds.begin(), bounds.end(), [](double bound) { return std::isfinite(bound); })) {
        ++left_out_;
        return false;
    }
    const std::string name = name_of(family);
    const std::string text = labels_text(labels);
    std::string lines;
    std::uint64_t count = 0;
    for (std::size_t i = 0; i < buckets.size(); ++i) {
        count += buckets[i];
        const std::string bound = i < bounds.size() ? canonical(bounds[i]) : "+Inf";
        lines += name + "_bucket{" + text + (text.empty() ? "" : ",") + "le=\"" + bound + "\"} " +
                 std::to_string(count) + "\n";
    }
    lines += name + "_count" + in_braces(text) + " " + std::to_string(count) + "\n";
    // OpenMetrics forbids a sum if values can be negative.
    lines += bounds.empty() || bounds.front() >= 0 ? name + "_sum" + in_braces(text) + " " + number(sum) + "\n" : "";
    return put(family, name, text, std::move(lines));
}

std::string OpenMetrics::text() const {
    std::string out;
    for (const auto& [name, lines] : families_) {
        out += "# TYPE " + name + " " + std::string(word_of(lines.kind)) + "\n";
        out += "# HELP " + name + " " + escaped(lines.help) + "\n";
        for (const auto& [labels, sample] : lines.samples)
            out += sample;
    }
    return out + "# EOF\n";
}

}  // namespace grapevine::console
