#pragma once

// Explains why a peer is unreachable or only relayed, and what would help. It is used by `grapevine why`, in the
// outcomes of failed messages, and in health issues.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/named_enum.hpp"
#include "net/paths/address_book.hpp"

namespace grapevine::stack {

struct History;

GRAPEVINE_NAMED_ENUM(
    ObstacleKind,
    none,  // The peer is reached directly, or nothing has failed so far.
    // The peer is unreachable, because none of its addresses answers:
    no_relay,  // Both nodes are behind NATs or firewalls, and no relay is known.
    silent,    // Any other cause.
    // The peer is reachable only through a relay:
    no_udp,         // Nobody reaches this node directly.
    idle,           // No data has flowed, so no direct path was sought.
    other_program,  // The peer does not take part in the search for a direct path.
    random_ports,   // Both NATs pick a random port for each peer.
    guessing,       // One NAT picks random ports. Birthday-paradox traversal is running.
    not_guessed,    // One NAT picks random ports, and birthday-paradox traversal has failed.
    closed,         // None of the peer's candidate addresses answers.
    poor,           // The direct path failed soon after it was taken, and is avoided for a while.
    narrow,         // The direct path drops packets of the size that QUIC needs.
    // The peer is unreachable, for a more specific reason:
    filtered,       // It runs and has no relay, so a NAT or a firewall is in the way.
    relay_silent,   // It runs, and does not answer through its relay either.
    other_version,  // It has only addresses of an IP version that this machine lacks.
    other_network,  // It has only private addresses, and this machine is not in their networks.
    too_narrow,     // It answers small datagrams, but no handshake.
    fell_silent);   // It was removed from the directory as unresponsive, and its host has not rejected any dial.
// The peer is reached, but only through a relay.
inline bool is_relayed(ObstacleKind kind) {
    return kind >= ObstacleKind::no_udp && kind <= ObstacleKind::narrow;
}

struct Obstacle {
    ObstacleKind kind = ObstacleKind::none;
    std::vector<std::string> tried;  // Addresses and relays that did not answer, formatted for display.
};
// Returns a clause that gives the cause, the remedy and what was tried. Empty if there is no obstacle.
std::string text_of(const Obstacle& obstacle);

// Infers from the addresses and the history (may be null) why dials are not answered. Defaults to `silent`.
ObstacleKind obstacle_of(const std::vector<paths::Candidate>& addrs, const History* history,
                         const paths::OwnAddresses& own);
// Returns only the cause for an unreachable peer, or an empty string if it is unknown.
std::string cause_of(ObstacleKind kind);

// The advice given when no relay is known.
inline constexpr std::string_view kServeRelay = "start a publicly reachable node with --serve-relay";

}  // namespace grapevine::stack
