#include "platform/net/interfaces.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <initializer_list>

#if GRAPEVINE_LINUX
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#endif

#include "platform/net/interface_list.hpp"
#include "platform/net/sockaddr.hpp"
#include "platform/net/tcp.hpp"

namespace grapevine::io {

namespace {

bool is_link_local(const base::SocketAddr& addr) {
    if (addr.family == base::IpFamily::v4) return addr.ip[0] == 169 && addr.ip[1] == 254;
    return addr.ip[0] == 0xfe && (addr.ip[1] & 0xc0) == 0x80;
}

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> words) {
    return std::find(words.begin(), words.end(), word) != words.end();
}

}  // namespace

InterfaceUse judge_interface(std::string_view driver, bool has_default_route, bool is_point_to_point) {
    if (has_default_route) return InterfaceUse::default_route;
    if (is_one_of(driver, {"bridge", "veth", "vxlan", "geneve", "openvswitch", "dummy", "ipvlan"}))
        return InterfaceUse::container;
    const bool tunnel = is_one_of(driver, {"tun", "wireguard", "ipip", "sit", "gre", "vti"});
    return tunnel || is_point_to_point ? InterfaceUse::tunnel : InterfaceUse::device;
}

std::vector<InterfaceAddr> interface_addrs() {
    std::vector<InterfaceAddr> addrs;
    for (const InterfaceEntry& entry : list_interfaces()) {
        const InterfaceUse use = entry.addr.is_loopback()
                                     ? InterfaceUse::loopback
                                     : judge_interface(entry.driver, entry.has_default_route, entry.is_point_to_point);
        if (!is_link_local(entry.addr)) addrs.push_back({entry.addr, use});
    }
    const auto better = [](const InterfaceAddr& a, const InterfaceAddr& b) {
        return a.use != b.use ? a.use < b.use : a.addr < b.addr;
    };
    std::sort(addrs.begin(), addrs.end(), better);
    addrs.erase(std::unique(addrs.begin(), addrs.end()), addrs.end());
    return addrs;
}

bool is_on_this_machine(base::SocketAddr addr) {
    addr.port = 0;
    const NativeAddr native = to_native(addr);
    return bind_socket(open_socket(native.get()->sa_family, SOCK_STREAM), native) != EADDRNOTAVAIL;
}

// Documentation addresses (RFC 5737 and RFC 3849) have no route of their own.
std::optional<base::SocketAddr> default_source(base::IpFamily family) {
    const NativeAddr anywhere =
        to_native(family == base::IpFamily::v4 ? base::SocketAddr::v4(192, 0, 2, 1, 9)
                                               : base::SocketAddr::v6({0x20, 0x01, 0x0d, 0xb8, 1}, 9));
    const Fd socket = open_socket(anywhere.get()->sa_family, SOCK_DGRAM, telemetry::Kind::socket);
    const auto source = connect_socket(socket, anywhere) == 0 ? local_addr(socket) : std::nullopt;
    return source ? std::optional(source->without_port()) : std::nullopt;
}

#if GRAPEVINE_LINUX

InterfaceWatch::InterfaceWatch(Runtime& runtime, std::function<void()> changed)
    : runtime_(runtime),
      changed_(std::move(changed)),
      socket_(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE)) {
    sockaddr_nl local{};
    local.nl_family = AF_NETLINK;
    local.nl_groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR;
    if (!socket_.valid() || ::bind(socket_.get(), reinterpret_cast<sockaddr*>(&local), sizeof local) != 0) return;
    if (auto watch = runtime_.watch(socket_.get(), [this] { drain(); }); watch) watch_ = std::move(*watch);
}

// Discards the messages, because the addresses are reread anyway. A socket overrun also counts as a change.
void InterfaceWatch::drain() {
    std::array<char, 8192> buffer;
    bool got = false;
    for (int i = 0; i < 64; ++i) {
        const ssize_t length = ::recv(socket_.get(), buffer.data(), buffer.size(), MSG_DONTWAIT);
        if (length < 0 && errno != ENOBUFS) break;
        got = true;
    }
    if (got) changed_();
}

#else

InterfaceWatch::InterfaceWatch(Runtime& runtime, std::function<void()> changed)
    : runtime_(runtime), changed_(std::move(changed)) {
    polling_.emplace(runtime_, [this, before = interface_addrs()]() mutable {
        const std::vector<InterfaceAddr> now = interface_addrs();
        if (std::exchange(before, now) != now) changed_();
    });
}

#endif

}  // namespace grapevine::io
