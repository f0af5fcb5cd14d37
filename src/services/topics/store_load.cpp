// Opens the logs at the start (store.hpp, rule 6).

#include <algorithm>

#include "base/encoding.hpp"
#include "services/topics/store.hpp"

namespace grapevine::services::topics {

namespace {

constexpr std::uint64_t kStateBytesMax = 32U << 20U;

}  // namespace

void Store::load() {
    if (is_listed_) return load_next();
    pending_.emplace(submit_({DiskOp::Kind::list}), Pending{Purpose::list});
}

void Store::retry_load(const base::Error& error) {
    if (loaded_.error().code == base::ErrorCode::busy) port_.report(LogTrouble{"", error.message});
    loaded_ = base::fail(error.message);
    retry_at_ = port_.now() + kDiskRetry;
}

void Store::on_listed(const DiskResult& result) {
    if (result.error) return retry_load(*result.error);
    is_listed_ = true;
    for (const auto& [path, bytes] : result.files) {
        if (path == kStateFile || path == kJournalFile)
            state_reads_.push_back({.kind = DiskOp::Kind::read, .path = path, .size = std::min(bytes, kStateBytesMax)});
        if (path.find('/') != std::string::npos && !path.starts_with(kSetAsideFolder)) add_file(path, bytes);
    }
}

// If two nodes' files were copied into one folder, two files may have the same serial. The second gets a new serial.
void Store::add_file(const std::string& path, std::uint64_t bytes) {
    const auto parsed = wire::parse_segment_path(path);
    if (parsed && parsed->second.kind == Segment::Kind::draft)
        return discard(Log{parsed->first}, parsed->second, false);
    if (parsed && parsed->second.kind == Segment::Kind::index) return void(index_files_[path] = bytes);
    const auto found =
        parsed ? find_or_add(parsed->first) : base::invalid("it is not a segment file, or cannot be read");
    if (!found)
        return listener_.on_incident(
            {"ignored", "event logs: ignored " + base::printable(path, 300) + ": " + found.error().message});
    Log& log = **found;
    const wire::SegmentName& name = parsed->second;
    log.highest_epoch = std::max(log.highest_epoch, name.first.epoch);
    if (name.kind >= Segment::Kind::stale) return add_retained(log, {name, bytes});
    log.last_serial = std::max(log.last_serial, name.serial);
    if (name.kind == Segment::Kind::expired) {
        if (log.tombstone)
            submit(Purpose::other, {DiskOp::Kind::remove}, log, name.first < log.floor ? name : *log.tombstone);
        if (name.first >= log.floor) log.tombstone = name;
        log.floor = log.tombstone->first;
        return;
    }
    Segment segment{name};
    segment.bytes = segment.written = bytes;
    segment.written_offset = name.end_offset;
    if (bytes == 0 && name.kind == Segment::Kind::sealed) {
        segment.remains.emplace();
        segment.is_damaged = true;
        note_damage(log, "the events of " + path + " are gone");
    }
    if (!log.segments.try_emplace(name.serial, segment).second)
        duplicates_.emplace_back(log.id, segment);
    else if (name.kind == Segment::Kind::open)
        to_scan_.emplace_back(log.id, name.serial);
}

void Store::load_next() {
    for (const DiskOp& read : std::exchange(state_reads_, {}))
        pending_.emplace(submit_(read), Pending{Purpose::state, {}, read.path});
    if (!pending_.empty()) return;
    for (auto& [id, segment] : std::exchange(duplicates_, {})) {
        Log& log = logs_.at(id);
        wire::SegmentName name = segment;
        name.serial = ++log.last_serial;
        rename(log, segment, name);
        log.segments.emplace(name.serial, segment);
        if (name.kind == Segment::Kind::open) to_scan_.emplace_back(id, name.serial);
    }
    if (to_scan_.empty()) return finish_loading();
    const Log& log = logs_.at(to_scan_.front().first);
    read_whole(Purpose::scan, log, log.segments.at(to_scan_.front().second));
}

StateFile::Inventory Store::inventory() const {
    StateFile::Inventory all;
    for (const auto& [id, log] : logs_)
        if ((!log.inventory.events.empty() || log.tombstone || !log.retained.empty()) &&
            all.size() < wire::kSavedLogsMax)
            all.emplace_hint(all.end(), id, log.inventory)->second.floor = log.floor;
    return all;
}

// Compares the files found with the saved inventory. A log that lost files keeps its end position, so that readers are
// told of a gap and a keeper fetches the events again.
void Store::look_for_lost_files(const wire::LogId& id, const wire::LogInventory& had) {
    const auto found = find_or_add(id);
    if (!found) return;
    Log& log = **found;
    log.inventory.retained = had.retained;
    if (log.segments.empty() && log.floor < had.floor) expire_to(log, had.floor);
    const wire::RunSet present = log.inventory.events;
    for (const wire::Run& run : had.events.runs())
        log.note_stored({run.from, run.to}, state_.own_time(had.oldest_ms));
    log.inventory.newest_ms = std::max(log.inventory.newest_ms, had.newest_ms);
    if (log.inventory.events.empty()) log.inventory.oldest_ms = had.newest_ms;
    log.inventory.denied = had.denied;
    log.inventory.copied = had.copied;
    log.inventory.former_floor = had.former_floor;
    log.inventory.skipped = had.skipped;
    std::erase_if(log.inventory.skipped, [&](const wire::Span& span) { return span.to > log.floor; });
    log.end = std::max({log.end, log.floor, had.events.end()});
    log.highest_epoch = std::max(log.highest_epoch, log.end.epoch);
    look_for_lost_retained(log);
    if (log.inventory.events == present) return;
    index(log);
    const auto is_unreadable = [](const auto& entry) { return entry.second.is_unreadable; };  // Already reported.
    if (std::ranges::none_of(log.segments, is_unreadable)) note_damage(log, "some of its event files are missing");
}

// Expired files remain if a crash interrupted their removal, or if a backup was restored.
void Store::set_aside_expired(Log& log) {
    std::size_t files = 0;
    for (auto& [serial, segment] : log.segments) {
        if (segment.end() > log.floor || will_compact(log, segment)) continue;
        segment.is_damaged = true;
        ++files;
    }
    if (files > 0)
        warn(log.id, std::to_string(files) + " files have only events that had expired or were purged, and move to " +
                         std::string(kSetAsideFolder) + ". To restore them, delete the log's .expired file first");
}

void Store::finish_loading() {
    std::vector<std::uint64_t> times;
    for (const auto& [id, log] : logs_)
        for (const auto& [serial, segment] : log.segments)
            times.push_back(segment.stored_ms);
    auto files = std::exchange(state_files_, {});
    const auto saved = files.extract(std::string(kStateFile));
    const StateFile::Inventory before = state_.load(
        saved ? std::optional<base::ByteView>(saved.mapped()) : std::nullopt, files[std::string(kJournalFile)], times);
    if (loaded_.error().code != base::ErrorCode::busy) port_.report(LogTrouble{});
    loaded_ = {};
    adopt_index_files();
    for (const auto& [id, had] : before)
        if (Log* log = find(id)) log->inventory.retained = had.retained;
    for (auto& [id, log] : logs_) {
        log.end = log.floor;
        for (auto& [serial, segment] : log.segments) {
            // An epoch whose first write was torn has no events. Later ones must not name it, or readers find a gap.
            if (segment.first < segment.end()) log.end = std::max(log.end, segment.end());
            log.note_stored({segment.first, segment.end()}, state_.own_time(segment.stored_ms));
            if (const std::uint64_t time = state_.own_time(segment.stored_ms);
                segment.kind == Segment::Kind::sealed && time != segment.stored_ms) {
                wire::SegmentName name = segment;
                name.stored_ms = time;
                rename(log, segment, name);
            }
            if (segment.filter != 0 && segment.filter != filter_of(log) && !config_.keep.empty()) suspect(log, serial);
        }
        expired_logs_ += has_only_tombstone(log) ? 1U : 0U;
        log.rebuild_extents();
        set_aside_expired(log);
        retire_unused(log);
    }
    for (const auto& [id, had] : before)
        look_for_lost_files(id, had);
    for (const auto& [name, tenant] : tenants_)
        make_room(name);
    if (times.empty() && before.empty()) return;
    state_.keep_time();
    scrub_soon();
}

}  // namespace grapevine::services::topics
