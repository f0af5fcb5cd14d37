#pragma once

// Forwarding as JSON: the answers to `forwarding`, `connections` and `dial` of docs/control-socket.md.

#include <string>

#include "io/control/control_request.hpp"
#include "io/forward/forwarder.hpp"

namespace grapevine::io {

// Changes the rules as asked, and gives all that hold then, or the error.
std::string change_forwarding(Host& host, const ForwardingRequest& request);
std::string encode_connections(Host& host);
std::string encode_dialled(const Host& host, const ForwardedRow& row);

}  // namespace grapevine::io
