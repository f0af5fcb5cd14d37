#include "net/wire/peer_text.hpp"

#include <algorithm>
#include "base/encoding.hpp"
#include "net/wire/dns_addr.hpp"

namespace grapevine::wire {

namespace {

constexpr std::size_t kTicketShown = 24;  // Characters of a ticket in an error.

// Parses "<64 hex>@<ip:port>", the form for typing by hand and for configuration without tickets.
base::Result<EndpointAddr> parse_id_at_addr(std::string_view text, std::size_t at) {
    const auto id = base::EndpointId::parse(text.substr(0, at));
    const auto addr = base::SocketAddr::parse(text.substr(at + 1));
    const std::string prefix = "peer '" + base::printable(text) + "': ";
    if (!id) return base::invalid(prefix + id.error().message);
    if (!addr) return base::invalid(prefix + addr.error().message);
    if (addr->port == 0 || addr->is_unspecified())
        return base::invalid(prefix + "the address must name a host and a port");
    return EndpointAddr{*id, {*addr}};
}

}  // namespace

base::Result<EndpointAddr> parse_peer(std::string_view text) {
    if (const std::size_t at = text.find('@'); at != std::string_view::npos) return parse_id_at_addr(text, at);
    return parse_dialable_ticket(text);
}

base::Result<EndpointAddr> parse_dialable_ticket(std::string_view text) {
    auto addr = parse_ticket(text);
    const auto can_be_dialled = [](const TransportAddr& one) {
        return !std::holds_alternative<CustomAddr>(one) || DnsAddr::find_in({one});
    };
    if (!addr || std::any_of(addr->addrs.begin(), addr->addrs.end(), can_be_dialled)) return addr;
    const std::string subject = "ticket '" + base::printable(text, kTicketShown) + "': ";
    if (addr->addrs.empty()) {
        return base::invalid(subject + "it names only the id " + addr->id.short_hex() +
                             ", and no address at which to find it");
    }
    return base::invalid(subject + "it names neither an IP address nor a relay");
}

base::Result<base::SocketAddr> parse_bind(std::string_view text) {
    auto addr = base::SocketAddr::parse(text);
    if (addr && addr->is_multicast())
        return base::invalid("address '" + base::printable(text) + "': is a multicast or reserved address");
    return addr;
}

}  // namespace grapevine::wire
