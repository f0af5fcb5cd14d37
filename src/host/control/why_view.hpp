#pragma once

// Encodes the answer to `grapevine why` as the JSON of docs/reference/control-socket.md.

#include <string>

#include "host/host.hpp"

namespace grapevine::io {

std::string encode_why(const Host& host, const std::string& name);
// Explains why messages to a name do not arrive: its owner left or died ("it died 12 s ago"), or is unreachable, with
// what was tried. Empty if no cause is known.
std::string why_not_reached(const Host& host, const std::string& name);
// The same for a finished message. Empty if its outcome needs no explanation.
std::string why_not_delivered(const Host& host, const delivery::Finished& finished);

}  // namespace grapevine::io
