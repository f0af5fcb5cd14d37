#pragma once

// Chooses the local node that a command asks.
//
// Rules
//  1. A selector matches a node by its name, id, data directory, mesh ("mesh1"), or mesh and type ("home.db").
//     Without a selector all nodes match, but consoles only if no other node runs.
//  2. If several match, a command about one node (`status`) asks the user to choose. A command that any node can
//     perform (`ping`, `send`) takes the first by name that is in the target's mesh and is not the target. The other
//     matches are fallbacks if that one is unhealthy (query.hpp).
//  3. An error says what to type, and lists the running nodes.

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "host/control/node_registry.hpp"

namespace grapevine::apps {

struct NodeSelector {
    enum class Of : std::uint8_t { one_node, any_node };

    std::string command;  // For the examples in errors, such as "status". If empty, they show only `flag`.
    std::string node;     // The value of `flag`; may be empty.
    Of of = Of::one_node;
    std::string about{};  // For any_node: the command's target, or empty for the whole mesh.
    std::string flag = "--node";
};

// All nodes that match, in their order. Errors: not_found.
base::Result<std::vector<host::NodeRecord>> nodes_named(std::vector<host::NodeRecord> running, const std::string& name);

// Returns the best match, followed by the nodes that match equally well. Errors: not_found; invalid if it is ambiguous.
base::Result<std::vector<host::NodeRecord>> choose_nodes(std::vector<host::NodeRecord> running,
                                                         const NodeSelector& selector);
// Returns the first result of choose_nodes().
base::Result<host::NodeRecord> choose_node(std::vector<host::NodeRecord> running, const NodeSelector& selector);

}  // namespace grapevine::apps
