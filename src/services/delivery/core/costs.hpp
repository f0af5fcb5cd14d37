#pragma once

// How much of a receiver's window a message uses (services/delivery/wire/delivery.hpp).

#include <cstddef>

#include "services/delivery/wire/delivery.hpp"

namespace grapevine::delivery {

// The cost of the largest message that fits in a frame.
inline constexpr std::size_t kLargestCost = wire::kDeliverOverhead + wire::kTargetNameMax + wire::kDeliverPayloadMax;

}  // namespace grapevine::delivery
