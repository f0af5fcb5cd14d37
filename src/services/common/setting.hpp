#pragma once

// A setting of a node. Its declaration gives it a flag of `grapevine node`, an environment variable, a key in the
// configuration file and in C and Python, a line in `grapevine config`, and a row in the reference.

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>
#include "base/durations.hpp"
#include "base/parsing.hpp"
#include "base/result.hpp"

namespace grapevine::services {

struct Setting {
    enum class Arity : std::uint8_t { none, one, many };  // none: a switch, whose value is "true" or "false".
    // Checks one value. The error begins with the flag.
    using Check = base::Status (*)(const Setting& setting, const std::string& text);

    std::string_view key;       // "retention_size"
    std::string_view flag;      // "--retention-size"
    std::string_view variable;  // "MESH_RETENTION_SIZE"
    Arity arity = Arity::one;
    std::string_view value;  // Stands for the value in the help: "SIZE", or the choices: "a|b".
    std::string_view help;
    Check check = nullptr;
    std::string_view fallback{};  // The default, as users write it. Lists are comma-separated.

    // Returns the error of `parsed`, if any, attributed to this setting.
    template <typename T>
    [[nodiscard]] base::Status blame(const T& parsed) const {
        return parsed ? base::Status() : base::invalid(std::string(flag) + ": " + parsed.error().message);
    }
};

// Values by key, as users write them.
using SettingValues = std::map<std::string, std::vector<std::string>, std::less<>>;

// Splits a comma-separated list.
std::vector<std::string> split_list(std::string_view text);
// The rule for meshes, types, tenants and services: [a-z0-9][a-z0-9-]{0,62}.
bool is_name(std::string_view text);

base::Status check_name(const Setting& setting, const std::string& text);
base::Status check_given(const Setting& setting, const std::string& text);  // Requires a non-empty value.
base::Status check_switch(const Setting& setting, const std::string& text);
base::Status check_choice(const Setting& setting, const std::string& text);

template <std::uint64_t low, std::uint64_t high>
base::Status check_number(const Setting& setting, const std::string& text) {
    const auto number = base::parse_number(setting.flag, text, low, high);
    return number ? base::Status() : tl::unexpected(number.error());
}

template <const base::DurationRange& range>
base::Status check_time(const Setting& setting, const std::string& text) {
    const auto time = base::parse_duration(setting.flag, text, range);
    return time ? base::Status() : tl::unexpected(time.error());
}

// Checks that `text` is a size, such as "64MiB", from `low` to `high` bytes.
base::Status check_size(const Setting& setting, const std::string& text, std::uint64_t low, std::uint64_t high);
template <std::uint64_t low, std::uint64_t high = UINT64_MAX>
base::Status check_size(const Setting& setting, const std::string& text) {
    return check_size(setting, text, low, high);
}

// Checks a value by calling its parser.
template <auto parse>
base::Status check_by(const Setting& setting, const std::string& text) {
    return setting.blame(parse(text));
}

}  // namespace grapevine::services
