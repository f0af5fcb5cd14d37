#pragma once

// Which addresses a node tells others: in its tickets, in its digest, to its gossip neighbours.
//
// Rules, with their reasons:
//  1. What `advertise` names, and nothing else: somebody knows better, for example of a forwarded port. Port 0 stands
//     for the bound port of the same family.
//  2. Else the addresses at which the sockets can be reached: their own; those of all interfaces in place of an
//     unspecified one; the best interfaces first (interfaces.hpp), IPv4 before IPv6, at most kAnnouncedAddrsMax.
//  3. Loopback means another machine to everybody else. It is announced if it was asked for by `bind`, or if this
//     machine has nothing else.
//  4. While a machine changes its address there is a moment with nothing but loopback. Then what was announced before
//     stays: it is as good as any until the new address is there.

#include <cstddef>
#include <span>
#include <vector>

#include "base/socket_addr.hpp"
#include "io/net/interfaces.hpp"

namespace grapevine::io {

inline constexpr std::size_t kAnnouncedAddrsMax = 16;

// `sockets` are bound addresses.
std::vector<base::SocketAddr> announced_addrs(std::span<const base::SocketAddr> sockets,
                                              std::span<const base::SocketAddr> advertise,
                                              std::span<const InterfaceAddr> interfaces,
                                              std::span<const base::SocketAddr> before);

// From which addresses datagrams leave in place of the kernel's choice, at most one of each IP version. Peers open
// their firewalls for the address that was advertised. It is taken only if it is on the interface with the default
// route: routers may drop what has the address of another one.
std::vector<base::SocketAddr> source_addrs(std::span<const base::SocketAddr> sockets,
                                           std::span<const base::SocketAddr> advertise,
                                           std::span<const InterfaceAddr> interfaces);

// All at which the sockets can be reached from this machine, loopback included.
std::vector<base::SocketAddr> local_addrs(std::span<const base::SocketAddr> sockets,
                                          std::span<const InterfaceAddr> interfaces);

}  // namespace grapevine::io
