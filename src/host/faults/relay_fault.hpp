#pragma once

// The faults that a node can inject into the relay that it serves.

#include <cstdint>

namespace grapevine::io {

// Of the relay that a node serves; of two the stronger counts, which is the later here.
enum class RelayFault : std::uint8_t {
    none,
    drop,  // It takes connections, and what comes and goes over them is lost.
    shut,  // Its connections are closed, and new ones refused.
};

}  // namespace grapevine::io
