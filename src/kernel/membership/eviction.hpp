#pragma once

// Chooses the neighbour to evict for a newcomer. HyParView draws it at random, so an attacker who keeps joining with
// new keys ends up as all of a node's neighbours: an *eclipse attack* (Singh, Ngan, Druschel, Wallach, INFOCOM 2006).
// Random eviction also keeps the overlay well mixed, so it stays, with these limits.
//
//  1. The victim comes from the network (base/strangers.hpp) that holds the most slots, counting the newcomer. So one
//     network can never gain more than half of the slots by evictions.
//  2. Neighbours older than kProtectedAfter are evicted only at a low rate. Beyond it a younger one is evicted, or else
//     the youngest. So even many networks need minutes instead of seconds.
//  3. A node that evicts more often than kUsualEvictions is *flooded*. Of its protected neighbours it then evicts only
//     the youngest, and those in a network from which most newcomers come. The latter are evicted first.
//  4. If the victim is in another network than the newcomer, and is protected or there is a flood, an unprotected
//     neighbour outside the victim's network is evicted instead. If there is none, the view grows up to its maximum. So
//     a flood costs no established link.
//  5. The kAnchors oldest neighbours, once they are older than kAnchorAfter, are never evicted for a newcomer from
//     another network; the youngest is. These are the anchors of Bitcoin Core (Heilman, Kendler, Zohar, Goldberg,
//     USENIX Security 2015, section 7).

#include <chrono>
#include <cstddef>
#include <optional>
#include <span>

#include "base/rng.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"

namespace grapevine::membership {

// These values are our own choice.
inline constexpr base::Duration kProtectedAfter = std::chrono::seconds(5);
// Limits the rate at which protected neighbours are evicted: two at once, and then one in this interval.
inline constexpr base::Duration kProtectedEvictionEvery = std::chrono::seconds(10);
inline constexpr std::size_t kAnchors = 4;
inline constexpr base::Duration kAnchorAfter = std::chrono::seconds(30);
inline constexpr base::RateLimit kUsualEvictions{1, 8};
inline constexpr base::Duration kFloodRemembered = std::chrono::seconds(10);

struct Tenure {
    base::SocketAddr network;  // The unspecified address if it is not known.
    base::TimePoint since;
};

class EvictionPolicy {
public:
    // Returns the index of the neighbour to evict, or nothing if the view should grow towards `size_max`. `neighbors`
    // must not be empty.
    std::optional<std::size_t> choose(std::span<const Tenure> neighbors, std::size_t size_max,
                                      const base::SocketAddr& newcomers_network, base::TimePoint now, base::Rng& rng);
    // Records that a peer from `network` asked for a slot when none was free.
    void on_demand(const base::SocketAddr& network, base::TimePoint now);
    // Returns the network responsible for the current flood, if there is a single one.
    [[nodiscard]] std::optional<base::SocketAddr> flooded_by(base::TimePoint now) const;

private:
    [[nodiscard]] bool is_flooded(base::TimePoint now) const { return now < flooded_until_; }
    bool may_evict_protected(base::TimePoint now);

    base::TokenBucket demands_;
    base::TimePoint flooded_until_ = base::TimePoint::min();
    base::TimePoint protected_paid_until_ = base::TimePoint::min();
    // The network behind most recent requests (Boyer-Moore majority vote).
    base::SocketAddr majority_;
    std::size_t lead_ = 0;
};

}  // namespace grapevine::membership
