// Chooses the source of each log, and decides when events are gone (subscription.hpp, rules 2 to 7).

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/units.hpp"
#include "services/topics/store.hpp"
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

void Subscription::read(const wire::LogId& log, Track& track, Source& source) {
    if (track.reading && track.reading->source == source.info.id) return;
    stop(track);
    if (source.state != Source::State::open) return;
    track.reading = Reading{source.info.id, ++last_read_};
    reads_[last_read_] = log;
    ++source.reads;
    wire::ReadLog request{last_read_, log, cursor_.start};
    if (const auto entry = cursor_.logs.find(log); entry != cursor_.logs.end()) {
        request.from = entry->second.position();
    } else if (cursor_.start.kind == wire::ReadStart::Kind::stored) {
        // The request takes time to arrive, and clocks count whole milliseconds: rather too early than too late.
        const base::Duration age = port_.now() - began_ + source.round_trip + std::chrono::milliseconds(1);
        const auto age_ms = age_at_begin_ms_ + static_cast<std::uint64_t>(base::in_ms(age));
        request.from = wire::ReadStart{cursor_.start.kind, age_ms};
    }
    links_.send(source.link, request);
}

void Subscription::stop(Track& track) {
    const auto reading = std::exchange(track.reading, std::nullopt);
    if (!reading) return;
    reads_.erase(reading->number);
    Source& source = *sources_.find(reading->source);
    if (--source.reads == 0) sources_.reconsider();
    if (source.state == Source::State::open) links_.send(source.link, wire::StopRead{reading->number});
}

bool Subscription::follow(const wire::LogId& log, const std::vector<Source*>& sources, wire::Position position) {
    const bool has_publisher = !sources.empty() && sources[0]->info.id == log.publisher && sources[0]->is_listed;
    const Holding* held = has_publisher ? holding_of(*sources[0], log) : nullptr;
    if (held == nullptr) return sink_.follow(log, wire::CopyState::idle);
    return sink_.follow(log, held->next(position) ? wire::CopyState::catching_up : wire::CopyState::current);
}

// The publisher knows best what it had stored when. A keeper may have what the publisher has let expire.
void Subscription::choose_start(const wire::LogId& log, Track& track, const std::vector<Source*>& sources) {
    const bool prefers_publisher = cursor_.start.kind == wire::ReadStart::Kind::stored;
    Source* best = nullptr;
    for (Source* source : sources) {
        const bool is_preferred = (source->info.id == log.publisher) == prefers_publisher;
        if (is_preferred && source->state == Source::State::listing && !source->is_given_up) return;
        if (source->is_listed && holding_of(*source, log) != nullptr && (best == nullptr || is_preferred))
            best = source;
    }
    track.is_behind = best != nullptr;
    if (best == nullptr || track.reading) return;
    if (best->state != Source::State::open) return sources_.need(*best);
    read(log, track, *best);
}

int Subscription::rank(const wire::LogId& log, const Track& track, const Offer& offer, bool has_rival,
                       wire::Position position) const {
    const base::EndpointId& id = offer.source->info.id;
    const bool is_current = track.reading && track.reading->source == id;
    const bool is_fit = offer.next || !has_rival;
    const int avoided = offer.holding != nullptr && offer.holding->avoided_until > port_.now() ? kAvoided : 0;
    if (id == log.publisher) {
        const bool is_first = id == self_ || role_ == wire::ReaderRole::keeper;
        return !is_fit && !is_current ? kUnfit : avoided + (is_first ? 0 : 2);
    }
    const auto state = offer.holding != nullptr ? offer.holding->state : wire::CopyState::catching_up;
    const bool will_get_it = state != wire::CopyState::idle && role_ == wire::ReaderRole::subscriber &&
                             (offer.holding == nullptr || offer.holding->lacks_until <= position);
    const bool is_far_behind = track.reading && !is_current && state != wire::CopyState::current &&
                               (offer.holding == nullptr || offer.holding->end < position);
    if (offer.next || (will_get_it && !is_far_behind)) return avoided + 1;
    return is_fit ? avoided + 3 : kUnfit;
}

// The best first. A source that lacks the next event is unfit if another one has it.
std::vector<Subscription::Offer> Subscription::offers(const wire::LogId& log, const Track& track,
                                                      const std::vector<Source*>& sources, wire::Position position) {
    std::vector<Offer> all;
    std::optional<wire::Position> least;
    for (Source* source : sources) {
        Holding* holding = holding_of(*source, log);
        const bool will_keep = source->keeps_all && role_ == wire::ReaderRole::subscriber && holding == nullptr &&
                               source->info.id != log.publisher;
        if (!source->is_listed || (holding == nullptr && !will_keep)) continue;
        const Offer& offer =
            all.emplace_back(source, holding, holding != nullptr ? holding->next(position) : std::nullopt);
        if (offer.next && (!least || *offer.next < *least)) least = offer.next;
    }
    for (Offer& offer : all)
        offer.rank = offer.next > least ? kUnfit : rank(log, track, offer, least.has_value(), position);
    std::ranges::sort(all, {}, [&](const Offer& offer) {
        const HolderInfo& info = offer.source->info;
        const bool is_current = track.reading && track.reading->source == info.id;
        return std::tuple(offer.rank, !is_current, !offer.next, info.id != self_, info.is_remote,
                          base::first_word(info.id.bytes) ^ salt_);
    });
    return all;
}

void Subscription::check_stall(Track& track, const std::vector<Offer>& offers) {
    const auto is_other = [&](const Offer& offer) {
        return offer.next && offer.rank < kUnfit && offer.source != offers.front().source;
    };
    if (!track.reading || std::ranges::none_of(offers, is_other)) return track.stall_at.reset();
    if (!track.stall_at) track.stall_at = port_.now() + track.patience;
    stall_at_ = base::earliest(stall_at_, track.stall_at);
    if (*track.stall_at > port_.now()) return;
    ++counters_.stalls;
    const wire::LogId log = reads_.at(track.reading->number);
    offers.front().source->logs[log].avoided_until = port_.now() + kShunFor + track.patience;
    track.patience = std::min(2 * track.patience, kReturnPatience);
    track.stall_at.reset();
    stop(track);
    sources_.reconsider();
    dirty_.insert(log);
}

void Subscription::choose(const wire::LogId& log, Track& track) {
    may_have_caught_up_ = true;
    const std::vector<Source*> sources = sources_.of(log.publisher);
    if (std::ranges::none_of(sources, [&](const Source* source) { return source->logs.contains(log); })) {
        stop(track);
        (void)sink_.follow(log, wire::CopyState::idle);
        if (cursor_.logs.contains(log)) cursor_.logs.at(log).listed_day = today();
        return (void)tracks_.erase(log);
    }
    if (!cursor_.logs.contains(log)) {
        if (cursor_.start.kind != wire::ReadStart::Kind::start) return choose_start(log, track, sources);
        if (!make_cursor_room()) return;
    }
    const wire::Position position = cursor_.logs[log].position();
    if (role_ == wire::ReaderRole::keeper && !follow(log, sources, position)) return stop(track);
    report_lost_tails(log, sources);
    const std::vector<Offer> all = offers(log, track, sources, position);
    track.target = position;
    std::optional<wire::Position> least;
    for (const Offer& offer : all) {
        if (offer.next) track.target = std::max(track.target, offer.holding->spans.back().to);
        if (offer.next && (!least || *offer.next < *least)) least = offer.next;
    }
    if (track.blocked_at &&
        ((least && *least < *track.blocked_at) || may_pass(log, track, *track.blocked_at, track.block)))
        track.blocked_at.reset();
    track.is_behind = least || track.blocked_at;
    if (!track.is_behind) report_lost_end(log, track, sources);
    if (all.empty() || all.front().rank == kUnfit || track.blocked_at) {
        track.stall_at.reset();
        return stop(track);
    }
    Source& best = *all.front().source;
    read(log, track, best);
    if (least && !track.reading && best.state != Source::State::listing) sources_.need(best);
    check_stall(track, all);
}

void Subscription::report_lost_tail(const wire::LogId& log, wire::Position end) {
    const auto lost = role_ == wire::ReaderRole::subscriber ? cursor_.logs.at(log).missed_until(end) : std::nullopt;
    if (lost) report_gap(log, *lost, GapReason::superseded);
}

void Subscription::report_lost_tails(const wire::LogId& log, const std::vector<Source*>& sources) {
    for (Source* source : sources) {
        const Holding* holding = holding_of(*source, log);
        if (holding == nullptr) continue;
        for (const wire::Span& span : holding->spans)
            report_lost_tail(log, span.to);
        report_lost_tail(log, holding->end);
    }
}

// Nothing signed says where such a gap ends, so the cursor does not move.
void Subscription::report_lost_end(const wire::LogId& log, Track& track, const std::vector<Source*>& sources) {
    wire::LogCursor& cursor = cursor_.logs.at(log);
    wire::Position end;
    for (Source* source : sources)
        if (const Holding* holding = holding_of(*source, log); holding != nullptr && source->is_listed)
            end = std::max(end, holding->end);
    if (end <= cursor.position() || end <= cursor.gap_end) return;
    track.is_behind = !may_pass(log, track, end, Sources::Thorough::yes);
    if (track.is_behind) return;
    const wire::Position from = std::max(cursor.position(), cursor.gap_end);
    ++counters_.gaps;
    sink_.take(Gap{log, {from, end}, reason_of(log, from)}, cursor);
    cursor.gap_end = end;
}

bool Subscription::is_surveyed(const wire::LogId& log, const Track& track) {
    bool has_all = !search_until_ || track.thorough == Sources::Thorough::no;
    for (Source* source : sources_.of(log.publisher)) {
        const bool is_sending = track.reading && track.reading->source == source->info.id;
        if (source->has_answered(track.survey) || is_sending) continue;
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
    const wire::Position position = cursor_.logs.at(log).position();
    const auto may_have_it = [&](Source* source) {
        const Holding* holding = holding_of(*source, log);
        if (holding == nullptr) return false;
        if (const auto next = holding->next(position)) return *next < target;
        // A source that is lost has probably got more since it listed the log.
        const bool was_growing = holding->state != wire::CopyState::idle || source->info.id == log.publisher;
        return thorough == Sources::Thorough::yes && !source->is_listed && was_growing && holding->lacks_until < target;
    };
    return is_surveyed(log, track) && std::ranges::none_of(sources_.of(log.publisher), may_have_it);
}

GapReason Subscription::reason_of(const wire::LogId& log, wire::Position from) {
    const auto has_older = [&](Source* source) {
        const Holding* holding = holding_of(*source, log);
        if (holding == nullptr || holding->spans.empty()) return false;
        const wire::Position first = holding->spans.front().from;
        return first <= from || first.offset <= from.offset;
    };
    return std::ranges::any_of(sources_.of(log.publisher), has_older) ? GapReason::missing : GapReason::expired;
}

bool Subscription::has_unread(const Source& source) const {
    return std::ranges::any_of(source.logs, [&](const auto& entry) {
        const auto cursor = cursor_.logs.find(entry.first);
        return entry.second.next(cursor == cursor_.logs.end() ? wire::Position() : cursor->second.position())
            .has_value();
    });
}

std::vector<Awaited> Subscription::awaited() const {
    std::vector<Awaited> all;
    if (searching_since_) all.push_back({std::nullopt, "this node is looking for its mesh, or for holders in others"});
    for (const auto& [log, cursor] : cursor_.logs)
        if (role_ == wire::ReaderRole::subscriber && !tracks_.contains(log) && sources_.is_absent(log.publisher) &&
            !is_forgotten(cursor) && (all.empty() || all.back().holder != log.publisher))
            all.push_back({log.publisher, "it is away, and no keeper of its events is here"});
    for (const auto& [id, source] : sources_.all()) {
        const auto is_only_part = [&](const auto& entry) {
            const auto track = tracks_.find(entry.first);
            return entry.second.is_partial && track != tracks_.end() && track->second.target < entry.second.end &&
                   !track->second.reading && sources_.is_absent(entry.first.publisher);
        };
        const auto is_behind = [&](const auto& entry) {
            const auto track = tracks_.find(entry.first);
            return track != tracks_.end() && track->second.is_behind && !track->second.reading;
        };
        if (source.is_gone ? has_unread(source) || std::ranges::any_of(source.logs, is_behind)
                           : !source.is_listed && (source.is_given_up || sources_.is_awaited(source)))
            all.push_back({id, source.error.empty() ? "it has not answered yet" : source.error});
        else if (source.reads > 0 && has_unread(source))
            all.push_back({id, "it has events that were not read yet"});
        else if (std::ranges::any_of(source.logs, is_only_part))
            all.push_back(
                {id, "it keeps only some of these topics, and their publisher is away; use a narrower pattern"});
    }
    return all;
}

std::uint64_t Subscription::lag() const {
    std::uint64_t events = 0;
    for (const auto& [id, track] : tracks_)
        if (const auto cursor = cursor_.logs.find(id); cursor != cursor_.logs.end())
            events += track.target.offset - std::min(track.target.offset, cursor->second.position().offset);
    return events;
}

void Subscription::check_caught_up() {
    if (role_ == wire::ReaderRole::keeper || search_until_ || (!owes_caught_up_ && unreachable_ == 0)) return;
    if (std::ranges::any_of(tracks_, [](const auto& entry) { return entry.second.is_behind; })) return;
    if (std::ranges::any_of(sources_.all(), [&](const auto& entry) { return sources_.is_awaited(entry.second); }))
        return;
    const std::size_t unreachable = awaited().size();
    if (!std::exchange(owes_caught_up_, false) && unreachable > 0) return;
    unreachable_ = unreachable;
    sink_.take(CaughtUp{unreachable});
    if (unreachable > 0) return;
    std::erase_if(cursor_.logs,
                  [&](const auto& entry) { return is_forgotten(entry.second) && !tracks_.contains(entry.first); });
}

bool Subscription::is_forgotten(const wire::LogCursor& log) const {
    return std::chrono::days(today() - std::min(today(), log.listed_day)) > kForgetAfter;
}

}  // namespace grapevine::services::topics
