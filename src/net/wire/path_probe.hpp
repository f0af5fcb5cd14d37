#pragma once

// Small datagrams by which two nodes prove and measure the paths between them, from the same sockets as their QUIC
// connection. QUIC's fixed bit is 0 in them (RFC 9000 section 17.2), so an endpoint that does not know them drops them.
//
//   0x30 | kind · tag (8 bytes) · nonce (8 bytes, big-endian) · an answer: where its challenge came from, as postcard
//   writes an address (addr_codec.hpp), or `02` for "through a relay" · zeros · MAC (16 bytes)
//
// Keys come from the TLS exporter of a connection between the two (RFC 8446 section 7.5), one for each direction, so a
// reflected probe is rejected. The tag identifies the key. The MAC is the keyed hash of BLAKE3 over all that is before
// it, cut to 16 bytes.
//
// Challenges are at least as long as any answer, which prevents amplification attacks.

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/blake3.hpp"
#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/socket_addr.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kProbeBytesMin = 56;    // Minimum size of a challenge. An answer has at most 53.
inline constexpr std::size_t kProbeBytesMax = 1452;  // The size of our largest QUIC packet.
inline constexpr std::size_t kPathSecretBytes = 32;

using PathSecret = std::array<std::uint8_t, kPathSecretBytes>;  // From the TLS exporter.

struct ProbeTag {
    std::array<std::uint8_t, 8> bytes{};
    friend auto operator<=>(const ProbeTag&, const ProbeTag&) = default;
};
struct ProbeKey {
    base::Blake3Hash key{};
    ProbeTag tag;
    friend bool operator==(const ProbeKey&, const ProbeKey&) = default;
};
struct ProbeKeys {
    ProbeKey ours;    // For probes that this side sends.
    ProbeKey theirs;  // For probes that the peer sends.
};
enum class ProbeSide : std::uint8_t { dialled, accepted };  // This node's role in the connection.
ProbeKeys probe_keys(const PathSecret& secret, ProbeSide side);

enum class ProbeKind : std::uint8_t { challenge = 0, answer = 1 };
struct PathProbe {
    ProbeKind kind = ProbeKind::challenge;
    std::uint64_t nonce = 0;
    std::optional<base::SocketAddr> seen_at{};  // Answers only; absent if the challenge came through a relay.
    friend bool operator==(const PathProbe&, const PathProbe&) = default;
};

// A challenge is padded to `size`, between kProbeBytesMin and kProbeBytesMax.
base::Bytes encode(const PathProbe& probe, const ProbeKey& key, std::size_t size = kProbeBytesMin);

// Whether a datagram may be a probe. QUIC version 1 never begins like this.
[[nodiscard]] inline bool is_path_probe(base::ByteView datagram) {
    return !datagram.empty() && (datagram[0] & 0xfeU) == 0x30U;
}
// Returns a datagram that only opens NAT mappings. Its receiver drops it.
base::Bytes empty_path_probe();
// Returns the datagram's unverified key tag, or nullopt if it is too short.
std::optional<ProbeTag> tag_of(base::ByteView datagram);
base::Result<PathProbe> decode_path_probe(base::ByteView datagram, const ProbeKey& key);

}  // namespace grapevine::wire
