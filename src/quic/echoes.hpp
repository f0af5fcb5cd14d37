#pragma once

// Echoes: how an idle connection between two grapevine endpoints is probed without QUIC.
//
// A PING takes 2.7 packets, since ngtcp2 adds a PING of its own to every other acknowledgement, and each of them goes
// through all of its state. An echo is a challenge and an answer of 29 bytes each:
//
//   0x32 (challenge) or 0x33 (answer) · the receiver's connection id (8 bytes) · number (4 bytes, big-endian) · MAC
//   (16)
//
// QUIC's fixed bit is 0 in them, so an endpoint that does not know them drops them. The MAC is the keyed hash of BLAKE3
// over all that is before it and one more byte, 1 if the sender dialled and else 0. The key is derived from the
// connection's exported secret.
//
// Rules
// - A challenge counts only if its number is above all before, and an answer only if it has the number of the open
//   challenge: packets that somebody sends again keep no dead peer alive.
// - A peer that has sent no echo is asked kEchoesInVainMax times. It is of an older release, or another program.

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "base/blake3.hpp"
#include "base/bytes.hpp"
#include "quic/quic_types.hpp"
#include "quic/secrets.hpp"

namespace grapevine::quic {

inline constexpr std::size_t kEchoBytes = 1 + kCidBytes + 4 + 16;
inline constexpr std::uint32_t kEchoesInVainMax = 3;

[[nodiscard]] inline bool is_echo(base::ByteView datagram) {
    return datagram.size() == kEchoBytes && (datagram[0] & 0xfeU) == 0x32U;
}

class Echoes {
public:
    using Packet = std::array<std::uint8_t, kEchoBytes>;
    using PeerCid = std::span<const std::uint8_t, kCidBytes>;
    enum class Heard : std::uint8_t { nothing, challenge, answer };

    Echoes(const ExportedSecret& secret, Origin origin);

    // The peer has sent an echo.
    [[nodiscard]] bool are_known() const { return are_known_; }
    [[nodiscard]] bool may_ask() const { return asked_ < (are_known_ ? UINT32_MAX : kEchoesInVainMax); }
    // Takes the place of the open challenge.
    [[nodiscard]] Packet ask(PeerCid to);
    [[nodiscard]] bool owes_answer() const { return owes_answer_; }
    // To the last challenge.
    [[nodiscard]] Packet answer(PeerCid to);
    // `nothing`: it is no echo of the peer, or an old one.
    Heard take(base::ByteView datagram);

private:
    [[nodiscard]] Packet seal(std::uint8_t kind, PeerCid to, std::uint32_t number) const;
    [[nodiscard]] base::Blake3Hash mac_of(base::ByteView packet, bool by_dialler) const;

    base::Blake3Hash key_;
    std::uint32_t asked_ = 0;  // The number of our last challenge.
    std::uint32_t heard_ = 0;  // Of the peer's.
    bool dialled_;
    bool is_open_ = false;
    bool owes_answer_ = false;
    bool are_known_ = false;
};

}  // namespace grapevine::quic
