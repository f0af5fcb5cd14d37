#pragma once

// The network of a ReachCase: where a datagram arrives, and when. Each site has a router and one link to the internet.
// TCP is not simulated packet by packet: it takes its place in the queue of a thin uplink, and loses nothing.

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/rng.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "paths/nat.hpp"
#include "sim/reach_case.hpp"

namespace grapevine::sim {

class SiteNetwork {
public:
    static constexpr std::uint16_t kPort = 4000;

    SiteNetwork(const ReachCase& reach, base::Rng& rng);
    // Applies the change of the case, as far as it is the network's. Returns the site whose TCP connections break.
    std::optional<Role> change();

    // IPv4 first. The outer ones are those that a user would name to others.
    [[nodiscard]] std::vector<base::SocketAddr> addrs(Role host) const;
    [[nodiscard]] std::vector<base::SocketAddr> outer_addrs(Role host) const;

    struct Datagram {
        base::SocketAddr from, to;  // As they are in the network where it is now.
        Role site = kRoles;         // To which it goes.
        bool is_inside = false;     // It did not leave its site.
        base::TimePoint arrives_at;
    };
    // Absent: it is lost. Whether a router lets it in is decided on arrival, so that holes can be punched.
    std::optional<Datagram> send(Role host, std::uint16_t port, const base::SocketAddr& to, std::size_t bytes,
                                 base::TimePoint now);
    // The host that gets it; `datagram.to` is then its address.
    std::optional<Role> arrive(Datagram& datagram, std::size_t bytes, base::TimePoint now) const;

    // Which host accepts a TCP connection to this address.
    [[nodiscard]] std::optional<Role> connects(Role host, const base::SocketAddr& to) const;
    // When so many bytes of a TCP connection arrive. kRoles stands for the relay that is apart.
    base::TimePoint carry(Role from, Role to, std::size_t bytes, base::TimePoint now);

private:
    struct Site {
        SiteSpec spec;
        std::deque<paths::Nat> nats;                                                     // The innermost first.
        std::map<std::pair<base::SocketAddr, base::SocketAddr>, base::TimePoint> flows;  // Of IPv6: inner, outer.
        base::Duration delay{};
        base::TimePoint busy_until;  // Of a thin uplink.
    };
    [[nodiscard]] std::optional<Role> host_at(const base::SocketAddr& addr, Role site) const;
    [[nodiscard]] std::optional<Role> site_at(const base::SocketAddr& addr) const;
    [[nodiscard]] bool passes(Role site, std::size_t bytes) const;

    ReachCase reach_;
    std::array<Site, kRoles + 1> sites_;
};

}  // namespace grapevine::sim
