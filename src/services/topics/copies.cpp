#include "services/topics/copies.hpp"

#include <algorithm>
#include <functional>

namespace grapevine::services::topics {

namespace {

constexpr std::uint64_t kMarkGapMinMs = 1000;
// Marks are at least 1/64 of the oldest one's age apart, so a year needs about a thousand.
constexpr std::uint64_t kMarksPerAge = 64;

}  // namespace

Copies::Copies(const Log& log, const StateFile& state)
    : log_(log), state_(state), copied_at_start_(log.inventory.copied) {
    if (log.end != wire::Position()) topics_[log.id.tenant + "/**"] = {{}, log.end};
}

void Copies::on_restored(const wire::Run& run) {
    wire::Span& span = topics_[log_.id.tenant + "/**"];
    span = {{}, std::max(span.to, run.to)};
    restored_.add(run);
}

wire::Position Copies::after_restored(wire::Position from) const {
    while (const Extent* next = log_.extent_after(from)) {
        const wire::Run* run = restored_.at(std::max(from, next->from));
        if (run == nullptr) break;
        from = run->to;
    }
    return from;
}

void Copies::on_kept(const base::EndpointId& keeper, const wire::Patterns& patterns, const wire::LogKept& kept) {
    const wire::Span& span = kept.span;
    if (!keepers_.contains(keeper) && keepers_.size() >= wire::kKnownKeepersMax)
        keepers_.erase(std::ranges::min_element(keepers_, {}, [](const auto& entry) { return entry.second.span.to; }));
    keepers_[keeper] = {
        patterns, {span.from, std::min(std::max(span.from, span.to), log_.end)}, kept.denied, kept.skipped};
}

void Copies::on_copied(wire::Position copied) {
    wire::Position floor = copied;
    for (const auto& [id, copy] : keepers_)
        floor = std::min(floor, copy.span.from);
    if (floor > log_.inventory.copied)
        expired_unconfirmed_ += log_.events_from(log_.inventory.copied) - log_.events_from(floor);
}

std::uint64_t Copies::confirmed_earlier() const {
    const auto is_silent = [&](const auto& entry) {
        return entry.second.keeps.may_contain(log_.id.tenant) && !keepers_.contains(entry.first);
    };
    const wire::Position copied = reached_by(1);
    if (copied >= log_.inventory.copied || std::ranges::none_of(state_.keepers(), is_silent)) return 0;
    return log_.events_from(copied) - log_.events_from(log_.inventory.copied);
}

wire::Patterns Copies::denied() const {
    wire::Patterns topics;
    for (const auto& [id, copy] : keepers_)
        for (const std::string& topic : copy.denied.topics)
            if (std::max(log_.floor, confirmed_by(1, topic)) < copy.denied.until) topics.push_back(topic);
    return topics;
}

void Copies::on_appended(const wire::Batch& batch) {
    const wire::Position first = batch.first;
    for (const wire::BatchSection& section : batch.sections) {
        auto known = topics_.find(section.topic);
        if (known == topics_.end()) {
            const std::string key =
                topics_.size() < kCopiedTopicsMax ? std::string(section.topic) : log_.id.tenant + "/**";
            known = topics_.try_emplace(key, wire::Span{first, {}}).first;
        }
        known->second.to = batch.end();
    }
    const wire::Position safe = std::max(log_.floor, reached_by(std::max(wanted(), 1U)));
    if (safe.offset >= first.offset) marks_.clear();
    while (marks_.size() > 1 && marks_[1].first <= safe)
        marks_.pop_front();
    const std::uint64_t now_ms = state_.now_ms();
    if (marks_.empty() ||
        now_ms - marks_.back().stored_ms >= std::max(kMarkGapMinMs, (now_ms - marks_.front().stored_ms) / kMarksPerAge))
        marks_.push_back({first, now_ms});
}

std::uint32_t Copies::count(wire::Position event, std::string_view topic) const {
    const auto is_meant = [&](std::string_view denied) { return wire::overlaps(denied, topic); };
    return static_cast<std::uint32_t>(std::ranges::count_if(keepers_, [&](const auto& entry) {
        const Copy& copy = entry.second;
        if (event < copy.denied.until && std::ranges::any_of(copy.denied.topics, is_meant)) return false;
        return copy.span.from <= event && event < end_of(copy) && wire::covers(copy.patterns, topic);
    }));
}

wire::Position Copies::end_of(const Copy& copy) const {
    if (copy.skipped.empty()) return copy.span.to;
    wire::Position expired_everywhere = log_.inventory.copied;
    for (const auto& [id, other] : keepers_)
        expired_everywhere = std::min(expired_everywhere, other.span.from);
    for (const wire::Span& span : copy.skipped) {
        const wire::Position from = std::max(span.from, expired_everywhere);
        const Extent* held = log_.extent_after(from);
        if (held != nullptr && std::max(from, held->from) < std::min(span.to, copy.span.to))
            return std::max(from, held->from);
    }
    return copy.span.to;
}

// Whether this keeper will never confirm the event. If the keeper's floor lies in a branch that this log has lost, it
// still may, because a restore marker lowers that floor.
bool Copies::refuses(const Copy& copy, wire::Position event) const {
    if (log_.inventory.events.before(copy.span.from) == nullptr) return false;
    const wire::Position end = end_of(copy);
    return event < copy.span.from || (end < copy.span.to && end <= event);
}

bool Copies::is_refused(wire::Position event) const {
    return std::ranges::any_of(keepers_, [&](const auto& entry) { return refuses(entry.second, event); });
}

std::uint32_t Copies::count_possible(wire::Position event, std::string_view topic) const {
    return static_cast<std::uint32_t>(std::ranges::count_if(state_.keepers(), [&](const auto& entry) {
        const auto copy = keepers_.find(entry.first);
        if (copy == keepers_.end()) return entry.second.keeps.may_contain(log_.id.tenant);
        return wire::covers(copy->second.patterns, topic) && !refuses(copy->second, event);
    }));
}

std::optional<wire::Position> Copies::first_skipped() const {
    std::optional<wire::Position> first;
    for (const auto& [id, copy] : keepers_)
        if (const wire::Position end = end_of(copy); end < copy.span.to) first = std::min(first.value_or(end), end);
    return first;
}

wire::Position Copies::confirmed_by(std::uint32_t keepers, std::string_view topic, wire::Position from) const {
    const auto is_meant = [&](std::string_view denied) { return wire::overlaps(denied, topic); };
    const auto has_all = [&](const Copy& copy) {
        return copy.denied.until <= from || std::ranges::none_of(copy.denied.topics, is_meant);
    };
    std::vector<wire::Position> ends;
    for (const auto& [id, copy] : keepers_)
        if (topic.empty() || (wire::covers(copy.patterns, topic) && has_all(copy))) ends.push_back(end_of(copy));
    std::ranges::sort(ends, std::greater());
    return keepers <= ends.size() ? ends[keepers - 1] : wire::Position();
}

wire::Position Copies::reached_by(std::uint32_t keepers) const {
    if (keepers == 0) return wire::kBeyondAll;
    wire::Position reached = confirmed_by(keepers, {}), by_all = reached;
    for (const auto& [id, keeper] : state_.keepers())
        if (keeper.keeps.may_contain(log_.id.tenant)) by_all = std::min(by_all, end_of(id));
    if (reached == by_all || confirmed_by(keepers, log_.id.tenant + "/**") == reached) return reached;
    for (const auto& [topic, span] : topics_)
        if (const wire::Position end = std::max(by_all, confirmed_by(keepers, topic)); end < span.to)
            reached = std::min(reached, std::max(end, span.from));
    return reached;
}

wire::Position Copies::end_of(const base::EndpointId& keeper) const {
    const auto copy = keepers_.find(keeper);
    return copy == keepers_.end() ? wire::Position() : end_of(copy->second);
}

// A keeper does not count as waiting for events that it has skipped.
wire::Position Copies::awaited_from() const {
    wire::Position from = reached_by(wanted());
    for (const auto& [id, copy] : keepers_)
        if (from == end_of(copy)) from = copy.span.to;
    for (const auto& [id, keeper] : state_.keepers()) {
        const auto copy = keepers_.find(id);
        if (!keeper.is_remote && keeper.keeps.may_contain(log_.id.tenant))
            from = std::min(from, copy == keepers_.end() ? wire::Position() : copy->second.span.to);
    }
    return after_restored(from);
}

std::map<base::EndpointId, wire::Position> Copies::keepers_behind() const {
    std::map<base::EndpointId, wire::Position> behind;
    for (const auto& [id, copy] : keepers_)
        if (const wire::Position end = after_restored(copy.span.to);
            log_.events_from(end) > 0 && wire::covers(copy.patterns, log_.id.tenant + "/**"))
            behind[id] = end;
    return behind;
}

bool Copies::knows_keeper() const {
    return std::ranges::any_of(state_.keepers(),
                               [&](const auto& entry) { return entry.second.keeps.may_contain(log_.id.tenant); });
}

std::uint32_t Copies::wanted() const {
    return std::max(wanted_, knows_keeper() ? 1U : 0U);
}

std::uint64_t Copies::age_ms(wire::Position from) const {
    const Extent* extent = log_.extent_after(from);
    if (extent == nullptr) return 0;
    const auto mark = std::ranges::upper_bound(marks_, std::max(from, extent->from), {}, &Mark::first);
    return state_.age_ms(mark == marks_.begin() ? log_.segments.at(extent->segment).stored_ms
                                                : std::prev(mark)->stored_ms);
}

wire::Shortfall Copies::shortfall() const {
    if (wanted() == 0) return {};
    const wire::Position copied = reached_by(1);
    return {0, log_.events_from(reached_by(wanted())), log_.events_from(copied), age_ms(copied) / 1000};
}

}  // namespace grapevine::services::topics
