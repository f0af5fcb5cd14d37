#pragma once

// Ranks a peer's addresses by how likely they are to work from this machine, given this machine's own addresses. A host
// with containers announces a dozen addresses, of which only one or two are reachable from outside.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <span>
#include <vector>

#include "base/socket_addr.hpp"

namespace grapevine::paths {

// How likely an address is to work, most likely first.
enum class Likelihood : std::uint8_t {
    same_network,   // The first 24 bits (IPv6: 64) are those of an address of this machine.
    anywhere,       // A public address.
    same_address,   // This machine has the same address: the peer is local, or it is a bridge common to all hosts.
    other_private,  // Of a private network that this machine is not in.
    loopback,       // On this machine only.
};

// Whether the address is private, carrier-grade NAT or link-local, and so unreachable from the internet.
[[nodiscard]] bool is_private(const base::SocketAddr& addr);

// False for port 0 and for unspecified or multicast addresses.
[[nodiscard]] bool can_be_a_node(const base::SocketAddr& addr);

// This node's current and former listening addresses on this machine.
class OwnAddresses {
public:
    static constexpr std::size_t kFormerMax = 32;  // The oldest are dropped.

    // Sets the listening addresses, with ports. They include loopback if the node is reachable there.
    void set(std::span<const base::SocketAddr> addrs);
    void add_former(std::span<const base::SocketAddr> addrs);

    // Returns this machine's current and former IP addresses, without ports and excluding loopback.
    [[nodiscard]] std::vector<base::SocketAddr> machine() const;
    [[nodiscard]] bool is_here(const base::SocketAddr& addr) const { return present_.contains(addr); }
    // True if this machine has a non-loopback address of this IP version, or if its addresses are unknown.
    [[nodiscard]] bool has(base::IpFamily family) const;
    // This machine had the IP address, and does not have it any more.
    [[nodiscard]] bool was_here(const base::SocketAddr& addr) const;
    [[nodiscard]] Likelihood judge(const base::SocketAddr& addr) const;

private:
    [[nodiscard]] bool has_ip(const base::SocketAddr& addr) const;

    std::set<base::SocketAddr> present_;
    std::deque<base::SocketAddr> former_;  // Without ports.
};

// 127.0.0.1 or ::1, with the port of `addr`.
base::SocketAddr loopback_of(const base::SocketAddr& addr);

}  // namespace grapevine::paths
