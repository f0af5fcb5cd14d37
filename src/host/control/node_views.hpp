#pragma once

// A node's views and events as the JSON of docs/reference/control-socket.md.

#include <optional>
#include <string>

#include "host/control/control_server.hpp"
#include "host/control/node_registry.hpp"
#include "host/faults/node_faults.hpp"
#include "host/host.hpp"
#include "host/stack/stack_types.hpp"

namespace grapevine::io {

std::string encode_directory(const Host& host);
// `faults`: null where they are not allowed.
std::string encode_status(Host& host, const NodeRecord& record, const ControlServer& server, const NodeFaults* faults);
std::string text_of(const wire::TransportAddr& addr);
// The authorities of the node's mesh, and its ticket.
std::string encode_admission(Host& host);
std::string encode_log_level(const Log& log);
std::string encode_delivery(const delivery::Finished& finished, const std::string& name, const std::string& peer_name,
                            base::Duration elapsed, const std::string& why_not);
// The error returned to the sender of a refused message.
base::Error delivery_error(delivery::SubmitRefusal refusal, std::string_view name);
std::string encode_ping(const stack::PingDone& done, const std::string& name);
// Returns nullopt for events that watchers do not see, such as application streams.
std::optional<std::string> encode_event(Host& host, const stack::Event& event);

}  // namespace grapevine::io
