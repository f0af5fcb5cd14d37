#pragma once

// Chooses the addresses that a node announces in its tickets, in its digest and to its gossip neighbours.
//
// Rules
//  1. If `advertise` is set, only its addresses are announced. Port 0 stands for the bound port of the same family.
//  2. Otherwise the sockets' addresses are announced, and for a wildcard socket those of all interfaces. The best
//     interfaces come first (interfaces.hpp), and IPv4 before IPv6, up to kAnnouncedAddrsMax.
//  3. Loopback is announced only if `bind` asked for it, or if the machine has no other address.
//  4. While a machine changes its address, it may briefly have only loopback. The previous addresses then stay
//     announced.

#include <cstddef>
#include <span>
#include <vector>

#include "base/socket_addr.hpp"
#include "platform/net/interfaces.hpp"

namespace grapevine::io {

inline constexpr std::size_t kAnnouncedAddrsMax = 16;

// `sockets` are bound addresses.
std::vector<base::SocketAddr> announced_addrs(std::span<const base::SocketAddr> sockets,
                                              std::span<const base::SocketAddr> advertise,
                                              std::span<const InterfaceAddr> interfaces,
                                              std::span<const base::SocketAddr> before);

// Returns source addresses that override the kernel's choice, at most one per IP version, because peers open their
// firewalls for the advertised address. An address is used only if it is on the interface with the default route;
// routers may drop packets with another interface's address.
std::vector<base::SocketAddr> source_addrs(std::span<const base::SocketAddr> sockets,
                                           std::span<const base::SocketAddr> advertise,
                                           std::span<const InterfaceAddr> interfaces);

// Returns all addresses at which the sockets can be reached from this machine, including loopback.
std::vector<base::SocketAddr> local_addrs(std::span<const base::SocketAddr> sockets,
                                          std::span<const InterfaceAddr> interfaces);

}  // namespace grapevine::io
