// Finds out what the segments really contain (store.hpp, rules 6 to 8).

#include <algorithm>
#include <utility>

#include "services/topics/store.hpp"

namespace grapevine::services::topics {

namespace {

constexpr std::uint64_t kUnknownFilter = 2;
constexpr int kPausePerPass = 10;  // The pause after a pass, as a multiple of the pass's duration.
constexpr base::Duration kRereadEvery = std::chrono::seconds(10);

struct Contents {
    wire::SegmentName name;  // Derived from the records.
    Remains remains{};
    std::uint64_t last_batch_at = 0, whole_bytes = 0;
    bool has_ticket = false, is_damaged = false;
};

bool has_event_ids(const wire::Batch& batch) {
    const auto events = wire::read_events(batch, {{"**"}}).value_or(std::vector<wire::BatchEvent>());
    return std::ranges::any_of(events, [](const wire::BatchEvent& event) { return !wire::id_of(event).empty(); });
}

// After damage, what looks like a record may be part of a payload. From there on only signed batches are accepted, and
// their storage times are ignored.
Contents read_contents(const wire::LogId& log, const wire::SegmentName& name, base::ByteView data,
                       const wire::Patterns& wanted) {
    Contents found{name};
    const bool is_open = name.kind == Segment::Kind::open;
    for (base::ByteView rest = data; !rest.empty();) {
        const std::uint64_t at = data.size() - rest.size();
        const wire::ScannedRecord record = wire::scan_record(log, rest, rest.size());
        rest = rest.subspan(record.bytes);
        found.has_ticket = found.has_ticket || record.kind == wire::ScannedRecord::Kind::ticket;
        if (record.kind == wire::ScannedRecord::Kind::ticket) continue;
        const auto batch = wire::read_batch(log, record.content);
        found.is_damaged = found.is_damaged || !batch;
        if (!batch || batch->first.epoch != name.first.epoch || batch->first < name.first ||
            batch->first < found.remains.intact.end() || (!is_open && batch->end() > name.end()) ||
            (found.is_damaged && !wire::is_authentic(*batch)))
            continue;
        if (found.remains.intact.empty())
            found.name.previous_epoch = batch->first == name.first ? batch->previous_epoch : name.first.epoch;
        found.remains.intact.add(batch->run());
        if (!wire::omits(*batch, wanted)) found.remains.complete.add(batch->run());
        if (wire::omits(*batch, {{"**"}})) found.name.filter = kUnknownFilter;
        found.last_batch_at = at;
        found.whole_bytes = at + record.bytes;
        found.name.end_offset = batch->end().offset;
        // After damage, times cannot be trusted. An earlier one would make a reader from now skip this batch, so the
        // file gets none of this node's clock, and counts as new.
        found.name.stored_ms = found.is_damaged ? 0 : std::max(found.name.stored_ms, record.stored_ms);
        found.name.published_ms = std::max(found.name.published_ms, batch->unix_ms);
        found.name.has_ids = found.name.has_ids || (is_open && has_event_ids(*batch));
    }
    return found;
}

std::uint64_t events_in(const wire::RunSet& set) {
    std::uint64_t events = 0;
    for (const wire::Run& run : set.runs())
        events += run.to.offset - run.from.offset;
    return events;
}

}  // namespace

void Store::read_whole(Purpose purpose, const Log& log, const Segment& segment) {
    submit(purpose, {.kind = DiskOp::Kind::read, .size = std::min(segment.written, kFileBytesMax)}, log, segment);
}

void Store::suspect(Log& log, std::uint64_t serial) {
    if (suspects_.insert({log.id, serial}).second) ++log.suspects;
    check_next();
}

void Store::note_denied(Log& log, std::string_view topic, wire::Position end) {
    wire::Denied& denied = log.inventory.denied;
    denied.until = std::max(denied.until, end);
    if (!wire::covers(denied.topics, topic)) denied.topics.emplace_back(topic);
    if (denied.topics.size() > wire::kPatternsMax) denied.topics = {log.id.tenant + "/**"};
    listener_.on_incident(
        {"denied " + log.id.tenant, "log " + text_of(log.id) + ": the events of " + std::string(topic) +
                                        " were left out, because their publisher's ticket, or the peering with its "
                                        "mesh, had no --publish for them at the time"});
}

void Store::reopen_denied(Log& log) {
    const wire::Position until = std::exchange(log.inventory.denied, {}).until;
    for (auto& [serial, segment] : log.segments) {
        if (segment.filter == 0 || segment.first >= until) continue;
        segment.is_growing = false;
        seal_if_full(log, segment);
        wire::SegmentName name = segment;
        if (std::exchange(name.filter, kUnknownFilter) != kUnknownFilter) rename(log, segment, name);
        suspect(log, serial);
    }
}

void Store::check_next() {
    while (loaded_ && !is_checking_ && !is_stopped_ && !suspects_.empty()) {
        const SegmentId id = suspects_.extract(suspects_.begin()).value();
        Log& log = logs_.at(id.first);
        Segment* segment = log.segment(id.second);
        is_checking_ = true;
        if (segment != nullptr && segment->written > 0)
            read_whole(Purpose::check, log, *segment);
        else
            // An empty read, whose only purpose is to complete the check later.
            submit(Purpose::check, {.kind = DiskOp::Kind::read}, log, {.serial = id.second});
    }
}

void Store::scrub_soon() {
    if (!config_.keep.empty() && !is_scrubbing_) scrub_at_ = port_.now();
}

void Store::scrub_next() {
    if (is_stopped_) return;
    is_scrubbing_ = true;
    for (auto log = logs_.lower_bound(scrubbed_.first); log != logs_.end(); ++log) {
        const auto& segments = log->second.segments;
        const auto next = segments.upper_bound(log->first == scrubbed_.first ? scrubbed_.second : 0);
        if (next == segments.end() || next->second.written == 0) continue;
        scrubbed_ = {log->first, next->first};
        return read_whole(Purpose::scrub, log->second, next->second);
    }
    const bool has_segments = std::exchange(scrubbed_, {}) != SegmentId();
    const base::Duration pause = kPausePerPass * std::exchange(scrub_duration_, {});
    is_scrubbing_ = false;
    if (has_segments) scrub_at_ = port_.now() + std::clamp(pause, kCheckPauseMin, kCheckPauseMax);
}

void Store::on_read(Log& log, const Pending& read, const DiskResult& result) {
    const bool may_pass = result.error && result.error->code == base::ErrorCode::exhausted;
    if (read.purpose == Purpose::scan && may_pass) return retry_load(*result.error);
    if (read.purpose == Purpose::scan) to_scan_.pop_front();
    if (read.purpose == Purpose::check) --log.suspects;
    if (read.purpose == Purpose::scrub) {
        const std::uint64_t bytes = result.error ? 0 : std::max(read.size, kSegmentBytesMin);
        const base::Duration pause = std::chrono::milliseconds(1000 * bytes / kCheckBytesPerSecond);
        scrub_duration_ += pause;
        scrub_at_ = port_.now() + pause;
    }
    Segment* segment = log.segment(read.segment.second);
    const std::uint64_t revision = log.revision;
    if (segment == nullptr || segment->written == 0 || may_pass) {
        if (segment != nullptr && read.purpose == Purpose::scan) on_lost(log, *segment);
    } else if (result.error && read.path != wire::segment_path(log.id, *segment)) {
        suspect(log, segment->serial);  // It was renamed meanwhile.
    } else if (read.purpose == Purpose::look) {
        if (result.error) suspect(log, segment->serial);
    } else if (result.error && result.error->code == base::ErrorCode::not_found) {
        on_lost(log, *segment);
    } else if (segment->is_growing || segment->written < segment->bytes ||
               read.size < std::min(segment->written, kFileBytesMax)) {
        // A growing segment is closed first, and examined once it is fully written.
        const Contents found = read_contents(log.id, read.name, result.data, {});
        if (found.is_damaged || found.whole_bytes < read.size) close_and_suspect(log, *segment);
    } else {
        set_unreadable(log, *segment, result.error);
        if (!result.error) examine(log, *segment, result.data);
    }
    if (!loaded_) return;
    if (log.revision != revision) {
        drop_index(log);
        log.rebuild_extents();
        retire_unused(log);
        listener_.on_changed(log, Change::revised);
    } else if (read.purpose == Purpose::check && log.suspects == 0) {
        listener_.on_changed(log, Change::cleared);
    }
    forget_if_empty(read.segment.first);
}

void Store::close_and_suspect(Log& log, Segment& segment) {
    segment.is_growing = false;
    segment.is_damaged = true;
    seal_if_full(log, segment);
    if (segment.written == segment.bytes) suspect(log, segment.serial);
}

void Store::note_damage(const Log& log, const std::string& text) {
    ++counters_.damaged;
    const bool is_copy = log.id.publisher != self_;
    listener_.on_incident({"damaged " + log.id.tenant, "log " + text_of(log.id) + ": " + text +
                                                           (is_copy ? "; other holders are asked for them" : "")});
    if (loaded_) scrub_soon();
}

// If one file was deleted, others probably were too.
void Store::on_lost(Log& log, Segment& segment) {
    // The pending write will detect the loss.
    if (segment.written < segment.bytes) return close_and_suspect(log, segment);
    const std::uint64_t events = segment.end_offset - segment.first.offset;
    set_unreadable(log, segment, std::nullopt);
    if (segment.written == 0) submit(Purpose::other, {DiskOp::Kind::remove}, log, segment);
    if (events > 0) note_damage(log, "a file with " + std::to_string(events) + " events has gone");
    remove_index_file(log, segment);
    log.segments.erase(std::uint64_t{segment.serial});
    ++log.revision;
    if (!loaded_) return;
    expired_logs_ += has_only_tombstone(log) ? 1U : 0U;
    for (const auto& [serial, other] : log.segments)
        if (other.written > 0) submit(Purpose::look, {.kind = DiskOp::Kind::read}, log, other);
}

// An open segment's name does not say where it ends. Assume one event, the minimum, so that readers see a gap.
void Store::set_unreadable(Log& log, Segment& segment, const std::optional<base::Error>& error) {
    if (error) reread_at_ = port_.now() + kRereadEvery;
    if (std::exchange(segment.is_unreadable, error.has_value()) == error.has_value()) return;
    const SegmentId id{log.id, segment.serial};
    error ? (void)unreadable_.insert(id) : (void)unreadable_.erase(id);
    port_.report(
        LogTrouble{trouble_subject(log, segment), error ? error->message + "; its events are not served" : ""});
    if (error) segment.remains = Remains{};
    if (error && segment.kind == Segment::Kind::open)
        segment.end_offset = std::max(segment.end_offset, segment.first.offset + 1);
    ++log.revision;
}

void Store::examine(Log& log, Segment& segment, base::ByteView data) {
    const bool is_copy = log.id.publisher != self_;
    const bool is_open = segment.kind == Segment::Kind::open && segment.written_offset == segment.first.offset;
    const bool is_refiltered = is_copy && (is_open || segment.filter != filter_of(log));
    Contents found = read_contents(log.id, segment, data, is_refiltered ? config_.keep : wire::Patterns());
    if (is_copy && !found.has_ticket) found.remains.complete = {};
    wire::SegmentName name = is_open ? found.name : wire::SegmentName(segment);
    name.kind = Segment::Kind::sealed;
    if (name.filter != 0 && found.remains.complete == found.remains.intact) name.filter = filter_of(log);
    const std::uint64_t events = name.end_offset - name.first.offset;
    const std::uint64_t lost = events - events_in(is_copy && !found.has_ticket ? wire::RunSet() : found.remains.intact);
    if (is_open && found.whole_bytes < data.size())
        warn(log.id, "ignored a torn tail of " + std::to_string(data.size() - found.whole_bytes) +
                         " bytes after offset " + std::to_string(name.end_offset));
    const auto remains = events_in(found.remains.complete) < events ? std::optional(found.remains) : std::nullopt;
    if (std::exchange(segment.remains, remains) != remains || is_open) {
        ++log.revision;
        if (lost > 0)
            note_damage(log,
                        std::to_string(lost) + " events of " + wire::segment_path(log.id, segment) + " are damaged");
    }
    segment.is_damaged = lost > 0 || events == 0;
    segment.last_batch_at = remains ? 0 : found.last_batch_at;
    segment.written_offset = name.end_offset;
    if (loaded_) {
        log.end = std::max(log.end, name.end());
        log.note_stored({name.first, name.end()}, state_.own_time(name.stored_ms));
    }
    if (wire::segment_path(log.id, name) != wire::segment_path(log.id, segment)) rename(log, segment, name);
}

std::string Store::trouble_subject(const Log& log, const Segment& segment) {
    return text_of(log.id) + ", file " + std::to_string(segment.serial);
}

}  // namespace grapevine::services::topics
