#include "services/topics/store.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::services::topics {

namespace {

constexpr std::uint64_t kWriteBytesMax = 4U << 20U;  // So that another tenant's write does not wait for long.
constexpr std::uint64_t kSegmentsPerLog = 16;        // So much of a log expires at a time.
constexpr base::Duration kRatePeriod = std::chrono::seconds(10);

}  // namespace

std::string text_of(const wire::LogId& log) {
    return log.tenant + " of " + log.publisher.short_hex();
}

// Over a sliding window, which takes the events of the period before as evenly spread.
std::uint64_t events_per_minute(const TopicCount& count, base::TimePoint now) {
    const std::int64_t periods = now.time_since_epoch() / kRatePeriod - count.period;
    const double left = 1 - std::chrono::duration<double>(now.time_since_epoch() % kRatePeriod) / kRatePeriod;
    const auto in = static_cast<double>(count.in_period), before = static_cast<double>(count.before_period);
    const double events = periods == 0 ? in + left * before : periods == 1 ? left * in : 0;
    return static_cast<std::uint64_t>(events * static_cast<double>(std::chrono::minutes(1) / kRatePeriod));
}

std::vector<wire::Span> Log::spans() const {
    std::vector<wire::Span> all;
    for (const Segment& segment : segments) {
        if (segment.bytes == 0) continue;
        if (all.empty() || all.back().to != segment.first) all.push_back({segment.first, {}});
        all.back().to = segment.end();
    }
    if (all.size() <= wire::kListedSpansMax) return all;
    const auto first = all.end() - wire::kListedSpansMax;
    first->from = all.front().from;
    return {first, all.end()};
}

const Segment* Log::segment_after(wire::Position position) const {
    if (position >= written_end) return nullptr;
    auto it = std::ranges::upper_bound(segments, position, {}, &Segment::end);
    it = std::find_if(it, segments.end(), [](const Segment& segment) { return segment.written > 0; });
    return it == segments.end() ? nullptr : &*it;
}

Segment* Log::segment_at(wire::Position first) {
    const auto it = std::ranges::lower_bound(segments, first, {}, &Segment::first);
    return it == segments.end() || it->first != first ? nullptr : &*it;
}

Store::Store(const Config& config, Port& port, const base::EndpointId& self, Counters& counters, SubmitOp submit,
             OnChange changed)
    : config_(config),
      port_(port),
      self_(self),
      counters_(counters),
      submit_(std::move(submit)),
      changed_(std::move(changed)),
      loaded_(base::fail(base::ErrorCode::busy, "the event logs are being opened")) {}

Log* Store::find(const wire::LogId& id) {
    const auto it = logs_.find(id);
    return it == logs_.end() ? nullptr : &it->second;
}

// The own logs are not kept out by the copies.
base::Result<Log*> Store::find_or_add(const wire::LogId& id) {
    if (Log* log = find(id)) return log;
    const std::size_t share = id.publisher == self_ ? 1 : 2;
    if (!tenants_.contains(id.tenant) && tenants_.size() * share >= 2 * kTenantsMax)
        return base::fail(base::ErrorCode::exhausted, "tenant '" + id.tenant + "': this node has too many others");
    if (id.publisher != self_ && logs_.size() >= kLogsMax)
        return base::fail(base::ErrorCode::exhausted, "log " + text_of(id) + ": this node has too many others");
    ++tenants_[id.tenant].logs;
    return &logs_.emplace(id, Log{id}).first->second;
}

void Store::forget_if_empty(const wire::LogId& id) {
    const auto log = logs_.find(id);
    if (log == logs_.end() || !log->second.segments.empty() || log->second.copy != wire::CopyState::idle) return;
    if (id.publisher == self_) return;
    topics_counted_ -= log->second.topics.size();
    if (--tenants_.at(id.tenant).logs == 0) tenants_.erase(id.tenant);
    logs_.erase(log);
}

base::Status Store::has_room(const Log& log, std::uint64_t bytes) const {
    if (log.error) return tl::unexpected(*log.error);
    const auto quota = config_.quotas.find(log.id.tenant);
    if (quota == config_.quotas.end() || tenants_.at(log.id.tenant).bytes + bytes <= quota->second) return {};
    return base::fail(base::ErrorCode::exhausted, "tenant '" + log.id.tenant + "': its quota of " +
                                                      std::to_string(quota->second) + " bytes is used up");
}

void Store::submit(DiskOp op, const Segment& segment) {
    const Pending pending{op.kind, segment.log, segment.first};
    op.path = wire::segment_path(segment);
    pending_.emplace(submit_(std::move(op)), pending);
}

void Store::warn(const wire::LogId& log, const std::string& text) {
    port_.report(Warning{"log " + text_of(log) + ": " + text});
}

void Store::resize(Log& log, Segment& segment, std::uint64_t bytes) {
    log.bytes += bytes - segment.bytes;
    tenants_.at(log.id.tenant).bytes += bytes - segment.bytes;
    segment.bytes = bytes;
}

void Store::count_topics(Log& log, const wire::Batch& batch) {
    const std::int64_t period = port_.now().time_since_epoch() / kRatePeriod;
    for (const wire::BatchSection& section : batch.sections) {
        auto found = log.topics.find(section.topic);
        if (found == log.topics.end()) {
            if (section.body.empty() || topics_counted_ >= kTopicsCountedMax) continue;
            found = log.topics.emplace(section.topic, TopicCount{}).first;
            ++topics_counted_;
        }
        TopicCount& count = found->second;
        if (count.period != period) count.before_period = count.period + 1 == period ? count.in_period : 0;
        count.in_period = (count.period == period ? count.in_period : 0) + section.count;
        count.period = period;
        count.events += section.count;
        count.bytes += section.events.size();
    }
}

Segment& Store::segment_for(Log& log, const wire::Batch& batch, std::uint64_t bytes) {
    if (!log.segments.empty() && log.segments.back().state == Segment::State::open) {
        Segment& last = log.segments.back();
        const std::uint64_t share = config_.retention_bytes / kSegmentsPerLog / tenants_.at(log.id.tenant).logs;
        if (last.end() == batch.first && last.bytes + bytes <= std::clamp(share, kSegmentBytesMin, kSegmentBytesMax) &&
            port_.now() - last.begun < config_.retention_age / kSegmentsPerLog)
            return last;
        last.state = Segment::State::full;
        seal_if_full(last);
    }
    Segment segment{{log.id, batch.first}};
    segment.begun = port_.now();
    return log.segments.emplace_back(std::move(segment));
}

// A segment's age is measured by the monotonic clock while the node runs, so setting the clock expires nothing.
void Store::append(Log& log, const wire::Batch& batch, base::Bytes bytes) {
    count_topics(log, batch);
    const std::uint64_t size = wire::kRecordHeadBytes + bytes.size(), stored_ms = port_.unix_ms();
    if (size > config_.retention_bytes && !config_.quotas.contains(log.id.tenant))
        warn(log.id, "a batch of " + std::to_string(size) + " bytes is more than this node retains of a tenant");
    Segment& segment = segment_for(log, batch, size);
    segment.end_offset = batch.end().offset;
    segment.stored_ms = std::max(segment.stored_ms, stored_ms);
    segment.published_ms = std::max(segment.published_ms, batch.unix_ms);
    segment.expires = port_.now() + config_.retention_age;
    expire_at_ = base::earliest(expire_at_, segment.expires);
    log.tail.push_back({segment.first, segment.end(), segment.bytes, stored_ms, std::move(bytes)});
    resize(log, segment, segment.bytes + size);
    log.unwritten_bytes += size;
    unwritten_bytes_ += size;
    if (!log.error) to_write_.insert(log.id);
    changed_(log, Change::appended);
}

void Store::run() {
    for (const wire::LogId& id : std::exchange(to_write_, {}))
        if (Log* log = find(id); log != nullptr && log->writing == 0 && !log->tail.empty()) write(*log);
}

void Store::write(Log& log) {
    DiskOp op{DiskOp::Kind::write};
    op.at = log.tail.front().at;
    op.data.reserve(std::min(log.unwritten_bytes, kWriteBytesMax));
    for (const UnwrittenBatch& batch : log.tail) {
        if (batch.segment != log.tail.front().segment || op.data.size() >= kWriteBytesMax) break;
        wire::append_record(op.data, batch.stored_ms, batch.bytes);
        ++log.writing;
    }
    submit(std::move(op), *log.segment_at(log.tail.front().segment));
}

void Store::on_written(Log& log, const Pending& write, const DiskResult& result) {
    const std::size_t batches = std::exchange(log.writing, 0);
    if (log.error.has_value() != result.error.has_value())
        port_.report(LogTrouble{text_of(log.id), result.error ? result.error->message : ""});
    log.error = result.error;
    if (log.error) {
        if (log.error->code != base::ErrorCode::exhausted) log.error->code = base::ErrorCode::failed;
        if (!retry_at_) retry_at_ = port_.now() + kDiskRetry;
        return changed_(log, Change::failed);
    }
    ++counters_.syncs;
    Segment& segment = *log.segment_at(write.segment);
    for (std::size_t i = 0; i < batches; ++i) {
        const std::uint64_t size = wire::kRecordHeadBytes + log.tail.front().bytes.size();
        segment.written += size;
        log.unwritten_bytes -= size;
        unwritten_bytes_ -= size;
        log.written_end = log.tail.front().end;
        log.tail.pop_front();
    }
    seal_if_full(segment);
    if (!log.tail.empty()) to_write_.insert(log.id);
    make_room(log.id.tenant);  // First, so that a keeper does not confirm what it has no room for.
    changed_(log, Change::written);
}

void Store::seal_if_full(Segment& segment) {
    if (segment.state != Segment::State::full || segment.written < segment.bytes) return;
    segment.state = Segment::State::sealing;
    wire::SegmentName sealed = segment;
    sealed.is_sealed = true;
    submit({.kind = DiskOp::Kind::seal, .to = wire::segment_path(sealed), .size = segment.bytes}, segment);
}

// A segment that cannot be sealed is as good under its old name, and is sealed after the next start.
void Store::on_sealed(Log& log, const Pending& seal, const DiskResult& result) {
    if (result.error) warn(log.id, result.error->message);
    Segment* segment = log.segment_at(seal.segment);
    if (segment == nullptr || segment->state != Segment::State::sealing) return;
    segment->state = Segment::State::closed;
    segment->is_sealed = segment->is_sealed || !result.error;
    if (loaded_) make_room(log.id.tenant);
}

void Store::seal_all() {
    for (auto& [id, log] : logs_) {
        if (log.segments.empty() || log.segments.back().state != Segment::State::open) continue;
        log.segments.back().state = Segment::State::full;
        seal_if_full(log.segments.back());
    }
}

bool Store::on_disk(DiskResult& result) {
    const auto pending = pending_.extract(result.number);
    if (pending.empty()) return false;
    const Pending& op = pending.mapped();
    if (result.error) ++counters_.disk_errors;
    if (op.kind == DiskOp::Kind::list) on_listed(result);
    if (Log* log = find(op.log)) {
        if (op.kind == DiskOp::Kind::read) on_scanned(*log, op, result);
        if (op.kind == DiskOp::Kind::write) on_written(*log, op, result);
        if (op.kind == DiskOp::Kind::seal) on_sealed(*log, op, result);
    }
    if (!loaded_ && !retry_at_ && pending_.empty()) load_next();
    return true;
}

// False: there is none, or the disk is not done with it.
bool Store::expire_oldest(Log& log) {
    const auto oldest = std::ranges::find_if(log.segments, [](const Segment& segment) { return segment.bytes > 0; });
    if (oldest == log.segments.end() || oldest->written < oldest->bytes || oldest->state == Segment::State::sealing)
        return false;
    wire::SegmentName sealed = *oldest;
    sealed.is_sealed = true;
    submit({.kind = DiskOp::Kind::seal, .to = wire::segment_path(sealed)}, *oldest);
    resize(log, *oldest, 0);
    oldest->written = 0;
    oldest->is_sealed = true;
    oldest->state = Segment::State::closed;
    for (auto before = log.segments.begin(); before != oldest; ++before)
        submit({DiskOp::Kind::remove}, *before);
    log.segments.erase(log.segments.begin(), oldest);
    ++counters_.segments_expired;
    changed_(log, Change::expired);
    return true;
}

void Store::make_room(const std::string& tenant) {
    while (!config_.quotas.contains(tenant) && tenants_.at(tenant).bytes > config_.retention_bytes) {
        Log* largest = nullptr;
        for (auto& [id, log] : logs_)
            if (id.tenant == tenant && (largest == nullptr || log.bytes > largest->bytes)) largest = &log;
        if (!expire_oldest(*largest)) return;
    }
}

void Store::expire_old() {
    const base::TimePoint now = port_.now();
    expire_at_.reset();
    for (auto next = logs_.begin(); next != logs_.end();) {
        Log& log = (next++)->second;
        const auto oldest = [&] { return std::ranges::find_if(log.segments, &Segment::bytes); };
        while (log.bytes > 0 && oldest()->expires <= now && expire_oldest(log)) {
        }
        if (log.bytes > 0) {
            expire_at_ = base::earliest(expire_at_, std::max(oldest()->expires, now + kDiskRetry));
        } else if (!log.segments.empty() && log.id.publisher != self_) {
            const base::TimePoint forget_at = log.segments.back().expires + kForgetAfter;
            if (forget_at > now) expire_at_ = base::earliest(expire_at_, forget_at);
            if (forget_at > now) continue;
            for (const Segment& segment : std::exchange(log.segments, {}))
                submit({DiskOp::Kind::remove}, segment);
            forget_if_empty(wire::LogId(log.id));
        }
    }
}

void Store::on_deadline() {
    if (expire_at_ && *expire_at_ <= port_.now()) expire_old();
    if (!retry_at_ || *retry_at_ > port_.now()) return;
    retry_at_.reset();
    if (!loaded_) return load();
    for (const auto& [id, log] : logs_)
        if (log.error) to_write_.insert(id);
}

}  // namespace grapevine::services::topics
