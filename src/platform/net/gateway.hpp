#pragma once

// Asks the kernel for the next hop of this machine's route to the internet, with all its tables, rules and metrics.

#include <optional>

#include "net/paths/router.hpp"

namespace grapevine::io {

// For IPv4. Nothing if there is no such route, or if it leads through no router (a tunnel, a cable between two hosts).
// Sends nothing.
std::optional<paths::Gateway> default_gateway();

}  // namespace grapevine::io
