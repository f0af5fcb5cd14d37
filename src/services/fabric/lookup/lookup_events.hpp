#pragma once

// What the lookup service reports to the application.

#include <variant>

#include "services/fabric/core/fabric_types.hpp"
#include "services/fabric/core/query.hpp"

namespace grapevine::services {

// A lookup finished, a mesh appeared or disappeared, or a gateway gave an invalid answer.
using FabricReport = std::variant<fabric::Done, fabric::MeshAppeared, fabric::MeshGone, fabric::Lied>;

}  // namespace grapevine::services
