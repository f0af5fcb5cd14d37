#include "services/topics/log.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>

namespace grapevine::services::topics {

namespace {

constexpr base::Duration kRatePeriod = std::chrono::seconds(10);

Extent cut_before(Extent extent, wire::Position from) {
    if (from <= extent.from) return extent;
    extent.from = from;
    extent.previous_epoch = from.epoch;
    return extent;
}

}  // namespace

std::string text_of(const wire::LogId& log) {
    return log.tenant + " of " + log.publisher.short_hex();
}

void TopicCount::add(const wire::BatchSection& section, base::TimePoint now) {
    const std::int64_t present = now.time_since_epoch() / kRatePeriod;
    if (period != present) before_period = period + 1 == present ? in_period : 0;
    in_period = (period == present ? in_period : 0) + section.count;
    period = present;
    events += section.count;
    bytes += section.events.size();
}

// Uses a sliding window, assuming that the previous period's events were evenly spread.
std::uint64_t TopicCount::per_minute(base::TimePoint now) const {
    const std::int64_t periods = now.time_since_epoch() / kRatePeriod - period;
    const double left = 1 - std::chrono::duration<double>(now.time_since_epoch() % kRatePeriod) / kRatePeriod;
    const auto in = static_cast<double>(in_period), before = static_cast<double>(before_period);
    const double recent = periods == 0 ? in + left * before : periods == 1 ? left * in : 0;
    return static_cast<std::uint64_t>(recent * static_cast<double>(std::chrono::minutes(1) / kRatePeriod));
}

void Log::put(const Extent& extent) {
    if (extent.to <= std::max(floor, extent.from)) return;
    std::vector<Extent> pieces{cut_before(extent, floor)};
    const auto first = std::ranges::upper_bound(extents, pieces.front().from, {}, &Extent::to);
    const auto last = std::ranges::lower_bound(extents, extent.to, {}, &Extent::from);
    if (first != last) {
        has_overlap = true;
        if (std::prev(last)->to > extent.to) pieces.push_back(cut_before(*std::prev(last), extent.to));
        if (first->from < extent.from) pieces.insert(pieces.begin(), *first)->to = extent.from;
    }
    const auto next = extents.erase(first, last);
    Extent* before = next == extents.begin() ? nullptr : &*std::prev(next);
    if (before != nullptr && before->to == pieces.front().from && before->segment == pieces.front().segment &&
        before->is_complete == pieces.front().is_complete) {
        before->to = pieces.front().to;
        pieces.erase(pieces.begin());
    }
    extents.insert(next, pieces.begin(), pieces.end());
}

void Log::rebuild_extents() {
    extents.clear();
    for (const auto& [serial, one] : segments)
        for (const wire::Run& run : one.remains ? std::span(one.remains->intact.runs()) : std::span<const wire::Run>())
            put({run, serial, false});
    for (const auto& [serial, one] : segments) {
        if (!one.remains) put({one.run(), serial});
        for (const wire::Run& run :
             one.remains ? std::span(one.remains->complete.runs()) : std::span<const wire::Run>())
            put({run, serial});
    }
    has_overlap = false;
}

void Log::note_stored(const wire::Span& span, std::uint64_t stored_ms) {
    const wire::Position from = std::max(span.from, floor);
    if (span.to <= from) return;
    if (inventory.events.empty() || stored_ms < inventory.oldest_ms) inventory.oldest_ms = stored_ms;
    inventory.newest_ms = std::max(inventory.newest_ms, stored_ms);
    inventory.events.add({from, span.to, from.epoch});
}

// The range between two epochs is usually empty, but a restored publisher may have a branch there.
bool Log::note_skipped(wire::Position until) {
    std::vector<wire::Span>& skipped = inventory.skipped;
    const std::size_t before = skipped.size();
    wire::Position from = floor;
    for (const wire::Run& run : inventory.events.runs()) {
        if (from < run.from && run.from < until && run.from != inventory.former_floor)
            skipped.push_back({from, run.from});
        from = run.to;
    }
    if (skipped.size() == before) return false;
    while (skipped.size() > wire::kSkippedSpansMax) {
        const auto empty = std::ranges::find_if(skipped, is_between_epochs);
        if (empty == skipped.end()) skipped[1].from = skipped[0].from;
        skipped.erase(empty == skipped.end() ? skipped.begin() : empty);
    }
    return true;
}

void Log::expire(wire::Position until) {
    floor = until;
    extents.erase(extents.begin(), std::ranges::upper_bound(extents, floor, {}, &Extent::to));
    if (!extents.empty() && extents.front().from < floor) rebuild_extents();
    inventory.events.remove({{}, floor});
    if (inventory.denied.until <= floor) inventory.denied = {};
    if (inventory.events.empty())
        inventory.oldest_ms = inventory.newest_ms;
    else if (!extents.empty() && extents.front().from <= inventory.events.runs().front().from)
        inventory.oldest_ms = segments.at(extents.front().segment).stored_ms;
}

std::optional<wire::Span> Log::oldest() const {
    if (!extents.empty()) return wire::Span{extents.front().from, extents.front().to};
    if (inventory.events.empty()) return std::nullopt;
    return wire::Span{inventory.events.runs().front().from, inventory.events.end()};
}

wire::RunSet Log::lost() const {
    wire::RunSet all;
    for (const wire::Run& run : inventory.events.runs()) {
        wire::Position from = run.from;
        for (const Extent* next = extent_after(from); next != nullptr && next->from < run.to;
             next = extent_after(from)) {
            all.add({from, next->from, from.epoch});
            from = next->to;
        }
        all.add({from, run.to, from.epoch});
    }
    return all;
}

const Extent* Log::extent_after(wire::Position position) const {
    const auto extent = std::ranges::upper_bound(extents, position, {}, &Extent::to);
    return extent == extents.end() ? nullptr : &*extent;
}

Segment* Log::segment(std::uint64_t serial) {
    const auto found = segments.find(serial);
    return found == segments.end() ? nullptr : &found->second;
}

std::string Log::path_of(LogFile file) const {
    return file.is_retained() ? wire::segment_path(id, retained.at(file.serial))
                              : wire::segment_path(id, segments.at(file.serial));
}

const RetainedFile* Log::compacted() const {
    const RetainedFile* newest = nullptr;
    for (const auto& [serial, file] : retained)
        if (file.kind == Segment::Kind::last) newest = file.bytes > 0 ? &file : nullptr;
    return newest;
}

wire::Retained Log::retained_summary() const {
    const RetainedFile* file = compacted();
    return file != nullptr ? wire::Retained{file->first, file->sum} : wire::Retained();
}

std::uint64_t Log::retained_bytes() const {
    std::uint64_t sum = 0;
    for (const auto& [serial, file] : retained)
        sum += file.bytes;
    return sum;
}

bool Log::is_compacted() const {
    return std::ranges::all_of(retained, [&](const auto& entry) { return entry.first == inventory.retained.serial; });
}

bool Log::has_omitted() const {
    return (tombstone && tombstone->filter != 0) ||
           std::ranges::any_of(segments, [](const auto& entry) { return entry.second.filter != 0; });
}

wire::Span Log::followed() const {
    const wire::Span& saved = inventory.retained.followed;
    const bool has_older = !inventory.events.empty() && inventory.events.runs().front().from < saved.from;
    return saved.to >= floor && !has_older ? saved : wire::Span{floor, floor};
}

// A node that has followed nothing answers only for the events from the first one that it has stored.
wire::Span Log::unseen(wire::Position until) const {
    wire::Position reached = followed().to;
    if (reached == wire::Position()) reached = inventory.events.empty() ? until : inventory.events.runs().front().from;
    wire::Span all;
    const auto add_until = [&](wire::Position to) {
        if (reached < to) all = {all == wire::Span() ? reached : all.from, to};
    };
    for (auto extent = extents.begin(); extent != extents.end() && extent->from < until; ++extent) {
        add_until(extent->previous_end());
        reached = std::max(reached, extent->to);
    }
    add_until(until);
    return all;
}

std::vector<wire::Span> Log::spans() const {
    wire::RunSet all;
    for (const Extent& extent : extents)
        all.add(extent);
    return all.spans(wire::kListedSpansMax);
}

// A run whose offset is lower than the previous run's end shows that a branch ended there.
wire::Position Log::branch_end(wire::Position until) const {
    wire::Position found = tombstone ? tombstone->branch_end : wire::Position(), last = floor;
    wire::RunSet all = inventory.events;
    for (const Extent& extent : extents)
        all.add(extent);
    for (auto run = all.runs().begin(); run != all.runs().end() && last <= until; last = (run++)->to)
        if (run->from.offset < last.offset) found = last;
    return std::max(found, inventory.former_floor);
}

const UnwrittenBatch* Log::first_withheld() const {
    const auto batch =
        std::ranges::find_if(tail, [&](const UnwrittenBatch& one) { return segments.at(one.segment).has_ids; });
    return batch == tail.end() ? nullptr : &*batch;
}

void cut(std::vector<wire::Span>& spans, wire::Position end) {
    std::erase_if(spans, [&](const wire::Span& span) { return span.from >= end; });
    if (!spans.empty()) spans.back().to = std::min(spans.back().to, end);
}

wire::RunSet Log::done() const {
    wire::RunSet all({{}, floor});
    for (const Extent& extent : extents)
        if (extent.is_complete) all.add(extent);
    return all;
}

std::uint64_t Log::missing() const {
    std::optional<std::uint64_t> reached;
    if (!extents.empty()) reached = extents.front().from.offset;
    if (floor != wire::Position()) reached = floor.offset;
    wire::RunSet all = done();
    std::uint64_t events = 0;
    for (const wire::RunSet gone = lost(); const wire::Run& run : gone.runs()) {
        events += run.to.offset - run.from.offset;
        all.add(run);
    }
    const auto add_until = [&](wire::Position until) {
        if (reached && !all.reaches(until) && until != inventory.former_floor)
            events += until.offset - std::min(until.offset, *reached);
    };
    for (const wire::Run& run : all.runs()) {
        add_until(run.previous_end());
        reached = run.to.offset;
    }
    add_until(end);
    return events;
}

std::uint64_t Log::events_from(wire::Position position) const {
    std::uint64_t events = 0;
    for (auto it = std::ranges::upper_bound(extents, position, {}, &Extent::to); it != extents.end(); ++it)
        events += it->to.offset - std::max(it->from, position).offset;
    return events;
}

wire::Position Log::first_unwritten() const {
    wire::Position first = wire::kBeyondAll;
    for (auto one = tail.empty() ? segments.end() : segments.find(tail.front().segment); one != segments.end(); ++one)
        first = std::min(first, one->second.written_end());
    return first;
}

}  // namespace grapevine::services::topics
