#pragma once

// The operations that look up names, and show what is known of other meshes.

#include <vector>
#include "services/common/operation.hpp"

namespace grapevine::services {

std::vector<Operation> fabric_operations();

}  // namespace grapevine::services
