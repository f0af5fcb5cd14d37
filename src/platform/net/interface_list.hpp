#pragma once

// The interfaces of this machine, as each system lists them.

#include <string>
#include <vector>

#include "base/socket_addr.hpp"

namespace grapevine::io {

// One address of an interface that is up.
struct InterfaceEntry {
    base::SocketAddr addr;  // Without a port.
    unsigned index = 0;
    std::string driver;  // Linux's name for its kind, as judge_interface() takes it.
    bool has_default_route = false, is_point_to_point = false, has_multicast = false;
};
std::vector<InterfaceEntry> list_interfaces();

// The address from which this machine would reach the internet. No packet is sent.
std::optional<base::SocketAddr> default_source(base::IpFamily family);

}  // namespace grapevine::io
