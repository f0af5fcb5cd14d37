#pragma once

// What the lookup service reports to the application.

#include <variant>

#include "services/fabric/core/fabric_types.hpp"
#include "services/fabric/core/query.hpp"

namespace grapevine::services {

// The end of a lookup; meshes that come and go; gateways that lie.
using FabricReport = std::variant<fabric::Done, fabric::MeshAppeared, fabric::MeshGone, fabric::Lied>;

}  // namespace grapevine::services
