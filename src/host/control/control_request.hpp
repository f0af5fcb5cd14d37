#pragma once

// The table of all operations of a node (services/common/operation.hpp), and the requests for them.

#include <span>
#include <string_view>
#include "services/common/operation.hpp"

namespace grapevine::io {

// Returns the node's own operations (node_operations.cpp), then those of the modules.
std::span<const services::Operation> operations();
std::vector<services::Operation> node_operations();

// The error names the nearest operation, or else all.
base::Result<const services::Operation*> find_operation(std::string_view name);
// One line of the control socket, without its newline: the arguments, and the operation as "op".
base::Result<services::Arguments> decode_control_request(std::string_view line);

}  // namespace grapevine::io
