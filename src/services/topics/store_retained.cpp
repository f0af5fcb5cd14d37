// Retains the last event of each topic after it has expired (store.hpp, rule 10).

#include <algorithm>
#include <utility>

#include "services/topics/store.hpp"

namespace grapevine::services::topics {

namespace {

constexpr base::Duration kCompactionRetry = std::chrono::seconds(10);  // It reads all its files again.
const wire::Patterns kAllTopics{"**"};

// The name under which a file is written. If a crash tears it, it is merged like an expired segment.
wire::SegmentName draft_of(const wire::SegmentName& file) {
    return {Segment::Kind::stale, file.serial, file.first};
}

std::string compaction_subject(const wire::LogId& log) {
    return "last events of " + log.tenant;
}

}  // namespace

bool Store::retains(const Log& log) const {
    return log.retained_bytes() > 0 || !log.fetched.empty() ||
           !wire::within_tenant(config_.keep_last, log.id.tenant).empty();
}

bool Store::will_compact(const Log& log, const Segment& segment) const {
    return segment.end() <= log.floor && segment.end() > log.purged() && !segment.is_unreadable && retains(log);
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
    const RetainedFile file{{Segment::Kind::stale, log.last_retained_serial + 1, segment.end()}, segment.written};
    submit(Purpose::other, {.kind = DiskOp::Kind::rename, .to = wire::segment_path(log.id, file)}, log, segment);
    add_retained(log, file);
}

void Store::retain(Log& log, RetainedBatch batch) {
    unwritten_bytes_ += batch.bytes.size();
    log.fetched.push_back(std::move(batch));
    to_compact_.insert(log.id);
}

void Store::drop_fetched(Log& log, std::size_t count) {
    for (std::size_t i = 0; i < count; ++i)
        unwritten_bytes_ -= log.fetched[i].bytes.size();
    log.fetched.erase(log.fetched.begin(), log.fetched.begin() + static_cast<std::ptrdiff_t>(count));
}

// Leaves an empty file, so that the events are not fetched again from another keeper.
void Store::purge_retained(Log& log) {
    wire::Position until = log.purged();
    for (const auto& [serial, file] : log.retained)
        until = std::max(until, file.first);
    if (!retains(log) || until == wire::Position()) return;
    if (compacting_ && compacting_->log == log.id) compacting_->is_cancelled = true;
    drop_fetched(log, log.fetched.size());
    while (!log.retained.empty())
        remove_retained(log, log.retained.begin()->first, false);
    const RetainedFile marker{
        {.kind = Segment::Kind::last, .serial = log.last_retained_serial + 1, .first = until, .purged = until}};
    submit(Purpose::other, {DiskOp::Kind::write}, log, marker);
    add_retained(log, marker);
    listener_.on_changed(log, Change::compacted);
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
void Store::merge_fetched(const Log& log) {
    Compacting& job = *compacting_;
    for (const std::uint64_t serial : job.files)
        if (log.retained.at(serial).kind == Segment::Kind::stale && !job.merged.uses(serial))
            job.useless.push_back(serial);
    for (const RetainedBatch& fetched : std::span(log.fetched).first(job.fetched))
        if (const auto batch = wire::read_batch(log.id, fetched.bytes); batch->end() > log.purged())
            job.merged.add(*batch, fetched.ticket, kAllTopics, 0);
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
        return file.kind == Segment::Kind::last && file.sum == summary.sum && !job.damaged.contains(serial);
    };
    const auto same = std::ranges::find_if(job.files, is_same);
    const bool needs_file = same == job.files.end() && std::max(summary.end, log.purged()) != wire::Position();
    if (same != job.files.end()) job.files.erase(same);
    if (!needs_file) return finish_compaction(log);
    DiskOp op{.kind = DiskOp::Kind::write, .data = job.merged.file()};
    job.output = {{.kind = Segment::Kind::last,
                   .serial = ++log.last_retained_serial,
                   .first = std::max(summary.end, log.purged()),
                   .sum = summary.sum,
                   .purged = log.purged()},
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

// Useless files are removed all the same, because the disk may be full.
void Store::on_compaction_failed(Log& log, const base::Error& error) {
    const Compacting& job = *compacting_;
    for (const std::uint64_t serial : job.useless)
        remove_retained(log, serial, job.damaged.contains(serial));
    listener_.on_incident({compaction_subject(log.id),
                           "log " + text_of(log.id) + ": its last events cannot be compacted: " + error.message});
    to_compact_.insert(log.id);
    recompact_at_ = port_.now() + kCompactionRetry;
}

void Store::merge(Log& log, const RetainedFile& file, const DiskResult& result) {
    Compacting& job = *compacting_;
    const wire::Patterns& patterns = file.kind == Segment::Kind::last ? kAllTopics : config_.keep_last;
    const wire::Position purged = log.purged();
    const bool is_intact = wire::each_batch(log.id, result.data, [&](const wire::StoredBatch& stored) {
        if (stored.place.end > purged) job.merged.add(stored.batch, stored.ticket, patterns, file.serial);
    });
    if (!is_intact || result.data.size() < file.bytes) job.damaged.insert(file.serial);
    limit_compaction(log);
}

void Store::limit_compaction(const Log& log) {
    std::uint64_t of_others = tenants_.at(log.id.tenant).retained_bytes;
    for (const auto& [serial, file] : log.retained)
        of_others -= file.kind == Segment::Kind::last ? file.bytes : 0;
    const std::uint64_t room = config_.retention_bytes - std::min(config_.retention_bytes, of_others);
    if (const std::size_t topics = compacting_->merged.limit(std::min(room, kRetainedBytesMax), kLastTopicsMax))
        listener_.on_incident({compaction_subject(log.id),
                               "log " + text_of(log.id) + ": the last events of " + std::to_string(topics) +
                                   " topics were dropped for room; narrow --keep-last, or raise --retention-size"});
}

void Store::finish_compaction(Log& log) {
    const Compacting job = *std::exchange(compacting_, std::nullopt);
    const bool has_lost = std::ranges::any_of(
        job.damaged, [&](std::uint64_t serial) { return log.retained.at(serial).kind == Segment::Kind::last; });
    for (const std::uint64_t serial : job.files)
        remove_retained(log, serial, job.damaged.contains(serial));
    if (job.output) add_retained(log, *job.output);
    drop_fetched(log, job.fetched);
    if (has_lost) {
        note_damage(log, "some of its retained last events are damaged");
        ++log.revision;
        listener_.on_changed(log, Change::revised);
    }
    if (job.output || job.fetched > 0 || has_lost) listener_.on_changed(log, Change::compacted);
    forget_if_empty(job.log);
}

}  // namespace grapevine::services::topics
