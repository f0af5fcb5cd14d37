#include "services/topics/inbox.hpp"

#include <map>
#include <ranges>
#include <utility>

namespace grapevine::services::topics {

namespace {

void keep_last_of_each_topic(std::vector<wire::BatchEvent>& events) {
    std::map<std::string_view, std::uint32_t> last;
    for (const wire::BatchEvent& event : events)
        last[event.topic] = event.index;
    std::erase_if(events, [&](const wire::BatchEvent& event) { return last.at(event.topic) != event.index; });
}

bool is_owed(const wire::BatchHead& batch, const wire::LogCursor& before) {
    return !before.is_starting && batch.end() <= before.owed_last.to && before.done.at(batch.first) != nullptr;
}

}  // namespace

bool Inbox::take(const wire::Batch& batch, base::Bytes&& bytes, base::ByteView /*ticket*/,
                 const wire::LogCursor& before) {
    auto events = wire::read_events(batch, patterns_);
    if (!events) return false;
    const bool is_late = is_owed(batch, before);
    if (before.is_starting || is_late) keep_last_of_each_topic(*events);
    std::erase_if(*events, [&](const wire::BatchEvent& event) {
        const wire::Position position{batch.first.epoch, batch.first.offset + event.index};
        return is_late ? position < before.owed_last.from : before.done.at(position) != nullptr;
    });
    if (events->empty()) return true;
    events_ += events->size();
    const std::size_t size = bytes.size() + events->size() * sizeof(wire::BatchEvent);
    add({Events{batch, std::move(bytes), std::move(*events)}, before, size});
    return true;
}

void Inbox::add(Entry entry) {
    entry.bytes += sizeof entry;
    bytes_ += entry.bytes;
    entries_.push_back(std::move(entry));
    if (std::exchange(owes_readable_, false)) port_.report(Readable{id_});
}

void Inbox::pop() {
    bytes_ -= entries_.front().bytes;
    entries_.pop_front();
}

std::optional<Item> Inbox::next() {
    for (; !entries_.empty(); pop()) {
        Events* batch = std::get_if<Events>(&entries_.front().content);
        if (batch == nullptr) {
            Item item = std::get<Item>(std::move(entries_.front().content));
            pop();
            return item;
        }
        if (batch->taken == batch->events.size()) continue;
        const wire::BatchEvent& event = batch->events[batch->taken++];
        --events_;
        ++counters_.received;
        const wire::Position position{batch->head.first.epoch, batch->head.first.offset + event.index};
        return Event{&batch->head.log, position, batch->head.unix_ms, event};
    }
    owes_readable_ = true;
    return std::nullopt;
}

void Inbox::rewind(wire::Cursor& cursor) const {
    for (const Entry& entry : entries_ | std::views::reverse) {
        const Events* batch = std::get_if<Events>(&entry.content);
        if (!entry.before || (batch != nullptr && batch->taken == batch->events.size())) continue;
        wire::LogCursor& log =
            cursor.logs[batch != nullptr ? batch->head.log : std::get<Gap>(std::get<Item>(entry.content)).log];
        log.done = entry.before->done;
        log.gap_end = entry.before->gap_end;
        log.branch_end = entry.before->branch_end;
        log.is_starting = entry.before->is_starting;
        log.owed_last = entry.before->owed_last;
        if (batch == nullptr || batch->taken == 0) continue;
        const wire::Position first = batch->head.first;
        const wire::Position end{first.epoch, first.offset + batch->events[batch->taken - 1].index + 1};
        if (is_owed(batch->head, *entry.before)) log.owed_last.from = end;
        log.done.add({first, end, batch->head.previous_epoch});
    }
}

}  // namespace grapevine::services::topics
