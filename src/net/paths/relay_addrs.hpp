#pragma once

// Maps each pair of a relay and a peer to a synthetic socket address, so that code for addresses handles relays too.
// iroh does the same (iroh/src/socket/mapped_addrs.rs). Such an address is local to this node: it is never sent, and
// one from outside is refused.
//
// The addresses are numbered within fd15:70a:510b:1::/64. Beyond kRelayedPeersMax, the least recently used is dropped.
// A datagram to a dropped address is lost, and the peer's next datagram brings a new address.

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/socket_addr.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::paths {

inline constexpr std::size_t kRelayedPeersMax = 8192;

struct RelayedPeer {
    wire::RelayUrl relay;
    base::EndpointId peer;
    friend auto operator<=>(const RelayedPeer&, const RelayedPeer&) = default;
};

// Whether this is a synthetic address of a relayed peer.
[[nodiscard]] bool is_relayed(const base::SocketAddr& addr);
// Formats an address for display without naming the relay: "192.0.2.1:4433", or "a relay".
[[nodiscard]] std::string text_of(const base::SocketAddr& addr);

// Returns the IP address and port in a relay's URL, or nullopt if the URL has a host name.
[[nodiscard]] std::optional<base::SocketAddr> address_of(const wire::RelayUrl& relay);
// The URL of the relay that a node serves at this address.
[[nodiscard]] wire::RelayUrl relay_at(const base::SocketAddr& addr);
// A node's relay has one URL per IP version, and its clients announce both, but one connection is enough. So if any URL
// in `relays` has an address of the `preferred` version, this removes those of the other version.
[[nodiscard]] std::vector<wire::RelayUrl> one_version_of(std::vector<wire::RelayUrl> relays, base::IpFamily preferred);

// A relay reveals a client's key but not its address. So the limits of base/strangers.hpp treat each relay as two
// single-host networks, one for members and one for all others. source_behind() returns that host's address.
enum class RelayClient : std::uint8_t { stranger, member };
[[nodiscard]] base::SocketAddr source_behind(const wire::RelayUrl& relay, RelayClient client);

class RelayAddrs {
public:
    // Returns the peer's synthetic address, which is stable until it is evicted.
    base::SocketAddr of(const RelayedPeer& peer);
    [[nodiscard]] const RelayedPeer* find(const base::SocketAddr& addr) const;
    // Converts a synthetic address to the form that other nodes understand. Returns nullopt if it was evicted.
    [[nodiscard]] std::optional<wire::TransportAddr> transport_addr(const base::SocketAddr& addr) const;
    // Formats an address for display: "192.0.2.1:4433", or "relay https://relay.example/".
    [[nodiscard]] std::string text(const base::SocketAddr& addr) const;

private:
    using ByUse = std::list<RelayedPeer>;
    struct Known {
        base::SocketAddr addr;
        ByUse::iterator use;
    };

    std::map<RelayedPeer, Known> peers_;
    std::map<base::SocketAddr, RelayedPeer> by_addr_;
    ByUse by_use_;  // Least recently used first.
    std::uint64_t last_ = 0;
};

}  // namespace grapevine::paths
