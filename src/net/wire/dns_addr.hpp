#pragma once

// The DNS name of a node, which tickets, tokens and digests carry as one of iroh's custom addresses. iroh ignores it.
// Its data is the text "HOST:PORT".

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "net/wire/addr.hpp"

namespace grapevine::wire {

inline constexpr std::uint64_t kDnsAddrId = 0x67'76'64'6e'73;  // "gvdns"
inline constexpr std::size_t kDnsAddrHostMax = 250;            // Bytes. With a port, it fits a custom address.

struct DnsAddr {
    std::string host;
    std::uint16_t port = 0;  // 0 if none was given.

    // Parses "HOST" or "HOST:PORT". Returns nothing for an IP address, and for anything that is not a host name.
    static std::optional<DnsAddr> parse(std::string_view text);
    // Returns the first valid name with a port among `addrs`.
    static std::optional<DnsAddr> find_in(const std::vector<TransportAddr>& addrs);
    [[nodiscard]] std::string text() const { return host + ':' + std::to_string(port); }
    [[nodiscard]] CustomAddr encode() const { return {kDnsAddrId, base::to_bytes(text())}; }
    friend bool operator==(const DnsAddr&, const DnsAddr&) = default;
};

}  // namespace grapevine::wire
