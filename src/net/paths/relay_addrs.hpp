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

// Whether an address has the form of those that stand for relayed peers.
[[nodiscard]] bool is_relayed(const base::SocketAddr& addr);
// For people, where it does not matter which relay it is: "192.0.2.1:4433", or "a relay".
[[nodiscard]] std::string text_of(const base::SocketAddr& addr);

// Where a relay is whose URL has an IP address; absent: it has a name.
[[nodiscard]] std::optional<base::SocketAddr> address_of(const wire::RelayUrl& relay);
// The URL of the relay that a node serves at this address.
[[nodiscard]] wire::RelayUrl relay_at(const base::SocketAddr& addr);
// A relay that a node serves has a URL for each IP version, and its clients announce both. One connection with it is
// enough: so if any of these has an address of the `preferred` version, those of the other version are left out.
[[nodiscard]] std::vector<wire::RelayUrl> one_version_of(std::vector<wire::RelayUrl> relays, base::IpFamily preferred);

// A relay tells the key of its client, and not its address. So for the limits of base/strangers.hpp each relay is two
// networks of one host each: members, and all others. This is the address of that host.
enum class RelayClient : std::uint8_t { stranger, member };
[[nodiscard]] base::SocketAddr source_behind(const wire::RelayUrl& relay, RelayClient client);

class RelayAddrs {
public:
    // The same one each time, as long as it is known.
    base::SocketAddr of(const RelayedPeer& peer);
    [[nodiscard]] const RelayedPeer* find(const base::SocketAddr& addr) const;
    // What an address of this node's own making stands for, as others understand it. Absent: it is not known any more.
    [[nodiscard]] std::optional<wire::TransportAddr> transport_addr(const base::SocketAddr& addr) const;
    // For people: "192.0.2.1:4433", or "relay https://relay.example/".
    [[nodiscard]] std::string text(const base::SocketAddr& addr) const;

private:
    using ByUse = std::list<RelayedPeer>;
    struct Known {
        base::SocketAddr addr;
        ByUse::iterator use;
    };

    std::map<RelayedPeer, Known> peers_;
    std::map<base::SocketAddr, RelayedPeer> by_addr_;
    ByUse by_use_;  // The one that was not used for longest first.
    std::uint64_t last_ = 0;
};

}  // namespace grapevine::paths
