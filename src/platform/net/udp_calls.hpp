#pragma once

// The system calls of UDP sockets, with their ancillary data.
//
// Only Linux reads batches, has segmentation offload, and reports ICMP errors for an unconnected socket. Windows gets
// no ECN, and is told not to fail a read because of an ICMP error.

#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "base/socket_addr.hpp"
#include "net/quic/quic_types.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::io {

struct UdpFeatures {
    bool gso = false;
    bool gro = false;
    bool ecn = false;
    bool error_queue = false;
    int receive_buffer_bytes = 0;
    int send_buffer_bytes = 0;
};
// Forbids fragmentation, and switches on what the system has. The sizes of the buffers are left at zero.
UdpFeatures enable_udp_features(const Fd& socket, base::IpFamily family);

struct UdpMessage {
    base::ByteView payload;
    std::optional<base::SocketAddr> remote{};  // Nothing if the message is truncated.
    std::optional<base::SocketAddr> local{};   // Its destination address, with port zero.
    quic::Ecn ecn = quic::Ecn::not_ect;
    std::size_t segment_bytes = 0;
    std::optional<std::uint32_t> overflow{};  // Datagrams that the kernel dropped since the socket was made.
};

inline constexpr std::size_t kUdpMessagesMax = 8;
// Reads one message into each `message_bytes` of `scratch`, at most kUdpMessagesMax, and returns their number.
std::size_t receive_messages(const Fd& socket, std::span<std::uint8_t> scratch, std::size_t message_bytes,
                             const std::function<void(const UdpMessage&)>& take);

enum class SourceAddress : std::uint8_t { of_socket, of_batch };
// Returns 0 or an errno.
int send_message(const Fd& socket, const quic::Transmit& batch, SourceAddress source);

struct UdpError {
    std::optional<base::SocketAddr> remote;
    int error = 0;  // Zero unless it came by ICMP.
};
// Takes an entry from the socket's queue of errors.
std::optional<UdpError> take_udp_error(const Fd& socket);

}  // namespace grapevine::io
