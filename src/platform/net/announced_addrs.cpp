#include "platform/net/announced_addrs.hpp"

#include <algorithm>
#include <set>

namespace grapevine::io {

namespace {

using base::SocketAddr;

struct Reachable {
    InterfaceUse use = InterfaceUse::device;
    SocketAddr addr;
    friend auto operator<=>(const Reachable&, const Reachable&) = default;
};

// Sorted by the kind of interface, best first, and then IPv4 before IPv6.
std::vector<Reachable> reachable(std::span<const SocketAddr> sockets, std::span<const InterfaceAddr> interfaces) {
    std::set<Reachable> all;
    for (const SocketAddr& socket : sockets) {
        if (!socket.is_unspecified()) {
            all.insert({InterfaceUse::default_route, socket});  // An explicitly bound address ranks first.
            continue;
        }
        for (const InterfaceAddr& local : interfaces) {
            if (local.addr.family == socket.family) {
                SocketAddr addr = local.addr;
                addr.port = socket.port;
                all.insert({local.use, addr});
            }
        }
    }
    return {all.begin(), all.end()};
}

std::vector<SocketAddr> advertised(std::span<const SocketAddr> sockets, std::span<const SocketAddr> advertise) {
    std::vector<SocketAddr> all(advertise.begin(), advertise.end());
    for (SocketAddr& addr : all) {
        const auto same = std::find_if(sockets.begin(), sockets.end(),
                                       [&](const SocketAddr& socket) { return socket.family == addr.family; });
        if (addr.port == 0 && !sockets.empty()) addr.port = (same == sockets.end() ? sockets.front() : *same).port;
    }
    return all;
}

}  // namespace

std::vector<SocketAddr> announced_addrs(std::span<const SocketAddr> sockets, std::span<const SocketAddr> advertise,
                                        std::span<const InterfaceAddr> interfaces, std::span<const SocketAddr> before) {
    if (!advertise.empty()) return advertised(sockets, advertise);
    std::vector<SocketAddr> found, loopback;
    for (const Reachable& one : reachable(sockets, interfaces)) {
        const bool was_asked = std::find(sockets.begin(), sockets.end(), one.addr) != sockets.end();
        const bool useless = one.use == InterfaceUse::loopback && !was_asked;
        (useless ? loopback : found).push_back(one.addr);
    }
    if (found.empty()) {
        const bool had_better = !std::ranges::all_of(before, &SocketAddr::is_loopback);
        return had_better ? std::vector<SocketAddr>(before.begin(), before.end()) : loopback;
    }
    found.resize(std::min(found.size(), kAnnouncedAddrsMax));
    return found;
}

std::vector<SocketAddr> source_addrs(std::span<const SocketAddr> sockets, std::span<const SocketAddr> advertise,
                                     std::span<const InterfaceAddr> interfaces) {
    const std::vector<SocketAddr> named = advertised(sockets, advertise);
    std::vector<SocketAddr> sources;
    for (const Reachable& one : reachable(sockets, interfaces)) {
        const auto is_alike = [&](const SocketAddr& other) { return other.family == one.addr.family; };
        const bool is_only = std::ranges::count_if(named, is_alike) == 1 && std::ranges::count(named, one.addr) == 1;
        if (is_only && one.use == InterfaceUse::default_route && !one.addr.is_loopback()) sources.push_back(one.addr);
    }
    return sources;
}

std::vector<SocketAddr> local_addrs(std::span<const SocketAddr> sockets, std::span<const InterfaceAddr> interfaces) {
    std::vector<SocketAddr> addrs;
    for (const Reachable& one : reachable(sockets, interfaces))
        addrs.push_back(one.addr);
    return addrs;
}

}  // namespace grapevine::io
