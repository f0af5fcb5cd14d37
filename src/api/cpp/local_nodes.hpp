#pragma once

// Finds the nodes on this host that this user may use.

#include <array>
#include <filesystem>
#include <vector>

#include "base/result.hpp"
#include "host/control/node_registry.hpp"

namespace grapevine {

// The data directories in which `init` and `join` make a node: the user's own, and then the host's.
std::array<std::filesystem::path, 2> own_node_dirs();

// Returns this user's running nodes, plus the node created by `init` or `join` if it is running.
base::Result<std::vector<host::NodeRecord>> running_nodes();

}  // namespace grapevine
