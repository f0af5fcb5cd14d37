#pragma once

#include <cstdint>

namespace grapevine::wire {

// How a node's NAT allocates external ports, as reported in an offer to punch a hole.
enum class OuterPorts : std::uint8_t {
    untold = 0,
    fixed = 1,   // The NAT uses the same external port for all peers.
    random = 2,  // The NAT picks a random port for each peer.
};

}  // namespace grapevine::wire
