#pragma once

// Which neighbour makes room for a newcomer. HyParView draws it at random, so whoever joins often enough, under new
// keys, ends up as all the neighbours of a node: an *eclipse attack* (Singh, Ngan, Druschel, Wallach, INFOCOM 2006).
// Random eviction is also what keeps the overlay well mixed while it grows, so it stays, with these limits.
//
//  1. The neighbour is drawn from the network (base/strangers.hpp) that holds the most places, counting the newcomer.
//     So by evictions, one network never takes more than half of the places, however long it tries.
//  2. Neighbours that have lasted kProtectedAfter are evicted at a low rate only. Beyond it a younger one goes, and if
//     there is none, the youngest. So many networks together need minutes instead of seconds.
//  3. A node that has to evict more often than kUsualEvictions is *flooded*. Meanwhile it evicts no lasting neighbour
//     but the youngest, and those of a network from which most newcomers come. These go first for anybody else.
//  4. Before a neighbour goes for a newcomer of another network, if it is a lasting one or there is a flood, a recent
//     newcomer of another network goes. If there is none, the view grows as far as it may. So a flood costs no link.
//  5. The kAnchors oldest neighbours, once they have lasted kAnchorAfter, never go for a newcomer of another network:
//     the youngest goes instead. So many networks together cannot take the links that were there before them.
//     After the anchors of Bitcoin Core (Heilman, Kendler, Zohar, Goldberg, USENIX Security 2015, section 7).

#include <chrono>
#include <cstddef>
#include <optional>
#include <span>

#include "base/rng.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"

namespace grapevine::membership {

// All our own choice.
inline constexpr base::Duration kProtectedAfter = std::chrono::seconds(5);
inline constexpr base::Duration kProtectedEvictionEvery = std::chrono::seconds(10);  // After two at once.
inline constexpr std::size_t kAnchors = 4;
inline constexpr base::Duration kAnchorAfter = std::chrono::seconds(30);
inline constexpr base::RateLimit kUsualEvictions{1, 8};
inline constexpr base::Duration kFloodRemembered = std::chrono::seconds(10);

struct Tenure {
    base::SocketAddr network;  // Unspecified: not known.
    base::TimePoint since;
};

class EvictionPolicy {
public:
    // The index of the neighbour that goes; there is at least one. Absent: none, and the view grows towards `size_max`.
    std::optional<std::size_t> choose(std::span<const Tenure> neighbors, std::size_t size_max,
                                      const base::SocketAddr& newcomers_network, base::TimePoint now, base::Rng& rng);
    // Somebody of this network wanted a place, and none was free.
    void on_demand(const base::SocketAddr& network, base::TimePoint now);
    // Absent: there is no flood, or no one network behind it.
    [[nodiscard]] std::optional<base::SocketAddr> flooded_by(base::TimePoint now) const;

private:
    [[nodiscard]] bool is_flooded(base::TimePoint now) const { return now < flooded_until_; }
    bool may_evict_protected(base::TimePoint now);

    base::TokenBucket demands_;
    base::TimePoint flooded_until_ = base::TimePoint::min();
    base::TimePoint protected_paid_until_ = base::TimePoint::min();
    // The majority of the last demands, by the vote of Boyer and Moore.
    base::SocketAddr majority_;
    std::size_t lead_ = 0;
};

}  // namespace grapevine::membership
