#pragma once

// `grapevine sub --group`: prints each event or runs a command for it, and then settles it.

#include <string>

#include <boost/json/object.hpp>

#include "cli/command.hpp"

namespace grapevine::apps {

// Adds --group and the flags that depend on it to the request `sub`.
base::Status add_group(boost::json::object& request, const cli::Parsed& parsed);
// `socket` blocks, and has begun that request. The first signal lets running commands finish. Returns the exit code.
int run_consumer(const cli::Parsed& parsed, int socket, std::string received);

}  // namespace grapevine::apps
