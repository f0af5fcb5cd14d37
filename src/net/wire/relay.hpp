#pragma once

// The relay protocol of iroh 1.x, versions 2 and 3: the frames between a client and a relay, and the proof of a
// client's key. Each frame is one binary WebSocket message: a type byte and a body. Integers are big-endian.
//
//   0 ServerChallenge     16 random bytes        4, 5 datagrams to the relay: destination id, ECN byte, payload
//   1 ClientAuth          id, `40`, signature    6, 7 datagrams to a client: source id, ECN byte, payload
//   2 ServerConfirmsAuth                         8 EndpointGone  id          12 Restarting  u32 and u32 milliseconds
//   3 ServerDeniesAuth    length, reason         9 Ping, 10 Pong 8 bytes     13 Status      1 byte
//
// 5 and 7 are batches: after the ECN byte comes the size of a datagram (u16, not zero), and the payload is datagrams of
// this size back to back, of which the last may be shorter.

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "base/blake3.hpp"
#include "base/bytes.hpp"
#include "base/ed25519.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kRelayFrameMax = 65536;  // iroh's limit in both directions, including the type byte.
inline constexpr std::size_t kRelayHeadMax = 1 + 32 + 1 + 2;  // The header of a datagram frame.
inline constexpr std::size_t kRelayPayloadMax = kRelayFrameMax - kRelayHeadMax;
inline constexpr std::size_t kRelayChallengeBytes = 16;
inline constexpr std::size_t kRelayPingBytes = 8;

enum class RelaySide : std::uint8_t { client, relay };
enum class RelayVersion : std::uint8_t { v2 = 2, v3 = 3 };
// Returns the version's WebSocket subprotocol name, such as "iroh-relay-v3".
std::string_view name(RelayVersion version);

struct RelayChallenge {
    std::array<std::uint8_t, kRelayChallengeBytes> bytes{};
    friend bool operator==(const RelayChallenge&, const RelayChallenge&) = default;
};
struct RelayClientAuth {
    base::EndpointId id;
    base::Signature signature{};
    friend bool operator==(const RelayClientAuth&, const RelayClientAuth&) = default;
};
struct RelayConfirmed {
    friend bool operator==(const RelayConfirmed&, const RelayConfirmed&) = default;
};
struct RelayDenied {
    std::string_view reason;  // The relay's text.
    friend bool operator==(const RelayDenied&, const RelayDenied&) = default;
};
struct RelayDatagrams {
    base::EndpointId peer;            // The destination when sent to the relay; the source when sent to a client.
    std::uint8_t ecn = 0;             // The two bits of the IP header: 0 none, 1 ECT(1), 2 ECT(0), 3 CE.
    std::uint16_t segment_bytes = 0;  // 0: the payload is one datagram, which may be empty.
    base::ByteView payload;
};
struct RelayPeerGone {
    base::EndpointId id;
    friend bool operator==(const RelayPeerGone&, const RelayPeerGone&) = default;
};
struct RelayPing {
    std::array<std::uint8_t, kRelayPingBytes> bytes{};
    friend bool operator==(const RelayPing&, const RelayPing&) = default;
};
struct RelayPong {
    std::array<std::uint8_t, kRelayPingBytes> bytes{};
    friend bool operator==(const RelayPong&, const RelayPong&) = default;
};
struct RelayRestarting {
    std::uint32_t reconnect_in_ms = 0;
    std::uint32_t try_for_ms = 0;
    friend bool operator==(const RelayRestarting&, const RelayRestarting&) = default;
};
enum class RelayStatus : std::uint8_t { healthy = 0, connected_elsewhere = 1, rate_limited = 2, unknown = 255 };

bool operator==(const RelayDatagrams& a, const RelayDatagrams& b);

// Views point into the decoded bytes.
using RelayFrame = std::variant<RelayChallenge, RelayClientAuth, RelayConfirmed, RelayDenied, RelayDatagrams,
                                RelayPeerGone, RelayPing, RelayPong, RelayRestarting, RelayStatus>;

// `from` is the sender. A frame type that only the other side may send is an error.
base::Result<RelayFrame> decode_relay_frame(base::ByteView frame, RelaySide from);
void append_relay_frame(const RelayFrame& frame, RelaySide from, base::Bytes& out);

// Writes the frame header for `datagrams` and returns its size.
std::size_t write_relay_head(const RelayDatagrams& datagrams, RelaySide from,
                             std::span<std::uint8_t, kRelayHeadMax> out);
// Rewrites a client's datagram frame in place for its receiver. The frame must already have been decoded successfully.
void readdress_relay_frame(std::span<std::uint8_t> frame, const base::EndpointId& source);

// Returns the message that a client signs to prove its key. `url` is the canonical_relay_url(), or empty in version 2.
base::Blake3Hash relay_challenge_message(const RelayChallenge& challenge, std::string_view url);
// Returns the URL without user info, query, fragment or a dot after the host, and with a trailing slash.
std::string canonical_relay_url(const RelayUrl& url);

// The parts of a relay's URL that are needed to connect.
struct RelayPlace {
    bool https = false;
    std::string host;  // Without brackets.
    std::uint16_t port = 0;
    std::string path;   // Begins and ends with a slash.
    std::string query;  // Without the '?'.
    friend bool operator==(const RelayPlace&, const RelayPlace&) = default;
};
RelayPlace relay_place(const RelayUrl& url);

}  // namespace grapevine::wire
