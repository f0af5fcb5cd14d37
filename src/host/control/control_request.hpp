#pragma once

// The table of all operations of a node (services/common/operation.hpp), and the requests for them.

#include <span>
#include <string_view>
#include "services/common/operation.hpp"

namespace grapevine::host {

// Returns the node's own operations (node_operations.cpp), then those of the modules.
std::span<const services::Operation> operations();
std::vector<services::Operation> node_operations();

// The error suggests the most similar operation, or else lists all of them.
base::Result<const services::Operation*> find_operation(std::string_view name);
// Decodes a request line, given without its newline. Its member "op" names the operation; the rest are arguments.
base::Result<services::Arguments> decode_control_request(std::string_view line);

}  // namespace grapevine::host
