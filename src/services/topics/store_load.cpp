// Opens the logs at the start (store.hpp, rule 5).

#include <algorithm>

#include "services/topics/store.hpp"

namespace grapevine::services::topics {

void Store::load() {
    if (is_listed_) return load_next();
    pending_.emplace(submit_({DiskOp::Kind::list}), Pending{});
}

void Store::retry_load(const base::Error& error) {
    if (loaded_.error().code == base::ErrorCode::busy) port_.report(LogTrouble{"", error.message});
    loaded_ = base::fail(error.message);
    retry_at_ = port_.now() + kDiskRetry;
}

void Store::set_expiry(Segment& segment) {
    const auto oldest = std::chrono::duration_cast<std::chrono::milliseconds>(config_.retention_age + kForgetAfter);
    const std::uint64_t age_ms = port_.unix_ms() - std::min(port_.unix_ms(), segment.stored_ms);
    const std::chrono::milliseconds age(std::min(age_ms, static_cast<std::uint64_t>(oldest.count())));
    segment.expires = port_.now() + config_.retention_age - age;
}

// The paths of one log ascend as its segments do.
void Store::on_listed(const DiskResult& result) {
    if (result.error) return retry_load(*result.error);
    is_listed_ = true;
    for (const auto& [path, bytes] : result.files) {
        const auto name = wire::parse_segment_path(path);
        if (!name) continue;
        const auto found = find_or_add(name->log);
        if (!found || name->first < (*found)->end() || (*found)->segment_at(name->first) != nullptr) {
            warn(name->log, "ignored " + path + ": " + (found ? "it overlaps another file" : found.error().message));
            continue;
        }
        Log& log = **found;
        Segment& segment = log.segments.emplace_back(Segment{*name, Segment::State::closed});
        resize(log, segment, bytes);
        segment.written = bytes;
        set_expiry(segment);
        log.highest_epoch = name->first.epoch;
        if (!name->is_sealed) to_scan_.push_back({DiskOp::Kind::read, name->log, name->first});
    }
}

void Store::load_next() {
    if (!to_scan_.empty()) {
        const Segment& segment = *find(to_scan_.front().log)->segment_at(to_scan_.front().segment);
        const std::uint64_t size = std::min(segment.bytes, 2 * (kSegmentBytesMax + wire::kBatchBytesMax));
        return submit({.kind = DiskOp::Kind::read, .size = size}, segment);
    }
    if (loaded_.error().code != base::ErrorCode::busy) port_.report(LogTrouble{});
    loaded_ = {};
    for (auto& [id, log] : logs_)
        log.written_end = log.end();
    expire_old();
    for (const auto& [name, tenant] : tenants_)
        make_room(name);
}

void Store::on_scanned(Log& log, const Pending& read, const DiskResult& result) {
    if (result.error && result.error->code != base::ErrorCode::not_found) return retry_load(*result.error);
    to_scan_.pop_front();
    Segment& segment = *log.segment_at(read.segment);
    std::uint64_t whole = 0;
    bool is_damaged = false;
    for (base::ByteView rest = result.data; !rest.empty();) {
        const wire::ScannedRecord record = wire::scan_record(rest, rest.size());
        rest = rest.subspan(record.bytes);
        const auto batch = wire::read_batch(record.batch);
        is_damaged = is_damaged || !batch;
        if (!batch || batch->log != log.id || batch->first.epoch != segment.first.epoch ||
            batch->first < segment.end() || (is_damaged && !wire::is_authentic(*batch)))
            continue;
        whole = result.data.size() - rest.size();
        segment.end_offset = batch->end().offset;
        segment.stored_ms = std::max(segment.stored_ms, record.stored_ms);
        segment.published_ms = std::max(segment.published_ms, batch->unix_ms);
    }
    if (result.error)
        warn(log.id, "ignored " + result.error->message);
    else if (whole < segment.bytes)
        warn(log.id, "cut off a torn tail of " + std::to_string(segment.bytes - whole) + " bytes after offset " +
                         std::to_string(segment.end_offset));
    resize(log, segment, whole);
    segment.written = whole;
    set_expiry(segment);
    segment.state = Segment::State::full;
    if (whole > 0) return seal_if_full(segment);
    if (!result.error) submit({DiskOp::Kind::remove}, segment);
    std::erase_if(log.segments, [&](const Segment& one) { return one.first == read.segment; });
}

}  // namespace grapevine::services::topics
