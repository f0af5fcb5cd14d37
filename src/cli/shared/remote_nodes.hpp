#pragma once

// Finds the nodes that a command line names, anywhere in the mesh or in another one, and asks many of them at once
// (docs/guides/remote.md).
//
// Rules
//  1. A node of this machine is asked through its own control socket. Any other is asked through a local node, the
//     *seat*, with that node's grants.
//  2. A selector is a host name, a node's name or id, a type or a mesh. A host name wins over a type.
//  3. Members that are away match too, so that a table names them.

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/shared/query.hpp"
#include "cli/shared/terminal.hpp"

namespace grapevine::apps {

inline constexpr cli::Flag kAllFlag{"--all", cli::Arity::none, "", "ask every member except the leaves"};

struct ChosenNode {
    std::string name, id, host;
    host::ControlRoute route;
    bool is_away = false;

    [[nodiscard]] std::string label() const { return host.empty() ? name : host + " (" + name + ")"; }
};

// The local nodes that could be the seat, best first: this host's own node, a console's, and then the others by
// mesh and age. Without a console, `grapevine up` lets the first of these observe its nodes.
std::vector<host::NodeRecord> seats_among(std::vector<host::NodeRecord> running);

// Returns the nodes that match `selector`, sorted by name. An empty one matches the seat's whole mesh. The seat is the
// node in --data-dir, if that is given. Errors: not_found, or those of the seat.
base::Result<std::vector<ChosenNode>> find_nodes(const cli::Parsed& parsed, const std::string& selector);
base::Result<Respondent> connect_to(const ChosenNode& node, base::Duration timeout);

// Returns the nodes if --all is given or `selector` matches several, and nothing if the command is about one node.
base::Result<std::vector<ChosenNode>> many_nodes(const cli::Parsed& parsed, const std::string& selector);
// The selector of a command that takes [NODE] or --node.
std::string subject_in(const cli::Parsed& parsed);

// Asks all nodes at once. The answers are in their order.
std::vector<base::Result<Reply>> ask_each(const std::vector<ChosenNode>& nodes, const std::string& request,
                                          base::Duration timeout);

// How the answers of many nodes become one table, whose first column names the node.
struct Summary {
    using Rows = std::vector<std::vector<Cell>>;
    std::string request;
    std::vector<Column> columns;
    std::function<Rows(const boost::json::object& answer)> rows;  // If null, the answers are printed as JSON.
};
// If many_nodes() finds some, prints their table and then those that did not answer, and returns the exit code.
std::optional<int> show_many(const cli::Parsed& parsed, const std::string& selector, const Summary& summary);

}  // namespace grapevine::apps
