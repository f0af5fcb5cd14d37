#pragma once

// The faults that a node can inject into the relay that it serves.

#include <cstdint>

namespace grapevine::host {

// Ordered by strength. If several faults are active, the strongest applies.
enum class RelayFault : std::uint8_t {
    none,
    drop,  // Connections are accepted, but their traffic is dropped.
    shut,  // Its connections are closed, and new ones refused.
};

}  // namespace grapevine::host
