#pragma once

// Computes which gateways of a mesh are *on duty*, that is, represent it on the backbone, and the id of the backbone's
// swarm. Duty follows from the directory and the id from the fabric's name, so neither needs a message.

#include <cstddef>
#include <string_view>
#include <vector>

#include "base/ids.hpp"

namespace grapevine::fabric {

// Three gateways tolerate two simultaneous failures, and fit in one summary (wire::kSummaryGatewaysMax).
inline constexpr std::size_t kGatewaysOnDuty = 3;

// The swarm of a fabric's backbone: BLAKE3 of "grapevine backbone 1 " and the fabric's name.
base::SwarmId backbone_swarm(std::string_view fabric);

// Returns the first kGatewaysOnDuty, ordered by the BLAKE3 of "grapevine duty 1 ", the fabric's name and the id. The
// name is included so that a gateway of two fabrics is ranked independently in each.
std::vector<base::EndpointId> on_duty(std::string_view fabric, const std::vector<base::EndpointId>& gateways);

}  // namespace grapevine::fabric
