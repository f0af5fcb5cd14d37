#pragma once

// A node's views and events as the JSON of docs/reference/control-socket.md.

#include <optional>
#include <string>

#include "host/control/control_server.hpp"
#include "host/control/node_registry.hpp"
#include "host/faults/node_faults.hpp"
#include "host/host.hpp"
#include "host/stack/stack_types.hpp"

namespace grapevine::host {

boost::json::object directory_result(const Host& host);
// The members of a mesh that this node watches.
boost::json::object watched_result(const Host& host, const services::WatchSource& source);
// `faults` is null if fault injection is not allowed.
boost::json::object status_result(Host& host, const NodeRecord& record, const ControlServer& server,
                                  const NodeFaults* faults);
services::CallResult ping_result(const stack::PingDone& done, const std::string& name);
// Returns nullopt for events that watchers do not see, such as application streams.
std::optional<std::string> encode_event(Host& host, const stack::Event& event);

}  // namespace grapevine::host
