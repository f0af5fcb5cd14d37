#include "services/topics/topic_index.hpp"

#include <algorithm>

namespace grapevine::services::topics {

LogFile LogFile::of(const wire::SegmentName& name) {
    using enum wire::SegmentName::Kind;
    return {name.kind == last ? Kind::compacted : name.kind == stale ? Kind::stale : Kind::segment, name.serial};
}

void TopicIndex::add(std::string_view topic, LogFile file, const wire::BatchPlace& place, base::ByteView ticket) {
    auto found = entries_.find(topic);
    if (found == entries_.end())
        found = entries_.emplace(topic, Entry()).first;
    else if (std::pair(found->second.place.end, found->second.file) > std::pair(place.end, file))
        return;
    std::list<base::Bytes>& tickets = tickets_[file];
    if (tickets.empty() || !std::ranges::equal(tickets.back(), ticket))
        tickets.emplace_back(ticket.begin(), ticket.end());
    by_end_.erase({found->second.place.end, found->first});
    found->second = {file, place, &tickets.back()};
    by_end_.emplace(std::pair(place.end, std::string_view(found->first)), &found->second);
}

void TopicIndex::remove(LogFile file) {
    if (files.erase(file) == 0) return;
    std::erase_if(by_end_, [&](const auto& entry) { return entry.second->file == file; });
    std::erase_if(entries_, [&](const auto& entry) { return entry.second.file == file; });
    tickets_.erase(file);
}

const TopicIndex::Entry* TopicIndex::find(std::string_view topic) const {
    const auto found = entries_.find(topic);
    return found == entries_.end() ? nullptr : &found->second;
}

const TopicIndex::Entry* TopicIndex::next(wire::Position after, wire::Position until,
                                          const wire::Patterns& patterns) const {
    for (auto it = by_end_.lower_bound({after, {}}); it != by_end_.end() && it->first.first <= until; ++it)
        if (it->first.first > after && wire::covers(patterns, it->first.second)) return it->second;
    return nullptr;
}

}  // namespace grapevine::services::topics
