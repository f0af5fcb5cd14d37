// Reads the last event of each topic, and the batches that other holders retain (subscription.hpp, rule 8).

#include <algorithm>
#include <tuple>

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
    return holes;
}

// The lowest has the last events of the most topics.
auto reach_of(const Holding& holding, bool is_publisher) {
    return std::tuple(holding.retained == wire::Retained(),
                      holding.spans.empty() ? wire::kBeyondAll : holding.spans.front().from, !holes_of(holding).empty(),
                      holding.state == wire::CopyState::catching_up, is_publisher);
}

}  // namespace

bool Subscription::is_starting(const wire::LogId& log) const {
    const auto cursor = cursor_.logs.find(log);
    return cursor != cursor_.logs.end() ? cursor->second.is_starting : cursor_.wants_last && cursor_.start.is_by_age();
}

// Waits for the keepers, because one of them may retain what the others have let expire.
void Subscription::choose_last(const wire::LogId& log, Track& track, const std::vector<Source*>& sources) {
    const auto is_awaited = [&](const Source* source) { return source->keeps() && sources_.is_awaited(*source); };
    track.is_behind = true;
    if (track.reading || search_until_ || std::ranges::any_of(sources, is_awaited)) return;
    const auto reach = [&](const Source& source) {
        return std::tuple_cat(reach_of(source.logs.at(log), source.info.id == log.publisher),
                              std::tuple(source.info.id != self_, base::first_word(source.info.id.bytes) ^ salt_));
    };
    Source* best = nullptr;
    for (Source* source : sources) {
        const auto holding = source->is_listed ? source->logs.find(log) : source->logs.end();
        if (holding == source->logs.end() || holding->second.is_partial) continue;
        if (best == nullptr || reach(*source) < reach(*best)) best = source;
    }
    track.is_behind = best != nullptr;
    if (best == nullptr) return;
    Source& first = *sources.front();
    const bool is_publisher_unasked =
        first.info.id == log.publisher && !first.is_listed && !first.is_given_up && !first.is_gone;
    if (is_publisher_unasked && !holes_of(best->logs.at(log)).empty()) return sources_.need(first);
    if (best->state != Source::State::open) return sources_.need(*best);
    report_holes(*best, log);
    const auto cursor = cursor_.logs.find(log);
    const wire::Position after = cursor != cursor_.logs.end() ? cursor->second.done.end() : wire::Position();
    const std::uint64_t number = begin_read(log, track, *best, {.is_seeking = true, .is_for_last = true});
    links_.send(best->link, wire::ReadLast{number, log, after, age_for(*best)});
}

// A batch without bodies only proves the start.
void Subscription::take_last(Source& source, const wire::Batch& batch, base::Bytes& bytes) {
    const auto is_wanted = [&](const wire::BatchSection& section) {
        return !section.body.empty() && wire::covers(patterns_, section.topic);
    };
    if (std::ranges::none_of(batch.sections, is_wanted)) return;
    const auto ticket = ticket_for(source, batch);
    if (role_ == wire::ReaderRole::keeper) {
        tracks_.at(batch.log).stall_at = port_.now() + kShunFor;
        if (ticket) return sink_.retain(*wire::read_batch(batch.log, wire::filtered(batch, patterns_)), *ticket);
        return sink_.take(Gap{batch.log, {batch.first, batch.end()}, GapReason::denied}, {});
    }
    if (!make_cursor_room()) return;
    wire::LogCursor& cursor = cursor_.logs.try_emplace(batch.log, wire::LogCursor{.is_starting = true}).first->second;
    if (batch.end() <= cursor.done.end()) return;
    if (!ticket || !sink_.take(batch, std::move(bytes), *ticket, cursor))
        report_gap(batch.log, {batch.first, batch.end()}, ticket ? GapReason::missing : GapReason::denied);
    cursor.done = wire::RunSet({{}, batch.end()});
}

void Subscription::end_last(Source& source, const wire::LogId& log, wire::Position proven, wire::Position start) {
    Track& track = tracks_.at(log);
    const wire::Position listed_end = track.reading->span.to;
    track.stall_at.reset();
    stop(track);
    if (role_ == wire::ReaderRole::keeper) {
        if (source.logs.contains(log)) source.logs.at(log).retained_taken = listed_end;
        return;
    }
    if (!make_cursor_room()) return;
    wire::LogCursor& cursor = cursor_.logs.try_emplace(log, wire::LogCursor{.is_starting = true}).first->second;
    cursor = {wire::RunSet({{}, std::max(proven, cursor.done.end())}), start, cursor.listed};
}

// A topic may have had a newer event in a hole, or only at a keeper of some of the topics. That is told first, so
// that no cursor passes a hole in silence.
void Subscription::report_holes(Source& source, const wire::LogId& log) {
    const Holding& holding = source.logs.at(log);
    for (const wire::RunSet holes = holes_of(holding); const wire::Run& hole : holes.runs()) {
        if (!make_cursor_room()) return;
        const wire::LogCursor& cursor =
            cursor_.logs.try_emplace(log, wire::LogCursor{.is_starting = true}).first->second;
        if (hole.to > std::max(cursor.done.end(), cursor.gap_end))
            report_gap(log, {hole.from, hole.to}, GapReason::missing);
    }
    for (const Source* other : sources_.of(log.publisher)) {
        const auto part = other->logs.find(log);
        if (part != other->logs.end() && part->second.is_partial && part->second.retained != wire::Retained() &&
            holding.retained == wire::Retained())
            sink_.take(Complaint{other->info.id, "it retains last events of only some of these topics in log " +
                                                     text_of(log) + "; a narrower pattern reads them"});
    }
}

bool Subscription::lacks_retained(const wire::LogId& log, const Holding& holding) {
    return holding.retained.end > holding.retained_taken && holding.retained.sum != sink_.retained(log).sum;
}

void Subscription::fetch_retained_again(const wire::LogId& log) {
    for (Source* source : sources_.of(log.publisher))
        if (const auto holding = source->logs.find(log); holding != source->logs.end())
            holding->second.retained_taken = {};
}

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
        if (holding.avoided_until > port_.now() || !lacks_retained(log, holding)) continue;
        if (source->state != Source::State::open) {
            sources_.need(*source);
            continue;
        }
        const Reading reading{.span = {{}, holding.retained.end}, .is_seeking = true, .is_for_last = true};
        links_.send(source->link,
                    wire::ReadLast{begin_read(log, track, *source, reading), log, holding.retained_taken});
        track.is_behind = true;
        track.stall_at = port_.now() + kShunFor;
        stall_at_ = base::earliest(stall_at_, track.stall_at);
        return true;
    }
    return false;
}

}  // namespace grapevine::services::topics
