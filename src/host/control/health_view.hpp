#pragma once

// Encodes a node's health for the control socket (docs/reference/control-socket.md) and for the log.

#include <string>

#include <boost/json/object.hpp>

#include "host/host.hpp"
#include "platform/log/log.hpp"
#include "telemetry/health.hpp"

namespace grapevine::host {

// Returns the severity of the worst issue, or "healthy" if there is none. Returns "joining" while the node is still
// looking for its mesh, unless an issue is critical, so that a warning does not make the node seem ready.
std::string_view health_state(const Host& host);
// Returns one line: "healthy, 5 neighbours", or the text of the worst issue and the number of other issues.
std::string health_line(const Host& host);
// {"state","text","issues":[...],"refused","seeds":[...]}
boost::json::object health_object(const Host& host);
boost::json::object health_result(const Host& host);
// Returns one line for watchers, or nullopt if the news only says that an issue persists.
std::optional<std::string> encode_health_news(const telemetry::HealthNews& news, base::WallTime now);

// Logs critical issues as errors and others as warnings. An issue's end has the same level, so a filter shows both.
void log_health(io::Log& log, const telemetry::HealthNews& news);

}  // namespace grapevine::host
