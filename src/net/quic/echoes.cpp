#include "net/quic/echoes.hpp"

#include <algorithm>

#include <gnutls/gnutls.h>

namespace grapevine::quic {
namespace {

constexpr std::uint8_t kEchoChallenge = 0x32;
constexpr std::uint8_t kEchoAnswer = 0x33;
constexpr std::size_t kEchoNumberAt = 1 + kCidBytes;
constexpr std::size_t kEchoMacAt = kEchoNumberAt + 4;

}  // namespace

Echoes::Echoes(const ExportedSecret& secret, Origin origin)
    : key_(base::blake3_derive_key("grapevine echo 1", secret)), dialled_(origin == Origin::outgoing) {}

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
    if (gnutls_memcmp(mac_of(datagram, !dialled_).data(), &datagram[kEchoMacAt], kEchoBytes - kEchoMacAt) != 0)
        return Heard::nothing;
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
    std::copy_n(mac_of(packet, dialled_).begin(), kEchoBytes - kEchoMacAt, packet.begin() + kEchoMacAt);
    return packet;
}

base::Blake3Hash Echoes::mac_of(base::ByteView packet, bool by_dialler) const {
    std::array<std::uint8_t, kEchoMacAt + 1> content{};
    std::copy_n(packet.begin(), kEchoMacAt, content.begin());
    content.back() = by_dialler ? 1 : 0;
    return base::blake3_keyed(key_, content);
}

}  // namespace grapevine::quic
