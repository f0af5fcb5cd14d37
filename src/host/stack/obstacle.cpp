#include "host/stack/obstacle.hpp"

#include <algorithm>
#include <cstddef>

#include "host/stack/peer_history.hpp"
#include "net/paths/relay_addrs.hpp"

namespace grapevine::stack {

namespace {

constexpr std::size_t kTriedShown = 4;  // Addresses named in the text; the rest are only counted.

std::string no_answer_from(const std::vector<std::string>& tried) {
    if (tried.empty()) return "no answer";
    std::string out = "no answer from ";
    for (std::size_t i = 0; i < std::min(tried.size(), kTriedShown); ++i)
        out += (i == 0 ? "" : ", ") + tried[i];
    return tried.size() <= kTriedShown ? out : out + " and " + std::to_string(tried.size() - kTriedShown) + " more";
}

std::string why_relayed(const Obstacle& obstacle) {
    switch (obstacle.kind) {
        case ObstacleKind::no_udp:
            return "this node has no direct path to any peer, so either its network blocks UDP or all its peers' "
                   "networks do";
        case ObstacleKind::idle: return "the connection is idle, so no direct path is sought";
        case ObstacleKind::other_program:
            return "the peer does not look for a direct path; it may be a program other than grapevine";
        case ObstacleKind::random_ports:
            return "both routers are symmetric NATs, which use a different random port for each peer, so hole punching "
                   "cannot work";
        case ObstacleKind::guessing:
            return "one router is a symmetric NAT; random ports are being probed to get through it";
        case ObstacleKind::not_guessed:
            return "one router is a symmetric NAT, and probing random ports did not get through it";
        case ObstacleKind::poor: return "the direct path has failed repeatedly, and is tried again later";
        case ObstacleKind::narrow: return "the direct path drops packets of 1,200 bytes, which QUIC needs";
        default:
            return "still looking for a direct path, but a NAT or a firewall drops the probes (run `grapevine debug "
                   "netcheck` on both nodes); " +
                   no_answer_from(obstacle.tried);
    }
}

}  // namespace

ObstacleKind obstacle_of(const std::vector<paths::Candidate>& addrs, const History* history,
                         const paths::OwnAddresses& own) {
    if (history != nullptr && std::ranges::any_of(history->tried, &TriedAddress::answered_knock))
        return ObstacleKind::too_narrow;
    bool has_version = false;
    for (const paths::Candidate& candidate : addrs) {
        const auto* relay = std::get_if<wire::RelayUrl>(&candidate.addr);
        const auto addr = relay != nullptr ? paths::address_of(*relay) : std::get<base::SocketAddr>(candidate.addr);
        if (!addr || addr->is_loopback()) return ObstacleKind::silent;
        if (!own.has(addr->family)) continue;
        has_version = true;
        if (own.judge(*addr) != paths::Likelihood::other_private) return ObstacleKind::silent;
    }
    if (addrs.empty() || own.machine().empty()) return ObstacleKind::silent;
    return has_version ? ObstacleKind::other_network : ObstacleKind::other_version;
}

std::string cause_of(ObstacleKind kind) {
    const std::string advice = ": " + std::string(kServeRelay);
    switch (kind) {
        case ObstacleKind::no_relay: return "both nodes are behind NATs or firewalls, and no relay is known" + advice;
        case ObstacleKind::filtered:
            return "the peer has no relay, and is either down or behind a NAT or a firewall that drops UDP" + advice;
        case ObstacleKind::relay_silent:
            return "the peer is down or offline, or else a NAT or a firewall drops UDP and the peer's relay is "
                   "unreachable";
        case ObstacleKind::other_version: return "the peer and this machine have no IP version in common";
        case ObstacleKind::other_network:
            return "the peer has only private addresses: it may be down, or behind a NAT or a firewall";
        case ObstacleKind::too_narrow:
            return "the peer has answered only small datagrams: unless it has stopped since, the path drops packets of "
                   "1,200 bytes, which QUIC needs, or loses most packets";
        case ObstacleKind::fell_silent: return "the peer is down, or cut off by a firewall or a network failure";
        default: return {};
    }
}

std::string text_of(const Obstacle& obstacle) {
    if (const std::string cause = cause_of(obstacle.kind); !cause.empty())
        return obstacle.tried.empty() ? cause : cause + "; " + no_answer_from(obstacle.tried);
    switch (obstacle.kind) {
        case ObstacleKind::none: return {};
        case ObstacleKind::silent: return no_answer_from(obstacle.tried);
        default: return "reachable only through a relay: " + why_relayed(obstacle);
    }
}

}  // namespace grapevine::stack
