#pragma once

// The parts of iroh's QUIC extensions that are needed to move from a relay to a direct path. ngtcp2 supports none of
// them, so their frames are handled and rewritten here before it sees them.
//
// - Multipath (draft-ietf-quic-multipath-21), with path 0 only (initial_max_path_id is 0). Its packets are those of
//   plain QUIC, except for some frames, which are translated.
// - n0's NAT traversal, which iroh uses only together with multipath. The server sends its addresses (ADD_ADDRESS). The
//   client sends its own (REACH_OUT), and the server probes them, which opens its NAT.
// - QUIC address discovery (draft-ietf-quic-address-discovery), as a client and as a server. A relay tells a client its
//   public address.
//
// Rules
//  1. Every number is a QUIC varint (RFC 9000 section 16), and frame types have their shortest form.
//  2. A frame that is not for ngtcp2 is overwritten with a PING and PADDING of the same length, so it is still
//     acknowledged.
//  3. From the first unknown frame on, a packet is left unchanged for ngtcp2 to judge.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.hpp"
#include "base/socket_addr.hpp"

namespace grapevine::quic {

inline constexpr std::size_t kPeerAddressesMax = 32;     // Per peer; advertised in our transport parameters.
inline constexpr std::size_t kReachOutAddressesMax = 8;  // Our addresses per round; they share one packet.

// The extensions that a client offers. The last value is for servers.
enum class OfferedExtensions : std::uint8_t { nat_traversal, address_discovery, address_reports };

// Transport parameters to append to ngtcp2's.
[[nodiscard]] base::ByteView extension_parameters(OfferedExtensions extensions);
// Whether a server's transport parameters include everything that NAT traversal requires.
[[nodiscard]] bool allows_nat_traversal(base::ByteView parameters);
// Whether a client's transport parameters ask for its address.
[[nodiscard]] bool asks_for_address(base::ByteView parameters);

// The contents of the extension frames that ngtcp2 does not support.
struct ExtensionNews {
    struct Added {
        std::uint64_t sequence = 0;
        base::SocketAddr address;
    };
    std::vector<Added> added;
    std::vector<std::uint64_t> removed;
    std::optional<base::SocketAddr> observed;
    [[nodiscard]] bool empty() const { return added.empty() && removed.empty() && !observed; }
};

// Rewrites the extension frames of one decrypted 1-RTT packet in place, and records their contents in `news`.
void translate_frames(std::span<std::uint8_t> packet, ExtensionNews& news);

// Returns consecutive REACH_OUT frames. Rounds are numbered from 1, and a later round replaces earlier ones.
[[nodiscard]] base::Bytes reach_out_frames(std::uint64_t round, std::span<const base::SocketAddr> addresses);
// Returns an OBSERVED_ADDRESS frame. A connection sends only one.
[[nodiscard]] base::Bytes observed_address_frame(const base::SocketAddr& address);
// ngtcp2 cannot write custom frames, so ours are wrapped in a DATAGRAM frame (RFC 9221) until the packet is encrypted.
// This replaces the header of the last such frame with padding. Returns false if `frames` is not in the packet.
bool unwrap_frames(std::span<std::uint8_t> packet, base::ByteView frames);

// A scope guard. While it exists, extension frames in decrypted 1-RTT packets are translated, and `frames` is unwrapped
// from its DATAGRAM frame before encryption.
class Translation {
public:
    explicit Translation(ExtensionNews& news);
    explicit Translation(base::ByteView frames);
    ~Translation();
    Translation(const Translation&) = delete;
    Translation& operator=(const Translation&) = delete;
};

}  // namespace grapevine::quic
