#include "api/cpp/convert.hpp"

#include <algorithm>
#include <charconv>
#include <optional>
#include <variant>

#include "base/encoding.hpp"
#include "base/ip_text.hpp"
#include "host/host.hpp"
#include "host/http/tls_stream.hpp"

namespace grapevine {

namespace {

constexpr std::size_t kTicketShown = 24;  // Characters of a ticket in an error.
constexpr std::size_t kHostBytesMax = 253;

// Parses "<64 hex>@<ip:port>", the form for typing by hand and for configuration without tickets.
base::Result<wire::EndpointAddr> parse_id_at_addr(std::string_view text, std::size_t at) {
    const auto id = base::EndpointId::parse(text.substr(0, at));
    const auto addr = base::SocketAddr::parse(text.substr(at + 1));
    const std::string prefix = "peer '" + base::printable(text) + "': ";
    if (!id) return base::invalid(prefix + id.error().message);
    if (!addr) return base::invalid(prefix + addr.error().message);
    if (addr->port == 0 || addr->is_unspecified())
        return base::invalid(prefix + "the address must name a host and a port");
    return wire::EndpointAddr{*id, {*addr}};
}

bool is_host_name(std::string_view text) {
    const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
    const auto is_other = [](char c) { return (c >= '0' && c <= '9') || c == '-' || c == '_' || c == '.'; };
    return text.size() <= kHostBytesMax && std::any_of(text.begin(), text.end(), is_letter) &&
           std::all_of(text.begin(), text.end(), [&](char c) { return is_letter(c) || is_other(c); });
}

// Splits "<host>:<port>". Returns nullopt for any other form.
std::optional<std::pair<std::string_view, std::uint16_t>> split_host(std::string_view text) {
    const std::size_t colon = text.rfind(':');
    if (colon == std::string_view::npos || !is_host_name(text.substr(0, colon))) return std::nullopt;
    std::uint16_t port = 0;
    const char* end = text.data() + text.size();
    const auto parsed = std::from_chars(text.data() + colon + 1, end, port);
    if (parsed.ec != std::errc() || parsed.ptr != end || port == 0) return std::nullopt;
    return std::pair(text.substr(0, colon), port);
}

}  // namespace

Error lift(const base::Error& error) {
    static_assert(static_cast<int>(Error::Code::denied) == static_cast<int>(base::ErrorCode::denied));
    return Error{static_cast<Error::Code>(error.code), error.message};
}

base::Result<wire::EndpointAddr> parse_peer(std::string_view text) {
    if (const std::size_t at = text.find('@'); at != std::string_view::npos) return parse_id_at_addr(text, at);
    return parse_dialable_ticket(text);
}

base::Result<SeedText> parse_seed(std::string_view text) {
    const std::size_t at = text.find('@');
    const auto id = base::EndpointId::parse(text.substr(0, at));
    if (id && at == std::string_view::npos) return SeedText{{*id, {}}};
    const auto host = id ? split_host(text.substr(at + 1)) : std::nullopt;
    if (host) return SeedText{{*id, {}}, std::string(host->first), host->second};
    auto addr = parse_peer(text);
    if (!addr) return tl::unexpected(addr.error());
    return SeedText{std::move(*addr)};
}

base::Result<io::HostPort> parse_host_port(std::string_view text) {
    if (const auto host = split_host(text)) return io::HostPort{std::string(host->first), host->second};
    const auto addr = base::SocketAddr::parse(text);
    if (addr && addr->port != 0 && addr->family == base::IpFamily::v4)
        return io::HostPort{std::string(text.substr(0, text.rfind(':'))), addr->port};
    return base::invalid("'" + base::printable(text) + "': must be HOST:PORT, or an IPv4 address with its port");
}

base::Result<wire::EndpointAddr> parse_dialable_ticket(std::string_view text) {
    auto addr = wire::parse_ticket(text);
    const auto can_be_dialled = [](const wire::TransportAddr& one) {
        return !std::holds_alternative<wire::CustomAddr>(one);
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

base::Result<base::SocketAddr> parse_advertised(std::string_view text) {
    const std::string subject = "address '" + base::printable(text) + "': ";
    auto addr = base::parse_ip(text);
    const bool has_port = !addr;
    if (has_port) addr = base::SocketAddr::parse(text);
    if (!addr) return base::invalid(subject + "must be an IP address, IPV4:PORT or [IPV6]:PORT");
    if (has_port && addr->port == 0)
        return base::invalid(subject + "nobody can be reached at port 0; without a port, the bound one is announced");
    if (addr->is_unspecified())
        return base::invalid(subject + "stands for any address; name one at which others reach this node");
    if (addr->is_multicast())
        return base::invalid(subject + "is a multicast or reserved address, at which no node can be reached");
    return addr;
}

base::Status set_relays(io::HostConfig& config, const std::vector<std::string>& urls, const std::string& ca_file) {
    auto relays = parse_all(urls, wire::RelayUrl::parse);
    if (!relays) return tl::unexpected(relays.error());
    if (!ca_file.empty())
        if (const auto checked = io::check_tls_files({ca_file, {}, {}}); !checked)
            return base::fail(checked.error().code, "relays: " + checked.error().message);
    config.relays = std::move(*relays);
    config.relay.ca_file = ca_file;
    return {};
}

}  // namespace grapevine
