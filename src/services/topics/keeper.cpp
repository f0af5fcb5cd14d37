#include "services/topics/keeper.hpp"

#include <algorithm>
#include <utility>

#include "base/hashes.hpp"

namespace grapevine::services::topics {

Keeper::Keeper(const Parts& parts, const base::EndpointId& self)
    : keep_(parts.config.keep),
      port_(parts.port),
      store_(parts.store),
      publisher_(parts.publisher),
      holder_(parts.holder),
      peer_gaps_(parts.peer_gaps),
      counters_(parts.counters),
      self_(self) {}

wire::RunSet Keeper::stored(const wire::LogId& own) {
    const Log* log = store_.find(own);
    return log == nullptr ? wire::RunSet() : log->done();
}

wire::Cursor Keeper::cursor() const {
    wire::Cursor cursor;
    for (const auto& [id, log] : store_.logs())
        cursor.logs[id].done = log.done();
    return cursor;
}

void Keeper::note(const std::string& subject, const base::Status& room) {
    if (room && stopped_.erase(subject) > 0) port_.report(LogTrouble{subject, ""});
    if (!room && stopped_.size() < 2 * kTenantsMax && stopped_.insert(subject).second)
        port_.report(LogTrouble{subject, room.error().message + "; this keeper copies no more of it"});
}

bool Keeper::review_room(const Log& log) {
    const base::Status room = store_.has_room(log, 1);
    note("tenant " + log.id.tenant, room);
    return room.has_value();
}

// A keeper that has only fallen behind for a moment stays `current`.
bool Keeper::follow(const wire::LogId& id, wire::CopyState state) {
    const bool is_new = store_.find(id) == nullptr;
    if (id.publisher == self_) return is_new || review_room(*store_.find(id));
    const auto log = store_.find_or_add(id);
    if (is_new) note(kNewLogs, log ? base::Status() : tl::unexpected(log.error()));
    const bool room = log && review_room(**log);
    const bool takes_all = room && (*log)->inventory.denied.topics.empty() && wire::covers(keep_, id.tenant + "/**");
    holder_.set_taken(id, takes_all ? Cover::all : room ? Cover::part : Cover::none);
    if (!log) return false;
    wire::CopyState& copy = (*log)->copy;
    const wire::CopyState now = !room || state == wire::CopyState::idle ? wire::CopyState::idle : std::max(state, copy);
    if (std::exchange(copy, now) != now) holder_.on_changed(id, Holder::Urgency::now);
    store_.end_retained_loss(**log);
    store_.forget_if_empty(id);
    return room;
}

bool Keeper::take(const wire::Batch& batch, base::Bytes&& bytes, base::ByteView ticket,
                  const wire::LogCursor& /*before*/) {
    const auto log = store_.find_or_add(batch.log);
    if (!log) return false;
    counters_.kept += batch.count;
    if (batch.log.publisher == self_)
        publisher_.restore(batch, std::move(bytes));
    else
        store_.append(**log, batch, std::move(bytes), {ticket});
    return true;
}

void Keeper::take(const Gap& gap, const wire::LogCursor& /*before*/) {
    const std::string fate = gap.log.publisher == self_ ? " are not restored on this node"
                                                        : " cannot be kept: " + std::string(name(gap.reason));
    port_.report(Warning{"log " + text_of(gap.log) + ": offsets " + std::to_string(gap.span.from.offset) + " to " +
                         std::to_string(gap.span.to.offset) + fate});
}

void Keeper::take(const Complaint& complaint) {
    port_.report(Warning{"holder " + complaint.holder.short_hex() + ": " + complaint.text});
}

// A keeper's only coarse run is the expired part of the log.
wire::RunSet Keeper::reopen(const wire::LogId& id, wire::Position /*end*/, const wire::RunSet& done) {
    Log* log = store_.find(id);
    if (log == nullptr || id.publisher == self_) return done;
    store_.lower_floor(*log);
    return log->done();
}

void Keeper::on_denied(const wire::Batch& batch, std::string_view topic) {
    if (const auto log = store_.find_or_add(batch.log)) store_.note_denied(**log, topic, batch.end());
}

bool Keeper::can_retain(const wire::Batch& batch, base::ByteView ticket) {
    if (store_.can_retain(batch, ticket)) return true;
    note_gap(batch.log, {batch.first, batch.end()});
    return false;
}

void Keeper::note_gap(const wire::LogId& log, const wire::Span& span) {
    peer_gaps_.on_left_out(log, span);
    holder_.on_changed(log, Holder::Urgency::now);
}

void Keeper::on_end_missed(const wire::LogId& id, const wire::Span& span) {
    Log* log = id.publisher == self_ ? nullptr : store_.find(id);
    if (log != nullptr) store_.note_missed_end(*log, span);
}

void Keeper::on_listing(const Source& keeper) {
    peer_gaps_.on_listing(keeper);
    if (asked_.size() == wire::kKnownKeepersMax || !asked_.insert(keeper.info.id).second) return;
    for (const auto& [id, holding] : keeper.logs) {
        Log* log = id.publisher == keeper.info.id || holding.spans.empty() ? nullptr : store_.find(id);
        if (log == nullptr || log->inventory.denied.until <= holding.spans.front().from) continue;
        to_retry_.insert(id);
        retry_denied(*log);
    }
}

void Keeper::on_written(Log& log) {
    retry_denied(log);
    store_.end_retained_loss(log);
}

void Keeper::retry_denied(Log& log) {
    if (log.tail.empty() && to_retry_.erase(log.id) > 0) store_.reopen_denied(log);
}

wire::Retained Keeper::retained(const wire::LogId& id) {
    const Log* log = store_.find(id);
    wire::Retained own = log != nullptr ? log->retained_summary() : wire::Retained();
    if (log != nullptr && own.sum == log->inventory.retained.healed_sum) own = {};  // That file is damaged.
    return own;
}

void Keeper::retain(const wire::Batch& batch, base::ByteView ticket, const wire::Retained& other) {
    const auto log = store_.find_or_add(batch.log);
    if (!log) return;
    const wire::Span unfollowed{std::max(batch.end(), other.followed.to), (*log)->followed().from};
    const wire::Span lost = unfollowed.from < unfollowed.to ? enclosing(other.lost, unfollowed) : other.lost;
    store_.retain(**log, {{ticket.begin(), ticket.end()}, {batch.bytes.begin(), batch.bytes.end()}, lost});
}

void Keeper::on_all_retained(const wire::LogId& id, const wire::Retained& other) {
    Log* log = id.publisher == self_ ? nullptr : store_.find(id);
    if (log != nullptr && store_.follow_with(*log, other, other.sum == retained(id).sum))
        holder_.on_changed(id, Holder::Urgency::idle);
}

bool Keeper::has_stored(const wire::LogId& id, std::span<const wire::Span> spans) {
    const Log* log = store_.find(id);
    if (log != nullptr && !log->fetched.empty()) return false;
    if (spans.empty()) return true;
    if (log == nullptr || log->suspects > 0 || to_retry_.contains(id)) return false;
    return log->floor <= spans.front().from && spans.back().to <= log->first_unwritten() &&
           log->done().count_lacking(spans) == 0;
}

// Too many topics are recorded as their whole tenant. Any new ticket may grant some of those.
bool Keeper::may_be_granted(Log& log) {
    const base::EndpointId& publisher = log.id.publisher;
    const base::ByteView ticket = port_.ticket_of(publisher);
    return std::ranges::any_of(log.inventory.denied.topics, [&](std::string_view topic) {
        if (port_.proves(publisher, ticket, publisher, topic)) return true;
        const std::uint64_t sum = base::siphash({}, ticket);
        return topic.ends_with("**") && std::exchange(log.tried_ticket, sum) != sum;
    });
}

std::optional<wire::LogKept> Keeper::synced(const wire::LogId& id) {
    Log* log = store_.find(id);
    if (log == nullptr) return wire::LogKept{id.tenant, {}};
    if (log->tail.empty() && may_be_granted(*log)) store_.reopen_denied(*log);
    if (log->suspects > 0) return std::nullopt;
    return wire::LogKept{
        id.tenant, {log->floor, log->first_unwritten()}, log->inventory.denied, log->inventory.skipped};
}

}  // namespace grapevine::services::topics
