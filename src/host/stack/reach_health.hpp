#pragma once

// Raises the health issues delivery_failing and not_reachable, for a node that is in its mesh but does not serve its
// users. MeshHealth calls it.
//
// Rules
//  1. Each failing name (failing_names.hpp) is an issue, up to kNamesShown. Its text gives the likely cause. Finding
//     that scans the directory, so it is repeated only after another failure.
//  2. A node is reported as not reachable only on evidence that lasts for kUnreachableGrace. Either it serves a relay
//     that nobody uses while members have none. Or it is a gateway behind a NAT, with neither a relay nor a public
//     address.

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/time.hpp"
#include "host/stack/stack.hpp"
#include "telemetry/health.hpp"

namespace grapevine::stack {

class ReachHealth {
public:
    static constexpr std::size_t kNamesShown = 8;
    static constexpr base::Duration kUnreachableGrace = std::chrono::seconds(8);

    void check(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);

private:
    void judge_deliveries(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    void judge_reachable(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);

    std::map<std::string, std::uint64_t> told_;  // The failure count of each name, as last reported to the board.
    std::optional<base::TimePoint> unreachable_since_;
};

}  // namespace grapevine::stack
