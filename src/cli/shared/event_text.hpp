#pragma once

// Formats the events of the supervisor and of nodes for people (`watch` in docs/reference/supervisor.md and
// docs/reference/control-socket.md).

#include <functional>
#include <string>

#include <boost/json/object.hpp>

namespace grapevine::apps {

// "home.db.239dc9 ended, killed on request, signal 9 (Killed)"
std::string supervisor_event_text(const boost::json::object& event);

// The name of a node by its id.
using NameOf = std::function<std::string(const std::string& id)>;
// "home.db.239dc9 died, accused by home.gateway.aa01c2". Empty for `updated`, and for changes of the reporting node's
// neighbours.
std::string node_event_text(const boost::json::object& event, const NameOf& name_of);

}  // namespace grapevine::apps
