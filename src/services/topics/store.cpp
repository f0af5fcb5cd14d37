#include "services/topics/store.hpp"

#include <algorithm>
#include <utility>

#include "base/hashes.hpp"

namespace grapevine::services::topics {

namespace {

constexpr std::uint64_t kWriteBytesMax = 4U << 20U;  // Limits one write, so that others do not wait long.
constexpr std::uint64_t kRetentionParts = 16;        // Logs expire in steps of 1/16 of the retention limit.
// A copy's segment stores its ticket twice, so that one flipped bit cannot void it.
constexpr std::uint64_t kTicketCopies = 2;

std::uint64_t bytes_of_tickets(base::ByteView ticket) {
    return kTicketCopies * (wire::kRecordHeadBytes + ticket.size());
}

}  // namespace

Store::Store(const Parts& parts, const base::EndpointId& self, SubmitOp submit)
    : config_(parts.config),
      port_(parts.port),
      state_(parts.state),
      counters_(parts.counters),
      listener_(parts.listener),
      self_(self),
      submit_(std::move(submit)),
      loaded_(base::fail(base::ErrorCode::busy, "the event logs are being opened")) {}

Log* Store::find(const wire::LogId& id) {
    const auto it = logs_.find(id);
    return it == logs_.end() ? nullptr : &it->second;
}

// Copies have lower limits, so that they cannot crowd out this node's own logs.
base::Result<Log*> Store::find_or_add(const wire::LogId& id) {
    if (Log* log = find(id)) return log;
    const std::size_t share = id.publisher == self_ ? 1 : 2;
    if (!tenants_.contains(id.tenant) && tenants_.size() * share >= 2 * kTenantsMax)
        return base::fail(base::ErrorCode::exhausted, "tenant '" + id.tenant + "': this node has too many tenants");
    if (id.publisher != self_ && logs_.size() >= kLogsMax)
        return base::fail(base::ErrorCode::exhausted, "log " + text_of(id) + ": this node has too many logs");
    ++tenants_[id.tenant].logs;
    return &logs_.emplace(id, Log{id}).first->second;
}

void Store::forget_if_empty(const wire::LogId& id) {
    const auto found = logs_.find(id);
    if (found == logs_.end() || id.publisher == self_) return;
    Log& log = found->second;
    if (!log.segments.empty() || log.tombstone || !log.inventory.events.empty()) return;
    if (log.suspects > 0 || log.copy != wire::CopyState::idle || !log.retained.empty() || !log.fetched.empty()) return;
    drop_index(log);
    if (log.error) port_.report(LogTrouble{text_of(id), ""});
    topics_counted_ -= log.topics.size();
    if (--tenants_.at(id.tenant).logs == 0) tenants_.erase(id.tenant);
    auto forgotten = logs_.extract(found);
    if (forgotten.mapped().end != wire::Position()) listener_.on_changed(forgotten.mapped(), Change::forgotten);
}

base::Status Store::has_room(const Log& log, std::uint64_t bytes) const {
    if (log.error) return tl::unexpected(*log.error);
    const auto quota = config_.quotas.find(log.id.tenant);
    if (quota == config_.quotas.end() || tenants_.at(log.id.tenant).bytes + bytes <= quota->second) return {};
    return base::fail(base::ErrorCode::exhausted, "tenant '" + log.id.tenant + "': its quota of " +
                                                      std::to_string(quota->second) + " bytes is used up");
}

bool Store::can_retain(const wire::Batch& batch, base::ByteView ticket) {
    const std::uint64_t bytes = bytes_of_tickets(ticket) + wire::kRecordHeadBytes + batch.bytes.size();
    if (bytes <= config_.retention_bytes || config_.quotas.contains(batch.log.tenant)) return true;
    listener_.on_incident({"too large " + batch.log.tenant,
                           "log " + text_of(batch.log) + ": " + std::to_string(batch.count) +
                               " events are not kept, because their " + std::to_string(bytes) +
                               " bytes are more than this node retains of a tenant; raise --retention-size"});
    return false;
}

bool Store::would_evict(const wire::Batch& batch) const {
    return !config_.quotas.contains(batch.log.tenant) &&
           tenants_.at(batch.log.tenant).bytes + batch.bytes.size() + kSegmentBytesMin > config_.retention_bytes;
}

void Store::journal(Log& log, const wire::Span& stored) {
    log.inventory.floor = log.floor;
    if (config_.has_disk) state_.journal(log.id, log.inventory, stored);
}

void Store::submit(Purpose purpose, DiskOp op, const Log& log, const wire::SegmentName& name) {
    op.path = wire::segment_path(log.id, name);
    Pending pending{purpose, {log.id, name.serial}, op.path, name, op.size};
    pending_.emplace(submit_(std::move(op)), std::move(pending));
}

void Store::warn(const wire::LogId& log, const std::string& text) {
    port_.report(Warning{"log " + text_of(log) + ": " + text});
}

void Store::count_topics(Log& log, const wire::Batch& batch) {
    for (const wire::BatchSection& section : batch.sections) {
        auto found = log.topics.find(section.topic);
        if (found == log.topics.end()) {
            if (section.body.empty() || topics_counted_ >= kTopicsCountedMax) continue;
            found = log.topics.emplace(section.topic, TopicCount{}).first;
            ++topics_counted_;
        }
        found->second.add(section, port_.now());
    }
}

// Hashes the patterns kept for the log's tenant. The hash is odd, so that even values can mean "patterns unknown".
std::uint64_t Store::filter_of(const Log& log) const {
    std::uint64_t sum = 0;
    for (const std::string& pattern : wire::within_tenant(config_.keep, log.id.tenant))
        sum += base::siphash({}, base::as_bytes(pattern));
    return static_cast<std::uint32_t>(sum) | 1U;
}

// Returns the segment to append to. Before starting a new one it checks that the previous file still exists, so that
// deleted files are noticed before the new segment is confirmed.
Segment& Store::segment_for(Log& log, const wire::Batch& batch, base::ByteView ticket) {
    const Tenant& tenant = tenants_.at(log.id.tenant);
    if (Segment* last = log.segment(log.last_serial); last != nullptr && last->is_growing) {
        const std::uint64_t share = std::max(config_.retention_bytes / kRetentionParts, kSegmentBytesMin);
        if (last->end() == batch.first && std::ranges::equal(last->ticket, ticket) &&
            last->bytes + batch.bytes.size() <= kSegmentBytesMax && last->topics.size() < wire::kSegmentTopicsMax &&
            tenant.taken - last->begun_bytes + batch.bytes.size() <= share &&
            state_.age_ms(last->begun_ms) < retention_ms() / kRetentionParts)
            return *last;
        last->is_growing = false;
        seal_if_full(log, *last);
    }
    if (!log.segments.empty() && log.tail.empty())
        submit(Purpose::look, {.kind = DiskOp::Kind::read}, log, log.segments.rbegin()->second);
    Segment segment{{Segment::Kind::open, ++log.last_serial, batch.first, batch.first.offset, batch.previous_epoch}};
    segment.is_growing = true;
    segment.written_offset = batch.first.offset;
    segment.begun_ms = state_.now_ms();
    segment.begun_bytes = tenant.taken;
    segment.ticket.assign(ticket.begin(), ticket.end());
    expired_logs_ -= has_only_tombstone(log) ? 1U : 0U;
    return log.segments.emplace(segment.serial, std::move(segment)).first->second;
}

void Store::place(Log& log, const wire::Batch& batch, base::Bytes bytes, const Extras& extras,
                  std::uint64_t stored_ms) {
    Segment& segment = segment_for(log, batch, extras.ticket);
    const bool has_tickets = segment.bytes == 0 && log.id.publisher != self_;
    const std::uint64_t tickets = has_tickets ? bytes_of_tickets(segment.ticket) : 0;
    const std::uint64_t size = tickets + wire::kRecordHeadBytes + bytes.size();
    segment.end_offset = batch.end().offset;
    segment.stored_ms = std::max(segment.stored_ms, stored_ms);
    segment.published_ms = std::max(segment.published_ms, batch.unix_ms);
    segment.has_ids = segment.has_ids || extras.has_ids;
    if (std::ranges::any_of(batch.sections, [](const auto& section) { return section.body.empty(); }))
        segment.filter = filter_of(log);
    segment.last_batch_at = segment.bytes + tickets;
    const std::uint64_t counted = segment.bytes == 0 ? 0 : std::max(segment.bytes, kSegmentBytesMin);
    segment.bytes += size;
    index_batch(log, segment, batch);
    Tenant& tenant = tenants_.at(log.id.tenant);
    for (std::uint64_t* sum : {&log.unwritten_bytes, &unwritten_bytes_, &tenant.taken})
        *sum += size;
    for (std::uint64_t* sum : {&log.bytes, &tenant.bytes})
        *sum += std::max(segment.bytes, kSegmentBytesMin) - counted;
    if (batch.first < log.end) ++log.revision;
    log.end = std::max(log.end, batch.end());
    log.put({batch.run(), segment.serial});
    log.tail.push_back({segment.serial, batch.run(), segment.bytes, stored_ms, std::move(bytes)});
    index(log);
    if (!log.error) to_write_.insert(log.id);
}

// A batch that fills a hole takes the storage time of the batches that follow it.
void Store::append(Log& log, const wire::Batch& batch, base::Bytes bytes, const Extras& extras) {
    count_topics(log, batch);
    const Extent* next = log.extent_after(batch.first);
    const bool fills_hole =
        next != nullptr && next->from.offset >= batch.end().offset && next->previous_epoch == batch.first.epoch;
    place(log, batch, std::move(bytes), extras,
          fills_hole ? log.segments.at(next->segment).stored_ms : state_.now_ms());
    state_.keep_time();
    if (!config_.keep.empty() && !scrub_at_ && !is_scrubbing_) scrub_at_ = port_.now() + kCheckPauseMin;
    listener_.on_changed(log, Change::appended);
}

void Store::run() {
    for (const wire::LogId& id : std::exchange(to_write_, {}))
        if (Log* log = find(id); log != nullptr && log->writing == 0 && !log->tail.empty()) write(*log);
    while (can_index())
        load_next_index();
    while (can_compact())
        compact_next();
}

void Store::write(Log& log) {
    const Segment& segment = log.segments.at(log.tail.front().segment);
    DiskOp op{.kind = DiskOp::Kind::write, .at = segment.written};
    op.data.reserve(std::min(log.unwritten_bytes, kWriteBytesMax));
    for (std::uint64_t i = 0; i < kTicketCopies && op.at == 0 && log.id.publisher != self_; ++i)
        wire::append_record(op.data, log.id, wire::RecordKind::ticket, segment.begun_ms, segment.ticket);
    for (const UnwrittenBatch& batch : log.tail) {
        if (batch.segment != segment.serial || (log.writing > 0 && op.data.size() >= kWriteBytesMax)) break;
        wire::append_record(op.data, log.id, wire::RecordKind::batch, batch.stored_ms, batch.bytes);
        ++log.writing;
    }
    submit(Purpose::write, std::move(op), log, segment);
}

void Store::on_written(Log& log, const DiskResult& result) {
    const std::size_t batches = std::exchange(log.writing, 0);
    Segment& segment = log.segments.at(log.tail.front().segment);
    if (result.error && result.error->code == base::ErrorCode::not_found && segment.written > 0) {
        to_write_.insert(log.id);  // Needed even if this write was a retry.
        return write_elsewhere(log);
    }
    const bool had_failed = log.error.has_value();
    if (had_failed != result.error.has_value())
        port_.report(LogTrouble{text_of(log.id), result.error ? result.error->message : ""});
    log.error = result.error;
    if (log.error) {
        if (log.error->code != base::ErrorCode::exhausted) log.error->code = base::ErrorCode::failed;
        if (!retry_at_) retry_at_ = port_.now() + kDiskRetry;
        const bool is_file_at_fault = log.error->code == base::ErrorCode::failed && segment.written > 0;
        if (segment.written > 0) write_elsewhere(log);  // Even on a full disk, so that this file can expire.
        if (log.purge_until > log.floor) purge(log);
        return is_file_at_fault ? void() : listener_.on_changed(log, Change::failed);
    }
    ++counters_.syncs;
    const UnwrittenBatch& last = log.tail.at(batches - 1);
    log.note_stored({log.tail.front().run.from, last.run.to}, last.stored_ms);
    journal(log, {log.tail.front().run.from, last.run.to});
    const std::uint64_t size = last.file_end - std::exchange(segment.written, last.file_end);
    segment.written_offset = last.run.to.offset;
    log.unwritten_bytes -= size;
    unwritten_bytes_ -= size;
    log.tail.erase(log.tail.begin(), log.tail.begin() + static_cast<std::ptrdiff_t>(batches));
    seal_if_full(log, segment);
    if (segment.is_damaged && segment.written == segment.bytes) suspect(log, segment.serial);
    if (!log.tail.empty()) to_write_.insert(log.id);
    if (log.has_overlap) retire_unused(log);
    if (log.purge_until > log.floor) purge(log);
    make_room(log.id.tenant);  // First, so that a keeper does not confirm what it has no room for.
    if (had_failed) listener_.on_changed(log, Change::revised);  // A keeper has stopped reading it meanwhile.
    listener_.on_changed(log, Change::written);
}

// Moves unwritten batches to new segments when the file is missing, truncated or no longer writable.
void Store::write_elsewhere(Log& log) {
    std::deque<UnwrittenBatch> tail = std::exchange(log.tail, {});
    const std::uint64_t serial = tail.front().segment;
    std::map<std::uint64_t, Segment> before(log.segments.find(serial), log.segments.end());
    log.segments.erase(log.segments.upper_bound(serial), log.segments.end());
    Segment& segment = log.segments.at(serial);
    segment.is_growing = false;
    segment.bytes = segment.written;
    segment.end_offset = segment.written_offset;
    segment.last_batch_at = 0;
    segment.topics.clear();  // It will be scanned if need be.
    drop_index(log);
    unwritten_bytes_ -= std::exchange(log.unwritten_bytes, 0);
    seal_if_full(log, segment);
    suspect(log, serial);
    log.rebuild_extents();
    account(log);
    for (UnwrittenBatch& batch : tail) {
        const Segment& former = before.at(batch.segment);
        const wire::Batch read = *wire::read_batch(log.id, batch.bytes);
        place(log, read, std::move(batch.bytes), {former.ticket, former.has_ids}, batch.stored_ms);
    }
    listener_.on_changed(log, Change::revised);
}

void Store::seal_if_full(Log& log, Segment& segment) {
    if (segment.is_growing || segment.kind != Segment::Kind::open || segment.written < segment.bytes) return;
    const wire::SegmentIndex index{segment.written, std::exchange(segment.ticket, {}),
                                   std::exchange(segment.topics, {})};
    wire::SegmentName sealed = segment;
    sealed.kind = Segment::Kind::sealed;
    rename(log, segment, sealed);
    write_index(log, segment, index);
}

// The disk keeps the order of operations, so the new name can be used at once.
void Store::rename(Log& log, Segment& segment, const wire::SegmentName& name) {
    submit(Purpose::seal, {.kind = DiskOp::Kind::rename, .to = wire::segment_path(log.id, name)}, log, segment);
    static_cast<wire::SegmentName&>(segment) = name;
}

void Store::seal_all() {
    is_stopped_ = true;
    for (auto& [id, log] : logs_) {
        Segment* last = log.segment(log.last_serial);
        if (last != nullptr && std::exchange(last->is_growing, false)) seal_if_full(log, *last);
    }
}

bool Store::on_disk(DiskResult& result) {
    const auto pending = pending_.extract(result.number);
    if (pending.empty()) return false;
    const Pending& op = pending.mapped();
    if (result.error) ++counters_.disk_errors;
    if (op.purpose == Purpose::list) on_listed(result);
    if (op.purpose == Purpose::state) state_files_[op.path] = std::move(result.data);
    if (op.purpose == Purpose::check) is_checking_ = false;
    if (op.purpose == Purpose::index) is_indexing_ = false;
    if (op.purpose == Purpose::compact) on_compaction_result(result);
    if (Log* log = find(op.segment.first)) {
        if (op.purpose == Purpose::write) {
            on_written(*log, result);
        } else if (op.purpose == Purpose::index) {
            on_index_read(*log, op, result);
        } else if (op.purpose >= Purpose::scan && op.purpose <= Purpose::look) {
            on_read(*log, op, result);  // It may forget the log.
        } else if (op.purpose == Purpose::tombstone && result.error && log->tombstone) {
            submit(Purpose::other, {DiskOp::Kind::write}, *log, *log->tombstone);
        } else if (Segment* segment = log->segment(op.segment.second);
                   segment != nullptr && op.purpose == Purpose::seal && result.error) {
            // If the rename fails, the segment stays usable under its old name and is sealed after the next start.
            static_cast<wire::SegmentName&>(*segment) = op.name;
            if (result.error->code == base::ErrorCode::not_found) suspect(*log, segment->serial);
        }
    }
    if (op.purpose == Purpose::scrub && !scrub_at_) scrub_at_ = port_.now();
    if (!loaded_ && !retry_at_ && pending_.empty()) load_next();
    check_next();
    return true;
}

void Store::on_deadline() {
    const auto has_passed = [&](std::optional<base::TimePoint>& time) {
        return time && *time <= port_.now() && std::exchange(time, std::nullopt);
    };
    if (has_passed(expire_at_)) expire_old();
    (void)has_passed(reindex_at_);
    (void)has_passed(recompact_at_);
    if (has_passed(scrub_at_)) scrub_next();
    if (has_passed(reread_at_))
        for (const auto& [id, serial] : unreadable_)
            suspect(logs_.at(id), serial);
    if (const auto due = state_.next_deadline(); due && *due <= port_.now()) state_.save();
    if (!has_passed(retry_at_)) return;
    if (!loaded_) return load();
    for (const auto& [id, log] : logs_)
        if (log.error) to_write_.insert(id);
    check_next();
}

std::optional<base::TimePoint> Store::next_deadline() const {
    std::optional<base::TimePoint> next = state_.next_deadline();
    for (const auto& time : {retry_at_, expire_at_, scrub_at_, reread_at_, reindex_at_, recompact_at_})
        next = base::earliest(next, time);
    return next;
}

}  // namespace grapevine::services::topics
