#include "platform/net/interfaces.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <initializer_list>
#include <set>
#include <sstream>
#include <string>

#include <ifaddrs.h>
#include <linux/ethtool.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "platform/net/sockaddr.hpp"

namespace grapevine::io {

namespace {

constexpr std::size_t kRoutesMax = 4096;  // Routes scanned; a router may hold the full internet table.

bool is_link_local(const base::SocketAddr& addr) {
    if (addr.family == base::IpFamily::v4) return addr.ip[0] == 169 && addr.ip[1] == 254;
    return addr.ip[0] == 0xfe && (addr.ip[1] & 0xc0) == 0x80;
}

// The names of the interfaces that have a default route: /proc/self/net/route (destination 00000000) and
// /proc/self/net/ipv6_route (destination 0, prefix length 00), which end or begin with the name.
std::set<std::string> default_routes() {
    std::set<std::string> names;
    std::ifstream v4("/proc/self/net/route");
    std::size_t lines = 0;
    for (std::string line; lines < kRoutesMax && std::getline(v4, line); ++lines) {
        std::istringstream fields(line);
        std::string name, destination, gateway, flags, references, uses, metric, mask;
        fields >> name >> destination >> gateway >> flags >> references >> uses >> metric >> mask;
        if (destination == "00000000" && mask == "00000000") names.insert(name);
    }
    std::ifstream v6("/proc/self/net/ipv6_route");
    lines = 0;
    const std::string any = std::string(32, '0') + " 00 ";
    for (std::string line; lines < kRoutesMax && std::getline(v6, line); ++lines) {
        const std::string name = line.substr(line.find_last_of(' ') + 1);
        if (line.starts_with(any) && name != "lo")  // The kernel keeps an "unreachable" default route on lo.
            names.insert(name);
    }
    return names;
}

// Returns the driver's name as `ethtool -i` shows it, or an empty string if it is unavailable.
std::string driver_of(int fd, const char* interface) {
    ethtool_drvinfo info{};
    info.cmd = ETHTOOL_GDRVINFO;
    ifreq request{};
    std::strncpy(request.ifr_name, interface, IFNAMSIZ - 1);
    request.ifr_data = reinterpret_cast<char*>(&info);
    if (fd < 0 || ::ioctl(fd, SIOCETHTOOL, &request) != 0) return {};
    info.driver[sizeof info.driver - 1] = '\0';
    return info.driver;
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
    ifaddrs* list = nullptr;
    if (::getifaddrs(&list) != 0) return addrs;
    const std::set<std::string> defaults = default_routes();
    const Fd any(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0), telemetry::Kind::socket);
    for (const ifaddrs* entry = list; entry != nullptr; entry = entry->ifa_next) {
        if (entry->ifa_addr == nullptr || (entry->ifa_flags & IFF_UP) == 0) continue;
        auto addr = from_native(*entry->ifa_addr);
        if (!addr || is_link_local(*addr)) continue;
        addr->port = 0;
        const bool tunnel = (entry->ifa_flags & IFF_POINTOPOINT) != 0;
        const auto use = addr->is_loopback() ? InterfaceUse::loopback
                                             : judge_interface(driver_of(any.get(), entry->ifa_name),
                                                               defaults.contains(entry->ifa_name), tunnel);
        addrs.push_back({*addr, use});
    }
    ::freeifaddrs(list);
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
    const Fd socket(::socket(native.get()->sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    return ::bind(socket.get(), native.get(), native.length) == 0 || errno != EADDRNOTAVAIL;
}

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

}  // namespace grapevine::io
