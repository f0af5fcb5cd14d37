#pragma once

// Peers and addresses as users write them.

#include <string_view>
#include "base/result.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::wire {

// A ticket ("endpoint..."), or "<64 hex>@<ip:port>", with at least one direct address.
base::Result<EndpointAddr> parse_peer(std::string_view text);

// Parses a ticket that must have a dialable address. The error says what it has instead (a relay, or only an id).
base::Result<EndpointAddr> parse_dialable_ticket(std::string_view text);

// An address to listen at.
base::Result<base::SocketAddr> parse_bind(std::string_view text);

}  // namespace grapevine::wire
