#pragma once

// One fault: its kind (primitive.hpp), its targets and its parameters. Reports and commands write it as one line:
// "slow-link mesh1.broker.0c73aa mesh1.broker.edbb46 delay=250ms".

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "tools/chaos/primitive.hpp"

namespace grapevine::chaos {

inline constexpr std::size_t kTargetsMax = 64;
inline constexpr std::size_t kTargetBytesMax = 256;  // A node's name has at most 193, a relay's URL may have more.
inline constexpr std::size_t kFaultBytesMax = 20'000;

struct Fault {
    Primitive primitive = Primitive::count_;
    std::vector<std::string> targets;  // Distinct node names or relay URLs. Empty if they are yet to be chosen.
    std::array<std::int64_t, kParameters> values{};  // In the unit of the ParameterSpec; 0 if unused.

    [[nodiscard]] std::int64_t value(Parameter parameter) const { return values[static_cast<std::size_t>(parameter)]; }
    [[nodiscard]] base::Duration time(Parameter parameter) const { return std::chrono::milliseconds(value(parameter)); }
    void set(Parameter parameter, std::int64_t value) { values[static_cast<std::size_t>(parameter)] = value; }
    friend bool operator==(const Fault&, const Fault&) = default;
};

// Returns a fault with default parameters and no targets.
[[nodiscard]] Fault usual(Primitive primitive);

// Errors: invalid, for an unknown primitive or parameter, a value out of range, or a wrong number of targets. The error
// names the word and the rule. The cluster checks whether the targets exist.
base::Result<Fault> parse_fault(std::string_view line);
[[nodiscard]] std::string to_text(const Fault& fault);
// The faults of one step, joined by " + ".
[[nodiscard]] std::string to_text(const std::vector<Fault>& faults);

}  // namespace grapevine::chaos
