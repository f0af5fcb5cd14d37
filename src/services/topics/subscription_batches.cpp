// Validates and delivers the batches that a source sends (subscription.hpp, rules 1, 4 and 5).

#include <algorithm>
#include <utility>

#include "services/topics/store.hpp"
#include "services/topics/subscription.hpp"

namespace grapevine::services::topics {

namespace {

constexpr std::size_t kTicketsOfLogMax = 4;

}  // namespace

void Subscription::on_ticket(const wire::LogId& log, base::Bytes& ticket) {
    std::vector<base::Bytes>& tickets = tracks_.at(log).tickets;
    if (ticket.size() > wire::kAdmissionTicketMax) return;
    std::erase(tickets, ticket);
    tickets.insert(tickets.begin(), std::move(ticket));
    tickets.resize(std::min(tickets.size(), kTicketsOfLogMax));
}

// A batch from the publisher is checked against its current ticket. That ticket is also accepted for batches from a
// keeper, because the mesh may have been closed or changed its authority since they were stored.
std::optional<base::ByteView> Subscription::ticket_for(const Source& source, const wire::Batch& batch) {
    const base::EndpointId& publisher = batch.log.publisher;
    const auto grants_all = [&](base::ByteView ticket) {
        const auto grants = [&](std::string_view topic) {
            return port_.proves(source.info.id, ticket, publisher, topic);
        };
        return batch.sections.empty() ? grants({})
                                      : std::ranges::all_of(batch.sections, grants, &wire::BatchSection::topic);
    };
    if (source.info.id != publisher)
        for (const base::Bytes& ticket : tracks_.at(batch.log).tickets)
            if (grants_all(ticket)) return ticket;
    const base::ByteView present = port_.ticket_of(publisher);
    return grants_all(present) ? std::optional(present) : std::nullopt;
}

bool Subscription::is_whole_and_next(const Source& source, const wire::Batch& batch) {
    const auto is_granted = [&](const wire::BatchSection& section) {
        return section.body.empty() || port_.cover(source.info.id, wire::TopicRight::keep, section.topic) == Cover::all;
    };
    const wire::RunSet& done = cursor_.logs.at(batch.log).done;
    return (done.empty() || done.reaches(batch.previous_end())) && !wire::omits(batch, patterns_) &&
           std::ranges::all_of(batch.sections, is_granted) && ticket_for(source, batch);
}

// A batch received while seeking proves a position.
void Subscription::on_batch(Source& source, const wire::LogId& log, base::Bytes& bytes) {
    const auto batch = wire::read_batch(log, bytes);
    const bool needs_proof = source.info.id != log.publisher || role_ == wire::ReaderRole::keeper;
    if (!batch || (needs_proof && source.info.id != self_ && !wire::is_authentic(*batch))) {
        ++counters_.forged;
        return complain(source, "it has sent a batch of log " + text_of(log) + " that its publisher has not signed",
                        kShunMax);
    }
    if (source.info.id != self_) counters_.bytes_received += bytes.size();
    Track& track = tracks_.at(log);
    if (track.reading->is_seeking) {
        track.reading->span.from = std::max(track.reading->span.from, batch->end());
        return track.reading->is_for_last ? take_last(source, *batch, bytes) : void();
    }
    wire::Span& asked = track.reading->span;
    if (batch->end() <= asked.from || batch->first >= asked.to) return;
    Holding& holding = source.logs[log];
    holding.lack({std::exchange(asked.from, batch->end()), batch->first});
    holding.note_sent(batch->run());
    if (is_restoring(log)) cursor_.logs.at(log).done = sink_.stored(log);
    const wire::Run* done = cursor_.logs.at(log).done.at(batch->first);
    if (holding.is_partial && !is_whole_and_next(source, *batch)) {
        holding.lack({batch->first, std::max(holding.end, batch->end())});
        return stop(track);
    }
    if (done == nullptr || done->to < batch->end()) take_batch(source, *batch, bytes);
    if (track.reading) on_progress(log, track);
}

void Subscription::take_batch(Source& source, const wire::Batch& batch, base::Bytes& bytes) {
    const wire::LogId& log = batch.log;
    wire::LogCursor& cursor = cursor_.logs.at(log);
    const auto ticket = ticket_for(source, batch);
    const bool fits = sink_.can_retain(batch, ticket ? *ticket : port_.ticket_of(log.publisher)) &&
                      (!is_restoring(log) || sink_.prepare_restore(batch, tracks_.at(log).target));
    if (fits && !ticket && role_ == wire::ReaderRole::keeper && source.info.id == log.publisher)
        return take_without_denied(source, batch);
    std::optional<GapReason> unusable;
    if (!ticket) unusable = GapReason::denied;
    if (!fits || wire::omits(batch, patterns_)) unusable = GapReason::missing;
    const wire::Run* before = cursor.done.before(batch.previous_end());
    const bool reopens = batch.is_restore_marker() && before != nullptr && before->is_coarse() &&
                         before->to.epoch != batch.previous_epoch;
    if (unusable) source.logs[log].lack({batch.first, batch.end()});
    if (!reopens && !pass_to(batch, unusable)) return stop(tracks_.at(log));
    if (unusable) return;
    if (reopens) cursor.done = sink_.reopen(log, batch.previous_end(), cursor.done);
    if (!sink_.take(batch, std::move(bytes), *ticket, cursor))
        report_gap(log, {batch.first, batch.end()}, GapReason::missing);
    add_done(cursor, batch.run());
    if (reopens) stop(tracks_.at(log));
}

bool Subscription::is_offered_by_keeper(const wire::Batch& batch) {
    return std::ranges::any_of(sources_.of(batch.log.publisher), [&](const Source* source) {
        const auto holding = source->logs.find(batch.log);
        if (source->info.id == batch.log.publisher || !source->is_listed || holding == source->logs.end()) return false;
        if (holding->second.is_partial || holding->second.avoided_until > port_.now()) return false;
        const auto next = next_of(batch.log, holding->second);
        return next && next->from <= batch.first;
    });
}

// A keeper stores the heads of batches whose publisher has lost its grant. Otherwise it could not confirm later
// batches.
void Subscription::take_without_denied(Source& source, const wire::Batch& batch) {
    const base::EndpointId& publisher = batch.log.publisher;
    const base::ByteView ticket = port_.ticket_of(publisher);
    if (!port_.proves(publisher, ticket, publisher, {}))
        return complain(source, "its admission ticket is not valid here");
    if (is_offered_by_keeper(batch)) {  // It may have the ticket that granted them.
        source.logs[batch.log].avoided_until = port_.now() + kShunFor;
        return stop(tracks_.at(batch.log));
    }
    if (!pass_to(batch, std::nullopt)) return stop(tracks_.at(batch.log));
    wire::LogCursor& cursor = cursor_.logs.at(batch.log);
    wire::Patterns granted;
    for (const wire::BatchSection& section : batch.sections) {
        if (section.body.empty()) continue;
        if (port_.proves(publisher, ticket, publisher, section.topic))
            granted.emplace_back(section.topic);
        else
            sink_.on_denied(batch, section.topic);
    }
    base::Bytes rest = wire::filtered(batch, granted);
    const wire::Batch read = *wire::read_batch(batch.log, rest);
    (void)sink_.take(read, std::move(rest), ticket, cursor);
    add_done(cursor, batch.run());
}

// Progress resets gap_end, so that a gap that a holder has merely claimed cannot hide a real gap later.
void Subscription::add_done(wire::LogCursor& cursor, const wire::Run& run) const {
    if (run.to > cursor.done.end()) cursor.gap_end = {};
    cursor.done.add(run);
    if (role_ != wire::ReaderRole::keeper) cursor.done.limit(wire::kCursorRunsMax);
}

// A hole that nobody can fill is a gap, unless it was reported as one before.
bool Subscription::pass_holes_before(const wire::LogId& log, wire::Position next) {
    Track& track = tracks_.at(log);
    wire::LogCursor& cursor = cursor_.logs.at(log);
    for (const wire::Position end : cursor.done.missing_ends()) {
        if (end <= track.holes_passed || end.offset == 0 || end > next) continue;
        if (next == wire::kBeyondAll && end <= cursor.branch_end) continue;  // No event waits for this survey.
        track.block = Sources::Thorough::yes;
        if (!may_pass(log, track, end, track.block)) {
            track.blocked_at = end;
            return false;
        }
        track.holes_passed = end;
        if (end > cursor.branch_end) report_lost(log, {cursor.done.hole_at({end.epoch, end.offset - 1}).from, end});
    }
    return true;
}

// A late batch that lands in a known hole passes without a new gap report, because the hole was already reported.
bool Subscription::pass_to(const wire::Batch& batch, std::optional<GapReason> unusable) {
    const wire::LogId& log = batch.log;
    Track& track = tracks_.at(log);
    const wire::RunSet& done = cursor_.logs.at(log).done;
    if (sink_.fills_holes_first() && !pass_holes_before(log, batch.first)) return false;
    if (!unusable && (done.at(batch.first) != nullptr || done.before(batch.first) != nullptr)) return true;
    const wire::Span hole = done.hole_at(batch.first);
    const auto is_later_in_hole = [&](wire::Position end) { return batch.first < end && end <= hole.to; };
    if (hole.to != wire::kBeyondAll && std::ranges::any_of(done.missing_ends(), is_later_in_hole)) return true;
    if (unusable && batch.end() <= cursor_.logs.at(log).gap_end) return true;
    const bool skips = !done.reaches(batch.previous_end());
    const wire::Position target = unusable ? batch.end() : batch.first;
    if (skips) track.needed = batch.previous_end();
    track.block = skips || unusable ? Sources::Thorough::yes : Sources::Thorough::no;
    if (!may_pass(log, track, target, track.block)) {
        track.blocked_at = target;
        return false;
    }
    const std::uint64_t gaps = counters_.gaps;
    if (skips)
        report_lost(log, {done.hole_at({batch.previous_epoch, batch.first.offset - 1}).from, batch.previous_end()});
    // A reader of last events starts here. Without a gap, no older event may follow this batch.
    if (skips && cursor_.wants_last && done.empty() && counters_.gaps == gaps)
        cursor_.logs.at(log).done = wire::RunSet({{}, batch.previous_end()});
    if (unusable) report_gap(log, {skips ? batch.first : std::max(hole.from, batch.first), batch.end()}, *unusable);
    return true;
}

// Skips the source that is being read, because its listing may be out of date.
const Source* Subscription::partial_holder_of(const wire::LogId& log, const wire::Span& span) {
    const std::optional<Reading>& reading = tracks_.at(log).reading;
    const auto overlaps = [&](const wire::Span& held) { return held.from < span.to && span.from < held.to; };
    for (const Source* source : sources_.of(log.publisher)) {
        const auto holding = source->logs.find(log);
        if (holding == source->logs.end() || (reading && reading->source == source->info.id)) continue;
        if (holding->second.is_partial && std::ranges::any_of(holding->second.spans, overlaps)) return source;
    }
    return nullptr;
}

// Events that expired before the subscription began are not reported as a gap.
void Subscription::report_lost(const wire::LogId& log, const wire::Span& span) {
    wire::LogCursor& cursor = cursor_.logs.at(log);
    const Source* partial = partial_holder_of(log, span);
    if (partial != nullptr && role_ == wire::ReaderRole::subscriber && cursor.gap_end != span.to)
        sink_.take(Complaint{partial->info.id, "it has only some topics of the gap in log " + text_of(log) +
                                                   "; a narrower pattern reads them"});
    const GapReason reason = partial != nullptr ? GapReason::missing : reason_of(log, span);
    if (sink_.fills_holes_first()) cursor.branch_end = std::max(cursor.branch_end, span.to);
    if (!cursor_.is_new || !cursor.done.empty() || reason != GapReason::expired) return report_gap(log, span, reason);
    cursor.gap_end = span.to;
    if (cursor_.start == wire::ReadStart()) sink_.on_expired_before_start();
}

// Skips any part of the gap that was already reported.
void Subscription::report_gap(const wire::LogId& log, wire::Span span, GapReason reason) {
    wire::LogCursor& cursor = cursor_.logs.at(log);
    if (span.from < cursor.gap_end && cursor.gap_end <= span.to) span.from = cursor.gap_end;
    if (span.to <= span.from) return;
    ++counters_.gaps;
    if (sink_.fills_holes_first()) cursor.branch_end = std::max(cursor.branch_end, span.to);
    sink_.take(Gap{log, span, reason}, cursor);
    cursor.gap_end = span.to;
}

// An unproven position from a keeper does not move the cursor. It only suppresses gaps before that position.
void Subscription::on_begin(Source& source, const wire::LogId& log, wire::Position position) {
    Track& track = tracks_.at(log);
    if (!track.reading->is_seeking || position >= wire::kBeyondAll)
        return complain(source, "it sent a start position that was not requested");
    const wire::Position proven =
        source.info.id == log.publisher ? position : std::min(position, track.reading->span.from);
    if (track.reading->is_for_last) return end_last(source, log, proven, position);
    stop(track);
    if (make_cursor_room()) cursor_.logs.try_emplace(log, wire::LogCursor{wire::RunSet({{}, proven}), position});
}

void Subscription::on_skip(Source& source, const wire::LogId& log, const wire::Span& span) {
    Track& track = tracks_.at(log);
    wire::Span& asked = track.reading->span;
    if (source.info.id != log.publisher || track.reading->is_seeking || span.from != asked.from ||
        span.to <= span.from || span.to.epoch != span.from.epoch)
        return complain(source, "it has skipped events of log " + text_of(log));
    asked.from = span.to;
    const wire::Run run{span.from, span.to, span.from.epoch};
    source.logs[log].note_sent(run);
    add_done(cursor_.logs.at(log), run);
    on_progress(log, track);
}

void Subscription::on_end(Source& source, const wire::LogId& log, wire::Position end) {
    dirty_.insert(log);
    const Reading& reading = *tracks_.at(log).reading;
    if (!source.logs.contains(log) || reading.is_seeking) return;
    Holding& holding = source.logs.at(log);
    holding.end = end;
    cut(holding.spans, end);
    holding.lack({reading.span.from, std::min(end, reading.span.to)});
}

void Subscription::on_progress(const wire::LogId& log, Track& track) {
    track.patience = kStall;
    if (track.stall_at) track.stall_at = port_.now() + kStall;
    const wire::Span& asked = track.reading->span;
    if (track.is_behind && asked.from >= std::min(asked.to, track.target)) dirty_.insert(log);
    if (cursor_.wants_last && cursor_.logs.at(log).owed_last != wire::Span()) dirty_.insert(log);
    if (role_ == wire::ReaderRole::keeper && !sink_.follow(log, track.copy)) end_read(track);
}

}  // namespace grapevine::services::topics
