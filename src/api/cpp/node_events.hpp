#pragma once

// Converts the stack's events to those of the public API, and to log lines.

#include <functional>
#include <optional>
#include <string>

#include <grapevine/node.hpp>

#include "host/stack/stack_types.hpp"
#include "platform/log/log.hpp"

namespace grapevine {

// Returns the name of a current or former peer, or the id prefix of an unknown one.
using NameOf = std::function<std::string(const base::EndpointId&)>;

// Nothing for events that are not about the mesh.
std::optional<NodeEvent> to_node_event(const stack::Event& event, const NameOf& name_of);

// Logs a lost member as a warning, other changes at info, and retries at debug. A disabled level costs one branch.
void log_event(io::Log& log, const stack::Event& event, const NameOf& name_of);

}  // namespace grapevine
