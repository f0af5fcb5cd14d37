#pragma once

// Encodes what a node knows about its NAT, relays and addresses as the JSON of docs/reference/control-socket.md.

#include <string>

#include "host/host.hpp"

namespace grapevine::host {

// The answer of `network`.
boost::json::object network_result(const Host& host);

}  // namespace grapevine::host
