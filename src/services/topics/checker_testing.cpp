#include "services/topics/checker_testing.hpp"

#include <algorithm>

#include "base/hashes.hpp"
#include "services/topics/wire/event_cursor.hpp"

namespace grapevine::services::topics {

bool Checker::Received::accounts_for(wire::Position position) const {
    return std::ranges::binary_search(events, position) ||
           std::ranges::any_of(gaps, [&](const wire::Span& gap) { return gap.from <= position && position < gap.to; });
}

void Checker::find(std::size_t subscriber, const wire::LogId& log, wire::Position position, const std::string& what) {
    findings.push_back(what + ": subscriber " + std::to_string(subscriber) + ", log " + log.tenant + " of " +
                       log.publisher.short_hex() + ", epoch " + std::to_string(position.epoch) + ", offset " +
                       std::to_string(position.offset));
}

void Checker::on_published(const wire::LogId& log, wire::Position position, const std::string& topic,
                           base::ByteView payload) {
    auto& published = logs_[log];
    const bool is_behind = !published.empty() && position.epoch < published.rbegin()->first.epoch;
    if (!published.empty() && position.offset <= published.rbegin()->first.offset) forked_.insert(log.publisher);
    if (!published
             .try_emplace(position, Published{topic, base::checksum(payload), count_++, false, is_behind, is_behind})
             .second)
        find(0, log, position, "a position names two events");
}

void Checker::on_acknowledged(const wire::LogId& log, wire::Position position) {
    logs_.at(log).at(position).is_acknowledged = true;
    ++acknowledged;
}

// More than a cursor tells apart.
bool Checker::many_epochs(const wire::LogId& log) {
    std::set<std::uint64_t> epochs;
    for (const auto& [position, event] : logs_[log])
        epochs.insert(position.epoch);
    return 2 * epochs.size() > wire::kCursorRunsMax ||
           std::ranges::any_of(subscribers_, [](const Subscriber& one) { return one.first > 0; });
}

void Checker::on_amnesia(const base::EndpointId& publisher) {
    forked_.insert(publisher);
    for (auto& [log, published] : logs_)
        for (auto& [position, event] : published)
            event.may_be_forgotten = event.may_be_forgotten || log.publisher == publisher;
}

std::size_t Checker::add_subscriber(std::string pattern, std::size_t first) {
    subscribers_.push_back({std::move(pattern), first});
    return subscribers_.size() - 1;
}

void Checker::check_passed(std::size_t index, const wire::LogId& log, wire::Span span, const IsHeld& is_reachable) {
    Subscriber& subscriber = subscribers_[index];
    for (auto it = logs_[log].lower_bound(span.from); it != logs_[log].end() && it->first < span.to; ++it) {
        const auto& [position, event] = *it;
        if (event.is_acknowledged && !event.is_behind && event.number >= subscriber.first &&
            wire::covers(subscriber.pattern, event.topic) && !subscriber.logs[log].accounts_for(position) &&
            is_reachable(log, position))
            return find(index, log, position, "passed over although a reachable holder has it");
    }
}

void Checker::on_event(std::size_t subscriber, const wire::LogId& log, wire::Position position, std::string_view topic,
                       base::ByteView payload, const IsHeld& is_reachable) {
    ++events;
    const auto published = logs_[log].find(position);
    if (published == logs_[log].end() || published->second.topic != topic ||
        published->second.hash != base::checksum(payload))
        return find(subscriber, log, position, "not what was published");
    if (!wire::covers(subscribers_[subscriber].pattern, topic)) return find(subscriber, log, position, "not asked for");
    std::vector<wire::Position>& received = subscribers_[subscriber].logs[log].events;
    const bool has_forked = forked_.contains(log.publisher);
    if (std::ranges::binary_search(received, position))
        return has_forked && many_epochs(log) ? void() : find(subscriber, log, position, "duplicate");
    if (!received.empty() && position < received.back()) {
        const bool was_announced = subscribers_[subscriber].logs[log].accounts_for(position) ||
                                   position < subscribers_[subscriber].logs[log].first;
        if (!has_forked && !was_announced) find(subscriber, log, position, "out of order");
        return (void)received.insert(std::ranges::upper_bound(received, position), position);
    }
    check_passed(subscriber, log, {received.empty() ? wire::Position() : received.back(), position}, is_reachable);
    if (received.empty()) {
        Subscriber& reader = subscribers_[subscriber];
        reader.logs[log].first = position;
        reader.logs[log].is_first_late =
            reader.caught_up_at != SIZE_MAX && published->second.number < reader.caught_up_at;
    }
    received.push_back(position);
}

// What lies before the last event was judged when it was passed.
void Checker::on_gap(std::size_t subscriber, const wire::LogId& log, wire::Span span, const IsHeld& is_reachable) {
    ++gaps;
    Received& received = subscribers_[subscriber].logs[log];
    const auto inside = std::ranges::lower_bound(received.events, span.from);
    const bool may_reread = forked_.contains(log.publisher) && many_epochs(log);
    if (inside != received.events.end() && *inside < span.to && !may_reread)
        find(subscriber, log, *inside, "a gap over a received event");
    if (inside == received.events.end()) check_passed(subscriber, log, span, is_reachable);
    received.gaps.push_back(span);
}

// A gap excuses only what nobody holds. What had expired before the first event of a log needs none, also if a
// holder that was away brings older ones later.
bool Checker::is_owed(Subscriber& subscriber, const wire::LogId& log, wire::Position position, const Published& event,
                      const IsHeld& is_held) {
    const Received& received = subscriber.logs[log];
    if (std::ranges::binary_search(received.events, position)) return false;
    // docs/concepts/topics.md, limits: a second restore may take the marker of the first one before a reader has seen
    // it.
    const auto is_older_but_higher = [&](const auto& other) {
        return other.first > position && other.second.number < subscriber.first;
    };
    if (event.may_be_forgotten && std::ranges::any_of(logs_.at(log), is_older_but_higher)) return false;
    if (is_held(log, position)) return true;
    const bool is_before_start = event.number < subscriber.caught_up_at &&
                                 (received.events.empty() || received.is_first_late || position < received.first);
    return !event.may_be_forgotten && !is_before_start && !received.accounts_for(position);
}

void Checker::on_caught_up(std::size_t subscriber) {
    subscribers_[subscriber].caught_up_at = std::min(subscribers_[subscriber].caught_up_at, count_);
}

void Checker::check_complete(const IsHeld& is_held) {
    for (std::size_t index = 0; index < subscribers_.size(); ++index) {
        Subscriber& subscriber = subscribers_[index];
        for (const auto& [log, published] : logs_) {
            const auto lost = std::ranges::find_if(published, [&, &id = log](const auto& entry) {
                const auto& [position, event] = entry;
                return event.is_acknowledged && event.number >= subscriber.first &&
                       wire::covers(subscriber.pattern, event.topic) &&
                       is_owed(subscriber, id, position, event, is_held);
            });
            if (lost != published.end()) find(index, log, lost->first, "lost");
        }
    }
}

}  // namespace grapevine::services::topics
