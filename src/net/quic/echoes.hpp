#pragma once

// Cheap liveness probes for an idle connection between two grapevine endpoints, outside of QUIC.
//
// A QUIC PING costs 2.7 packets, because ngtcp2 adds its own PING to every other acknowledgement. An *echo* is a
// challenge and an answer of 29 bytes each:
//
//   0x32 (challenge) or 0x33 (answer) · receiver's connection id (8 bytes) · number (4, big-endian) · MAC (16)
//
// QUIC's fixed bit is 0, so other endpoints drop them. The MAC is that of base/hashes.hpp. Each direction has its own
// key, derived from the connection's exported secret.
//
// Rules
// - A challenge needs a higher number than all before, and an answer the number of the pending challenge. So replayed
//   packets cannot keep a dead peer alive.
// - A peer that has never sent an echo gets only kUnansweredEchoesMax challenges. It probably lacks echoes.

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "base/blake3.hpp"
#include "base/bytes.hpp"
#include "net/quic/quic_types.hpp"
#include "net/quic/secrets.hpp"

namespace grapevine::quic {

inline constexpr std::size_t kEchoBytes = 1 + kCidBytes + 4 + 16;
inline constexpr std::uint32_t kUnansweredEchoesMax = 3;

[[nodiscard]] inline bool is_echo(base::ByteView datagram) {
    return datagram.size() == kEchoBytes && (datagram[0] & 0xfeU) == 0x32U;
}

class Echoes {
public:
    using Packet = std::array<std::uint8_t, kEchoBytes>;
    using PeerCid = std::span<const std::uint8_t, kCidBytes>;
    enum class Heard : std::uint8_t { nothing, challenge, answer };

    Echoes(const ExportedSecret& secret, Origin origin);

    // Whether the peer has sent an echo, and so supports them.
    [[nodiscard]] bool are_known() const { return are_known_; }
    [[nodiscard]] bool may_ask() const { return asked_ < (are_known_ ? UINT32_MAX : kUnansweredEchoesMax); }
    // Creates a challenge, which replaces the pending one.
    [[nodiscard]] Packet ask(PeerCid to);
    [[nodiscard]] bool owes_answer() const { return owes_answer_; }
    // Creates the answer to the peer's last challenge.
    [[nodiscard]] Packet answer(PeerCid to);
    // Returns `nothing` if the datagram is not an authentic echo from the peer, or is stale.
    Heard take(base::ByteView datagram);

private:
    [[nodiscard]] Packet seal(std::uint8_t kind, PeerCid to, std::uint32_t number) const;

    base::Blake3Hash our_key_, their_key_;
    std::uint32_t asked_ = 0;  // The number of our last challenge.
    std::uint32_t heard_ = 0;  // The number of the peer's last challenge.
    bool is_open_ = false;
    bool owes_answer_ = false;
    bool are_known_ = false;
};

}  // namespace grapevine::quic
