#pragma once

// The datagram by which two endpoints tell each other through a relay where they may be reached directly, so that both
// can send there at the same time (hole punching). Unlike the frame PunchMe, it needs no session of the mesh protocol.
//
//   0x38 · a box (base/secret_box.hpp) of: `00` for an offer or `01` for its answer · a count · so many addresses, as
//   postcard writes them (addr_codec.hpp) · `01` if the sender's router draws random ports, else `00`
//
// QUIC's fixed bit is 0, so an endpoint that does not know this datagram drops it. The key of the box is derived from
// the sender's key of path probes (path_probe.hpp), so the relay can neither read nor reflect an offer.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/rng.hpp"
#include "base/socket_addr.hpp"
#include "net/wire/path_probe.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kOfferedAddrsMax = 16;
inline constexpr std::size_t kAddressOfferBytesMax = 512;
inline constexpr std::uint8_t kAddressOfferMark = 0x38;

struct AddressOffer {
    bool is_answer = false;
    std::vector<base::SocketAddr> addresses;  // The first kOfferedAddrsMax are sent.
    bool is_symmetric = false;
    friend bool operator==(const AddressOffer&, const AddressOffer&) = default;
};

[[nodiscard]] inline bool is_address_offer(base::ByteView datagram) {
    return !datagram.empty() && datagram[0] == kAddressOfferMark;
}
base::Bytes encode(const AddressOffer& offer, const ProbeKey& key, base::Rng& rng);
base::Result<AddressOffer> decode_address_offer(base::ByteView datagram, const ProbeKey& key);
// Decodes the decrypted content of the box.
base::Result<AddressOffer> decode_address_offer_content(base::ByteView content);

}  // namespace grapevine::wire
