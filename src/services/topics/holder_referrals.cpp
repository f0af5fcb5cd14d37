// Tells readers of the holders that their directories lack: rule 7 of holder.hpp.

#include <algorithm>

#include "services/topics/holder.hpp"

namespace grapevine::services::topics {

bool Holder::keeps_all(const wire::Patterns& patterns) const {
    return std::ranges::all_of(patterns, [this](const std::string& pattern) {
        return wire::covers(config_.keep, pattern) && port_.cover(self_, wire::TopicRight::keep, pattern) == Cover::all;
    });
}

bool Holder::is_for(const Reader& reader, const Referral& referral) const {
    const wire::HolderListed& listed = referral.listed;
    if (!reader.open || listed.holder == reader.peer) return false;
    if (referral.audience == Audience::own_leaves && !port_.is_own_leaf(reader.peer)) return false;
    if (!wire::TenantSet{listed.publishes | listed.keeps}.may_match(reader.open->patterns)) return false;
    const auto is_untaken = [](const auto& entry) { return entry.second == Cover::none; };
    return (referral.is_for_all_keepers() && reader.open->role == wire::ReaderRole::keeper) ||
           std::ranges::any_of(referral.untaken, is_untaken) || !keeps_all(reader.open->patterns);
}

void Holder::queue_referrals(Reader& reader) {
    const bool has_all = !referrals_.empty() && keeps_all(reader.open->patterns);
    for (const auto& [id, referral] : referrals_)
        if ((!has_all || referral.is_for_all_keepers()) && is_for(reader, referral)) reader.to_refer.insert(id);
}

void Holder::send_referral(LinkId link, Reader& reader) {
    const base::EndpointId id = reader.to_refer.extract(reader.to_refer.begin()).value();
    const auto referral = referrals_.find(id);
    const bool stands = referral != referrals_.end() && is_for(reader, referral->second);
    links_.send(link, stands ? referral->second.listed : wire::HolderListed{id});
}

void Holder::refer_to(const HolderInfo& holder, Audience audience) {
    const wire::Holdings& held = holder.holdings;
    const auto known = referrals_.find(holder.id);
    const Referral before = known != referrals_.end() ? known->second : Referral{{holder.id}, audience};
    const Referral after{
        {holder.id, holder.version, held.publishes.bits, held.keeps.bits | held.retired.bits, holder.type},
        audience,
        held.wants_all_keepers,
        before.untaken};
    if (held.all().empty() ? known == referrals_.end() : before == after) return;
    held.all().empty() ? void(referrals_.erase(known)) : void(referrals_[holder.id] = after);
    announce(before, after);
}

void Holder::set_taken(const wire::LogId& log, Cover taken) {
    const auto known = referrals_.find(log.publisher);
    if (known == referrals_.end() || known->second.audience != Audience::all) return;
    std::map<std::string, Cover>& untaken = known->second.untaken;
    if (const auto found = untaken.find(log.tenant); (found != untaken.end() ? found->second : Cover::all) == taken)
        return;
    const Referral before = known->second;
    untaken.erase(log.tenant);
    if (taken != Cover::all && untaken.size() < kTenantsMax) untaken[log.tenant] = taken;
    announce(before, known->second);
}

void Holder::announce(const Referral& before, const Referral& after) {
    if (!before.is_for_all_keepers() && !after.is_for_all_keepers() && keeps_all({"**"})) return;
    const base::EndpointId& holder = after.listed.holder;
    for (auto& [link, reader] : readers_) {
        if (!is_for(reader, before) && !is_for(reader, after)) continue;
        reader.to_refer.insert(holder);
        active_.insert(link);
    }
    const std::uint64_t tenants =
        after.listed.publishes | after.listed.keeps | before.listed.publishes | before.listed.keeps;
    sleepers_.wake_if([&](const base::EndpointId& peer, wire::TenantSet read) {
        return (read.bits & tenants) != 0 && peer != holder &&
               (after.audience == Audience::all || port_.is_own_leaf(peer));
    });
}

}  // namespace grapevine::services::topics
