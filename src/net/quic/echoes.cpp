#include "net/quic/echoes.hpp"

#include <algorithm>

#include "base/hashes.hpp"

namespace grapevine::quic {
namespace {

constexpr std::uint8_t kEchoChallenge = 0x32;
constexpr std::uint8_t kEchoAnswer = 0x33;
constexpr std::size_t kEchoNumberAt = 1 + kCidBytes;
constexpr std::size_t kEchoMacAt = kEchoNumberAt + 4;

}  // namespace

Echoes::Echoes(const ExportedSecret& secret, Origin origin)
    : our_key_(base::blake3_derive_key("grapevine echo 1: by the side that dialled", secret)),
      their_key_(base::blake3_derive_key("grapevine echo 1: by the side that accepted", secret)) {
    if (origin != Origin::outgoing) std::swap(our_key_, their_key_);
}

Echoes::Packet Echoes::ask(PeerCid to) {
    is_open_ = true;
    return seal(kEchoChallenge, to, ++asked_);
}

Echoes::Packet Echoes::answer(PeerCid to) {
    owes_answer_ = false;
    return seal(kEchoAnswer, to, heard_);
}

Echoes::Heard Echoes::take(base::ByteView datagram) {
    if (!is_echo(datagram)) return Heard::nothing;
    std::uint32_t number = 0;
    for (std::size_t i = kEchoNumberAt; i < kEchoMacAt; ++i)
        number = number << 8U | datagram[i];
    const bool is_challenge = datagram[0] == kEchoChallenge;
    if (is_challenge ? number <= heard_ : !is_open_ || number != asked_) return Heard::nothing;
    if (!base::has_mac(their_key_, datagram)) return Heard::nothing;
    are_known_ = true;
    if (!is_challenge) {
        is_open_ = false;
        return Heard::answer;
    }
    heard_ = number;
    owes_answer_ = true;
    return Heard::challenge;
}

Echoes::Packet Echoes::seal(std::uint8_t kind, PeerCid to, std::uint32_t number) const {
    Packet packet{kind};
    std::copy(to.begin(), to.end(), packet.begin() + 1);
    for (std::size_t i = kEchoMacAt; i > kEchoNumberAt; --i, number >>= 8U)
        packet[i - 1] = static_cast<std::uint8_t>(number);
    base::write_mac(our_key_, packet);
    return packet;
}

}  // namespace grapevine::quic
