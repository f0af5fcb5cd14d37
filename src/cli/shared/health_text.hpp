#pragma once

// Formats a node's health for people (`health` in docs/reference/control-socket.md). All commands use this text.

#include <string>

#include <boost/json/object.hpp>

#include "cli/shared/terminal.hpp"

namespace grapevine::apps {

// "healthy, 5 neighbours", or "unknown" if the node reports no health, as older releases do.
std::string health_text(const Terminal& terminal, const boost::json::object& health);
// One indented, newline-terminated line per issue.
std::string issue_lines(const Terminal& terminal, const boost::json::object& health);
// Formats the issues of the nodes queried for a directory (fabric_view.hpp), under their names if there are several.
std::string issues_of_asked(const Terminal& terminal, const boost::json::object& directory);

}  // namespace grapevine::apps
