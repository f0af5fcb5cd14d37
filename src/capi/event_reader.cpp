#include "capi/event_reader.hpp"

#include <algorithm>

#include "grapevine/convert.hpp"

namespace grapevine::capi {

namespace {

constexpr std::size_t kReadItemsMax = 500;  // With their DONE they fit into one batch.
constexpr std::size_t kReadBytesMax = 256U << 10U;

Item item_of(const HolderNote& note) {
    return {.kind = GRAPEVINE_NOTE, .peer = note.holder_id, .data = note.text};
}

Item item_of(const CaughtUp& caught_up) {
    return {.kind = GRAPEVINE_CAUGHT_UP, .position = {0, caught_up.unreachable}};
}

Item item_of(const Gap& gap) {
    return {.kind = GRAPEVINE_GAP,
            .name = gap.tenant,
            .peer = gap.publisher_id,
            .data = std::string(to_text(gap.reason)),
            .position = gap.from,
            .fields = {{"to_epoch", std::to_string(gap.to.epoch)}, {"to_offset", std::to_string(gap.to.offset)}}};
}

Item item_of(const Event& event) {
    return {.kind = GRAPEVINE_EVENT,
            .name = std::string(event.topic),
            .peer = std::string(event.publisher_id),
            .data = std::string(base::as_text(event.payload)),
            .position = event.position,
            .time_ms = event.time.time_since_epoch().count(),
            .fields = event.headers};
}

}  // namespace

wire::Cursor advance(wire::Cursor before, const wire::Cursor& after,
                     const std::map<wire::LogId, wire::Position>& ends) {
    for (const auto& [id, end] : ends) {
        const auto later = after.logs.find(id);
        if (later == after.logs.end()) continue;
        const wire::Position first = later->second.done.front().from;
        wire::LogCursor& log = before.logs.try_emplace(id, wire::LogCursor{{{first, first}}}).first->second;
        log.listed_day = later->second.listed_day;
        for (const wire::Span& span : later->second.done) {
            const wire::Span part{std::max(span.from, log.position()), std::min(span.to, end)};
            if (part.from < part.to) log.add(part);
        }
    }
    return before;
}

EventReader::EventReader(Node& node, Reporter& reporter, std::string pattern, const SubscribeOptions& options)
    : reporter_(reporter),
      pattern_(std::move(pattern)),
      subscription_(value_of(node.subscribe(pattern_, options, [this](Subscription&) { complete_read(); }))),
      cursor_after_(subscription_->cursor()) {}

void EventReader::read(OperationPtr operation) {
    read_ = std::move(operation);
    complete_read();
}

// A gap ends its read, so that a part of a read never has one: only events have to be added to a cursor.
void EventReader::complete_read() {
    if (!read_) return;
    std::vector<Run> runs;
    std::size_t count = 0;
    for (std::size_t bytes = 0; count < kReadItemsMax && bytes < kReadBytesMax;) {
        const auto next = subscription_->next();
        if (!next) break;
        Item item = std::visit([](const auto& content) { return item_of(content); }, *next);
        item.tag = read_->tag();
        note(runs, item);
        ++count;
        bytes += item.data.size();
        reporter_.add(std::move(item));
        if (std::holds_alternative<Gap>(*next)) break;
    }
    if (count == 0) return;
    runs_ = std::move(runs);
    count_before_ = std::exchange(count_after_, count_after_ + count);
    cursor_before_ = std::exchange(cursor_after_, subscription_->cursor());
    std::exchange(read_, nullptr)->finish();
}

void EventReader::note(std::vector<Run>& runs, const Item& item) {
    const std::string_view publisher = item.kind == GRAPEVINE_EVENT ? item.peer : std::string_view();
    const std::string_view tenant = std::string_view(item.name).substr(0, item.name.find('/'));
    if (runs.empty() || runs.back().publisher != publisher || runs.back().tenant != tenant)
        runs.push_back({std::string(publisher), std::string(tenant), {}});
    runs.back().positions.push_back(item.position);
}

std::string EventReader::cursor(std::uint64_t count) const {
    if (count == count_after_) return cursor_after_;
    if (count < count_before_ || count > count_after_) {
        throw Failure{GRAPEVINE_INVALID, "count " + std::to_string(count) + ": must be " +
                                             std::to_string(count_before_) + " to " + std::to_string(count_after_) +
                                             ", within the last read"};
    }
    std::map<wire::LogId, wire::Position> ends;
    std::size_t left = count - count_before_;
    for (auto run = runs_.begin(); left > 0; ++run) {
        const std::size_t taken = std::min(left, run->positions.size());
        left -= taken;
        const Position& last = run->positions[taken - 1];
        if (const auto publisher = base::EndpointId::parse(run->publisher))
            ends[{*publisher, run->tenant}] = {last.epoch, last.offset + 1};
    }
    return wire::cursor_text(advance(value_of(lift(wire::parse_cursor(cursor_before_, pattern_))),
                                     value_of(lift(wire::parse_cursor(cursor_after_, pattern_))), ends));
}

std::vector<Item> EventReader::waiting_for() const {
    std::vector<Item> notes;
    for (const HolderNote& note : subscription_->waiting_for())
        notes.push_back(item_of(note));
    return notes;
}

}  // namespace grapevine::capi
