#pragma once

// The operations that manage a closed mesh.

#include <vector>
#include "services/common/operation.hpp"

namespace grapevine::services {

std::vector<Operation> admission_operations();

// The operations that concern other nodes (member_operations.cpp).
std::vector<Operation> member_operations();

}  // namespace grapevine::services
