#include "kernel/membership/eviction.hpp"

#include <algorithm>
#include <vector>

namespace grapevine::membership {

namespace {

constexpr std::size_t kLeadMin = 4;   // The lead needed to blame a network; the vote always yields a winner.
constexpr std::size_t kLeadMax = 16;  // Caps the lead, so that a flood that has ended is soon outvoted.

// Returns the neighbours in the network with the most slots. A tie selects the newcomer's network.
std::vector<std::size_t> of_largest_network(std::span<const Tenure> neighbors, const base::SocketAddr& newcomer) {
    std::vector<std::size_t> found;
    std::pair<std::ptrdiff_t, bool> most{};
    for (std::size_t i = 0; i < neighbors.size(); ++i) {
        const bool is_own = neighbors[i].network == newcomer;
        const auto places = std::ranges::count(neighbors, neighbors[i].network, &Tenure::network);
        const std::pair share{places + (is_own ? 1 : 0), is_own};
        if (share > most) found.clear();
        most = std::max(most, share);
        if (share == most) found.push_back(i);
    }
    return found;
}

bool is_anchor(std::span<const Tenure> neighbors, const Tenure& one, base::TimePoint now) {
    const auto older = std::ranges::count_if(neighbors, [&](const Tenure& other) { return other.since < one.since; });
    return now - one.since >= kAnchorAfter && static_cast<std::size_t>(older) < kAnchors;
}

}  // namespace

std::optional<std::size_t> EvictionPolicy::choose(std::span<const Tenure> neighbors, std::size_t size_max,
                                                  const base::SocketAddr& newcomers_network, base::TimePoint now,
                                                  base::Rng& rng) {
    on_demand(newcomers_network, now);
    const auto is_protected = [&](std::size_t i) { return now - neighbors[i].since >= kProtectedAfter; };
    if (const auto flooder = flooded_by(now); flooder && *flooder != newcomers_network) {
        const auto found = std::ranges::find(neighbors, *flooder, &Tenure::network);
        if (found != neighbors.end()) return static_cast<std::size_t>(found - neighbors.begin());
    }
    std::vector<std::size_t> candidates = of_largest_network(neighbors, newcomers_network);
    const std::size_t drawn = candidates[rng.index(candidates.size())];
    const base::SocketAddr& network = neighbors[drawn].network;
    if (network != newcomers_network) {
        if (is_protected(drawn) || is_flooded(now)) {
            for (std::size_t i = 0; i < neighbors.size(); ++i)
                if (neighbors[i].network != network && !is_protected(i)) return i;
            if (neighbors.size() < size_max) return std::nullopt;
        }
    }
    const bool stays = network != newcomers_network && is_anchor(neighbors, neighbors[drawn], now);
    if (!is_protected(drawn) || (!stays && may_evict_protected(now))) return drawn;
    std::erase_if(candidates, is_protected);
    if (!candidates.empty()) return candidates[rng.index(candidates.size())];
    const auto youth = [&](const Tenure& one) {
        return std::pair{network == newcomers_network && one.network == network,
                         one.since};  // The newcomer's network first.
    };
    return static_cast<std::size_t>(std::ranges::max_element(neighbors, {}, youth) - neighbors.begin());
}

bool EvictionPolicy::may_evict_protected(base::TimePoint now) {
    if (is_flooded(now) || protected_paid_until_ > now + kProtectedEvictionEvery) return false;
    protected_paid_until_ = std::max(protected_paid_until_, now) + kProtectedEvictionEvery;
    return true;
}

void EvictionPolicy::on_demand(const base::SocketAddr& network, base::TimePoint now) {
    if (!demands_.take(kUsualEvictions, now)) flooded_until_ = now + kFloodRemembered;
    if (lead_ == 0) majority_ = network;
    lead_ = network == majority_ ? std::min(lead_ + 1, kLeadMax) : lead_ - 1;
}

std::optional<base::SocketAddr> EvictionPolicy::flooded_by(base::TimePoint now) const {
    return is_flooded(now) && lead_ >= kLeadMin ? std::optional(majority_) : std::nullopt;
}

}  // namespace grapevine::membership
