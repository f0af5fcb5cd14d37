#pragma once

#include <cstdint>

namespace grapevine::wire {

// How a node says that its NAT chooses outer ports, when it offers a hole punch.
enum class OuterPorts : std::uint8_t {
    untold = 0,
    fixed = 1,   // The router shows everybody the same port.
    random = 2,  // It draws another one for each peer.
};

}  // namespace grapevine::wire
