// Reads the last event of each topic, and the batches that other holders retain (subscription.hpp, rules 8 and 9).

#include <algorithm>
#include <tuple>
#include <utility>

#include "services/topics/log.hpp"
#include "services/topics/subscription.hpp"

namespace grapevine::services::topics {

namespace {

// The events that lie between the spans, or that their holder has lost.
wire::RunSet holes_of(const Holding& holding) {
    wire::RunSet holes;
    for (std::size_t i = 1; i < holding.spans.size(); ++i)
        if (holding.spans[i - 1].to.offset < holding.spans[i].from.offset)
            holes.add({holding.spans[i - 1].to, holding.spans[i].from});
    for (const wire::Span& span : holding.lost)
        holes.add({span.from, span.to});
    if (holding.retained.is_loss_recent) holes.add({holding.retained.lost.from, holding.retained.lost.to});
    return holes;
}

wire::Position end_of(const Holding& holding) {
    return std::max(holding.end, holding.retained.end);
}

// From here on, the holder has all events but those of its holes.
wire::Position reach_of(const Holding& holding) {
    if (!holding.spans.empty()) return holding.spans.front().from;
    return end_of(holding) != wire::Position() ? end_of(holding) : wire::kBeyondAll;
}

bool retains(const Holding& holding) {
    return holding.retained.end != wire::Position();
}

// From here on, the holder knows the last event of each topic that it keeps or retains.
wire::Position known_from(const Holding& holding) {
    return retains(holding) ? std::min(holding.retained.purged, reach_of(holding)) : reach_of(holding);
}

// Returns the listed source with the lowest rank, or null. `rank` returns nullopt for one that is unfit.
Source* best_of(const wire::LogId& log, const std::vector<Source*>& sources, const auto& rank) {
    Source* best = nullptr;
    for (Source* source : sources) {
        const auto own = source->is_listed && source->logs.contains(log) ? rank(*source) : std::nullopt;
        if (own && (best == nullptr || own < rank(*best))) best = source;
    }
    return best;
}

wire::Position newest_end(const wire::LogId& log, const std::vector<Source*>& sources) {
    wire::Position end;
    for (const Source* source : sources)
        if (source->is_listed && source->logs.contains(log)) end = std::max(end, end_of(source->logs.at(log)));
    return end;
}

// A copy that is behind and does not grow is the last choice. An empty one cannot prove where the log ends.
Source* current_source(const wire::LogId& log, const std::vector<Source*>& sources, const base::EndpointId& self,
                       std::uint64_t salt) {
    const wire::Position end = newest_end(log, sources);
    return best_of(log, sources, [&](const Source& source) {
        const Holding& holding = source.logs.at(log);
        const bool is_own = source.info.id == log.publisher;
        const std::tuple rank(!is_own && holding.state == wire::CopyState::idle && end_of(holding) < end,
                              reach_of(holding), !is_own && holding.spans.empty(), !holes_of(holding).empty(),
                              holding.state == wire::CopyState::catching_up, source.info.id != self, is_own,
                              base::first_word(source.info.id.bytes) ^ salt);
        return holding.is_partial ? std::nullopt : std::optional(rank);
    });
}

// Whether the holder knows of last events before `reach`, and has followed the log up to there.
bool has_older(const Holding& holding, wire::Position reach) {
    return end_of(holding) >= reach && (holding.retained != wire::Retained() || reach_of(holding) < reach);
}

// The best source of last events before those of `current`, or null.
Source* older_source(const wire::LogId& log, const std::vector<Source*>& sources, const Source& current) {
    const wire::Position reach = reach_of(current.logs.at(log));
    if (reach.offset == 0) return nullptr;
    const wire::Position end = newest_end(log, sources);
    Source* best = best_of(log, sources, [&](const Source& source) {
        const Holding& holding = source.logs.at(log);
        const std::tuple rank(!retains(holding), holding.is_partial, holding.retained.purged,
                              holding.retained.lost != wire::Span(), &source != &current, end_of(holding) < end,
                              reach_of(holding));
        return has_older(holding, reach) ? std::optional(rank) : std::nullopt;
    });
    return best != &current ? best : nullptr;
}

// Whether another source has older last events of topics that the partial one may not keep.
bool is_split(const wire::LogId& log, const std::vector<Source*>& sources, const Holding& older, wire::Position reach) {
    return older.is_partial && std::ranges::any_of(sources, [&](const Source* source) {
               const auto other = source->is_listed ? source->logs.find(log) : source->logs.end();
               return other != source->logs.end() && other->second.filter != older.filter &&
                      (retains(other->second) || has_older(other->second, reach));
           });
}

// Returns a keeper of only some wanted topics, if no better one is there. One that retains events is better than one
// that does not.
Source* narrow_keeper(const wire::LogId& log, const std::vector<Source*>& sources) {
    Source* best = best_of(log, sources, [&](const Source& source) {
        const Holding& holding = source.logs.at(log);
        const std::pair rank(!retains(holding), holding.is_partial);
        return retains(holding) || source.keeps() ? std::optional(rank) : std::nullopt;
    });
    return best != nullptr && best->logs.at(log).is_partial ? best : nullptr;
}

// A keeper may have followed the log further than it has had events. Its word counts up to an end that is listed.
wire::Position end_of_retained(const wire::LogId& log, const std::vector<Source*>& sources, const Holding& holding) {
    if (!holding.spans.empty()) return {};
    wire::Position end;
    for (const Source* source : sources)
        if (const auto other = source->logs.find(log); other != source->logs.end())
            end = std::max(end, other->second.end_with_gaps());
    return std::max(holding.retained.end, std::min(holding.retained.followed.to, end));
}

}  // namespace

bool Subscription::is_starting(const wire::LogId& log) const {
    const auto cursor = cursor_.logs.find(log);
    return cursor != cursor_.logs.end() ? cursor->second.is_starting : cursor_.wants_last && cursor_.start.is_by_age();
}

void Subscription::warn_if_narrow(const wire::LogId& log, const std::vector<Source*>& sources) {
    Source* narrow = narrow_keeper(log, sources);
    if (narrow == nullptr || std::exchange(narrow->was_told_partial, true)) return;
    sink_.take(Complaint{narrow->info.id,
                         "it does not keep all of these topics, so old last events may be absent; "
                         "a narrower pattern may read more"});
}

// Waits for the keepers, because one may retain what the others have let expire. Keepers may come and go for ever,
// so after a while only one that is answering counts. The publisher is asked only if their copies are not whole.
void Subscription::choose_last(const wire::LogId& log, Track& track, const std::vector<Source*>& sources) {
    const bool has_waited = std::ranges::any_of(sources, [&](const Source* source) {
        return source->logs.contains(log) && source->opened_at + 2 * kAnswerPatience <= port_.now();
    });
    const auto is_awaited = [&](const Source* source) {
        const bool is_answering = source->state == Source::State::listing && source->heard_at > source->opened_at;
        return source->keeps() && sources_.is_awaited(*source) && (!has_waited || is_answering);
    };
    track.is_behind = true;
    if (track.reading || search_until_ || std::ranges::any_of(sources, is_awaited)) return;
    Source* current = current_source(log, sources, self_, salt_);
    const Holding* holding = current != nullptr ? &current->logs.at(log) : nullptr;
    const bool is_whole = holding != nullptr && reach_of(*holding).offset == 0 && holes_of(*holding).empty();
    if (Source& first = *sources.front();
        !is_whole && first.info.id == log.publisher && !first.is_listed && !first.is_given_up && !first.is_gone)
        return sources_.need(first);
    track.is_behind = current != nullptr;
    if (current == nullptr) return warn_if_narrow(log, sources);
    Source* older = older_source(log, sources, *current);
    if (!cursor_.logs.contains(log) && !make_cursor_room()) return;
    cursor_.logs.try_emplace(log, wire::LogCursor{.is_starting = true});
    if (!track.has_older_last) note_owed_last(log, older != nullptr ? older->logs.at(log) : *holding);
    const wire::Position reach = reach_of(*holding);
    const bool has_split = older != nullptr && is_split(log, sources, older->logs.at(log), reach);
    if (reach.offset != 0 && !has_split) warn_if_narrow(log, sources);
    if (older == nullptr || track.has_older_last) return read_last(log, track, *current, wire::kBeyondAll);
    if (has_split && cursor_.logs.at(log).gap_end < reach) {
        sink_.take(Complaint{older->info.id, "it has only some of the last events of log " + text_of(log) +
                                                 "; a narrower pattern reads the others"});
        report_gap(log, {{}, reach}, GapReason::missing);
    }
    read_last(log, track, *older, reach);
}

void Subscription::read_last(const wire::LogId& log, Track& track, Source& source, wire::Position until) {
    if (source.state != Source::State::open) return sources_.need(source);
    Holding holding = source.logs.at(log);
    if (track.has_older_last) holding.retained = {};
    report_holes(log, holding, until);
    const wire::Position after = cursor_.logs.at(log).done.end();
    const Reading reading{.span = {{}, until}, .is_seeking = true, .is_for_last = true};
    links_.send(source.link, wire::ReadLast{begin_read(log, track, source, reading), log, after, age_for(source)});
}

// A cursor has room for one span. It needs a second only if it was taken among the last events.
void Subscription::note_owed_last(const wire::LogId& log, const Holding& oldest) {
    wire::LogCursor& cursor = cursor_.logs.at(log);
    const wire::Span unknown{cursor.done.end(), known_from(oldest)};
    if (cursor.owed_last.to > unknown.from) cursor.owed_last = {};
    if (unknown.to.offset == 0 || unknown.to <= unknown.from || unknown.to == wire::kBeyondAll) return;
    if (cursor.owed_last != wire::Span()) report_owed_last(log);
    cursor.owed_last = unknown;
}

void Subscription::report_owed_last(const wire::LogId& log) {
    const wire::LogCursor& cursor = cursor_.logs.at(log);
    ++counters_.gaps;
    sink_.take(Gap{log, cursor.owed_last, GapReason::missing}, cursor);
}

bool Subscription::may_have_owed_last(const Source& source, const wire::LogId& log) const {
    const auto cursor = cursor_.logs.find(log);
    if (cursor == cursor_.logs.end() || cursor->second.owed_last.to <= cursor->second.owed_last.from) return false;
    const auto holding = source.is_listed && source.keeps() ? source.logs.find(log) : source.logs.end();
    return holding != source.logs.end() && known_from(holding->second) < cursor->second.owed_last.to;
}

bool Subscription::fetch_owed_last(const wire::LogId& log, Track& track, const std::vector<Source*>& sources) {
    if (track.reading && track.reading->is_for_last) return true;
    wire::LogCursor& cursor = cursor_.logs.at(log);
    for (Source* source : sources) {
        if (!may_have_owed_last(*source, log)) continue;
        const Holding& holding = source->logs.at(log);
        const bool is_behind = end_of(holding) < cursor.done.end();
        // A log is not listed again while it is read, so a hole before its first event would go unnoticed.
        const bool has_holes =
            !holes_of(holding).empty() || (holding.sent != wire::Position() && reach_of(holding) > cursor.owed_last.to);
        const bool is_healing = is_behind || (has_holes && holding.state != wire::CopyState::current);
        if (is_healing && !sources_.is_absent(log.publisher)) continue;
        // Without a proven start, late events could not be told from the others.
        if (is_behind || has_holes || holding.retained.lost != wire::Span() ||
            cursor.done.end() < cursor.owed_last.to) {
            report_owed_last(log);
            return cursor.owed_last = {}, false;
        }
        track.is_behind = true;
        if (source->state != Source::State::open) return sources_.need(*source), true;
        const Reading reading{.span = cursor.owed_last, .is_seeking = true, .is_for_last = true};
        links_.send(source->link, wire::ReadLast{begin_read(log, track, *source, reading), log, reading.span.from});
        return true;
    }
    return false;
}

// A batch without bodies only proves the start.
void Subscription::take_last(Source& source, const wire::Batch& batch, base::Bytes& bytes) {
    const auto is_wanted = [&](const wire::BatchSection& section) {
        return !section.body.empty() && wire::covers(patterns_, section.topic);
    };
    if (std::ranges::none_of(batch.sections, is_wanted)) return;
    const auto ticket = ticket_for(source, batch);
    const auto holding = source.logs.find(batch.log);
    const wire::Retained retained = holding != source.logs.end() ? holding->second.retained : wire::Retained();
    if (role_ == wire::ReaderRole::keeper) {
        tracks_.at(batch.log).stall_at = port_.now() + kShunFor;
        if (ticket)
            return sink_.retain(*wire::read_batch(batch.log, wire::filtered(batch, patterns_)), *ticket, retained);
        return sink_.take(Gap{batch.log, {batch.first, batch.end()}, GapReason::denied}, {});
    }
    if (batch.end() > tracks_.at(batch.log).reading->span.to) return end_last(source, batch.log, {}, batch.end());
    wire::LogCursor& cursor = cursor_.logs.at(batch.log);
    if (batch.end() <= (cursor.is_starting ? cursor.done.end() : cursor.owed_last.from)) return;
    if (cursor.is_starting && batch.end() <= retained.end && std::max(batch.end(), cursor.gap_end) < retained.lost.to)
        report_gap(batch.log, retained.lost, GapReason::missing);
    if (!ticket || !sink_.take(batch, std::move(bytes), *ticket, cursor))
        report_gap(batch.log, {batch.first, batch.end()}, ticket ? GapReason::missing : GapReason::denied);
    if (!cursor.is_starting) return void(cursor.owed_last.from = batch.end());
    if (batch.end() <= cursor.owed_last.to) cursor.owed_last = {};  // It has more than it has listed.
    cursor.done = wire::RunSet({{}, batch.end()});
}

void Subscription::end_last(Source& source, const wire::LogId& log, wire::Position proven, wire::Position start) {
    Track& track = tracks_.at(log);
    const wire::Position until = track.reading->span.to;
    const std::uint64_t sum = track.reading->retained_sum;
    track.stall_at.reset();
    stop(track);
    if (role_ == wire::ReaderRole::keeper) {
        if (source.logs.contains(log)) source.logs.at(log).retained_taken = sum;
        return;
    }
    wire::LogCursor& cursor = cursor_.logs.at(log);
    // The holder has left out what it stored after the subscription began, and no other source will send that.
    const auto holding = source.logs.find(log);
    const wire::Span left{holding != source.logs.end() ? std::max(start, holding->second.retained.end) : start, until};
    if (until != wire::kBeyondAll && left.from.offset < until.offset) report_gap(log, left, GapReason::missing);
    if (!cursor.is_starting) return void(cursor.owed_last = {});
    track.has_older_last = until != wire::kBeyondAll;
    if (track.has_older_last) return;
    start = std::max(start, cursor.gap_end);
    if (holding != source.logs.end())
        start = std::max(start, end_of_retained(log, sources_.of(log.publisher), holding->second));
    cursor = {
        wire::RunSet({{}, std::max(proven, cursor.done.end())}), start, cursor.listed, {}, false, cursor.owed_last};
}

// A topic may have had a newer event in a hole. That is told first, so that no cursor passes a hole in silence.
void Subscription::report_holes(const wire::LogId& log, const Holding& holding, wire::Position until) {
    for (const wire::RunSet holes = holes_of(holding); const wire::Run& hole : holes.runs()) {
        if (hole.from >= until) return;
        const wire::LogCursor& cursor = cursor_.logs.at(log);
        if (hole.to > std::max(cursor.done.end(), cursor.gap_end))
            report_gap(log, {hole.from, hole.to}, GapReason::missing);
    }
}

bool Subscription::lacks_retained(const wire::LogId& log, const Holding& holding) {
    const std::uint64_t sum = holding.retained.sum;
    return retains(holding) && sum != holding.retained_taken && sum != sink_.retained(log).sum;
}

// All are fetched again when they change, because the source may have gained old ones from a third holder.
// This interrupts the copying of the log, so a source that stalls is avoided for a while.
bool Subscription::fetch_retained(const wire::LogId& log, Track& track, const std::vector<Source*>& sources) {
    if (track.reading && track.reading->is_for_last) {
        stall_at_ = base::earliest(stall_at_, track.stall_at);
        if (track.stall_at > port_.now()) return true;
        ++counters_.stalls;
        sources_.find(track.reading->source)->logs[log].avoided_until = port_.now() + kShunMax;
        track.stall_at.reset();
        end_read(track);
    }
    for (Source* source : sources) {
        const auto found = source->is_listed && source->info.id != self_ ? source->logs.find(log) : source->logs.end();
        if (found == source->logs.end()) continue;
        const Holding& holding = found->second;
        const bool has_all = !lacks_retained(log, holding);
        if (has_all && !holding.is_partial) sink_.on_all_retained(log, holding.retained);
        if (has_all || holding.avoided_until > port_.now()) continue;
        if (source->state != Source::State::open) {
            sources_.need(*source);
            continue;
        }
        const Reading reading{.span = {{}, holding.retained.end},
                              .is_seeking = true,
                              .is_for_last = true,
                              .retained_sum = holding.retained.sum};
        links_.send(source->link, wire::ReadLast{begin_read(log, track, *source, reading), log, {}});
        track.is_behind = true;
        track.stall_at = port_.now() + kShunFor;
        stall_at_ = base::earliest(stall_at_, track.stall_at);
        return true;
    }
    return false;
}

}  // namespace grapevine::services::topics
