#include "platform/net/interface_list.hpp"

#include <cstring>
#include <fstream>
#include <set>
#include <sstream>

#include "platform/net/sockaddr.hpp"

#include <ifaddrs.h>
#include <net/if.h>
#if GRAPEVINE_LINUX
#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#endif

namespace grapevine::io {

namespace {

#if GRAPEVINE_LINUX

constexpr std::size_t kRoutesMax = 4096;  // Routes scanned; a router may hold the full internet table.

// The names of the interfaces that have a default route: /proc/self/net/route (destination 00000000) and
// /proc/self/net/ipv6_route (destination 0, prefix length 00), which end or begin with the name.
std::set<std::string> default_routes(const ifaddrs*) {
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

#else

std::set<std::string> default_routes(const ifaddrs* list) {
    std::set<std::string> names;
    for (const base::IpFamily family : {base::IpFamily::v4, base::IpFamily::v6}) {
        const auto source = default_source(family);
        for (const ifaddrs* entry = list; source && entry != nullptr; entry = entry->ifa_next)
            if (entry->ifa_addr != nullptr && from_native(*entry->ifa_addr) == source) names.insert(entry->ifa_name);
    }
    return names;
}

// The BSDs name an interface after its driver.
std::string driver_of(int, std::string_view interface) {
    return std::string(interface.substr(0, interface.find_first_of("0123456789")));
}

#endif

}  // namespace

std::vector<InterfaceEntry> list_interfaces() {
    std::vector<InterfaceEntry> all;
    ifaddrs* list = nullptr;
    if (::getifaddrs(&list) != 0) return all;
    const std::set<std::string> defaults = default_routes(list);
    const Fd any = open_socket(AF_INET, SOCK_DGRAM, telemetry::Kind::socket);
    for (const ifaddrs* entry = list; entry != nullptr; entry = entry->ifa_next) {
        const auto addr = entry->ifa_addr != nullptr ? from_native(*entry->ifa_addr) : std::nullopt;
        if (!addr || (entry->ifa_flags & IFF_UP) == 0) continue;
        all.push_back({addr->without_port(), ::if_nametoindex(entry->ifa_name), driver_of(any.get(), entry->ifa_name),
                       defaults.contains(entry->ifa_name), (entry->ifa_flags & IFF_POINTOPOINT) != 0,
                       (entry->ifa_flags & IFF_MULTICAST) != 0});
    }
    ::freeifaddrs(list);
    return all;
}

}  // namespace grapevine::io
