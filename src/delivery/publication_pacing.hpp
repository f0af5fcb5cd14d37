#pragma once

// Limits a node to publishing as fast as the others fetch.
//
// A receiver queues only PublicationsConfig::author_max publications of one author, and misses further ones. So a fast
// author has to wait. It can see what its neighbours have fetched, and they stand for the whole mesh, which fetches
// from them.
//
// Rules
//  1. The lag is the number of publications since the lower median of what the neighbours have fetched. So one slow
//     neighbour among three or more does not hold the author up.
//  2. A publication older than kPatience counts as fetched, and a neighbour that has fetched nothing newer is ignored.
//  3. At a lag of kLagMax, publishing is refused until the lag has halved.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/blake3.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"

namespace grapevine::delivery {

inline constexpr base::Duration kPatience = std::chrono::seconds(2);
inline constexpr std::uint64_t kLagMax = 32;
inline constexpr std::size_t kPacedTakersMax = 64;  // More than a node has neighbours.

class PublicationPacing {
public:
    // Numbers grow by one.
    void published(std::uint64_t number, const base::Blake3Hash& hash, base::TimePoint now);
    // A peer has the whole content. Of several publications of one content it has the first that it had not.
    void fetched(const base::EndpointId& peer, const base::Blake3Hash& hash);
    void expire(base::TimePoint now);

    [[nodiscard]] std::uint64_t lag() const;
    // When time alone will make the lag smaller.
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

private:
    struct Recent {
        std::uint64_t number;
        base::Blake3Hash hash;
        base::TimePoint until;
    };
    std::deque<Recent> recent_;  // Of the last kPatience; kLagMax at most but for those that were reached.
    std::set<std::pair<base::Blake3Hash, std::uint64_t>> by_hash_;  // The same.
    std::map<base::EndpointId, std::uint64_t> takers_;              // The latest that each has; all in recent_.
};

}  // namespace grapevine::delivery
