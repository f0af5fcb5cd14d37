#include "services/topics/wire/event_runs.hpp"

#include <algorithm>
#include <iterator>

namespace grapevine::wire {

namespace {

Position last_before(Position end) {
    return {end.epoch, end.offset - std::min<std::uint64_t>(end.offset, 1)};
}

}  // namespace

void RunSet::add(const Run& run) {
    if (run.to <= run.from) return;
    const auto first = std::ranges::lower_bound(runs_, run.from, {}, &Run::to);
    const auto last = std::ranges::upper_bound(runs_, run.to, {}, &Run::from);
    if (first == last) return (void)runs_.insert(first, run);
    const Position to = std::max(run.to, std::prev(last)->to);
    if (run.from < first->from) *first = run;
    first->to = to;
    runs_.erase(std::next(first), last);
}

void RunSet::remove(const Span& span) {
    if (span.to <= span.from) return;
    std::vector<Run> left;
    for (const Run& run : runs_) {
        if (run.from < span.from) left.push_back({run.from, std::min(run.to, span.from), run.previous_epoch});
        if (run.to > span.to) left.push_back(run.from >= span.to ? run : Run{span.to, run.to, span.to.epoch});
    }
    runs_ = std::move(left);
}

void RunSet::limit(std::size_t runs_max) {
    while (runs_.size() > runs_max) {
        auto pair =
            std::ranges::adjacent_find(runs_, [](const Run& a, const Run& b) { return b.previous_end() == a.to; });
        if (pair == runs_.end()) pair = runs_.begin();
        pair->to = std::next(pair)->to;
        runs_.erase(std::next(pair));
    }
}

const Run* RunSet::at(Position position) const {
    const auto run = std::ranges::upper_bound(runs_, position, {}, &Run::to);
    return run != runs_.end() && run->from <= position ? &*run : nullptr;
}

const Run* RunSet::before(Position end) const {
    const auto run = std::ranges::lower_bound(runs_, end, {}, &Run::to);
    return run != runs_.end() && run->from < end ? &*run : nullptr;
}

bool RunSet::has_chain(Position from, Position end) const {
    while (end > from && end.epoch != 0) {
        const Run* run = before(end);
        if (run == nullptr) return false;
        end = run->previous_end();
    }
    return true;
}

Span RunSet::hole_at(Position position) const {
    const auto next = std::ranges::upper_bound(runs_, position, {}, &Run::from);
    return {next == runs_.begin() ? Position() : std::prev(next)->to, next == runs_.end() ? kBeyondAll : next->from};
}

std::vector<Position> RunSet::missing_ends() const {
    std::vector<Position> ends;
    for (const Run& run : runs_)
        if (!reaches(run.previous_end())) ends.push_back(run.previous_end());
    return ends;
}

std::vector<Span> RunSet::spans(std::size_t spans_max) const {
    std::vector<Span> all;
    for (const Run& run : runs_) {
        if (all.empty() || all.back().to != run.previous_end()) all.push_back({run.from, {}});
        all.back().to = run.to;
    }
    if (all.size() <= spans_max) return all;
    const auto first = all.end() - static_cast<std::ptrdiff_t>(spans_max);
    first->from = all.front().from;
    return {first, all.end()};
}

// An offered span may cover the space between two epochs, which usually holds no events. So a hole counts only if an
// event is known to exist in it.
std::optional<Span> RunSet::first_lacking(std::span<const Span> offered, const RunSet& excluded,
                                          Position needed) const {
    std::vector<Position> existing = missing_ends();
    if (needed.epoch != 0) existing.push_back(needed);
    std::ranges::transform(existing, existing.begin(), last_before);
    for (const Span& span : offered)
        existing.insert(existing.end(), {span.from, last_before(span.to)});
    std::ranges::sort(existing);
    for (const Position& event : existing) {
        if (at(event) != nullptr) continue;
        const Span hole = hole_at(event);
        for (const Span& span : offered) {
            Position from = std::max(span.from, hole.from);
            if (const Run* run = excluded.at(from)) from = run->to;
            if (from < std::min(span.to, hole.to)) return Span{from, hole.to};
        }
    }
    return std::nullopt;
}

std::uint64_t RunSet::count_lacking(std::span<const Span> offered) const {
    const auto length = [](Position from, Position to) { return to.offset - std::min(from.offset, to.offset); };
    std::uint64_t count = 0;
    for (const Span& span : offered) {
        if (!first_lacking({&span, 1}, {})) continue;
        std::uint64_t left = length(span.from, span.to);
        for (const Run& run : runs_)
            if (run.from < span.to && span.from < run.to)
                left -= std::min(left, length(std::max(run.from, span.from), std::min(run.to, span.to)));
        count += std::max<std::uint64_t>(left, 1);
    }
    return count;
}

}  // namespace grapevine::wire
