// What a node has of the patterns that it no longer keeps, until another keeper has taken that over.

#include <algorithm>

#include "services/topics/engine.hpp"
#include "services/topics/groups/groups.hpp"

namespace grapevine::services::topics {

// Retires the patterns that an earlier run kept and this one does not. This node may have their only copies.
void Engine::retire_unkept() {
    std::map<std::string, std::uint64_t> oldest_ms;
    for (const auto& [id, log] : store_.logs()) {
        if (id.publisher == self_ && !state_.has_kept(id.tenant)) continue;
        std::uint64_t& oldest = oldest_ms.try_emplace(id.tenant, log.oldest_copy_ms()).first->second;
        oldest = std::min(oldest, log.oldest_copy_ms());
    }
    for (const wire::LogId& id : peer_gaps_.logs())
        oldest_ms.try_emplace(id.tenant, 0);
    store_.review_retained(state_.keep() != config_.keep);
    state_.set_keep(config_.keep, oldest_ms);
    for (const std::string& pattern : state_.retired())
        holdings_.retired.add(wire::tenant_of(pattern));
}

// Keepers exchange groups only with nodes that keep the tenant or have retired it, and its logs may all be gone.
void Engine::retire_left_over_groups() {
    const wire::Holdings before = holdings_;
    for (const auto& [id, group] : groups_->coordinator().table().all())
        if (is_left_over(id, config_.keep)) holdings_.retired.add(id.tenant());
    find_sole_copies();
    if (holdings_ != before) update_holdings();
}

// The tenants with events from before their patterns were retired.
std::set<std::string> Engine::tenants_with_retired_events() const {
    std::set<std::string> tenants;
    for (const auto& [id, log] : store_.logs())
        if ((!log.inventory.events.empty() || log.retained_bytes() > 0) &&
            log.inventory.oldest_ms <= state_.retired_ms())
            tenants.insert(id.tenant);
    return tenants;
}

// Recomputes Holdings::sole. A tenant stays in it until another keeper has taken over each of its left-over groups,
// and each of its retired patterns unless their copies have expired.
void Engine::find_sole_copies() {
    is_sole_stale_ = false;
    if (holdings_.retired.empty()) return;
    const auto any_successor = [&](const auto& has_it) {
        return std::ranges::any_of(successors_, [&](const auto& entry) {
            return !state_.keepers().at(entry.first).is_remote && has_it(entry.second);
        });
    };
    const auto has_successor = [&](std::string_view pattern) {
        return any_successor([&](const Successor& one) { return wire::covers(one.patterns, pattern); });
    };
    sole_ = {};
    holdings_.sole = {};
    for (const std::string& tenant : tenants_with_retired_events()) {
        if (std::ranges::all_of(wire::within_tenant(state_.retired(), tenant), has_successor)) continue;
        sole_.tenants.insert(tenant);
        holdings_.sole.add(tenant);
    }
    for (const auto& entry : groups_->coordinator().table().all()) {
        const wire::GroupId& id = entry.first;
        if (!entry.second.record.exists() || !is_left_over(id, config_.keep) ||
            any_successor([&](const Successor& one) { return one.groups.contains(id); }))
            continue;
        sole_.groups.push_back(id);
        holdings_.sole.add(id.tenant());
    }
    watch_.look_now();
}

void Engine::on_taken_over(const base::EndpointId& keeper, const wire::Patterns& patterns) {
    if (!state_.keepers().contains(keeper)) return;
    successors_[keeper].patterns = patterns;
    is_sole_stale_ = true;
}

// Groups do not expire. So the record stays only beside events, which would be done again without it.
void Engine::on_group_taken_over(const base::EndpointId& keeper, const wire::GroupId& group) {
    if (!state_.keepers().contains(keeper)) return;
    const auto is_of_group = [&](const std::string& tenant) {
        return state_.has_kept(tenant) && wire::covers(group.tenant(), tenant);
    };
    if (std::ranges::any_of(tenants_with_retired_events(), is_of_group))
        successors_[keeper].groups.insert(group);
    else
        groups_->coordinator().table().forget(group);
    is_sole_stale_ = true;
}

// Returns how many it has forgotten, without those that were deleted before.
std::uint64_t Engine::purge_left_over_groups(const std::string& tenant) {
    GroupTable& table = groups_->coordinator().table();
    std::uint64_t count = 0;
    for (auto next = table.all().begin(); next != table.all().end();) {
        const auto& [id, group] = *next++;
        if (!is_left_over(id, config_.keep) || (!tenant.empty() && !wire::covers(id.tenant(), tenant))) continue;
        count += group.record.exists() ? 1U : 0U;
        table.forget(wire::GroupId(id));
        is_sole_stale_ = true;
    }
    return count;
}

}  // namespace grapevine::services::topics
