#pragma once

// Messages of the BitTorrent DHT (BEP 5) that read and write signed items (BEP 44), from the side of a client that
// serves nobody (BEP 43: "ro"). A pkarr packet is such an item: its DNS message is the value, its timestamp the
// sequence number, and its signature is the item's.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/socket_addr.hpp"
#include "net/wire/pkarr.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kDhtMessageMax = 1500;
inline constexpr std::size_t kDhtNodesMax = 32;       // Nodes read from one answer; BEP 5 sends 8.
inline constexpr std::size_t kDhtTokenBytesMax = 64;  // BEP 5 sets no limit on a token's size.

using DhtId = std::array<std::uint8_t, 20>;  // A node id, or an item's target: SHA-1(public key).

struct DhtNode {
    DhtId id{};
    base::SocketAddr addr;
    friend bool operator==(const DhtNode&, const DhtNode&) = default;
};

struct DhtAnswer {
    std::uint16_t transaction = 0;
    DhtId id{};
    std::vector<DhtNode> nodes;       // Nodes closer to the target. IPv4 only.
    std::string token;                // Empty if the node does not accept puts.
    std::optional<PkarrPacket> item;  // Not verified: decode_pkarr does that.
    friend bool operator==(const DhtAnswer&, const DhtAnswer&) = default;
};

base::Bytes encode_dht_get(std::uint16_t transaction, const DhtId& self, const DhtId& target);
base::Bytes encode_dht_put(std::uint16_t transaction, const DhtId& self, const base::EndpointId& key,
                           const PkarrPacket& item, const std::string& token);
// Fails for a query, an error reply, invalid bencoding, or a wrong size.
base::Result<DhtAnswer> decode_dht_answer(base::ByteView bytes);

}  // namespace grapevine::wire
