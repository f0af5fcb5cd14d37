#pragma once

// The report of a soak as JSON. docs/reference/chaos.md describes its members.

#include <string>
#include <string_view>

#include "base/result.hpp"
#include "tools/chaos/soak.hpp"

namespace grapevine::chaos {

inline constexpr std::size_t kReportBytesMax = 64U << 20U;

[[nodiscard]] std::string to_json(const SoakReport& report);

// Reads what replay() needs: seed, nodes, relays, steps. Errors: invalid, naming the member and the rule.
base::Result<SoakReport> read_report(std::string_view json);

}  // namespace grapevine::chaos
