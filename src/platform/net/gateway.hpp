#pragma once

// Asks the kernel for the next hop of this machine's route to the internet, with all its tables, rules and metrics.

#include <optional>

#include "net/paths/router.hpp"

namespace grapevine::io {

// Returns the IPv4 default gateway, without sending any packet. Returns nullopt if there is no default route, or if it
// has no router (a tunnel, a cable between two hosts), and always on macOS.
std::optional<paths::Gateway> default_gateway();

}  // namespace grapevine::io
