#include "services/topics/event_ids.hpp"

#include <algorithm>

#include "base/hashes.hpp"
#include "base/units.hpp"

namespace grapevine::services::topics {

EventIds::Key EventIds::key_of(std::string_view id) {
    Key key{};
    std::copy_n(base::blake2b(base::as_bytes(id)).begin(), key.size(), key.begin());
    return key;
}

void EventIds::drop_oldest() {
    const auto known = positions_.find(entries_.front().key);
    if (known != positions_.end() && known->second.first == entries_.front().position) positions_.erase(known);
    entries_.pop_front();
}

std::optional<wire::Position> EventIds::find(std::string_view id, std::uint64_t now_ms) {
    while (!entries_.empty() &&
           entries_.front().stored_ms + static_cast<std::uint64_t>(base::in_ms(kIdWindow)) < now_ms)
        drop_oldest();
    const auto known = positions_.find(key_of(id));
    return known == positions_.end() ? std::nullopt : std::optional(known->second.first);
}

bool EventIds::was_of(std::string_view id, std::string_view topic) const {
    return positions_.at(key_of(id)).second == base::siphash({}, base::as_bytes(topic));
}

void EventIds::add_newest(std::string_view id, std::string_view topic, wire::Position position,
                          std::uint64_t stored_ms) {
    if (entries_.size() == kIdsMax) drop_oldest();
    entries_.push_back({key_of(id), position, stored_ms});
    positions_[entries_.back().key] = {position, base::siphash({}, base::as_bytes(topic))};
}

bool EventIds::add_oldest(std::string_view id, std::string_view topic, wire::Position position,
                          std::uint64_t stored_ms) {
    if (entries_.size() == kIdsMax) return false;
    entries_.push_front({key_of(id), position, stored_ms});
    positions_.try_emplace(entries_.front().key, position, base::siphash({}, base::as_bytes(topic)));
    return true;
}

}  // namespace grapevine::services::topics
