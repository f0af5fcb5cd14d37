#pragma once

// Counts a relay's connections per host, so that one host cannot take all slots. A host is an IPv4 address or an IPv6
// /64.

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/socket_addr.hpp"
#include "net/relay/client_ref.hpp"

namespace grapevine::relay {

class HostShares {
public:
    void add(const base::SocketAddr& from, RelayClientRef client);
    void remove(const base::SocketAddr& from, RelayClientRef client);
    // Chooses a connection to evict in favour of a new one from `from`: the newest of the host that has the most.
    // Returns nullopt if `from` would then have as many connections as that host.
    [[nodiscard]] std::optional<RelayClientRef> newest_of_largest(const base::SocketAddr& from) const;

private:
    std::map<base::SocketAddr, std::set<RelayClientRef>> clients_;
    std::set<std::pair<std::size_t, base::SocketAddr>> sizes_;  // The size of each set in clients_.
};

}  // namespace grapevine::relay
