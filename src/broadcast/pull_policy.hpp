#pragma once

// When a node leaves the broadcast tree, and asks for each message instead.
//
// One tree suits one sender. For many senders in a large swarm it is twice as deep as the overlay is wide, and messages
// overtake it so often that repairs make duplicates. But a message can be pushed on all links at first: few nodes have
// it, so hardly any gets it twice. After that, each node asks whoever announces it first. That is "push, then pull"
// (Karp, Schindelhauer, Shenker, Vöcking: "Randomized rumor spreading", FOCS 2000). Each message takes nearly the
// shortest ways, and there is no tree that could break. The price is a Graft and a Prune for most deliveries.
//
// Rules (the values are our own, from the scenarios of docs/gossip-quality.md):
//  1. A node begins to pull if messages come by changing ways, over `hops_begin` hops on average. That happens from a
//     few thousand nodes on; below, the tree is faster.
//  2. A swarm in which only some pull is worse than both. So a node that begins tells its neighbours, and they follow,
//     unless the swarm seems small or to have one sender. The sign is a Graft without an id, and a Prune with it.
//  3. It ends if messages come by one way kSameWayEnd times in a row, which means one sender, or over fewer than
//     kHopsEnd hops.
//  4. The average hop grows with the logarithm of the swarm. A node that pulls pushes on all links what has made at
//     least kPullHops fewer.
//  5. If a message is announced with more hops than usual, the node waits a moment for a nearer announcer.

#include <cstdint>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "wire/gossip.hpp"

namespace grapevine::broadcast {

inline constexpr std::uint32_t kSameWayEnd = 8;
inline constexpr double kHopsEnd = 3.5;
inline constexpr double kPullHops = 2.5;

struct PullConfig {
    bool is_allowed = true;
    double hops_begin = 17.0;
};

class PullPolicy {
public:
    explicit PullPolicy(const PullConfig& config) : config_(config) {}

    void on_first_copy(const base::EndpointId& from, wire::Round round);
    void on_neighbor_began();
    [[nodiscard]] bool pulls() const { return pulls_; }
    // Rule 4, for a message that is sent with this round.
    [[nodiscard]] bool floods(wire::Round round) const;
    // Rule 5: between an announcement with this round and the request.
    [[nodiscard]] base::Duration wait_for_nearer(wire::Round round) const;

private:
    void decide();
    [[nodiscard]] bool begins() const;
    [[nodiscard]] bool ends() const;

    PullConfig config_;
    bool pulls_ = false;
    double hops_ = 0.0;          // The average since the node began or ended to pull,
    std::uint32_t samples_ = 0;  // of so many messages.
    bool is_invited_ = false;    // Rule 2.
    base::EndpointId last_from_;
    wire::Round last_round_{0};
    std::uint32_t same_way_ = 0, other_way_ = 0;  // Messages in a row.
};

}  // namespace grapevine::broadcast
