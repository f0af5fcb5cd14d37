#include "net/paths/likelihood.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace grapevine::paths {

namespace {

using base::IpFamily;
using base::SocketAddr;

bool same_network(const SocketAddr& a, const SocketAddr& b) {
    const std::ptrdiff_t bytes = a.family == IpFamily::v4 ? 3 : 8;
    return a.family == b.family && std::equal(a.ip.begin(), a.ip.begin() + bytes, b.ip.begin());
}

}  // namespace

// RFC 1918, 3927, 6598 (shared by carriers), and 4193, 4291 for IPv6.
bool is_private(const SocketAddr& addr) {
    const auto& ip = addr.ip;
    if (addr.family == IpFamily::v6) return (ip[0] & 0xfe) == 0xfc || (ip[0] == 0xfe && (ip[1] & 0xc0) == 0x80);
    return ip[0] == 10 || (ip[0] == 172 && (ip[1] & 0xf0) == 16) || (ip[0] == 192 && ip[1] == 168) ||
           (ip[0] == 169 && ip[1] == 254) || (ip[0] == 100 && (ip[1] & 0xc0) == 64);
}

bool can_be_a_node(const SocketAddr& addr) {
    return addr.port != 0 && !addr.is_unspecified() && !addr.is_multicast();
}

void OwnAddresses::set(std::span<const SocketAddr> addrs) {
    const std::set<SocketAddr> before = std::exchange(present_, std::set<SocketAddr>(addrs.begin(), addrs.end()));
    add_former(std::vector<SocketAddr>(before.begin(), before.end()));
    std::erase_if(former_, [this](const SocketAddr& addr) { return has_ip(addr); });
}

void OwnAddresses::add_former(std::span<const SocketAddr> addrs) {
    for (const SocketAddr& addr : addrs) {
        if (addr.is_loopback() || addr.is_unspecified() || has_ip(addr) || was_here(addr)) continue;
        former_.push_back(addr.without_port());
        if (former_.size() > kFormerMax) former_.pop_front();
    }
}

std::vector<SocketAddr> OwnAddresses::machine() const {
    std::set<SocketAddr> all(former_.begin(), former_.end());
    for (const SocketAddr& addr : present_)
        if (!addr.is_loopback()) all.insert(addr.without_port());
    return {all.begin(), all.end()};
}

bool OwnAddresses::has_ip(const SocketAddr& addr) const {
    return std::ranges::find(present_, addr.without_port(), &SocketAddr::without_port) != present_.end();
}

bool OwnAddresses::has(base::IpFamily family) const {
    const auto leads_out = [&](const base::SocketAddr& own) { return own.family == family && !own.is_loopback(); };
    return present_.empty() || std::ranges::any_of(present_, leads_out);
}

bool OwnAddresses::was_here(const SocketAddr& addr) const {
    return std::find(former_.begin(), former_.end(), addr.without_port()) != former_.end();
}

Likelihood OwnAddresses::judge(const SocketAddr& addr) const {
    if (addr.is_loopback()) return Likelihood::loopback;
    if (has_ip(addr)) return Likelihood::same_address;
    const auto near = [&](const SocketAddr& own) { return !own.is_loopback() && same_network(own, addr); };
    if (std::any_of(present_.begin(), present_.end(), near)) return Likelihood::same_network;
    return is_private(addr) ? Likelihood::other_private : Likelihood::anywhere;
}

SocketAddr loopback_of(const SocketAddr& addr) {
    if (addr.family == IpFamily::v4) return SocketAddr::v4(127, 0, 0, 1, addr.port);
    std::array<std::uint8_t, 16> ip{};
    ip.back() = 1;
    return SocketAddr::v6(ip, addr.port);
}

}  // namespace grapevine::paths
