#pragma once

// Reads and writes the ancillary data (cmsg) of UDP sockets.

#include <cstdint>
#include <optional>

#include <netinet/in.h>
#include <sys/socket.h>

#include "base/socket_addr.hpp"
#include "net/quic/quic_types.hpp"

namespace grapevine::io {

// Room for all ancillary data that we request: packet info, traffic class, segment size and overflow count, or an
// extended error with its source address.
struct ControlBuffer {
    alignas(cmsghdr) std::uint8_t bytes[256];
};

struct ReceivedControl {
    std::optional<base::SocketAddr> local;  // Destination address of the datagram; port zero.
    quic::Ecn ecn = quic::Ecn::not_ect;
    std::size_t segment_bytes = 0;
    std::optional<std::uint32_t> overflow;  // Datagrams that the kernel dropped since the socket was made.
};

ReceivedControl parse_control(const msghdr& header);
// The errno of an extended error (IP_RECVERR) that came by ICMP.
std::optional<int> parse_socket_error(const msghdr& header);

// Writes what `batch` asks for into `buffer` and attaches it to `header`.
void write_control(msghdr& header, ControlBuffer& buffer, int family, const quic::Transmit& batch, bool choose_source);

}  // namespace grapevine::io
