#pragma once

// The answers to `forwarding`, `connections`, `dial` and `dialled` of docs/reference/control-socket.md.

#include <string>

#include "host/control/control_request.hpp"
#include "host/forward/forwarder.hpp"

namespace grapevine::io {

// Applies the request, and returns the resulting rules or the error.
std::string change_forwarding(Host& host, const ForwardingRequest& request);
std::string encode_connections(Host& host);
std::string encode_dialled(const Host& host, const ForwardedRow& row);
std::string encode_dial_state(const Forwarder& forwarder, std::uint64_t number);

}  // namespace grapevine::io
