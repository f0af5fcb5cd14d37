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
        if (!wire::covers(config_.keep, id.pattern)) holdings_.retired.add(id.tenant());
    find_sole_copies();
    if (holdings_ != before) update_holdings();
}

// Recomputes Holdings::sole. A tenant stays in it until another keeper has taken over each of its left-over groups,
// and each of its retired patterns unless their copies have expired. A deletion counts only while another keeper may
// have the group.
void Engine::find_sole_copies() {
    is_sole_stale_ = false;
    if (holdings_.retired.empty()) return;
    const auto any_successor = [&](std::string_view tenant, const auto& has_it) {
        return std::ranges::any_of(successors_, [&](const auto& entry) {
            const auto known = state_.keepers().find(entry.first);
            return known != state_.keepers().end() && !known->second.is_remote &&
                   known->second.keeps.may_contain(tenant) && has_it(entry.second);
        });
    };
    const auto has_successor = [&](std::string_view pattern) {
        return any_successor(wire::tenant_of(pattern),
                             [&](const Successor& one) { return wire::covers(one.patterns, pattern); });
    };
    sole_ = {};
    for (const auto& [id, log] : store_.logs())
        if ((!log.inventory.events.empty() || log.retained_bytes() > 0) &&
            log.inventory.oldest_ms <= state_.retired_ms())
            sole_.tenants.insert(id.tenant);
    std::erase_if(sole_.tenants, [&](const std::string& tenant) {
        return std::ranges::all_of(wire::within_tenant(state_.retired(), tenant), has_successor);
    });
    for (const auto& entry : groups_->coordinator().table().all()) {
        const wire::GroupId& id = entry.first;
        const auto has_it = [&](const Successor& one) { return one.groups.contains(id); };
        if (!wire::covers(config_.keep, id.pattern) && !any_successor(id.tenant(), has_it) &&
            (entry.second.record.exists() || any_keeper_may_have(id)))
            sole_.groups.push_back(id);
    }
    holdings_.sole = {};
    for (const std::string& tenant : sole_.tenants)
        holdings_.sole.add(tenant);
    for (const wire::GroupId& id : sole_.groups)
        holdings_.sole.add(id.tenant());
    watch_.look_now();
}

// The grants of a keeper that is away are not known.
bool Engine::any_keeper_may_have(const wire::GroupId& group) {
    return !away_keepers({group.pattern}).empty() || groups_->coordinator().peers().any_may_take(group);
}

// A keeper cannot serve what it has lost its grant for. It answers again when that is back.
void Engine::review_sole_copies(const base::EndpointId& holder) {
    if (holdings_.retired.empty() || !state_.keepers().contains(holder)) return;
    is_sole_stale_ = true;
    const auto successor = successors_.find(holder);
    if (successor == successors_.end() || !port_.is_member(holder)) return;
    const auto is_denied = [&](const std::string& pattern) {
        return port_.cover(holder, wire::TopicRight::keep, pattern) != Cover::all;
    };
    std::erase_if(successor->second.patterns, is_denied);
    std::erase_if(successor->second.groups, [&](const wire::GroupId& group) { return is_denied(group.pattern); });
}

// A member's answer can come before the digest that makes it a keeper.
void Engine::on_taken_over(const base::EndpointId& keeper, const wire::Patterns& patterns) {
    if (!state_.keepers().contains(keeper) && !port_.is_member(keeper)) return;
    successors_[keeper].patterns = patterns;
    is_sole_stale_ = true;
}

void Engine::take_group_receipts() {
    for (const GroupReceipt& receipt : groups_->coordinator().peers().take_receipts()) {
        std::set<wire::GroupId>& groups = successors_[receipt.keeper].groups;
        receipt.is_given ? void(groups.insert(receipt.group)) : void(groups.erase(receipt.group));
        is_sole_stale_ = true;
    }
}

// Returns how many records it has forgotten, with those of deleted groups.
std::uint64_t Engine::purge_left_over_groups(const std::string& tenant) {
    GroupTable& table = groups_->coordinator().table();
    std::uint64_t count = 0;
    for (auto next = table.all().begin(); next != table.all().end();) {
        const wire::GroupId id = next++->first;
        if (wire::covers(config_.keep, id.pattern) || (!tenant.empty() && id.tenant() != tenant)) continue;
        ++count;
        table.forget(id);
        is_sole_stale_ = true;
    }
    return count;
}

}  // namespace grapevine::services::topics
