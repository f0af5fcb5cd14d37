#include "net/wire/stream_addr.hpp"

#include <algorithm>
#include <charconv>
#include "base/encoding.hpp"
#include "base/socket_addr.hpp"
#include "net/wire/dns.hpp"

namespace grapevine::wire {

namespace {

constexpr std::size_t kSocketPathMax = 107;  // As sockaddr_un has room for on Linux.

}  // namespace

base::Result<StreamAddr> StreamAddr::parse(std::string_view text) {
    if (text.starts_with('/')) {
        if (text.size() <= kSocketPathMax && base::printable(text, text.size()) == text)
            return StreamAddr{std::string(text)};
        return base::invalid("the path of a socket has at most 107 printable ASCII characters");
    }
    const std::size_t colon = text.rfind(':');
    StreamAddr addr{colon == std::string_view::npos ? "127.0.0.1" : std::string(text.substr(0, colon))};
    const std::string_view port = colon == std::string_view::npos ? text : text.substr(colon + 1);
    const bool has_port = std::from_chars(port.begin(), port.end(), addr.port).ptr == port.end() && addr.port != 0;
    if (const auto ip = base::SocketAddr::parse(addr.host + ":1"); has_port && ip) {
        const std::string canonical = ip->text();
        return StreamAddr{canonical.substr(0, canonical.rfind(':')), addr.port};
    }
    const auto is_of_host = [](char c) {
        return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_' ||
               c == '.';
    };
    if (has_port && !addr.host.empty() && std::ranges::all_of(addr.host, is_of_host) && DnsName::parse(addr.host))
        return addr;
    return base::invalid("an address is PORT (1 to 65535), HOST:PORT, [IP6]:PORT or /PATH");
}

std::string StreamAddr::text() const {
    return is_unix() ? host : host + ':' + std::to_string(port);
}

}  // namespace grapevine::wire
