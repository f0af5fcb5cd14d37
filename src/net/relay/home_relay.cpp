#include "net/relay/home_relay.hpp"

#include <algorithm>
#include <tuple>

namespace grapevine::relay {

namespace {

using State = RelayCandidate::State;

base::Duration latency_of(const RelayCandidate& candidate) {
    return candidate.latency.value_or(base::Duration::max());
}

// Hysteresis, also for the spare: a connected relay counts as a third faster than it is.
base::Duration rank_latency(const RelayCandidate& candidate) {
    const base::Duration latency = latency_of(candidate);
    return candidate.state == State::answering ? latency / 3 * 2 : latency;
}

std::optional<std::size_t> best_home(const std::vector<RelayCandidate>& candidates, std::optional<std::size_t> home) {
    std::optional<std::size_t> best;
    if (home && *home < candidates.size() && candidates[*home].state == State::answering) best = home;
    const std::optional<std::size_t> present = best;
    for (std::size_t i = 0; i < candidates.size(); ++i) {
        if (candidates[i].state != State::answering || i == best) continue;
        const base::Duration rival = latency_of(candidates[i]);
        const base::Duration held = best ? latency_of(candidates[*best]) : base::Duration::max();
        if (!best || rival < (best == present ? held / 3 * 2 : held)) best = i;
    }
    return best;
}

}  // namespace

HomeChoice choose_home(const std::vector<RelayCandidate>& candidates, std::optional<std::size_t> home) {
    HomeChoice choice;
    choice.home = best_home(candidates, home);
    std::vector<std::size_t> order;
    for (std::size_t i = 0; i < candidates.size(); ++i) {
        const bool ready =
            candidates.size() <= kRelaysKept || candidates[i].measured || candidates[i].state == State::answering;
        if (ready) order.push_back(i);
    }
    const auto rank = [&](std::size_t i) {
        return std::tuple(i != choice.home, candidates[i].state == State::failed, rank_latency(candidates[i]), i);
    };
    std::sort(order.begin(), order.end(), [&](std::size_t a, std::size_t b) { return rank(a) < rank(b); });
    if (order.size() > kRelaysKept) order.resize(kRelaysKept);
    choice.keep = std::move(order);
    return choice;
}

}  // namespace grapevine::relay
