// Chooses the source of each log, and decides when events are gone (subscription.hpp, rules 2 to 7).

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/units.hpp"
#include "services/topics/subscription.hpp"

namespace grapevine::services::topics {

namespace {

constexpr int kUnfit = 100;
constexpr int kAvoided = 10;

Holding* holding_of(Source& source, const wire::LogId& log) {
    const auto it = source.logs.find(log);
    return it == source.logs.end() || it->second.is_partial ? nullptr : &it->second;
}

}  // namespace

std::optional<wire::Span> Subscription::next_of(const wire::LogId& log, const Holding& holding) const {
    static const wire::RunSet kNothing;
    const auto cursor = cursor_.logs.find(log);
    const auto track = tracks_.find(log);
    const wire::RunSet& done = cursor == cursor_.logs.end() ? kNothing : cursor->second.done;
    return done.first_lacking(holding.spans, holding.lacks,
                              track == tracks_.end() ? wire::Position() : track->second.needed);
}

// Keeps the current read if it covers the requested span.
void Subscription::read(const wire::LogId& log, Track& track, Source& source, const wire::Span& span) {
    if (track.reading && track.reading->source == source.info.id && track.reading->span.from <= span.from &&
        track.reading->span.to == span.to)
        return;
    if (source.state != Source::State::open) return end_read(track);
    links_.send(source.link, wire::ReadLog{begin_read(log, track, source, {.span = span}), log, span});
}

// At the same source, the new request replaces the old one.
std::uint64_t Subscription::begin_read(const wire::LogId& log, Track& track, Source& source, Reading reading) {
    if (track.reading && track.reading->source != source.info.id) end_read(track);
    if (track.reading) {
        reads_.erase(track.reading->number);
        source.reads.erase(track.reading->number);
    }
    reading.source = source.info.id;
    reading.number = ++last_read_;
    track.reading = reading;
    reads_[last_read_] = log;
    source.reads.insert(last_read_);
    return last_read_;
}

void Subscription::end_read(Track& track) {
    const auto reading = std::exchange(track.reading, std::nullopt);
    if (!reading) return;
    reads_.erase(reading->number);
    Source& source = *sources_.find(reading->source);
    source.reads.erase(reading->number);
    if (source.reads.empty()) sources_.reconsider();
    if (source.state == Source::State::open) links_.send(source.link, wire::StopRead{reading->number});
}

void Subscription::stop(Track& track) {
    if (track.reading) dirty_.insert(reads_.at(track.reading->number));
    end_read(track);
}

bool Subscription::follow(const wire::LogId& log, Track& track, const std::vector<Source*>& sources) {
    const bool has_publisher = !sources.empty() && sources[0]->info.id == log.publisher && sources[0]->is_listed;
    const Holding* held = has_publisher ? holding_of(*sources[0], log) : nullptr;
    track.copy = held == nullptr       ? wire::CopyState::idle
                 : next_of(log, *held) ? wire::CopyState::catching_up
                                       : wire::CopyState::current;
    return sink_.follow(log, track.copy);
}

// Chooses the source to ask where to start. For a start by age it prefers the publisher, whose storage times are the
// most accurate. Otherwise it prefers a keeper, which may have events that the publisher has expired.
void Subscription::choose_start(const wire::LogId& log, Track& track, const std::vector<Source*>& sources) {
    const bool prefers_publisher = cursor_.start.is_by_age();
    Source* best = nullptr;
    for (Source* source : sources) {
        const bool is_preferred = (source->info.id == log.publisher) == prefers_publisher;
        if (is_preferred && source->state == Source::State::listing && !source->is_given_up) return;
        // A keeper of some topics has all batch heads, but may move the cursor only with a grant for all topics.
        const bool can_tell = source->is_listed && source->logs.contains(log) && cover_of(*source, log) == Cover::all;
        if (can_tell && (best == nullptr || is_preferred)) best = source;
    }
    track.is_behind = best != nullptr;
    if (best == nullptr || track.reading) return;
    if (best->state != Source::State::open) return sources_.need(*best);
    wire::ReadStart start = cursor_.start;
    start.older_than_ms += age_for(*best);
    links_.send(best->link, wire::ReadLog{begin_read(log, track, *best, {.is_seeking = true}), log, start});
}

// The holder counts the age back from when it accepted the link, which was before its listing arrived. So a delay of
// a request skips nothing. Clocks count whole milliseconds, and only the wall clock advances during suspend.
std::uint64_t Subscription::age_for(const Source& source) const {
    const base::TimePoint listed_at = links_.opened_at(source.link) + source.round_trip;
    const std::uint64_t by_wall_ms = port_.unix_ms() - std::min(port_.unix_ms(), began_unix_ms_);
    const auto running_ms = static_cast<std::uint64_t>(base::in_ms(port_.now() - began_));
    return std::max(running_ms, by_wall_ms) - static_cast<std::uint64_t>(base::in_ms(port_.now() - listed_at)) + 2;
}

int Subscription::rank(const wire::LogId& log, const Track& track, const Offer& offer, bool has_rival) const {
    const wire::Position position = cursor_.logs.at(log).done.end();
    const base::EndpointId& id = offer.source->info.id;
    const bool is_current = track.reading && track.reading->source == id;
    const bool is_fit = offer.next || !has_rival;
    const int avoided = offer.holding != nullptr && offer.holding->avoided_until > port_.now() ? kAvoided : 0;
    if (id == log.publisher) {
        // Prefer a publisher that was restored from a backup: our read tells it to continue in a higher epoch.
        const bool is_restored = offer.holding != nullptr && offer.holding->end.epoch < position.epoch;
        const bool is_first = id == self_ || role_ == wire::ReaderRole::keeper || is_restored;
        return !is_fit && !is_current ? kUnfit : avoided + (is_first ? 0 : 2);
    }
    const auto state = offer.holding != nullptr ? offer.holding->state : wire::CopyState::catching_up;
    const bool will_get_it = state != wire::CopyState::idle && role_ == wire::ReaderRole::subscriber &&
                             (offer.holding == nullptr || offer.holding->lacks.end() <= position);
    const bool is_far_behind = track.reading && !is_current && state != wire::CopyState::current &&
                               (offer.holding == nullptr || offer.holding->end < position);
    if (offer.next || (will_get_it && !is_far_behind)) return avoided + 1;
    return is_fit ? avoided + 3 : kUnfit;
}

// Returns the offers, best first. A source that lacks the next event is unfit if another source has it.
std::vector<Subscription::Offer> Subscription::offers(const wire::LogId& log, const Track& track,
                                                      const std::vector<Source*>& sources) {
    std::vector<Offer> all;
    std::optional<wire::Span> least;
    for (Source* source : sources) {
        Holding* holding = holding_of(*source, log);
        const bool will_keep = source->keeps_all && role_ == wire::ReaderRole::subscriber && holding == nullptr &&
                               source->info.id != log.publisher;
        if (!source->is_listed || (holding == nullptr && !will_keep)) continue;
        const Offer& offer =
            all.emplace_back(source, holding, holding != nullptr ? next_of(log, *holding) : std::nullopt);
        if (offer.next && (!least || offer.next->from < least->from)) least = offer.next;
    }
    for (Source* source : sources) {
        const auto part = source->is_listed ? source->logs.find(log) : source->logs.end();
        if (part == source->logs.end() || !part->second.is_partial) continue;
        const auto next = next_of(log, part->second);
        if (!next || (least && least->from <= next->from)) continue;
        least = next;
        all.emplace_back(source, &part->second, next);
    }
    // A source with nothing to offer may be waited on for new events, but not to fill a hole.
    for (Offer& offer : all) {
        const bool is_unfit = offer.next ? offer.next->from > least->from : least && least->to != wire::kBeyondAll;
        offer.rank = is_unfit ? kUnfit : rank(log, track, offer, least.has_value());
    }
    std::ranges::sort(all, {}, [&](const Offer& offer) {
        const HolderInfo& info = offer.source->info;
        const bool is_current = track.reading && track.reading->source == info.id;
        return std::tuple(offer.rank, !is_current, !offer.next, info.id != self_, info.is_remote,
                          base::first_word(info.id.bytes) ^ salt_);
    });
    return all;
}

void Subscription::check_stall(Track& track, const std::vector<Offer>& offers) {
    const auto is_other = [&](const Offer& offer) { return offer.next && offer.source != offers.front().source; };
    if (!track.reading || std::ranges::none_of(offers, is_other)) return track.stall_at.reset();
    if (!track.stall_at) track.stall_at = port_.now() + track.patience;
    if (*track.stall_at > port_.now()) return void(stall_at_ = base::earliest(stall_at_, track.stall_at));
    Source& source = *offers.front().source;
    if (std::ranges::none_of(offers, [&](const Offer& offer) { return is_other(offer) && offer.rank < kUnfit; })) {
        // Other sources have only later events, so wait for this one as long as it keeps sending.
        track.stall_at = source.heard_at + kShunFor;
        if (*track.stall_at > port_.now()) return void(stall_at_ = base::earliest(stall_at_, track.stall_at));
        return complain(source, "it does not send the events that it lists");
    }
    ++counters_.stalls;
    const wire::LogId log = reads_.at(track.reading->number);
    source.logs[log].avoided_until = port_.now() + kShunFor + track.patience;
    track.patience = std::min(2 * track.patience, kReturnPatience);
    track.stall_at.reset();
    stop(track);
    sources_.reconsider();
}

// A log is dropped from the cursor if no signed data was read from it.
void Subscription::end_track(const wire::LogId& log, Track& track) {
    end_read(track);
    (void)sink_.follow(log, wire::CopyState::idle);
    const auto cursor = cursor_.logs.find(log);
    if (cursor != cursor_.logs.end()) cursor->second.listed = listings_++;
    if (cursor != cursor_.logs.end() && cursor->second.done.empty()) cursor_.logs.erase(cursor);
    behind_.erase(log);
    tracks_.erase(log);
}

void Subscription::choose(const wire::LogId& log, Track& track) {
    may_have_caught_up_ = true;
    const std::vector<Source*> sources = sources_.of(log.publisher);
    if (std::ranges::none_of(sources, [&](const Source* source) { return source->logs.contains(log); }))
        return end_track(log, track);
    choose_source(log, track, sources);
    track.is_behind ? (void)behind_.insert(log) : (void)behind_.erase(log);
}

void Subscription::choose_source(const wire::LogId& log, Track& track, const std::vector<Source*>& sources) {
    if (is_starting(log)) return choose_last(log, track, sources);
    if (!cursor_.logs.contains(log)) {
        if (cursor_.start != wire::ReadStart()) return choose_start(log, track, sources);
        if (!make_cursor_room()) return;
    }
    if (is_restoring(log)) cursor_.logs[log].done = sink_.stored(log);
    const wire::Position top = cursor_.logs[log].done.end();
    if (role_ == wire::ReaderRole::keeper && !follow(log, track, sources)) return end_read(track);
    if (role_ == wire::ReaderRole::keeper ? fetch_retained(log, track, sources) : fetch_owed_last(log, track, sources))
        return;
    const std::vector<Offer> all = offers(log, track, sources);
    track.target = top;
    std::optional<wire::Position> least;
    for (const Offer& offer : all) {
        if (offer.next && !offer.holding->is_partial)
            track.target = std::max(track.target, offer.holding->spans.back().to);
        if (offer.next && (!least || offer.next->from < *least)) least = offer.next->from;
    }
    if (track.blocked_at &&
        ((least && *least < *track.blocked_at) || may_pass(log, track, *track.blocked_at, track.block)))
        track.blocked_at.reset();
    track.is_behind = least || track.blocked_at;
    if (!track.is_behind && sink_.fills_holes_first()) track.is_behind = !pass_holes_before(log, wire::kBeyondAll);
    if (!track.is_behind) report_lost_end(log, track, sources);
    if (!track.is_behind && role_ == wire::ReaderRole::subscriber) report_lost_branches(log, track, sources);
    if (all.empty() || all.front().rank == kUnfit || track.blocked_at || (!least && is_restoring(log))) {
        track.stall_at.reset();
        return end_read(track);
    }
    const Offer& best = all.front();
    const wire::Run* lacking = best.holding != nullptr ? best.holding->lacks.at(top) : nullptr;
    read(log, track, *best.source,
         best.next.value_or(wire::Span{lacking != nullptr ? lacking->to : top, wire::kBeyondAll}));
    if (least && !track.reading && best.source->state != Source::State::listing) sources_.need(*best.source);
    check_stall(track, all);
}

// Reports a gap at the end of a log. No signed batch proves where that gap stops, so the sources' listings are used.
void Subscription::report_lost_end(const wire::LogId& log, Track& track, const std::vector<Source*>& sources) {
    const wire::LogCursor& cursor = cursor_.logs.at(log);
    wire::Position end, held_end;
    for (const Source* source : sources) {
        const auto holding = source->is_listed ? source->logs.find(log) : source->logs.end();
        if (holding == source->logs.end() || (holding->second.is_partial && !holding->second.spans.empty())) continue;
        end = std::max(end, holding->second.end_with_gaps());
        held_end = std::max(held_end, holding->second.end);
    }
    if (end > std::max(cursor.done.end(), cursor.gap_end)) {
        track.is_behind = !may_pass(log, track, end, Sources::Thorough::yes);
        if (track.is_behind) return;
        report_lost(log, {cursor.done.end(), end});
        const Holding* own = sources[0]->info.id == log.publisher ? holding_of(*sources[0], log) : nullptr;
        if (own != nullptr && !own->lost.empty()) sink_.on_lost_by_publisher(log, own->lost.back());
    }
    if (held_end > cursor.done.end()) sink_.on_end_missed(log, {cursor.done.end(), held_end});
}

void Subscription::report_lost_branches(const wire::LogId& log, Track& track, const std::vector<Source*>& sources) {
    std::vector<Gap> gaps;
    for (const Source* source : sources) {
        const auto found = source->is_listed ? source->logs.find(log) : source->logs.end();
        if (found == source->logs.end()) continue;
        const Holding& holding = found->second;
        for (const wire::Span& span : holding.lost)
            gaps.push_back({log, span, GapReason::missing});
        if (holding.branch_end != wire::Position()) gaps.push_back({log, {{}, holding.branch_end}, GapReason::expired});
    }
    std::ranges::stable_sort(gaps, {}, [](const Gap& gap) { return gap.span.to; });
    for (const Gap& gap : gaps)
        if (!track.is_behind) report_lost_branch(gap, track);
}

// A holder's claim is trusted only for positions before events already read. A hole that precedes a batch has already
// been reported.
void Subscription::report_lost_branch(const Gap& gap, Track& track) {
    wire::LogCursor& cursor = cursor_.logs.at(gap.log);
    const wire::Position end = gap.span.to;
    if (end <= cursor.branch_end || end >= cursor.done.end() || end.offset == 0 || cursor.done.reaches(end)) return;
    const wire::Span hole = cursor.done.hole_at({end.epoch, end.offset - 1});
    const auto is_later_in_hole = [&](wire::Position missing) { return end <= missing && missing <= hole.to; };
    if (std::ranges::any_of(cursor.done.missing_ends(), is_later_in_hole)) return;
    track.is_behind = !may_pass(gap.log, track, end, Sources::Thorough::yes);
    if (track.is_behind) return;
    if (gap.reason == GapReason::missing || (!cursor_.is_new && hole.from != wire::Position())) {
        ++counters_.gaps;
        sink_.take(Gap{gap.log, {hole.from, end}, gap.reason}, cursor);
    } else if (cursor_.is_new && cursor_.start == wire::ReadStart()) {
        sink_.on_expired_before_start();
    }
    cursor.branch_end = end;
}

bool Subscription::is_surveyed(const wire::LogId& log, const Track& track) {
    bool has_all = !search_until_ || track.thorough == Sources::Thorough::no;
    for (Source* source : sources_.of(log.publisher)) {
        const bool is_sending = track.reading && track.reading->source == source->info.id;
        if (source->has_answered(track.survey) || source->excused >= track.survey || is_sending) continue;
        if (track.thorough == Sources::Thorough::no) {
            if (source->info.id == log.publisher || (!source->is_listed && port_.now() >= track.survey_ends)) continue;
            if (port_.now() < track.survey_ends) stall_at_ = base::earliest(stall_at_, track.survey_ends);
        }
        if (source->asked < track.survey) sources_.ask(*source, track.survey, track.thorough);
        has_all = false;
    }
    return has_all;
}

bool Subscription::may_pass(const wire::LogId& log, Track& track, wire::Position target, Sources::Thorough thorough) {
    if (track.surveyed < target || track.thorough < thorough) {
        track.survey = sources_.begin_survey();
        track.thorough = thorough;
        track.survey_ends = port_.now() + kAnswerPatience;
        track.surveyed = std::max(target, track.target);
        if (thorough == Sources::Thorough::yes)
            for (Source* source : sources_.of(log.publisher))
                if (source->is_given_up) sources_.ask(*source, track.survey, thorough);
    }
    const auto may_have_it = [&](Source* source) {
        const Holding* holding = holding_of(*source, log);
        if (holding == nullptr) return false;
        if (const auto next = next_of(log, *holding); next && (source->is_listed || next->to == wire::kBeyondAll))
            return next->from < target;
        if (holding->spans.empty() && holding->lost.empty() && holding->end >= target) return false;  // Expired there.
        // An unreachable source has probably received more events since it listed the log.
        const bool was_growing = holding->state != wire::CopyState::idle || source->info.id == log.publisher;
        return thorough == Sources::Thorough::yes && !source->is_listed && was_growing && holding->lacks.end() < target;
    };
    return is_surveyed(log, track) && std::ranges::none_of(sources_.of(log.publisher), may_have_it);
}

GapReason Subscription::reason_of(const wire::LogId& log, const wire::Span& span) {
    const bool has_expired = std::ranges::any_of(sources_.of(log.publisher), [&](const Source* source) {
        return source->logs.contains(log) && source->logs.at(log).branch_end == span.to;
    });
    const auto should_have_it = [&](const Source* source) {
        const auto found = source->logs.find(log);
        if (found == source->logs.end()) return false;
        const Holding& holding = found->second;
        const auto overlaps = [&](const wire::Span& lost) { return lost.from < span.to && span.from < lost.to; };
        if (std::ranges::any_of(holding.lost, overlaps)) return true;
        if (has_expired || holding.is_partial || holding.spans.empty()) return false;
        const wire::Position first = holding.spans.front().from;
        return first <= span.from || first.offset <= span.from.offset;
    };
    return std::ranges::any_of(sources_.of(log.publisher), should_have_it) ? GapReason::missing : GapReason::expired;
}

bool Subscription::has_unread(const Source& source) const {
    return std::ranges::any_of(source.logs,
                               [&](const auto& entry) { return next_of(entry.first, entry.second).has_value(); });
}

bool Subscription::is_offered(const wire::LogId& log) {
    return std::ranges::any_of(sources_.of(log.publisher), [&](const Source* source) {
        const auto holding = source->logs.find(log);
        return holding != source->logs.end() && !holding->second.spans.empty();
    });
}

void Subscription::add_away_keepers(std::vector<Awaited>& all) const {
    const auto add = [&](const base::EndpointId& keeper, std::string why) {
        const bool is_named = std::ranges::count(all, std::optional(keeper), &Awaited::holder) > 0;
        if (!is_named && keeper != self_ && sources_.is_absent(keeper) && !port_.is_member(keeper))
            all.push_back({keeper, std::move(why)});
    };
    for (const auto& [id, keeper] : state_.keepers())
        if (!keeper.is_remote && keeper.awaited().may_match(patterns_)) add(id, "this keeper is away");
    for (const auto& [id, source] : sources_.all())
        for (const base::EndpointId& keeper : source.away)
            add(keeper, "this keeper is away, says " + id.short_hex());
}

std::vector<Awaited> Subscription::awaited() const {
    std::vector<Awaited> all;
    for (std::string& why : port_.unreached(patterns_))
        all.push_back({std::nullopt, std::move(why)});
    add_away_keepers(all);
    for (const auto& [id, source] : sources_.all()) {
        const auto is_only_part = [&](const auto& entry) {
            const auto track = entry.second.is_partial ? tracks_.find(entry.first) : tracks_.end();
            const bool has_untold = (!entry.second.lost.empty() && !cursor_.logs.contains(entry.first)) ||
                                    (entry.second.retained != wire::Retained() && is_starting(entry.first));
            return track != tracks_.end() && (!entry.second.spans.empty() || has_untold) &&
                   track->second.target < entry.second.end && sources_.is_absent(entry.first.publisher);
        };
        const auto is_stuck = [&](const wire::LogId& log) {
            return source.logs.contains(log) && !tracks_.at(log).reading;
        };
        const auto is_read_there = [&](const wire::LogId& log) {
            const std::optional<Reading>& reading = tracks_.at(log).reading;
            return reading && reading->source == id;
        };
        const auto may_have_last = [&](const auto& entry) { return may_have_owed_last(source, entry.first); };
        if (std::ranges::count(all, std::optional(id), &Awaited::holder) > 0) continue;
        if (source.is_gone ? has_unread(source) || std::ranges::any_of(behind_, is_stuck)
                           : !source.is_listed && (source.is_given_up || sources_.is_awaited(source)))
            all.push_back({id, source.error.empty() ? "it has not answered yet" : source.error});
        else if (!source.reads.empty() && std::ranges::any_of(behind_, is_read_there))
            all.push_back({id, "it has events that were not read yet"});
        else if (source.has_partial && std::ranges::any_of(source.logs, is_only_part))
            all.push_back(
                {id, "it keeps only some of these topics, and their publisher is away; use a narrower pattern"});
        else if (cursor_.wants_last && std::ranges::any_of(source.logs, may_have_last))
            all.push_back({id, "it may have last events, but has not caught up with their publisher"});
    }
    return all;
}

std::uint64_t Subscription::lag() const {
    std::map<wire::LogId, std::uint64_t> lags;
    for (const auto& [id, source] : sources_.all())
        for (const auto& [log, holding] : source.logs)
            if (const auto cursor = cursor_.logs.find(log); cursor != cursor_.logs.end() &&
                                                            !cursor->second.is_starting && !holding.is_partial &&
                                                            next_of(log, holding))
                lags[log] = std::max(lags[log], cursor->second.done.count_lacking(holding.spans));
    std::uint64_t events = 0;
    for (const auto& [log, lag] : lags)
        events += lag;
    return events;
}

std::size_t Subscription::unlisted(const std::string& pattern, const Subscription* reader) const {
    const wire::Patterns patterns{pattern};
    std::size_t count = port_.unreached(patterns).size();
    const auto is_read = [&](const base::EndpointId& id) {
        if (reader == nullptr || !reader->sources_.all().contains(id)) return false;
        const Source& source = reader->sources_.all().at(id);
        return source.info.is_remote && source.is_listed;
    };
    const bool lacks_grant = std::ranges::none_of(
        patterns_, [&](const std::string& own) { return port_.may(self_, wire::TopicRight::keep, own).has_value(); });
    for (const auto& [id, source] : sources_.all())
        if (!source.is_gone && (!source.is_listed || source.owes_answer() || (source.is_irrelevant && lacks_grant)) &&
            source.info.holdings.all().may_match(patterns) && !is_read(id))
            ++count;
    return count;
}

bool Subscription::is_settled() const {
    return !search_until_ &&
           std::ranges::none_of(sources_.all(), [&](const auto& entry) { return sources_.is_awaited(entry.second); });
}

// Dormant logs are forgotten only while all sources are reachable, because an absent keeper may still hold them.
void Subscription::check_caught_up() {
    const bool is_crowded = cursor_.logs.size() > tracks_.size() + kDormantLogsMax + kDormantLogsMax / 16;
    if (role_ == wire::ReaderRole::keeper || (!owes_caught_up_ && unreachable_ == 0 && !is_crowded)) return;
    if (!is_caught_up()) return;
    const std::size_t unreachable = awaited().size();
    if (unreachable == 0 && is_crowded) forget_dormant(kDormantLogsMax);
    if (!std::exchange(owes_caught_up_, false) && (unreachable > 0 || unreachable_ == 0)) return;
    unreachable_ = unreachable;
    cursor_.is_new = false;
    if (unreachable == 0 && cursor_.wants_last)
        for (auto& [id, log] : cursor_.logs)
            log.owed_last = {};
    sink_.take(CaughtUp{unreachable});
}

}  // namespace grapevine::services::topics
