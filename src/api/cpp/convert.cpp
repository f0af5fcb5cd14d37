#include "api/cpp/convert.hpp"

#include <algorithm>
#include <optional>

#include "base/encoding.hpp"
#include "base/ip_text.hpp"
#include "base/parsing.hpp"
#include "host/host.hpp"
#include "host/http/tls_stream.hpp"
#include "net/wire/dns_addr.hpp"

namespace grapevine {

namespace {

// Splits "<host>:<port>". Returns nullopt for any other form.
std::optional<wire::DnsAddr> split_host(std::string_view text) {
    const auto name = wire::DnsAddr::parse(text);
    return name && name->port != 0 ? name : std::nullopt;
}

}  // namespace

base::Result<SeedText> parse_seed(std::string_view text) {
    const std::size_t at = text.find('@');
    const auto id = base::EndpointId::parse(text.substr(0, at));
    if (id && at == std::string_view::npos) return SeedText{{*id, {}}};
    const auto host = id ? split_host(text.substr(at + 1)) : std::nullopt;
    if (host) return SeedText{{*id, {}}, host->host, host->port};
    auto addr = wire::parse_peer(text);
    if (!addr) return tl::unexpected(addr.error());
    return SeedText{std::move(*addr)};
}

base::Result<io::HostPort> parse_host_port(std::string_view text) {
    if (const auto host = split_host(text)) return io::HostPort{host->host, host->port};
    const auto addr = base::SocketAddr::parse(text);
    if (addr && addr->port != 0 && addr->family == base::IpFamily::v4)
        return io::HostPort{std::string(text.substr(0, text.rfind(':'))), addr->port};
    return base::invalid("'" + base::printable(text) + "': must be HOST:PORT, or an IPv4 address with its port");
}

base::Result<base::SocketAddr> parse_advertised(std::string_view text) {
    const std::string subject = "address '" + base::printable(text) + "': ";
    auto addr = base::parse_ip(text);
    const bool has_port = !addr;
    if (has_port) addr = base::SocketAddr::parse(text);
    if (!addr) return base::invalid(subject + "must be a DNS name, an IP address, IPV4:PORT or [IPV6]:PORT");
    if (has_port && addr->port == 0)
        return base::invalid(subject + "nobody can be reached at port 0; without a port, the bound one is announced");
    if (addr->is_unspecified())
        return base::invalid(subject + "is a wildcard address; name one at which others reach this node");
    if (addr->is_multicast())
        return base::invalid(subject + "is a multicast or reserved address, at which no node can be reached");
    return addr;
}

base::Status set_relays(host::HostConfig& config, const std::vector<std::string>& urls, const std::string& ca_file) {
    auto relays = parse_all(urls, wire::RelayUrl::parse);
    if (!relays) return tl::unexpected(relays.error());
    if (!ca_file.empty())
        if (const auto checked = host::check_tls_files({ca_file, {}, {}}); !checked)
            return base::fail(checked.error().code, "relays: " + checked.error().message);
    config.relays = std::move(*relays);
    config.relay.ca_file = ca_file;
    return {};
}

}  // namespace grapevine
