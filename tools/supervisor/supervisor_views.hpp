#pragma once

// The answers and events of the supervisor's socket as lines of JSON. docs/reference/supervisor.md is their
// specification.

#include <optional>
#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "base/result.hpp"
#include "base/time.hpp"
#include "host/control/control_server.hpp"
#include "tools/supervisor/cluster.hpp"
#include "tools/supervisor/log_tail.hpp"
#include "tools/supervisor/supervisor.hpp"

namespace grapevine::apps {

// null instead of an empty text.
boost::json::value text_or_null(const std::string& text);

std::string encode_list(const Cluster& cluster, const host::ControlServer& server, base::TimePoint now);
// {"ok":true,"node":{...}}
std::string encode_node(const Child& child, base::TimePoint now);
// {"ok":true,"nodes":[...]}, or {"ok":false,"error":{...},"nodes":[...]}. With an error, each ended node has its last
// lines in "log".
std::string encode_nodes(const std::vector<const Child*>& nodes, const std::optional<base::Error>& error,
                         base::TimePoint now);
// {"ok":true,"started":[...],"present":[...]}
std::string encode_bootstrap(const std::vector<const Child*>& started, const std::vector<const Child*>& present,
                             base::TimePoint now);
std::string encode_logs(const Child& child, const LogTail& tail, base::TimePoint now);
// {"event":"line","name":...,"text":...}; "text" is null for one that was too long.
std::string encode_log_line(const Child& child, const std::optional<std::string>& line);
// Returns nullopt for events that are not about a node.
std::optional<std::string> encode_event(Cluster::Event event, const Child* child, base::WallTime wall);

// The last few lines of a child's log.
std::vector<std::string> log_tail(const Child& child);

}  // namespace grapevine::apps
