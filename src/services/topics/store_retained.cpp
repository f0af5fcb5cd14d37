// Retains the last event of each topic after it has expired (store.hpp, rule 10).

#include <algorithm>
#include <tuple>
#include <utility>

#include "services/topics/store.hpp"

namespace grapevine::services::topics {

namespace {

constexpr base::Duration kCompactionRetry = std::chrono::seconds(10);  // It reads all its files again.
const wire::Patterns kAllTopics{"**"};

wire::SegmentName draft_of(const wire::SegmentName& file) {
    return {Segment::Kind::draft, file.serial, file.first};
}

// Whether another holder's loss may hide a successor of the batch from this node too.
bool may_outdate(const wire::Span& lost, const wire::Batch& batch, const Log& log) {
    const wire::Span after{std::max(batch.end(), lost.from), lost.to};
    return after.from < after.to && (log.floor > after.from || log.done().count_lacking({&after, 1}) > 0);
}

// Nobody has signed a loss. So it may cast doubt on the batches up to `signed_end`, but not on later ones.
wire::Span cut_after(wire::Position signed_end, const wire::Span& lost) {
    return {std::min(lost.from, signed_end), std::min(lost.to, {signed_end.epoch, signed_end.offset + 1})};
}

}  // namespace

std::string retained_subject(const wire::LogId& log) {
    return "last events of " + log.tenant;
}

bool Store::retains(const Log& log) const {
    return log.retained_bytes() > 0 || !log.fetched.empty() ||
           !wire::within_tenant(config_.keep_last, log.id.tenant).empty();
}

// The beginning of a segment may have expired while its end was replaced.
bool Store::will_compact(const Log& log, const Segment& segment) const {
    return segment.first < log.floor && segment.end() > std::max(segment.first, log.purged()) &&
           !segment.is_unreadable && retains(log);
}

void Store::add_retained(Log& log, const RetainedFile& file) {
    log.last_retained_serial = std::max(log.last_retained_serial, file.serial);
    if (!log.retained.emplace(file.serial, file).second) return;
    if (file.kind == Segment::Kind::last) tenants_.at(log.id.tenant).retained_bytes += file.bytes;
    if (file.kind == Segment::Kind::stale || log.retained.size() > 1) to_compact_.insert(log.id);
}

void Store::remove_retained(Log& log, std::uint64_t serial, bool is_damaged) {
    const RetainedFile file = log.retained.extract(serial).mapped();
    if (file.kind == Segment::Kind::last) tenants_.at(log.id.tenant).retained_bytes -= file.bytes;
    remove_from_index(log, LogFile::of(file));
    for (const auto& [other_serial, other] : log.retained)
        remove_from_index(log, LogFile::of(other));  // The file may have hidden some of their batches.
    discard(log, file, is_damaged);
}

void Store::queue_for_compaction(Log& log, const Segment& segment) {
    const RetainedFile file{
        {Segment::Kind::stale, log.last_retained_serial + 1, segment.end()}, segment.written, segment.is_damaged};
    submit(Purpose::other, {.kind = DiskOp::Kind::rename, .to = wire::segment_path(log.id, file)}, log, segment);
    add_retained(log, file);
}

void Store::drop_fetched(Log& log, std::size_t count) {
    for (std::size_t i = 0; i < count; ++i)
        unwritten_bytes_ -= log.fetched[i].bytes.size();
    log.fetched.erase(log.fetched.begin(), log.fetched.begin() + static_cast<std::ptrdiff_t>(count));
}

void Store::retain(Log& log, RetainedBatch batch) {
    unwritten_bytes_ += batch.bytes.size();
    log.fetched.push_back(std::move(batch));
    to_compact_.insert(log.id);
    const wire::Batch fetched = *wire::read_batch(log.id, log.fetched.back().bytes);
    const auto unnamed = std::ranges::find_if(fetched.sections, [&](const wire::BatchSection& section) {
        return !section.body.empty() && !wire::covers(config_.keep_last, section.topic);
    });
    if (unnamed == fetched.sections.end() || log.id.publisher == self_) return;
    listener_.on_incident({"no keep-last " + log.id.tenant,
                           "this keeper copies the retained event of " + std::string(unnamed->topic) +
                               ", but has no --keep-last for it; without the node that has, it retains nothing of new "
                               "topics and publishers"});
}

std::uint64_t Store::purge_retained(Log& log) {
    if (!retains(log) && log.inventory.retained == wire::RetainedInventory()) return 0;
    wire::Position until = log.purged();
    for (const auto& [serial, file] : log.retained)
        until = std::max(until, file.first);
    if (log.id.publisher != self_) log.purge_until = log.end = std::max(log.end, until);  // So it gets a tombstone.
    if (compacting_ && compacting_->log == log.id) compacting_->is_cancelled = true;
    drop_fetched(log, log.fetched.size());
    const std::uint64_t topics = std::exchange(log.inventory.retained, {.purged = until}).topics;
    journal(log);
    state_.save_soon();
    while (!log.retained.empty())
        remove_retained(log, log.retained.begin()->first, false);
    listener_.on_changed(log, Change::compacted);
    return topics;
}

void Store::note_retained_loss(Log& log, const wire::Span& span, std::uint64_t healed_sum, const std::string& text) {
    wire::RetainedInventory& retained = log.inventory.retained;
    retained.healed_sum = retained.lost == wire::Span() ? healed_sum : 0;
    retained.lost = enclosing(retained.lost, span);
    retained.lost_ms = state_.now_ms();
    journal(log);
    state_.save_soon();
    listener_.on_incident({retained_subject(log.id),
                           "log " + text_of(log.id) + ": " + text + ", so some topics may lack their last event"});
    listener_.on_changed(log, Change::doubted);
}

// Call before the floor rises. What another keeper has claimed beyond the known end of the log lasts only until then.
void Store::follow_to(Log& log, wire::SegmentName& tombstone) {
    const wire::Position floor = tombstone.first;
    if (const wire::Span unseen = log.unseen(floor); unseen.to > log.purged())
        note_retained_loss(log, unseen, 0, "events have expired that this node lacked");
    if (const wire::Position denied = log.inventory.denied.until; denied > log.purged() && denied <= floor)
        note_retained_loss(log, {log.floor, denied}, 0, "events have expired that were left out for lack of a grant");
    for (auto extent = log.extents.begin(); extent != log.extents.end() && extent->from < floor; ++extent)
        if (!extent->is_complete && extent->to > log.purged())
            note_retained_loss(log, {extent->from, extent->to}, 0, "events have expired that this node had left out");
    wire::Span followed = log.followed();
    if (followed == wire::Span()) followed.from = log.extents.empty() ? floor : log.extents.front().previous_end();
    log.inventory.retained.followed = {followed.from, std::max(floor, std::min(followed.to, log.end))};
    journal(log);
    const auto omits = [&](const auto& entry) { return entry.second.first < floor && entry.second.filter != 0; };
    if (std::ranges::any_of(log.segments, omits) || (log.tombstone && log.tombstone->filter == filter_of(log)))
        tombstone.filter = filter_of(log);
    tombstone.lost_end = log.inventory.retained.lost.to;
}

// Only equal batches show that the other holder retains all topics that this node does. Until events have expired
// here, all of those are copies.
bool Store::follow_with(Log& log, const wire::Retained& other, bool has_the_same) {
    const wire::Span own = log.followed(), &theirs = other.followed;
    if (theirs.from > theirs.to || theirs == wire::Span() || !log.fetched.empty() || log.retained.empty()) return false;
    if (!has_the_same && log.floor != wire::Position()) return false;
    if (own != wire::Span() && (theirs.from > own.to || theirs.to < own.from)) return false;
    wire::RetainedInventory& retained = log.inventory.retained;
    const wire::RetainedInventory before = retained;
    retained.followed = enclosing(own, theirs);
    if (has_the_same && theirs.from <= retained.lost.from && retained.lost.to <= theirs.to)
        std::tie(retained.lost, retained.healed_sum) = std::tuple(wire::Span(), 0);
    if (retained == before) return false;
    journal(log);
    state_.save_soon();
    if (retained.lost != before.lost) listener_.on_changed(log, Change::doubted);
    return true;
}

// The topics of omitted events are hidden, so any that has expired may have followed a retained one that was not kept.
void Store::review_retained(bool has_keep_changed) {
    for (auto& [id, log] : logs_) {
        wire::RetainedInventory& saved = log.inventory.retained;
        const wire::SegmentName tombstone = log.tombstone.value_or(wire::SegmentName());
        const bool is_behind = saved.followed.to < log.floor;
        if (is_behind && tombstone.lost_end > std::max(saved.lost.to, log.purged()))
            note_retained_loss(log, {{}, tombstone.lost_end}, 0, "events have expired that this node lacked");
        if (has_keep_changed) saved.followed.from = saved.followed.to;
        if (log.retained.empty()) continue;
        const bool is_unsure = is_behind || !log.is_compacted();
        if (has_keep_changed || is_unsure) to_compact_.insert(id);  // That finds out which of its topics are kept now.
        if (tombstone.filter != 0 && tombstone.filter != filter_of(log) &&
            (is_unsure || (has_keep_changed && saved.has_unkept)))
            note_retained_loss(log, {{}, log.floor}, 0,
                               "events have expired while it did not keep all retained topics");
    }
}

void Store::note_missed_end(Log& log, const wire::Span& span) {
    const wire::Position followed = log.followed().to;
    if (!retains(log) || !log.fetched.empty() || std::max(log.end, followed) <= log.purged()) return;
    if (span.to > std::max(followed, log.inventory.retained.lost.to))
        note_retained_loss(log, {std::max(span.from, followed), span.to}, 0,
                           "this node lacks its newest events, and no reachable node has them");
}

// The loss may go on beyond its span (see cut_after()), so the copy must reach to the publisher's end.
void Store::end_retained_loss(Log& log) {
    wire::Span& lost = log.inventory.retained.lost;
    if (lost == wire::Span() || log.floor > lost.from || log.copy != wire::CopyState::current) return;
    const wire::Span since{lost.from, std::max(lost.to, log.end)};
    if (!log.tail.empty() || log.suspects > 0 || log.done().count_lacking({&since, 1}) > 0) return;
    lost = {};
    journal(log);
    state_.save_soon();
    listener_.on_changed(log, Change::doubted);
}

std::optional<base::Duration> Store::loss_recent_for(const Log& log) const {
    const wire::RetainedInventory& retained = log.inventory.retained;
    const std::chrono::milliseconds age(state_.age_ms(retained.lost_ms));
    if (retained.lost == wire::Span() || age >= kRetainedLossRecentFor) return std::nullopt;
    return kRetainedLossRecentFor - age;
}

// A hole just above the floor is not a loss yet, because it may be filled.
wire::Retained Store::list_retained(const Log& log) const {
    wire::Retained listed = log.retained_summary();
    const wire::RetainedInventory& retained = log.inventory.retained;
    const wire::Span followed = log.followed();
    if (listed.end != wire::Position()) {
        listed.purged = log.purged();
        const wire::Position from = std::max({followed.from, retained.lost.to, log.purged()});
        listed.followed = log.is_compacted() ? wire::Span{std::min(from, followed.to), followed.to}
                                             : wire::Span{listed.end, listed.end};
    }
    listed.is_loss_recent = loss_recent_for(log).has_value();
    if (listed.is_loss_recent || listed.end != wire::Position()) listed.lost = retained.lost;
    if (log.retained_bytes() > 0 && followed.to != wire::Position() && !log.extents.empty() &&
        followed.to < log.extents.front().previous_end()) {
        listed.lost = enclosing(listed.lost, {followed.to, log.extents.front().previous_end()});
        listed.is_loss_recent = true;
    }
    return listed;
}

// The inventory is never ahead of the files, unless they were deleted, cut short, or restored from a backup.
void Store::look_for_lost_retained(Log& log) {
    wire::RetainedInventory& had = log.inventory.retained;
    log.last_retained_serial = std::max(log.last_retained_serial, had.serial);
    const RetainedFile* file = log.compacted();
    if (had.serial != 0 &&
        (file == nullptr || file->serial < had.serial || (file->serial == had.serial && file->bytes != had.bytes))) {
        const std::uint64_t sum = std::exchange(had.sum, 0);
        had.serial = had.topics = 0;
        note_retained_loss(log, {{}, std::max(log.end, log.retained_summary().end)}, sum,
                           "its file of retained events is missing, older or cut short");
        to_compact_.insert(log.id);
    }
}

// Compacted files come first, because they say which topics are retained already.
void Store::compact_next() {
    auto next = to_compact_.upper_bound(last_compacted_);
    last_compacted_ = to_compact_.extract(next == to_compact_.end() ? to_compact_.begin() : next).value();
    Log* log = find(last_compacted_);
    if (log == nullptr) return;
    Compacting& job = compacting_.emplace(Compacting{Compaction(log->id), log->id});
    for (const auto kind : {Segment::Kind::last, Segment::Kind::stale})
        for (const auto& [serial, file] : log->retained)
            if (file.kind == kind) job.files.push_back(serial);
    job.fetched = log->fetched.size();
    for (const RetainedBatch& batch : log->fetched)
        job.merged.expect(*wire::read_batch(log->id, batch.bytes));
    continue_compaction(*log);
}

// These are only in memory, so they make no file useless.
void Store::merge_fetched(Log& log) {
    Compacting& job = *compacting_;
    for (const std::uint64_t serial : job.files)
        if (log.retained.at(serial).kind == Segment::Kind::stale && !job.merged.uses(serial))
            job.useless.push_back(serial);
    wire::Span inherited;
    for (const RetainedBatch& fetched : std::span(log.fetched).first(job.fetched)) {
        const wire::Batch batch = *wire::read_batch(log.id, fetched.bytes);
        if (batch.end() <= log.purged() || !job.merged.add(batch, fetched.ticket, kAllTopics, 0)) continue;
        if (may_outdate(fetched.lost, batch, log)) inherited = enclosing(inherited, fetched.lost);
    }
    if (inherited != wire::Span())
        note_retained_loss(log, cut_after(job.merged.summary().end, inherited), 0,
                           "it has copied retained events from a keeper that had lost some");
    limit_compaction(log);
}

void Store::continue_compaction(Log& log) {
    Compacting& job = *compacting_;
    if (job.read < job.files.size()) {
        const RetainedFile& file = log.retained.at(job.files[job.read]);
        return submit(Purpose::compact, {.kind = DiskOp::Kind::read, .size = std::min(file.bytes, kFileBytesMax)}, log,
                      file);
    }
    merge_fetched(log);
    const wire::Retained summary = job.merged.summary();
    const auto is_same = [&](std::uint64_t serial) {
        const RetainedFile& file = log.retained.at(serial);
        return serial == log.inventory.retained.serial && file.sum == summary.sum && !job.damaged.contains(serial);
    };
    if (std::erase_if(job.files, is_same) > 0 || summary.end == wire::Position()) return finish_compaction(log);
    DiskOp op{.kind = DiskOp::Kind::write, .data = job.merged.file()};
    job.output = {
        {.kind = Segment::Kind::last, .serial = ++log.last_retained_serial, .first = summary.end, .sum = summary.sum},
        op.data.size()};
    submit(Purpose::compact, std::move(op), log, draft_of(*job.output));
}

void Store::on_compaction_result(const DiskResult& result) {
    Compacting& job = *compacting_;
    Log* log = job.is_cancelled ? nullptr : find(job.log);
    const bool has_failed = result.error && (job.output || result.error->code == base::ErrorCode::exhausted);
    if (log == nullptr || has_failed) {
        if (job.output)
            discard(Log{job.log}, job.is_written && !result.error ? *job.output : draft_of(*job.output), false);
        if (log != nullptr) on_compaction_failed(*log, *result.error);
        compacting_.reset();
    } else if (!job.output) {
        merge(*log, log->retained.at(job.files[job.read++]), result);
        continue_compaction(*log);
    } else if (!std::exchange(job.is_written, true)) {
        const std::string path = wire::segment_path(log->id, *job.output);
        submit(Purpose::compact, {.kind = DiskOp::Kind::rename, .to = path}, *log, draft_of(*job.output));
    } else {
        finish_compaction(*log);
    }
}

// The new revision makes readers begin again, and makes a keeper fetch what the others retain.
void Store::on_damaged_retained(Log& log, const RetainedFile& file) {
    if (file.is_damage_known || (file.sum != 0 && file.sum == log.inventory.retained.healed_sum)) return;
    note_damage(log, "a file with expired events is damaged");
    note_retained_loss(log, {{}, file.first}, file.sum, "expired events could not be read");
    ++log.revision;
    listener_.on_changed(log, Change::revised);
}

bool Store::distrust_retained(Log& log) {
    to_compact_.insert(log.id);
    const wire::Span& lost = log.inventory.retained.lost;
    const RetainedFile* file = log.compacted();
    if (file == nullptr || (lost.from == wire::Position() && lost.to >= file->first)) return false;
    on_damaged_retained(log, *file);
    return true;
}

void Store::retire_merged(Log& log, const Compacting& job, std::uint64_t serial) {
    if (job.damaged.contains(serial)) on_damaged_retained(log, log.retained.at(serial));
    remove_retained(log, serial, job.damaged.contains(serial));
}

// Useless files are removed all the same, because the disk may be full.
void Store::on_compaction_failed(Log& log, const base::Error& error) {
    const Compacting& job = *compacting_;
    for (const std::uint64_t serial : job.useless)
        retire_merged(log, job, serial);
    listener_.on_incident({retained_subject(log.id),
                           "log " + text_of(log.id) + ": its last events cannot be compacted: " + error.message});
    to_compact_.insert(log.id);
    recompact_at_ = port_.now() + kCompactionRetry;
}

void Store::merge(Log& log, const RetainedFile& file, const DiskResult& result) {
    Compacting& job = *compacting_;
    const wire::Patterns& patterns = file.kind == Segment::Kind::last ? kAllTopics : config_.keep_last;
    const wire::Position purged = log.purged();
    const bool is_intact = wire::each_batch(log.id, result.data, file.first, [&](const wire::StoredBatch& stored) {
        if (stored.place.end > purged) job.merged.add(stored.batch, stored.ticket, patterns, file.serial);
    });
    if (!is_intact) job.damaged.insert(file.serial);
    limit_compaction(log);
}

void Store::limit_compaction(Log& log) {
    std::uint64_t of_others = tenants_.at(log.id.tenant).retained_bytes;
    for (const auto& [serial, file] : log.retained)
        of_others -= file.kind == Segment::Kind::last ? file.bytes : 0;
    const std::uint64_t room = config_.retention_bytes - std::min(config_.retention_bytes, of_others);
    if (const auto dropped = compacting_->merged.limit(std::min(room, kRetainedBytesMax), kLastTopicsMax))
        note_retained_loss(log, {{}, *dropped}, 0, "retained events were dropped for room (see --retention-size)");
}

void Store::finish_compaction(Log& log) {
    const Compacting job = *std::exchange(compacting_, std::nullopt);
    wire::RetainedInventory& saved = log.inventory.retained;
    const wire::RetainedInventory before = saved;
    if (job.output || std::ranges::count(job.files, saved.serial) > 0) {
        const RetainedFile file = job.output.value_or(RetainedFile());
        std::tie(saved.serial, saved.bytes, saved.sum) = std::tuple(file.serial, file.bytes, file.sum);
        saved.topics = job.merged.topics();
    }
    saved.has_unkept = log.id.publisher != self_ && !job.merged.is_within(config_.keep);
    for (const std::uint64_t serial : job.files)
        retire_merged(log, job, serial);
    if (saved.healed_sum != 0 && saved.healed_sum == saved.sum)
        std::tie(saved.lost, saved.healed_sum) = std::tuple(wire::Span(), 0);
    if (saved != before) journal(log);
    if (saved.lost != before.lost) listener_.on_changed(log, Change::doubted);
    if (job.output) add_retained(log, *job.output);
    drop_fetched(log, job.fetched);
    if (saved != before || job.fetched > 0) listener_.on_changed(log, Change::compacted);
    forget_if_empty(job.log);
}

}  // namespace grapevine::services::topics
