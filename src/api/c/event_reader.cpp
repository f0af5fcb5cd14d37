#include "api/c/event_reader.hpp"

#include <algorithm>
#include <array>
#include <bit>

#include "api/cpp/convert.hpp"

namespace grapevine::capi {

namespace {

// Items per read. Together with the read's DONE item they fit into one batch.
constexpr std::size_t kReadItemsMax = 500;
constexpr std::size_t kReadBytesMax = 256U << 10U;

Item item_of(const HolderNote& note) {
    const grapevine_code code = note.fatal ? failure_of({*note.fatal, {}}).code : GRAPEVINE_OK;
    return {.kind = GRAPEVINE_NOTE, .code = code, .peer = note.holder_id, .data = note.text};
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
            .code = event.attempt,
            .name = std::string(event.topic),
            .peer = std::string(event.publisher_id),
            .data = std::string(base::as_text(event.payload)),
            .position = event.position,
            .time_ms = event.time.time_since_epoch().count(),
            .fields = event.headers};
}

std::string size_text(std::size_t size) {
    const auto bytes = std::bit_cast<std::array<char, sizeof(std::uint32_t)>>(static_cast<std::uint32_t>(size));
    return {bytes.begin(), bytes.end()};
}

}  // namespace

wire::Cursor rewind(wire::Cursor after, const wire::Cursor& before, const std::vector<Untaken>& untaken) {
    for (const auto& [id, position] : untaken) {
        const auto log = after.logs.find(id);
        if (log == after.logs.end()) continue;
        const auto earlier = before.logs.find(id);
        const wire::LogCursor former = earlier == before.logs.end() ? wire::LogCursor() : earlier->second;
        const wire::Position first = std::max(former.owed_last.from, position.value_or(wire::Position()));
        wire::Span& owed = log->second.owed_last;
        if (!former.is_starting && first < former.owed_last.to)
            owed = {owed == wire::Span() ? first : std::min(owed.from, first), former.owed_last.to};
        else if (position)
            log->second.done.remove({*position, former.done.hole_at(*position).to});
        log->second.gap_end = former.gap_end;
        log->second.is_starting =
            earlier != before.logs.end() ? former.is_starting : before.wants_last && before.is_new;
    }
    after.is_new = before.is_new;
    after.start = before.start;
    after.wants_last = before.wants_last;
    return after;
}

EventReader::EventReader(Node& node, Reporter& reporter, std::string pattern, const ReadOptions& options)
    : reporter_(reporter),
      pattern_(std::move(pattern)),
      is_packed_(options.is_packed),
      subscription_(value_of(node.subscribe(pattern_, options, [this](Subscription&) { complete_read(); }))),
      cursor_after_(subscription_->cursor()) {}

EventReader::EventReader(Node& node, Reporter& reporter, std::string pattern, const std::string& group,
                         const GroupOptions& options)
    : reporter_(reporter),
      pattern_(std::move(pattern)),
      is_packed_(false),
      subscription_(value_of(node.consume(pattern_, group, options, [this](Subscription&) { complete_read(); }))) {}

void EventReader::settle(std::uint64_t receipt, const std::optional<std::string>& failure) {
    failure ? subscription_->reject(receipt, *failure) : subscription_->acknowledge(receipt);
}

void EventReader::read(OperationPtr operation) {
    read_ = std::move(operation);
    complete_read();
}

bool EventReader::pack_into(Item& item, const Event& event) {
    if (item.kind != GRAPEVINE_EVENTS || !event.headers.empty()) return false;
    std::string& sizes = item.fields.front().second;
    const Position next{item.position.epoch, item.position.offset + sizes.size() / sizeof(std::uint32_t)};
    if (event.position != next || event.time.time_since_epoch().count() != item.time_ms || event.topic != item.name ||
        event.publisher_id != item.peer)
        return false;
    item.data += base::as_text(event.payload);
    sizes += size_text(event.payload.size());
    return true;
}

// A gap ends the read, so a partially consumed read never includes one.
void EventReader::complete_read() {
    if (!read_) return;
    std::vector<Run> runs;
    std::vector<Item> items;
    std::size_t count = 0;
    for (std::size_t bytes = 0; items.size() < kReadItemsMax && bytes < kReadBytesMax;) {
        const auto next = subscription_->next();
        if (!next) break;
        const auto* event = std::get_if<Event>(&*next);
        ++count;
        bytes += event != nullptr ? event->payload.size() + sizeof(Position) : 0;
        if (event != nullptr && !items.empty() && pack_into(items.back(), *event)) {
            runs.back().positions.push_back(event->position);
            continue;
        }
        Item& item = items.emplace_back(std::visit([](const auto& content) { return item_of(content); }, *next));
        item.tag = read_->tag();
        note(runs, item);
        if (is_packed_ && event != nullptr && event->headers.empty()) {
            item.kind = GRAPEVINE_EVENTS;
            item.fields = {{"sizes", size_text(item.data.size())}};
        }
        if (std::holds_alternative<Gap>(*next)) break;
    }
    for (Item& item : items)
        reporter_.add(std::move(item));
    if (count == 0) return;
    runs_ = std::move(runs);
    count_before_ = std::exchange(count_after_, count_after_ + count);
    cursor_before_ = std::exchange(cursor_after_, subscription_->cursor());
    std::exchange(read_, nullptr)->finish();
}

void EventReader::note(std::vector<Run>& runs, const Item& item) {
    const bool is_gap = item.kind == GRAPEVINE_GAP;
    const std::string_view publisher = item.kind == GRAPEVINE_EVENT || is_gap ? item.peer : std::string_view();
    const std::string_view tenant = std::string_view(item.name).substr(0, item.name.find('/'));
    if (runs.empty() || runs.back().publisher != publisher || runs.back().tenant != tenant || is_gap ||
        item.position < runs.back().positions.back())
        runs.push_back({std::string(publisher), std::string(tenant), {}, is_gap});
    runs.back().positions.push_back(item.position);
}

std::string EventReader::cursor(std::uint64_t count) const {
    if (count == count_after_ || cursor_after_.empty()) return cursor_after_;
    if (count < count_before_ || count > count_after_) {
        throw Failure{GRAPEVINE_INVALID, "count " + std::to_string(count) + ": must be " +
                                             std::to_string(count_before_) + " to " + std::to_string(count_after_) +
                                             ", within the last read"};
    }
    std::vector<Untaken> untaken;
    std::size_t left = count - count_before_;
    for (const Run& run : runs_) {
        const std::size_t taken = std::min(left, run.positions.size());
        left -= taken;
        const auto publisher = base::EndpointId::parse(run.publisher);
        if (!publisher || taken == run.positions.size()) continue;
        const wire::Position first{run.positions[taken].epoch, run.positions[taken].offset};
        untaken.push_back({{*publisher, run.tenant}, run.is_gap ? std::nullopt : std::optional(first)});
    }
    return wire::cursor_text(rewind(value_of(wire::parse_cursor(cursor_after_, pattern_)),
                                    value_of(wire::parse_cursor(cursor_before_, pattern_)), untaken));
}

std::vector<Item> EventReader::waiting_for() const {
    std::vector<Item> notes;
    for (const HolderNote& note : subscription_->waiting_for())
        notes.push_back(item_of(note));
    return notes;
}

}  // namespace grapevine::capi
