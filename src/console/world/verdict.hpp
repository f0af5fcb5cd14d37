#pragma once

// What is wrong with a node, and what all of it comes to: decided here alone, so that the pages, `grapevine top`,
// /metrics and the commands of alerts say the same at the same moment.
//
// Rules
//  1. What is wrong with a node is one thing, the worst: by the directory's word, the supervisor's and its budgets.
//  2. The fabric is as bad as its worst alert that no operator has seen. All is well only if something is known,
//     the health of every member is known, and there is no other alert; a source that is down, a mesh of
//     which nothing is known and a split are alerts.
//  3. One sentence names the offender; of several nodes that are down, the first ones.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "console/world/world.hpp"

namespace grapevine::console {

// Worst first.
enum class Trouble : std::uint8_t { dead, suspected, wedged, over_budget, unknown, ended, changing, well, left };
// "dead", "suspected", "wedged", "over", "unknown", "ended", "starting", "member", "left".
std::string_view name(Trouble trouble);

bool is_over_cpu(const Load& load);
bool is_over_memory(const Load& load);
Trouble trouble_of(const NodeRow& row);

// Best last, so that the smaller is the worse.
enum class Overall : std::uint8_t { critical, warning, unknown, info, well };
std::string_view name(Overall overall);
Overall overall_of(Severity severity);

struct Assessment {
    Overall overall = Overall::unknown;
    std::string text;
    std::string alert;                // The key of the alert that the text is about; empty: of none.
    std::uint64_t since_unix_ms = 0;  // Of that; 0: of none.
    std::size_t seen = 0;             // Alerts that an operator has seen.
};
// "1 node", "3 nodes".
std::string counted(std::size_t count, const char* one, const char* many);
// Costs the alerts that stand.
Assessment verdict_of(const World& world);

}  // namespace grapevine::console
