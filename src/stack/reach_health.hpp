#pragma once

// Says when users do not get what they ask of a node that is in its mesh: the issues delivery_failing and not_reachable
// of a health board. MeshHealth asks it.
//
// Rules, with their reasons:
//  1. Each failing name (failing_names.hpp) is an issue, at most kNamesTold of them, so that others have room. Its text
//     has the likely cause. Finding that looks through the directory, so it is done only after another failure.
//  2. A node is not reachable only if there is evidence for that, for kUnreachableGrace. Either it serves a relay that
//     nobody uses while members have none. Or it is the gateway to other meshes, is behind a NAT, and has neither a
//     relay nor a public address to announce.

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/time.hpp"
#include "stack/stack.hpp"
#include "telemetry/health.hpp"

namespace grapevine::stack {

class ReachHealth {
public:
    static constexpr std::size_t kNamesTold = 8;
    static constexpr base::Duration kUnreachableGrace = std::chrono::seconds(8);

    void check(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);

private:
    void judge_deliveries(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    void judge_reachable(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);

    std::map<std::string, std::uint64_t> told_;  // Failures by name, as the board has them.
    std::optional<base::TimePoint> unreachable_since_;
};

}  // namespace grapevine::stack
