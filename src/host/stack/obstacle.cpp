#include "host/stack/obstacle.hpp"

#include <algorithm>
#include <array>
#include <cstddef>

#include "host/stack/peer_history.hpp"
#include "net/paths/relay_addrs.hpp"

namespace grapevine::stack {

namespace {

constexpr std::size_t kTriedTold = 4;  // Addresses named in the text; the rest are only counted.

std::string no_answer_from(const std::vector<std::string>& tried) {
    if (tried.empty()) return "no answer";
    std::string out = "no answer from ";
    for (std::size_t i = 0; i < std::min(tried.size(), kTriedTold); ++i)
        out += (i == 0 ? "" : ", ") + tried[i];
    return tried.size() <= kTriedTold ? out : out + " and " + std::to_string(tried.size() - kTriedTold) + " more";
}

std::string why_relayed(const Obstacle& obstacle) {
    switch (obstacle.kind) {
        case ObstacleKind::no_udp:
            return "this node reaches nobody directly, so its network blocks UDP, or those of all its "
                   "peers do";
        case ObstacleKind::idle: return "no data flows between the two, so no direct path is sought";
        case ObstacleKind::other_program:
            return "the other side does not look for a direct path; it may be another program";
        case ObstacleKind::random_ports:
            return "both routers are symmetric NATs, which show each peer another random port, so neither side knows "
                   "where to send";
        case ObstacleKind::guessing:
            return "one of the routers shows each peer another random port, which is being guessed";
        case ObstacleKind::not_guessed:
            return "one of the routers shows each peer another random port, which could not be guessed";
        case ObstacleKind::poor: return "the direct path has failed repeatedly, and is tried again later";
        case ObstacleKind::narrow: return "the direct path drops packets of 1,200 bytes, which QUIC needs";
        default:
            return "the search for a direct path goes on; so far a NAT or a firewall drops its probes, and `grapevine "
                   "debug netcheck` on both may tell which; " +
                   no_answer_from(obstacle.tried);
    }
}

}  // namespace

std::string_view name(ObstacleKind kind) {
    static constexpr std::array<std::string_view, 18> kNames{
        "none",         "no_relay",     "silent",        "no_udp",        "idle",       "other_program",
        "random_ports", "guessing",     "not_guessed",   "closed",        "poor",       "narrow",
        "filtered",     "relay_silent", "other_version", "other_network", "too_narrow", "fell_silent"};
    const auto index = static_cast<std::size_t>(kind);
    return index < kNames.size() ? kNames[index] : "unknown";
}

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
            return "if it runs, a NAT or a firewall drops UDP on the way, and it has no relay" + advice;
        case ObstacleKind::relay_silent:
            return "if it runs, it is offline, or a NAT or a firewall drops UDP on the way and its relay is down or "
                   "out of reach";
        case ObstacleKind::other_version: return "it has no address of an IP version that this machine has";
        case ObstacleKind::other_network:
            return "it has only private addresses: if it runs, a NAT or a firewall may be in between";
        case ObstacleKind::too_narrow:
            return "it has answered small datagrams only: if it still runs, the path seems to drop packets of 1,200 "
                   "bytes, which QUIC needs, or to lose most packets";
        case ObstacleKind::fell_silent: return "if it still runs, a firewall or a broken network is in between";
        default: return {};
    }
}

std::string text_of(const Obstacle& obstacle) {
    if (const std::string cause = cause_of(obstacle.kind); !cause.empty())
        return obstacle.tried.empty() ? cause : cause + "; " + no_answer_from(obstacle.tried);
    switch (obstacle.kind) {
        case ObstacleKind::none: return {};
        case ObstacleKind::silent: return no_answer_from(obstacle.tried);
        default: return "only a relay leads there: " + why_relayed(obstacle);
    }
}

}  // namespace grapevine::stack
