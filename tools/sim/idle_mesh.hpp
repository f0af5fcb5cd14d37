#pragma once

// A closed mesh as `init` and `join` make it, in which nobody sends anything: a public hub that serves a relay, and
// members that each have a network of their own.

#include <array>
#include <cstddef>
#include <string_view>

#include "tools/sim/operator.hpp"

namespace grapevine::sim {

enum class MemberNetwork : std::uint8_t { open, home, symmetric, no_udp, mixed };  // `mixed` cycles through the others.
inline constexpr std::array<std::string_view, 5> kMemberNetworkNames{"public", "home", "symmetric", "no-udp", "mixed"};

// A node's traffic in both directions, without IP, UDP and relay headers.
struct NodeCost {
    double bytes_per_second = 0;
    double handshakes_per_minute = 0;
    double wakes_per_second = 0;  // Timers and datagrams; a proxy for CPU time.
};

struct IdleReport {
    NodeCost hub;                // Includes relayed traffic.
    NodeCost member;             // The mean over the running members.
    std::uint64_t searches = 0;  // Path challenges of all nodes.
    std::uint64_t digests = 0;   // Broadcast by all nodes.
};

class IdleMesh {
public:
    static constexpr std::size_t kHub = 0;

    IdleMesh(std::size_t members, MemberNetwork network, std::uint64_t seed = 1);

    std::size_t add_member(MemberNetwork network);
    // They attach to the hub, and do not count as members in a report.
    void add_leaves(std::size_t count);
    // No node may start or end meanwhile.
    IdleReport measure(base::Duration time);

    StackWorld world;
    Operator owner{world};
};

}  // namespace grapevine::sim
