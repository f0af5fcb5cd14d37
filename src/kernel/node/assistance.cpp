#include "kernel/node/assistance.hpp"

#include <algorithm>

namespace grapevine::node {

bool AssistanceLimits::grant(const base::EndpointId& id, std::uint32_t cost, base::TimePoint now) {
    if (askers_.size() >= kAskersMax && !askers_.contains(id))
        askers_.erase(std::ranges::min_element(
            askers_, [](const auto& a, const auto& b) { return a.second.budget.is_fuller_than(b.second.budget); }));
    Asker& asker = askers_[id];
    const bool is_offender = asker.is_offender(now);
    if (!is_offender && (asker.budget.full(now) || asker.refusals >= kRefusalsToBlame)) asker.refusals = 0;
    asker.asked_at = now;
    if (!is_offender && !asker.budget.empty(kAssistanceBudget, now)) {
        asker.budget.charge(kAssistanceBudget, cost, now);
        return true;
    }
    if (!is_offender) ++asker.refusals;
    ++refused_;
    return false;
}

// Expensive requests must leave budget for cheap ones, because without an introduction we may not connect at all.
bool AssistanceLimits::may_ask(const base::EndpointId& helper, std::uint32_t cost, base::TimePoint now) {
    if (helpers_.size() >= kAskersMax && !helpers_.contains(helper))
        helpers_.erase(std::ranges::min_element(
            helpers_, [](const auto& a, const auto& b) { return a.second.is_fuller_than(b.second); }));
    base::TokenBucket& budget = helpers_[helper];
    if (budget.empty({kAssistanceBudget.per_second, kAssistanceBudget.burst - 4 * cost}, now)) {
        ++refused_;
        return false;
    }
    budget.charge(kAssistanceBudget, cost, now);
    return true;
}

bool AssistanceLimits::grant_dial(const base::EndpointId& asker, base::TimePoint now) {
    if (!grant(asker, kDialCost, now)) return false;
    if (dials_.take(kDialsForOthers, now)) return true;
    ++refused_;
    return false;
}

std::vector<base::EndpointId> AssistanceLimits::offenders(base::TimePoint now) const {
    std::vector<base::EndpointId> all;
    if (refused_ < kRefusalsToBlame) return all;
    for (const auto& [id, asker] : askers_)
        if (asker.is_offender(now)) all.push_back(id);
    return all;
}

}  // namespace grapevine::node
