#pragma once

// The socket of multicast DNS: group 224.0.0.251, port 5353, on all interfaces of this machine (RFC 6762). Others on
// this machine may have the same port, such as Avahi and other nodes; each gets every datagram.
//
// It receives no unicast datagrams, and nobody beyond the local network can
// reach it (RFC 6762, section 11). The loopback interface is used only where there is no other one, for tests on one
// machine.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/socket_addr.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/runtime.hpp"

namespace grapevine::io {

class MulticastSocket {
public:
    static constexpr std::size_t kInterfacesMax = 16;  // The kernel allows 20 memberships to a socket.
    static constexpr std::size_t kReadsMax = 64;       // Per turn, for fairness.

    using Sink = std::function<void(base::ByteView, const base::SocketAddr& from)>;

    // `sink` must not destroy the socket.
    static base::Result<std::unique_ptr<MulticastSocket>> open(Runtime& runtime, Sink sink);
    MulticastSocket(const MulticastSocket&) = delete;
    MulticastSocket& operator=(const MulticastSocket&) = delete;

    // After a change of the machine's interfaces.
    void join_interfaces();
    // Sends to the group on each interface. Errors are ignored.
    void send(base::ByteView message);

private:
    MulticastSocket(Runtime& runtime, Fd fd, Sink sink);
    void read();

    Runtime& runtime_;
    Fd fd_;
    Sink sink_;
    std::map<unsigned, base::SocketAddr> interfaces_;  // One IPv4 address per interface index.
    FdWatch watch_{};
};

// Joins the group 224.0.0.1 on the interface with this address, sharing the port. Returns an invalid Fd on failure.
Fd listen_to_all_hosts(std::span<const std::uint8_t, 4> self, std::uint16_t port);
// Returns the sender and shrinks `buffer` to the datagram, or returns nullopt if none is waiting that fits.
std::optional<base::SocketAddr> receive_datagram(const Fd& socket, std::span<std::uint8_t>& buffer);

}  // namespace grapevine::io
