#include "base/socket_addr.hpp"

#include <algorithm>
#include <charconv>
#include <span>

#include "base/encoding.hpp"
#include "base/parsing.hpp"

namespace grapevine::base {

namespace {

// The C libraries differ in what they accept and print, and nodes must agree. These functions do what glibc does.

bool parse_v4(std::string_view text, std::span<std::uint8_t, 4> out) {
    if (std::ranges::count(text, '.') != 3) return false;
    return std::ranges::all_of(out, [&](std::uint8_t& byte) {
        const std::string_view part = take_until(text, '.');
        const auto number = to_number<std::uint8_t>(part);
        byte = number.value_or(0);
        return number && (part.size() == 1 || part.front() != '0');
    });
}

// Parses groups that colons separate. Returns the number of bytes, or nothing.
std::optional<std::size_t> parse_groups(std::string_view text, std::span<std::uint8_t, 16> out) {
    if (text.ends_with(':')) return std::nullopt;
    std::size_t size = 0;
    for (; !text.empty(); size += 2) {
        if (size <= 12 && parse_v4(text, out.subspan(size).first<4>())) return size + 4;
        const std::string_view group = take_until(text, ':');
        std::uint16_t value = 0;
        const auto parsed = std::from_chars(group.data(), group.data() + group.size(), value, 16);
        if (size == 16 || group.size() > 4 || parsed.ec != std::errc() || parsed.ptr != group.data() + group.size())
            return std::nullopt;
        out[size] = static_cast<std::uint8_t>(value >> 8U);
        out[size + 1] = static_cast<std::uint8_t>(value);
    }
    return size;
}

// RFC 4291, section 2.2.
bool parse_v6(std::string_view text, std::array<std::uint8_t, 16>& out) {
    const std::size_t gap = text.find("::");
    if (gap == std::string_view::npos) return parse_groups(text, out) == 16U;
    std::array<std::uint8_t, 16> tail{};
    const auto before = parse_groups(text.substr(0, gap), out), after = parse_groups(text.substr(gap + 2), tail);
    if (!before || !after || *before + *after >= 16 || text.find('.') < gap) return false;
    std::fill(out.begin() + static_cast<std::ptrdiff_t>(*before), out.end(), 0);
    std::copy_n(tail.begin(), *after, out.end() - static_cast<std::ptrdiff_t>(*after));
    return true;
}

std::string v4_text(std::span<const std::uint8_t, 4> ip) {
    return std::to_string(ip[0]) + '.' + std::to_string(ip[1]) + '.' + std::to_string(ip[2]) + '.' +
           std::to_string(ip[3]);
}

// RFC 5952: the first of the longest runs of two or more zero groups is left out.
std::string v6_text(const std::array<std::uint8_t, 16>& ip) {
    const auto group = [&](std::size_t i) { return ip[2 * i] << 8U | ip[2 * i + 1]; };
    std::size_t gap = 8, gap_length = 1;
    for (std::size_t i = 0, run = 0; i < 8; ++i) {
        run = group(i) == 0 ? run + 1 : 0;
        if (run > gap_length) gap = i + 1 - (gap_length = run);
    }
    if (gap == 0 && (gap_length == 6 || (gap_length == 5 && group(5) == 0xffff)))
        return (gap_length == 6 ? "::" : "::ffff:") + v4_text(std::span(ip).last<4>());
    std::string text;
    for (std::size_t i = 0; i < 8; i += i == gap ? gap_length : 1) {
        std::array<char, 4> digits{};
        if (i == gap)
            text += "::";
        else
            text.append(text.empty() || text.back() == ':' ? "" : ":")
                .append(digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), group(i), 16).ptr);
    }
    return text;
}

Result<SocketAddr> parse_parts(IpFamily family, std::string_view host, std::string_view port) {
    SocketAddr addr;
    addr.family = family;
    if (!(family == IpFamily::v4 ? parse_v4(host, std::span(addr.ip).first<4>()) : parse_v6(host, addr.ip)))
        return invalid("bad address");
    const auto number = to_number<std::uint16_t>(port);
    if (!number) return invalid("bad port");
    addr.port = *number;
    return addr;
}

Result<SocketAddr> split_and_parse(std::string_view text) {
    const std::size_t colon = text.rfind(':');
    if (colon == std::string_view::npos) return invalid("no port");
    const std::string_view host = text.substr(0, colon);
    const std::string_view port = text.substr(colon + 1);
    if (host.size() >= 2 && host.front() == '[' && host.back() == ']')
        return parse_parts(IpFamily::v6, host.substr(1, host.size() - 2), port);
    return parse_parts(IpFamily::v4, host, port);
}

}  // namespace

SocketAddr SocketAddr::v4(std::uint8_t a, std::uint8_t b, std::uint8_t c, std::uint8_t d, std::uint16_t port) {
    SocketAddr addr;
    addr.ip[0] = a;
    addr.ip[1] = b;
    addr.ip[2] = c;
    addr.ip[3] = d;
    addr.port = port;
    return addr;
}

SocketAddr SocketAddr::v6(const std::array<std::uint8_t, 16>& ip, std::uint16_t port) {
    return SocketAddr{IpFamily::v6, ip, port};
}

Result<SocketAddr> SocketAddr::parse(std::string_view text) {
    auto addr = split_and_parse(text);
    if (!addr) return invalid("address '" + printable(text) + "': must be IPV4:PORT or [IPV6]:PORT");
    return addr;
}

std::string SocketAddr::text() const {
    const std::string host = family == IpFamily::v4 ? v4_text(std::span(ip).first<4>()) : '[' + v6_text(ip) + ']';
    return host + ':' + std::to_string(port);
}

bool SocketAddr::is_unspecified() const {
    return std::all_of(ip.begin(), ip.end(), [](std::uint8_t byte) { return byte == 0; });
}

bool SocketAddr::is_loopback() const {
    if (family == IpFamily::v4) return ip[0] == 127;
    return std::all_of(ip.begin(), ip.end() - 1, [](std::uint8_t byte) { return byte == 0; }) && ip[15] == 1;
}

bool SocketAddr::is_multicast() const {
    return family == IpFamily::v4 ? ip[0] >= 224 : ip[0] == 0xff;
}

}  // namespace grapevine::base
