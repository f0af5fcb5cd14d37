#pragma once

// Decides what is wrong with each node and with the fabric as a whole. The pages, `grapevine top`, /metrics and alert
// commands all use this, so they agree.
//
// Rules
//  1. A node has one status: the worst of what the directories, the supervisor and its budgets show.
//  2. The fabric is as bad as its worst unacknowledged alert. It is well only if something is known, the health of
//     every member is known, and there is no other alert. A source that is down, an unknown mesh and a partition are
//     alerts.
//  3. The summary is one sentence that names the offender, or the first few.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/named_enum.hpp"
#include "tools/console/world/world.hpp"

namespace grapevine::console {

// Worst first.
enum class Trouble : std::uint8_t { dead, suspected, wedged, over_budget, unknown, ended, changing, well, away };
// "dead", "suspected", "wedged", "over", "unknown", "ended", "starting", "member", "away".
std::string_view name(Trouble trouble);

bool is_over_cpu(const Load& load);
bool is_over_memory(const Load& load);
Trouble trouble_of(const NodeRow& row);

// Worst first.
GRAPEVINE_NAMED_ENUM(Overall, critical, warning, unknown, info, well);
Overall overall_of(Severity severity);

struct Assessment {
    Overall overall = Overall::unknown;
    std::string text;
    std::string alert;                // The key of the alert that the text describes, if any.
    std::uint64_t since_unix_ms = 0;  // When that alert began; 0 if there is none.
    std::size_t seen = 0;             // Alerts that an operator has seen.
};
// "1 node", "3 nodes".
std::string counted(std::size_t count, const char* one, const char* many);
// The cost grows with the number of active alerts.
Assessment verdict_of(const World& world);

}  // namespace grapevine::console
