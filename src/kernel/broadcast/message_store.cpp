#include "kernel/broadcast/message_store.hpp"

#include <algorithm>
#include <utility>

#include "base/assert.hpp"

namespace grapevine::broadcast {

namespace {

TimePoint on_grid(TimePoint at) {
    const auto steps = (at.time_since_epoch() + kEvictionGrid - Duration(1)) / kEvictionGrid;
    return TimePoint(steps * kEvictionGrid);
}

}  // namespace

MessageStore::MessageStore(Duration id_retention, Duration message_retention, const StoreLimits& limits,
                           telemetry::Ledger& ledger)
    : id_retention_(id_retention), message_retention_(message_retention), limits_(limits), ledger_(ledger) {
    GRAPEVINE_ASSERT(id_retention > Duration::zero() && message_retention > Duration::zero(), "retention is positive");
    GRAPEVINE_ASSERT(limits.seen_ids_max > 0 && limits.cached_messages_max > 0, "a store has room for one message");
}

std::optional<std::size_t> MessageStore::newer_than(const MessageId& id) const {
    const auto it = numbers_.find(id);
    return it == numbers_.end() ? std::nullopt : std::optional(static_cast<std::size_t>(inserted_ - it->second));
}

bool MessageStore::seen(const MessageId& id, TimePoint now) const {
    const auto newer = newer_than(id);
    return newer && seen_[seen_.size() - 1 - *newer].at + id_retention_ > now;
}

const wire::Gossip* MessageStore::find(const MessageId& id, TimePoint now) const {
    const auto newer = newer_than(id);
    if (!newer || *newer >= cache_.size()) return nullptr;
    const Cached& cached = cache_[cache_.size() - 1 - *newer];
    return cached.message && cached.at + message_retention_ > now ? &*cached.message : nullptr;
}

void MessageStore::insert(wire::Gossip message, TimePoint now) {
    const MessageId id = message.id;
    if (message.content.size() <= limits_.cached_bytes_max) return insert(id, std::move(message), now);
    ++cached_dropped_;
    insert_id(id, now);
}

void MessageStore::insert(const MessageId& id, std::optional<wire::Gossip> message, TimePoint now) {
    expire(now);
    const std::size_t bytes = message ? message->content.size() : 0;
    make_room(bytes);
    if (seen_.size() >= limits_.seen_ids_max) {
        pop_seen();
        ++seen_dropped_;
    }
    numbers_.emplace(id, ++inserted_);
    seen_.push_back({id, now});
    cached_bytes_ += bytes;
    cache_.push_back({std::move(message), now, {ledger_, telemetry::Kind::gossip_message}});
}

std::vector<wire::Announcement> MessageStore::recent(Duration age, std::size_t count, TimePoint now) const {
    const auto is_young = [&](const Cached& c) { return c.at + message_retention_ > now && c.at + age >= now; };
    std::vector<wire::Announcement> announcements;
    for (auto it = cache_.rbegin(); it != cache_.rend() && announcements.size() < count && is_young(*it); ++it)
        if (it->message) announcements.push_back({it->message->id, it->message->scope.round});
    std::reverse(announcements.begin(), announcements.end());
    return announcements;
}

void MessageStore::make_room(std::size_t bytes) {
    while (!cache_.empty() &&
           (cache_.size() >= limits_.cached_messages_max || cached_bytes_ + bytes > limits_.cached_bytes_max)) {
        pop_cached();
        ++cached_dropped_;
    }
}

void MessageStore::pop_seen() {
    if (cache_.size() == seen_.size()) pop_cached();
    numbers_.erase(seen_.front().id);
    seen_.pop_front();
}

void MessageStore::pop_cached() {
    if (const auto& message = cache_.front().message) cached_bytes_ -= message->content.size();
    cache_.pop_front();
}

void MessageStore::expire(TimePoint now) {
    while (!cache_.empty() && cache_.front().at + message_retention_ <= now)
        pop_cached();
    while (!seen_.empty() && seen_.front().at + id_retention_ <= now)
        pop_seen();
}

std::optional<TimePoint> MessageStore::next_deadline() const {
    std::optional<TimePoint> deadline;
    if (!seen_.empty()) deadline = on_grid(seen_.front().at + id_retention_);
    if (!cache_.empty()) deadline = base::earliest(deadline, on_grid(cache_.front().at + message_retention_));
    return deadline;
}

}  // namespace grapevine::broadcast
