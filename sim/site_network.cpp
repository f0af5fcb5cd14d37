#include "sim/site_network.hpp"

#include <algorithm>

namespace grapevine::sim {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration kLanDelay = 200us;
constexpr base::Duration kThinByte = 125us;  // 64 kbit/s.
constexpr base::Duration kThinQueue = 65536 * kThinByte;
constexpr std::size_t kUdpHeaders = 28, kRelayHeaders = 90;  // The latter: IP, TCP, WebSocket and the relay's frame.
constexpr std::array<std::size_t, 3> kUdpMax{1472, 1232, 1152};

// Of a host, or with 100 and above of a router.
base::SocketAddr public_v4(Role site, unsigned number) {
    return base::SocketAddr::v4(81, 7, site, static_cast<std::uint8_t>(number), SiteNetwork::kPort);
}

base::SocketAddr only_ip(base::SocketAddr addr) {
    addr.port = 0;
    return addr;
}

}  // namespace

SiteNetwork::SiteNetwork(const ReachCase& reach, base::Rng& rng) : reach_(reach) {
    for (const Role role : {kWorkerA, kWorkerB, kGatewayA, kGatewayB, kRoles}) {
        Site& site = sites_[role];
        site.spec = spec_of(reach, role, Phase::before);
        site.delay = rng.between(2ms, 15ms) + (role == kWorkerA && reach.uplink == Uplink::far ? 90ms : 0ms);
        const Router router = site.spec.router;
        if (router == Router::two_in_a_row)
            site.nats.emplace_back(paths::kPortRestricted, base::SocketAddr::v4(100, 64, 0, 9, 0), rng);
        if (!site.spec.lets_in())
            site.nats.emplace_back(router == Router::symmetric ? paths::kSymmetric : paths::kPortRestricted,
                                   only_ip(public_v4(role, 100)), rng);
    }
}

std::optional<Role> SiteNetwork::change() {
    for (const Role role : {kWorkerA, kWorkerB})
        sites_[role].spec = spec_of(reach_, role, Phase::after);
    if (reach_.change != Midway::b_forgets && reach_.change != Midway::a_renumbered) return std::nullopt;
    const Role role = reach_.change == Midway::b_forgets ? kWorkerB : kWorkerA;
    Site& site = sites_[role];
    if (site.nats.empty()) return std::nullopt;
    site.nats.back().forget(role == kWorkerA ? std::optional(only_ip(public_v4(role, 101))) : std::nullopt);
    site.flows.clear();
    return role;
}

// All sites have the same private network, as homes do.
std::vector<base::SocketAddr> SiteNetwork::addrs(Role host) const {
    const Role site = site_of(reach_, host);
    const SiteSpec& spec = sites_[site].spec;
    const auto number = static_cast<std::uint8_t>(10 + host);
    std::vector<base::SocketAddr> all;
    if (spec.has_v4())
        all.push_back(spec.router == Router::none ? public_v4(site, number)
                                                  : base::SocketAddr::v4(192, 168, 1, number, kPort));
    if (spec.has_v6()) all.push_back(base::SocketAddr::v6({0x20, 0x01, 0x0d, 0xb8, 0, site, 0, 0, number}, kPort));
    return all;
}

std::vector<base::SocketAddr> SiteNetwork::outer_addrs(Role host) const {
    const Role site = site_of(reach_, host);
    std::vector<base::SocketAddr> all = addrs(host);
    if (sites_[site].spec.has_v4()) all.front() = public_v4(site, sites_[site].spec.lets_in() ? 10U + host : 100U);
    return all;
}

std::optional<Role> SiteNetwork::host_at(const base::SocketAddr& addr, Role site) const {
    for (const Role host : {kWorkerA, kWorkerB, kGatewayA, kGatewayB})
        if (site_of(reach_, host) == site && std::ranges::count(addrs(host), only_ip(addr), only_ip) > 0) return host;
    return std::nullopt;
}

std::optional<Role> SiteNetwork::site_at(const base::SocketAddr& addr) const {
    const bool is_v4 = addr.family == base::IpFamily::v4;
    const std::uint8_t number = addr.ip[is_v4 ? 2 : 5];
    if (addr.ip[0] != (is_v4 ? 81 : 0x20) || number >= kRoles) return std::nullopt;
    return static_cast<Role>(number);
}

bool SiteNetwork::passes(Role site, std::size_t bytes) const {
    const SiteSpec& spec = sites_[site].spec;
    return !spec.blocks_udp && bytes <= kUdpMax[static_cast<std::size_t>(spec.mtu)];
}

std::optional<SiteNetwork::Datagram> SiteNetwork::send(Role host, std::uint16_t port, const base::SocketAddr& to,
                                                       std::size_t bytes, base::TimePoint now) {
    const std::vector<base::SocketAddr> own = addrs(host);
    const auto source = std::ranges::find(own, to.family, &base::SocketAddr::family);
    if (source == own.end()) return std::nullopt;
    const Role here = site_of(reach_, host);
    base::SocketAddr from{source->family, source->ip, port};
    if (host_at(to, here)) return Datagram{from, to, here, true, now + kLanDelay};
    const auto there = site_at(to);
    if (!there || there == here || !passes(here, bytes)) return std::nullopt;
    Site& site = sites_[here];
    if (to.family == base::IpFamily::v6) {
        site.flows[{from, to}] = now;
    } else {
        if (site.spec.router == Router::one_to_one) from.ip = outer_addrs(host).front().ip;
        for (paths::Nat& nat : site.nats)
            from = nat.leave(from, to, now);
    }
    if (site.busy_until - now > kThinQueue) return std::nullopt;
    if (here == kWorkerA && reach_.uplink == Uplink::thin)
        now = site.busy_until = std::max(site.busy_until, now) + static_cast<int>(bytes + kUdpHeaders) * kThinByte;
    return Datagram{from, to, *there, false, now + site.delay + sites_[*there].delay};
}

std::optional<Role> SiteNetwork::arrive(Datagram& datagram, std::size_t bytes, base::TimePoint now) const {
    const Site& site = sites_[datagram.site];
    if (datagram.is_inside) return host_at(datagram.to, datagram.site);
    if (!passes(datagram.site, bytes)) return std::nullopt;
    if (datagram.to.family == base::IpFamily::v6) {
        const auto flow = site.flows.find({datagram.to, datagram.from});
        const bool is_answer = flow != site.flows.end() && now - flow->second <= paths::NatBehavior{}.lifetime;
        return is_answer || site.spec.lets_in() ? host_at(datagram.to, datagram.site) : std::nullopt;
    }
    if (site.spec.router == Router::one_to_one) datagram.to.ip = {192, 168, 1, datagram.to.ip[3]};
    for (auto nat = site.nats.rbegin(); nat != site.nats.rend(); ++nat) {
        const auto inner =
            only_ip(datagram.to) == nat->outer() ? nat->enter(datagram.to, datagram.from, now) : std::nullopt;
        if (!inner) return std::nullopt;
        datagram.to = *inner;
    }
    return host_at(datagram.to, datagram.site);
}

std::optional<Role> SiteNetwork::connects(Role host, const base::SocketAddr& to) const {
    if (to.is_loopback()) return host;
    if (to.port != kPort || std::ranges::count(addrs(host), to.family, &base::SocketAddr::family) == 0)
        return std::nullopt;
    const Role here = site_of(reach_, host);
    if (const auto neighbor = host_at(to, here)) return neighbor;
    for (const Role other : {kWorkerA, kWorkerB, kGatewayA, kGatewayB}) {
        const Role there = site_of(reach_, other);
        if (there != here && sites_[there].spec.lets_in() && std::ranges::count(outer_addrs(other), to) > 0)
            return other;
    }
    return std::nullopt;
}

base::TimePoint SiteNetwork::carry(Role from, Role to, std::size_t bytes, base::TimePoint now) {
    Site& near = sites_[site_of(reach_, from)];
    const Site& far = sites_[site_of(reach_, to)];
    if (&near == &far) return now + kLanDelay;
    if (from == kWorkerA && reach_.uplink == Uplink::thin)
        now = near.busy_until = std::max(near.busy_until, now) + static_cast<int>(bytes + kRelayHeaders) * kThinByte;
    return now + near.delay + far.delay;
}

}  // namespace grapevine::sim
