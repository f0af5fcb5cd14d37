#pragma once

// IP addresses without a port as text: "10.1.0.2", "2001:db8::1". In memory they are socket addresses with port 0.

#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/socket_addr.hpp"

namespace grapevine::base {

std::string ip_text(const SocketAddr& addr);
// Parses a bare IP address. An address with a port or in brackets is an error.
Result<SocketAddr> parse_ip(std::string_view text);

}  // namespace grapevine::base
