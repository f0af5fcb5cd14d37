#pragma once

// The operations that manage a closed mesh.

#include <vector>
#include "services/common/operation.hpp"

namespace grapevine::services {

std::vector<Operation> admission_operations();

// The part of them that is about other nodes, in member_operations.cpp.
std::vector<Operation> member_operations();

}  // namespace grapevine::services
