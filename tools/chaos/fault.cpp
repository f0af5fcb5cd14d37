#include "tools/chaos/fault.hpp"

#include <algorithm>
#include <charconv>
#include <set>

#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/units.hpp"

namespace grapevine::chaos {

namespace {

std::string quote(std::string_view word) {
    return "'" + base::printable(word) + "'";
}

std::string written(const ParameterSpec& rule, std::int64_t value) {
    if (rule.unit == Unit::percent) return std::to_string(value) + "%";
    if (rule.unit == Unit::number) return std::to_string(value);
    const std::string text = base::written(std::chrono::milliseconds(value < 0 ? -value : value));
    return value < 0 ? "-" + text : text;
}

base::Result<std::int64_t> parse_time(std::string_view text, const ParameterSpec& rule) {
    const bool is_negative = !text.empty() && text.front() == '-' && rule.least < 0;
    const std::int64_t furthest = std::max(rule.most, -rule.least);
    const base::DurationRange range{std::chrono::milliseconds(std::max<std::int64_t>(0, rule.least)),
                                    std::chrono::milliseconds(furthest)};
    const auto time = base::parse_duration(name(rule.parameter), is_negative ? text.substr(1) : text, range);
    if (!time) return tl::unexpected(time.error());
    const std::int64_t value = base::in_ms(*time);
    return is_negative ? -value : value;
}

base::Result<std::int64_t> parse_value(std::string_view text, const ParameterSpec& rule) {
    if (rule.unit == Unit::milliseconds) return parse_time(text, rule);
    std::string_view digits = text;
    if (rule.unit == Unit::percent && digits.ends_with('%')) digits.remove_suffix(1);
    std::int64_t value = 0;
    const char* const end = digits.data() + digits.size();
    const auto read = std::from_chars(digits.data(), digits.data() + digits.size(), value);
    if (read.ec != std::errc{} || read.ptr != end || value < rule.least || value > rule.most)
        return base::invalid(std::string(name(rule.parameter)) + ": " + quote(text) + ": want " +
                             written(rule, rule.least) + " to " + written(rule, rule.most));
    return value;
}

base::Status take_setting(Fault& fault, std::string_view word) {
    const std::size_t equals = word.find('=');
    const std::string_view key = word.substr(0, equals);
    const PrimitiveSpec& rules = spec(fault.primitive);
    for (const ParameterSpec& rule : rules.parameters) {
        if (rule.parameter == Parameter::count_ || name(rule.parameter) != key) continue;
        const auto value = parse_value(word.substr(equals + 1), rule);
        if (!value) return tl::unexpected(value.error());
        if (rule.parameter == Parameter::offset && *value == 0) return base::invalid("offset: 0 would change nothing");
        fault.set(rule.parameter, *value);
        return {};
    }
    return base::invalid(quote(key) + ": " + std::string(rules.name) + " does not take it");
}

base::Status take_target(Fault& fault, std::string_view word) {
    if (word.size() > kTargetBytesMax)
        return base::invalid(quote(word) + ": a target has at most " + std::to_string(kTargetBytesMax) + " bytes");
    if (std::ranges::any_of(word, [](unsigned char c) { return c < ' ' || c > '~'; }))
        return base::invalid(quote(word) + ": a target has printable ASCII only");
    if (std::find(fault.targets.begin(), fault.targets.end(), word) != fault.targets.end())
        return base::invalid(quote(word) + ": is named twice");
    if (fault.targets.size() == kTargetsMax)
        return base::invalid(quote(word) + ": more than " + std::to_string(kTargetsMax) + " targets");
    fault.targets.emplace_back(word);
    return {};
}

base::Status check_number(const Fault& fault) {
    const PrimitiveSpec& rules = spec(fault.primitive);
    const std::size_t count = fault.targets.size();
    if (count == 0) return {};
    const ParameterSpec* range = find(rules, Parameter::count);
    const bool fits = range == nullptr ? count == rules.targets : static_cast<std::int64_t>(count) >= range->least;
    if (fits) return {};
    return base::invalid(
        std::string(rules.name) + ": has " + std::to_string(count) + (count == 1 ? " target" : " targets") + ": want " +
        (range == nullptr ? std::to_string(rules.targets) : written(*range, range->least) + " or more"));
}

}  // namespace

Fault usual(Primitive primitive) {
    Fault fault{primitive, {}, {}};
    for (const ParameterSpec& rule : spec(primitive).parameters)
        if (rule.parameter != Parameter::count_) fault.set(rule.parameter, rule.usual);
    return fault;
}

base::Result<Fault> parse_fault(std::string_view line) {
    if (line.size() > kFaultBytesMax)
        return base::invalid("a fault has at most " + std::to_string(kFaultBytesMax) + " bytes");
    const auto next_word = [&line] {
        const std::size_t begin = std::min(line.find_first_not_of(' '), line.size());
        const std::size_t end = std::min(line.find(' ', begin), line.size());
        const std::string_view word = line.substr(begin, end - begin);
        line.remove_prefix(end);
        return word;
    };
    const auto primitive = parse_primitive(next_word());
    if (!primitive) return tl::unexpected(primitive.error());
    Fault fault = usual(*primitive);
    std::set<std::string_view> keys;
    for (std::string_view word = next_word(); !word.empty(); word = next_word()) {
        const bool is_setting = word.find('=') != std::string_view::npos && word.find('/') == std::string_view::npos;
        if (const std::string_view key = word.substr(0, word.find('=')); is_setting && !keys.insert(key).second)
            return base::invalid(quote(key) + ": is given twice");
        const auto status = is_setting ? take_setting(fault, word) : take_target(fault, word);
        if (!status) return tl::unexpected(status.error());
    }
    if (const auto status = check_number(fault); !status) return tl::unexpected(status.error());
    if (!fault.targets.empty() && find(spec(*primitive), Parameter::count) != nullptr)
        fault.set(Parameter::count, static_cast<std::int64_t>(fault.targets.size()));
    return fault;
}

std::string to_text(const Fault& fault) {
    const PrimitiveSpec& rules = spec(fault.primitive);
    std::string text(rules.name);
    for (const std::string& target : fault.targets)
        text += " " + target;
    for (const ParameterSpec& rule : rules.parameters) {
        if (rule.parameter == Parameter::count_) continue;
        if (rule.parameter == Parameter::count && !fault.targets.empty()) continue;  // Implied by the targets.
        text += " " + std::string(name(rule.parameter)) + "=" + written(rule, fault.value(rule.parameter));
    }
    return text;
}

std::string to_text(const std::vector<Fault>& faults) {
    return base::joined(faults, " + ", [](const Fault& fault) { return to_text(fault); });
}

}  // namespace grapevine::chaos
