#pragma once

// The status of one of a node's seeds, for health checks and for display.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "host/stack/obstacle.hpp"

namespace grapevine::stack {

GRAPEVINE_NAMED_ENUM(SeedState,
                     live,       // In the same mesh: a neighbour, or a member that the directory knows.
                     silent,     // None of its addresses answers, or none has yet.
                     wrong_key,  // A node with another key answers.
                     refused);   // The seed answers, but this node is not in the seed's mesh.

struct SeedRow {
    base::EndpointId id;
    std::vector<base::SocketAddr> addrs;  // Where it is dialled.
    SeedState state = SeedState::silent;
    std::optional<base::TimePoint> missed_since;  // When the seed was added or lost; absent while it is live.
    std::string refusal{};                        // Why it refuses this node, if it said so.
    ObstacleKind obstacle = ObstacleKind::none;   // Why it is silent.
    bool has_left = false;                        // The seed left gracefully, and has been silent since.
};

}  // namespace grapevine::stack
