#pragma once

// Addresses of endpoints as iroh writes them (postcard): TransportAddr, EndpointAddr, EndpointTicket, and the AddrInfo
// that iroh-gossip carries as peer data.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/socket_addr.hpp"

namespace grapevine::wire {

// The most addresses accepted in one EndpointAddr. iroh lists all of its host's, and a host with containers has dozens.
inline constexpr std::size_t kAddrsMax = 128;
inline constexpr std::size_t kRelayUrlBytesMax = 512;
inline constexpr std::size_t kCustomAddrBytesMax = 256;
inline constexpr std::size_t kTicketTextMax = 8192;  // Maximum characters in a ticket.

// A relay's URL in normal form: lower-case scheme and host, no default port, never an empty path. Only the shape is
// checked: http:// or https://, a host, a port that fits, visible ASCII.
struct RelayUrl {
    std::string text;
    static base::Result<RelayUrl> parse(std::string_view text);
    friend auto operator<=>(const RelayUrl&, const RelayUrl&) = default;
};

struct CustomAddr {
    std::uint64_t id = 0;
    base::Bytes data;
    friend auto operator<=>(const CustomAddr&, const CustomAddr&) = default;
};

// Ordered Relay < Ip < Custom, as iroh's sets are.
using TransportAddr = std::variant<RelayUrl, base::SocketAddr, CustomAddr>;

struct EndpointAddr {
    base::EndpointId id;
    std::vector<TransportAddr> addrs;  // Sorted, without duplicates, after decoding and before encoding.

    [[nodiscard]] std::vector<base::SocketAddr> direct() const;
    friend bool operator==(const EndpointAddr&, const EndpointAddr&) = default;
};

// Encodes the id, a count, and the first kAddrsMax addresses, sorted and without duplicates.
base::Bytes encode(const EndpointAddr& addr);
base::Result<EndpointAddr> decode_endpoint_addr(base::ByteView bytes);

// Returns "endpoint" + base32 of `00` and the EndpointAddr. When parsed, only the prefix is case-sensitive.
std::string ticket_text(const EndpointAddr& addr);
base::Result<EndpointAddr> parse_ticket(std::string_view text);

// iroh-gossip's PeerData: empty bytes mean "not known yet".
struct AddrInfo {
    std::vector<RelayUrl> relays;  // 0 or 1.
    std::vector<base::SocketAddr> direct;
    friend bool operator==(const AddrInfo&, const AddrInfo&) = default;
};
// Option of the first relay, then a count and the addresses as in EndpointAddr. An empty AddrInfo encodes as empty
// bytes.
base::Bytes encode(const AddrInfo& info);
base::Result<AddrInfo> decode_addr_info(base::ByteView bytes);

// For display: "IP:PORT", or the URL of a relay.
std::string addr_text(const TransportAddr& addr);

}  // namespace grapevine::wire
