#pragma once

// How much of a receiver's window a message uses (services/delivery/wire/delivery.hpp).

#include <cstddef>

#include "services/delivery/wire/delivery.hpp"

namespace grapevine::delivery {

// Of the largest message that fits a frame.
inline constexpr std::size_t kLargestCost = wire::kDeliverOverhead + wire::kTargetNameMax + wire::kDeliverPayloadMax;

}  // namespace grapevine::delivery
