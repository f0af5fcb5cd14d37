// Lets events expire by age, for room, or on request (store.hpp, rules 4 and 5).

#include <algorithm>
#include <utility>

#include "base/units.hpp"
#include "services/topics/store.hpp"

namespace grapevine::services::topics {

std::uint64_t Store::retention_ms() const {
    return static_cast<std::uint64_t>(base::in_ms(config_.retention_age));
}

bool Store::has_only_tombstone(const Log& log) const {
    return log.tombstone && log.segments.empty() && log.id.publisher != self_;
}

// Updates the byte counts after the log's segments change. Unreadable files are excluded, so that they do not force
// others to expire.
void Store::account(Log& log) {
    std::uint64_t bytes = 0;
    for (const auto& [serial, segment] : log.segments)
        bytes += segment.is_unreadable ? 0 : std::max(segment.bytes, kSegmentBytesMin);
    tenants_.at(log.id.tenant).bytes += bytes - std::exchange(log.bytes, bytes);
    index(log);
}

void Store::index(Log& log) {
    std::optional<std::uint64_t> oldest_ms;
    if (!log.inventory.events.empty()) oldest_ms = log.inventory.newest_ms;
    if (!log.extents.empty()) oldest_ms = state_.own_time(log.segments.at(log.extents.front().segment).stored_ms);
    if (oldest_ms == log.oldest_ms) return;
    auto& by_age = tenants_.at(log.id.tenant).by_age;
    if (log.oldest_ms) by_age.erase({*log.oldest_ms, log.id.publisher});
    log.oldest_ms = oldest_ms;
    if (!oldest_ms) return;
    by_age.insert({*oldest_ms, log.id.publisher});
    const std::uint64_t left_ms = retention_ms() - std::min(retention_ms(), state_.age_ms(*oldest_ms));
    expire_at_ = base::earliest(expire_at_, port_.now() + std::chrono::milliseconds(left_ms));
}

void Store::discard(const Log& log, const wire::SegmentName& file, bool is_damaged) {
    const std::string aside = std::string(kSetAsideFolder) + '/' + wire::segment_path(log.id, file);
    submit(Purpose::other,
           is_damaged ? DiskOp{.kind = DiskOp::Kind::rename, .to = aside} : DiskOp{DiskOp::Kind::remove}, log, file);
}

// A superseded segment is removed only once its replacements are on disk. It is kept if they omit topics that it may
// contain.
void Store::retire_unused(Log& log) {
    std::set<std::uint64_t> used;
    for (const Extent& extent : log.extents)
        used.insert(extent.segment);
    const bool had_only_tombstone = has_only_tombstone(log);
    std::erase_if(log.segments, [&](const auto& entry) {
        Segment& segment = log.segments.at(entry.first);
        const bool has_expired = segment.end() <= log.floor;
        if (used.contains(segment.serial) || segment.written < segment.bytes) return false;
        if (!has_expired && (segment.is_unreadable || !log.tail.empty())) return false;
        const auto omits_topics = [&](const Extent& other) {
            return other.from < segment.end() && segment.first < other.to && log.segments.at(other.segment).filter != 0;
        };
        if (!has_expired && !segment.is_damaged && std::ranges::any_of(log.extents, omits_topics)) return false;
        remove_index_file(log, segment);
        has_expired ? remove_from_index(log, LogFile::of(segment)) : drop_index(log);
        if (will_compact(log, segment))
            queue_for_compaction(log, segment);
        else
            discard(log, segment, segment.is_damaged || segment.is_unreadable);
        if (unreadable_.erase({log.id, segment.serial}) > 0)
            port_.report(LogTrouble{trouble_subject(log, segment), ""});
        counters_.segments_expired += has_expired ? 1U : 0U;
        return true;
    });
    expired_logs_ += has_only_tombstone(log) && !had_only_tombstone ? 1U : 0U;
    log.has_overlap = !log.tail.empty() && used.size() < log.segments.size();
    account(log);
}

bool Store::can_expire(const Log& log) {
    return log.oldest() && log.oldest()->to <= log.first_unwritten();
}

// The latest publish time of the events before `floor`. Lost events count as new, so that a reader starting from a time
// does not skip them.
std::uint64_t Store::last_published_ms(const Log& log, wire::Position floor) const {
    std::uint64_t last_ms = log.segments.empty() || !log.lost().empty() ? port_.unix_ms() : 0;
    if (log.tombstone) last_ms = std::max(last_ms, log.tombstone->published_ms);
    for (const auto& [serial, segment] : log.segments)
        if (segment.first < floor) last_ms = std::max(last_ms, segment.published_ms);
    return last_ms;
}

// Writes the tombstone first, so that a crash cannot lose the log's end position.
void Store::expire_to(Log& log, wire::Position floor) {
    wire::SegmentName tombstone{Segment::Kind::expired, 0, floor, floor.offset, 0, state_.now_ms()};
    if (retains(log)) follow_to(log, tombstone);
    if (log.id.publisher != self_ && log.note_skipped(floor)) journal(log);
    tombstone.published_ms = last_published_ms(log, floor);
    tombstone.branch_end = log.branch_end(floor);
    if (log.tombstone)
        submit(Purpose::tombstone, {.kind = DiskOp::Kind::rename, .to = wire::segment_path(log.id, tombstone)}, log,
               *log.tombstone);
    else
        submit(Purpose::other, {DiskOp::Kind::write}, log, tombstone);
    expired_logs_ += !log.tombstone && log.segments.empty() && log.id.publisher != self_ ? 1U : 0U;
    log.tombstone = tombstone;
    log.expire(floor);
    if (log.index && log.index->is_crowded) drop_index(log);  // It may have room now.
    retire_unused(log);
    listener_.on_changed(log, Change::expired);
}

void Store::purge(Log& log) {
    topics_counted_ -= std::exchange(log.topics, {}).size();
    drop_index(log);
    Segment* last = log.segment(log.last_serial);
    if (last != nullptr && last->end() <= log.purge_until) last->is_growing = false;
    // On a full disk, pending batches can be written only after the earlier files have been removed.
    wire::Position until = log.purge_until;
    if (const wire::Position unwritten = log.first_unwritten(); unwritten < until) {
        const auto next = std::ranges::upper_bound(log.extents, unwritten, {}, &Extent::to);
        until = next == log.extents.begin() ? log.floor : std::prev(next)->to;
    }
    if (log.floor < until) expire_to(log, until);
}

void Store::make_room(const std::string& name) {
    Tenant& tenant = tenants_.at(name);
    while (!config_.quotas.contains(name) && tenant.bytes > config_.retention_bytes && !tenant.by_age.empty()) {
        Log& log = logs_.at({tenant.by_age.begin()->second, name});
        if (!can_expire(log)) return;
        const wire::Span oldest = *log.oldest();
        const wire::Position awaited = std::max({oldest.from, listener_.awaited_from(log), log.inventory.copied});
        if (awaited < oldest.to && !log.extents.empty()) {
            const std::uint64_t events = oldest.to.offset - awaited.offset;
            counters_.dropped_uncopied += events;
            tenant.dropped += events;
            listener_.on_incident(
                {"dropped " + name,
                 "log " + text_of(log.id) + ": since the start, " + std::to_string(tenant.dropped) +
                     " events were dropped for room before a keeper had them; raise --retention-size"});
        }
        expire_to(log, oldest.to);
    }
}

// A node that is mostly off makes a file at each start, and its events hardly age.
void Store::limit_files(Log& log, wire::Position copied) {
    if (!wire::within_tenant(config_.keep, log.id.tenant).empty()) return;
    while (log.segments.size() > kOwnSegmentsMax && can_expire(log) && log.oldest()->to <= copied)
        expire_to(log, log.oldest()->to);
}

void Store::review_expiry() {
    if (std::exchange(holds_back_, false)) expire_at_ = port_.now();
}

void Store::expire_old() {
    std::optional<base::TimePoint> next;
    for (auto& [name, tenant] : tenants_) {
        for (auto entry = tenant.by_age.begin(); entry != tenant.by_age.end();) {
            const auto key = *entry;
            if (const std::uint64_t age_ms = state_.age_ms(key.first); age_ms < retention_ms()) {
                next = base::earliest(next, port_.now() + std::chrono::milliseconds(retention_ms() - age_ms));
                break;
            }
            Log& log = logs_.at({key.second, name});
            const bool is_awaited = (!log.segments.empty() && listener_.awaited_from(log) < log.oldest()->to) ||
                                    (log.id.publisher == self_ && !listener_.knows_mesh());
            const bool expires = !is_awaited && can_expire(log);
            holds_back_ = holds_back_ || is_awaited;
            if (!is_awaited && !expires) next = base::earliest(next, port_.now() + kDiskRetry);
            if (expires) expire_to(log, log.oldest()->to);
            // After an expiry, start over: the log's next segment may be the oldest again.
            entry = expires ? tenant.by_age.begin() : tenant.by_age.upper_bound(key);
        }
    }
    expire_at_ = next;
}

void Store::lower_floor(Log& log) {
    if (!log.tombstone) return;
    expired_logs_ -= has_only_tombstone(log) ? 1U : 0U;
    submit(Purpose::other, {DiskOp::Kind::remove}, log, *std::exchange(log.tombstone, std::nullopt));
    log.inventory.former_floor = std::max(log.inventory.former_floor, log.floor);
    log.floor = log.purge_until = {};
    log.inventory.retained.followed = {};
    drop_index(log);
    log.inventory.skipped.clear();
    state_.save_soon();  // Otherwise expired events would appear lost after a crash.
}

void Store::forget_expired(std::size_t keep, const std::function<bool(const wire::LogId&)>& may_go) {
    std::vector<std::pair<std::uint64_t, wire::LogId>> candidates;
    for (const auto& [id, log] : logs_)
        if (has_only_tombstone(log) && log.inventory.events.empty() && log.copy == wire::CopyState::idle &&
            log.retained.empty() && log.fetched.empty() && may_go(id))
            candidates.emplace_back(state_.own_time(log.tombstone->stored_ms), id);
    std::ranges::sort(candidates);
    candidates.resize(candidates.size() - std::min(candidates.size(), keep));
    for (const auto& [time, id] : candidates) {
        Log& log = logs_.at(id);
        if (compacting_ && compacting_->log == id) compacting_->is_cancelled = true;
        lower_floor(log);
        forget_if_empty(id);
    }
}

}  // namespace grapevine::services::topics
