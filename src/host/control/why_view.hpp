#pragma once

// Encodes the answer to `grapevine why` as the JSON of docs/reference/control-socket.md.

#include <string>

#include "host/host.hpp"

namespace grapevine::io {

std::string encode_why(const Host& host, const std::string& name);
// Why messages to a name do not arrive, as far as this node can tell: its owner left or died ("it died 12 s ago"), or
// cannot be reached, and what was tried. Empty: nothing is known that is in the way.
std::string why_not_reached(const Host& host, const std::string& name);
// The same of a message that has ended. Empty where its ending says it all.
std::string why_not_delivered(const Host& host, const delivery::Finished& finished);

}  // namespace grapevine::io
