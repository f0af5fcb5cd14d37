#pragma once

// Which running node of this machine a command asks.
//
// Rules
//  1. A name fits a node by its name, its id, its data directory, its mesh ("mesh1") or its mesh and type
//     ("mesh1.broker"). No name fits all; consoles, which only look, are then left out if anybody else runs.
//  2. One that fits is taken. Of several, a command about one node (`status`) wants to be told which; a command that
//     any node of the right mesh can do (`ping`, `send`) takes the first by name, of the mesh that it is about, and not
//     the node itself that it is about. Others that would do as well stand in for one that is ill (query.hpp).
//  3. An error says what to type, with the names of nodes that run.

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "io/control/node_registry.hpp"

namespace grapevine::apps {

struct NodeSelector {
    enum class Of : std::uint8_t { one_node, any_node };

    std::string command;  // For the examples in errors: "status". Empty: they show `flag` alone.
    std::string node;     // What `flag` says, or nothing.
    Of of = Of::one_node;
    std::string about{};  // Of any_node: the name that the command is about, or nothing for the whole mesh.
    std::string flag = "--node";
};

// All nodes that match, in their order. Errors: not_found.
base::Result<std::vector<io::NodeRecord>> nodes_named(std::vector<io::NodeRecord> running, const std::string& name);

// The first match, and the other nodes that match equally well. Errors: not_found; invalid when several fit.
base::Result<std::vector<io::NodeRecord>> choose_nodes(std::vector<io::NodeRecord> running,
                                                       const NodeSelector& selector);
// The first of them.
base::Result<io::NodeRecord> choose_node(std::vector<io::NodeRecord> running, const NodeSelector& selector);

}  // namespace grapevine::apps
