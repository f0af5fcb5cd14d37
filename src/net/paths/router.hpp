#pragma once

// The types that port_mapper and upnp_mapper share: an IPv4 router, a request for a mapping, and the checks of its
// answer.

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/time.hpp"
#include "net/wire/port_mapping.hpp"

namespace grapevine::paths {

// The default route: its next hop and this machine's source address.
struct Gateway {
    wire::Ipv4 router{};
    wire::Ipv4 self{};
    friend bool operator==(const Gateway&, const Gateway&) = default;
};

// Read the gateway from the kernel, and pass it to PortMapper::on_gateway() at once.
struct FindGateway {
    friend bool operator==(const FindGateway&, const FindGateway&) = default;
};
// Send the datagram to the gateway, UDP port wire::kRouterPort.
struct AskRouter {
    base::Bytes datagram;
    friend bool operator==(const AskRouter&, const AskRouter&) = default;
};
// Send the text to 239.255.255.250, UDP port 1900, from Gateway::self.
struct SearchRouter {
    std::string text;
    friend bool operator==(const SearchRouter&, const SearchRouter&) = default;
};
// An HTTP request to the gateway. Exactly one PortMapper::on_reply() follows, within kCallTimeout.
struct CallRouter {
    std::uint16_t port = 0;
    std::string path;
    std::string action;  // The header SOAPAction of a POST; empty: a GET.
    std::string body;
    friend bool operator==(const CallRouter&, const CallRouter&) = default;
};
// PortMapper::mapping() has changed, and may be empty.
struct MappingChanged {
    friend bool operator==(const MappingChanged&, const MappingChanged&) = default;
};
using PortMapperEffect = std::variant<FindGateway, AskRouter, SearchRouter, CallRouter, MappingChanged>;
using PortMapperEffects = std::vector<PortMapperEffect>;

inline constexpr base::Duration kCallTimeout = std::chrono::seconds(3);

struct RouterReply {
    unsigned status = 0;  // HTTP status, or 0 if there was no response.
    std::string body;
};

// False for addresses that are unreachable from the internet: RFC 1918, 6598 (carrier-grade NAT), 3927, 1122 and
// multicast. Documentation ranges count as public, because tests use them as such.
bool is_public(const wire::Ipv4& address);

// Returns why an external address must not be announced, or nullopt if it is acceptable. A hostile router could direct
// peers at a third party, so it is not allowed to pick a well-known port.
std::optional<std::string> fault_of_external(const wire::Ipv4& address, std::uint16_t port, std::uint16_t local_port);

// Detects that a router has lost its mappings, by checking that its epoch advances in step with our clock.
class RouterEpoch {
public:
    // Records the epoch of an answer. Returns false if the router has restarted since the previous one (RFC 6886,
    // section 3.6, and RFC 6887, section 8.5).
    bool goes_on(wire::MappingProtocol protocol, std::uint32_t epoch, base::TimePoint now);
    void forget() { last_.reset(); }

private:
    struct Seen {
        std::int64_t epoch = 0;
        base::TimePoint at;
    };
    std::optional<Seen> last_;
};

}  // namespace grapevine::paths
