#include "net/wire/dns_addr.hpp"

#include <algorithm>

#include "base/parsing.hpp"

namespace grapevine::wire {

std::optional<DnsAddr> DnsAddr::parse(std::string_view text) {
    const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
    const auto is_valid = [&](char c) {
        return is_letter(c) || (c >= '0' && c <= '9') || c == '-' || c == '_' || c == '.';
    };
    const bool has_port = text.find(':') != std::string_view::npos;
    const std::string_view host = base::take_until(text, ':');
    const std::uint16_t port = base::to_number<std::uint16_t>(text).value_or(0);
    if (host.size() > kDnsAddrHostMax || !std::ranges::any_of(host, is_letter) ||
        !std::ranges::all_of(host, is_valid) || (has_port && port == 0))
        return std::nullopt;
    return DnsAddr{std::string(host), port};
}

std::optional<DnsAddr> DnsAddr::find_in(const std::vector<TransportAddr>& addrs) {
    for (const TransportAddr& addr : addrs) {
        const auto* custom = std::get_if<CustomAddr>(&addr);
        auto name = custom != nullptr && custom->id == kDnsAddrId ? parse(base::as_text(custom->data)) : std::nullopt;
        if (name && name->port != 0) return name;
    }
    return std::nullopt;
}

}  // namespace grapevine::wire
