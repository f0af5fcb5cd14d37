#pragma once

// The subset of UPnP that makes a home router forward a UDP port. It is older and more widespread than PCP.
//
//   1. A search by multicast (SSDP, UPnP Device Architecture 1.1, section 1.3.2). The router answers with the URL of
//      its description.
//   2. The description, an XML document over HTTP, names the services of the router and their URLs.
//   3. Calls of a service: SOAP, that is XML over HTTP (WANIPConnection:1, sections 2.4.16, 2.4.17 and 2.4.18).
//
// The XML parser reads only the text between two tags, and knows only the entity &amp;. URLs must have an IPv4 address
// as their host. The caller compares it with that of the router.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/socket_addr.hpp"
#include "net/wire/port_mapping.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kUpnpSearchAnswerMax = 2048;
inline constexpr std::size_t kUpnpDocumentMax = 128 * 1024;  // The largest known descriptions have about 30 KiB.
inline constexpr std::size_t kUpnpPathMax = 512;             // Of a URL.
inline constexpr std::size_t kUpnpServicesMax = 4;           // Services used per router; more are ignored.

// An http:// URL.
struct UpnpUrl {
    base::SocketAddr host;
    std::string path;  // Begins with '/', has no spaces or control characters.
    friend bool operator==(const UpnpUrl&, const UpnpUrl&) = default;
};

struct UpnpService {
    std::string_view type;  // "urn:schemas-upnp-org:service:WANIPConnection:1", or one of the two others like it.
    UpnpUrl control;
    friend bool operator==(const UpnpService&, const UpnpService&) = default;
};

std::string upnp_search();
// Returns the URL of the device description. Fails if `text` is not a search answer from a router, or has no URL.
base::Result<UpnpUrl> decode_upnp_search_answer(std::string_view text);
// Returns the services that can forward ports, in order; at least one. `from` is the description's URL.
base::Result<std::vector<UpnpService>> decode_upnp_description(std::string_view xml, const UpnpUrl& from);

struct UpnpCall {
    std::string action;  // The value of the header SOAPAction.
    std::string body;
    friend bool operator==(const UpnpCall&, const UpnpCall&) = default;
};
struct UpnpMapping {
    std::uint16_t external_port = 0;
    std::uint16_t internal_port = 0;
    Ipv4 client{};
    std::uint32_t lifetime = 0;  // Seconds; 0: for ever.
};
UpnpCall upnp_external_address(std::string_view service);
UpnpCall upnp_add_mapping(std::string_view service, const UpnpMapping& mapping);
UpnpCall upnp_delete_mapping(std::string_view service, std::uint16_t external_port);

// Decodes the response to upnp_external_address().
base::Result<Ipv4> decode_upnp_address(std::string_view xml);

// UPnP error codes that get special handling.
inline constexpr unsigned kUpnpConflict = 718;       // Another host has the external port.
inline constexpr unsigned kUpnpPermanentOnly = 725;  // Lifetimes other than 0 are refused.
// The code of a refused call (UPnP Device Architecture 1.1, section 3), if the answer has one.
std::optional<unsigned> decode_upnp_error(std::string_view xml);

}  // namespace grapevine::wire
