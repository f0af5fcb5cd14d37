#include "kernel/directory/table.hpp"

#include "base/assert.hpp"
#include "kernel/wire/names.hpp"

namespace grapevine::directory {

Entry& Table::put(SignedMessageRef signed_message, Source source, base::TimePoint now) {
    const base::EndpointId id = signed_message->signer;
    const auto& digest = std::get<wire::Digest>(signed_message->claim);
    const std::string& type = digest.type;
    auto found = entries_.find(id);
    if (found == entries_.end()) {
        GRAPEVINE_ASSERT(!full(), "room is made before an entry is added");
        Entry fresh;
        fresh.ledger_entry = telemetry::LedgerEntry(ledger_, telemetry::Kind::directory_entry);
        if (const Tombstone* tombstone = this->tombstone(id)) {
            fresh.digests = tombstone->digests;
            fresh.accusations = tombstone->accusations;
            remove_tombstone(id);
        }
        found = entries_.emplace(id, std::move(fresh)).first;
        names_.insert(type, id);
    } else if (const std::string& before = found->second.digest().type; before != type) {
        names_.erase(before, id);
        names_.insert(type, id);
    }
    Entry& entry = found->second;
    if (entry.signed_message) octant_sums_[octant_of(id)] -= entry.signed_message->hash;
    octant_sums_[octant_of(id)] += signed_message->hash;
    if (!entry.signed_message || entry.digest().addrs != digest.addrs) ++version_;
    entry.signed_message = std::move(signed_message);
    entry.source = source;
    entry.unverified_accusations = 0;
    entry.heard_at = now;
    schedule(id, entry);
    return entry;
}

void Table::backdate(const base::EndpointId& id, base::TimePoint heard_at) {
    const auto found = entries_.find(id);
    if (found == entries_.end()) return;
    found->second.heard_at = heard_at;
    schedule(id, found->second);
}

void Table::set_linked(const base::EndpointId& id, Entry& entry, Linked linked,
                       std::optional<base::TimePoint> vouched_at, base::TimePoint now) {
    const auto before = std::pair(entry.cut_off_at, entry.vouched_at);
    if (linked == Linked::yes) {
        entry.was_linked = entry.was_linked || !vouched_at;
        entry.cut_off_at.reset();
        entry.vouched_at = vouched_at;
    } else if (!entry.cut_off_at) {
        entry.cut_off_at = now;
    }
    const bool has_changed = before != std::pair(entry.cut_off_at, entry.vouched_at);
    if (has_changed && entry.digest().upkeep == wire::Upkeep::by_links) schedule(id, entry);
}

// An entry learned by sync may already be old, so it gets only two thirds of the staleness window. So does a cut-off
// member, because detecting that takes time.
void Table::schedule(const base::EndpointId& id, Entry& entry) {
    if (entry.stale_at) stale_.erase({*entry.stale_at, id});
    entry.stale_at.reset();
    const bool by_links = entry.digest().upkeep == wire::Upkeep::by_links;
    if (entry.source == Source::self || (by_links && !entry.cut_off_at && !entry.vouched_at)) return;
    const base::Duration shorter = config_.staleness * 2 / 3;
    entry.stale_at = entry.heard_at + (entry.source == Source::gossip ? config_.staleness : shorter);
    if (by_links)
        entry.stale_at = std::max(
            *entry.stale_at, entry.vouched_at ? *entry.vouched_at + config_.staleness : *entry.cut_off_at + shorter);
    stale_.insert({*entry.stale_at, id});
}

std::optional<Entry> Table::remove(const base::EndpointId& id, RemovalCause cause, base::TimePoint now) {
    const auto found = entries_.find(id);
    if (found == entries_.end()) return std::nullopt;
    Entry entry = std::move(found->second);
    entries_.erase(found);
    if (entry.stale_at) stale_.erase({*entry.stale_at, id});
    names_.erase(entry.digest().type, id);
    octant_sums_[octant_of(id)] -= entry.signed_message->hash;
    ++version_;
    if (cause == RemovalCause::unlisted) return entry;
    add_tombstone(id, Tombstone{entry.digest().sequence,
                                cause,
                                entry.digest().type,
                                {},
                                now + config_.staleness * 2,
                                entry.digests,
                                entry.accusations,
                                entry.digest().started_unix_ms,
                                entry.heard_at,
                                now});
    return entry;
}

void Table::add_tombstone(const base::EndpointId& id, Tombstone tombstone) {
    remove_tombstone(id);
    if (tombstones_.size() >= config_.tombstones_max && !by_expiry_.empty()) {
        remove_tombstone(base::EndpointId(by_expiry_.begin()->second));
        ++tombstones_displaced_;
    }
    if (tombstones_.size() >= config_.tombstones_max) return;
    by_expiry_.insert({tombstone.until, id});
    tombstone.ledger_entry = telemetry::LedgerEntry(ledger_, telemetry::Kind::tombstone);
    tombstones_.emplace(id, std::move(tombstone));
}

void Table::remove_tombstone(const base::EndpointId& id) {
    const auto found = tombstones_.find(id);
    if (found == tombstones_.end()) return;
    by_expiry_.erase({found->second.until, id});
    tombstones_.erase(found);
}

std::optional<base::EndpointId> Table::displaceable(base::TimePoint now) const {
    if (stale_.empty()) return std::nullopt;
    const auto& [stale_at, id] = *stale_.begin();
    return stale_at - now < config_.staleness / 3 ? std::optional(id) : std::nullopt;
}

std::optional<base::EndpointId> Table::next_stale(base::TimePoint now) const {
    if (stale_.empty() || stale_.begin()->first > now) return std::nullopt;
    return stale_.begin()->second;
}

void Table::drop_old_tombstones(base::TimePoint now) {
    while (!by_expiry_.empty() && by_expiry_.begin()->first <= now)
        remove_tombstone(base::EndpointId(by_expiry_.begin()->second));
}

// Tombstones expire lazily and need no deadline.
std::optional<base::TimePoint> Table::next_deadline() const {
    if (stale_.empty()) return std::nullopt;
    return stale_.begin()->first;
}

Entry* Table::find(const base::EndpointId& id) {
    const auto found = entries_.find(id);
    return found == entries_.end() ? nullptr : &found->second;
}

const Entry* Table::find(const base::EndpointId& id) const {
    const auto found = entries_.find(id);
    return found == entries_.end() ? nullptr : &found->second;
}

Tombstone* Table::tombstone(const base::EndpointId& id) {
    const auto found = tombstones_.find(id);
    return found == tombstones_.end() ? nullptr : &found->second;
}

const Tombstone* Table::tombstone(const base::EndpointId& id) const {
    const auto found = tombstones_.find(id);
    return found == tombstones_.end() ? nullptr : &found->second;
}

bool Table::recently_removed(std::string_view type, std::string_view digits) const {
    for (auto at = tombstones_.lower_bound(first_with(digits)); at != tombstones_.end(); ++at) {
        if (!wire::begins_with(at->first, digits)) return false;
        if (at->second.type == type) return true;
    }
    return false;
}

}  // namespace grapevine::directory
