// Knows where the newest batch of each topic is (store.hpp, rule 9).

#include <utility>

#include "services/topics/store.hpp"

namespace grapevine::services::topics {

namespace {

// Scanning a smaller segment costs no more than reading an index. So a slow publisher's log has no more files.
constexpr std::uint64_t kIndexFromBytes = 64U << 10U;

}  // namespace

void Store::index_batch(Log& log, Segment& segment, const wire::Batch& batch) {
    const wire::BatchPlace place{batch.end(), segment.last_batch_at, segment.bytes - segment.last_batch_at};
    const LogFile file = LogFile::of(segment);
    if (log.index && segment.topics.empty() && !log.index->is_crowded) log.index->files.insert(file);
    for (const wire::BatchSection& section : batch.sections) {
        if (section.body.empty()) continue;
        if (const auto found = segment.topics.find(section.topic); found != segment.topics.end())
            found->second = place;
        else
            segment.topics.emplace(section.topic, place);
        if (log.index && log.index->files.contains(file)) add_to_index(log, section.topic, file, place, segment.ticket);
    }
}

void Store::write_index(const Log& log, Segment& segment, const wire::SegmentIndex& index) {
    if (segment.written < kIndexFromBytes || segment.is_damaged || index.topics.empty()) return;
    DiskOp op{.kind = DiskOp::Kind::write, .data = wire::encode(index), .is_synced = false};
    segment.index_bytes = op.data.size();
    submit(Purpose::other, std::move(op), log, segment.index_name());
}

void Store::remove_index_file(const Log& log, Segment& segment) {
    if (std::exchange(segment.index_bytes, 0) > 0)
        submit(Purpose::other, {DiskOp::Kind::remove}, log, segment.index_name());
}

void Store::adopt_index_files() {
    for (const auto& [path, bytes] : std::exchange(index_files_, {})) {
        const auto [id, name] = *wire::parse_segment_path(path);
        Log* log = find(id);
        Segment* segment = log != nullptr ? log->segment(name.serial) : nullptr;
        if (segment != nullptr && segment->end() == name.first && bytes > 0)
            segment->index_bytes = bytes;
        else
            submit(Purpose::other, {DiskOp::Kind::remove}, Log{id}, name);
    }
}

std::optional<LogFile> Store::next_unindexed(const Log& log) {
    const std::set<LogFile>& files = log.index->files;
    if (files.size() == log.retained.size() + (log.index->is_crowded ? 0 : log.segments.size())) return std::nullopt;
    for (const auto& [serial, file] : log.retained)
        if (!files.contains(LogFile::of(file))) return LogFile::of(file);
    for (const auto& [serial, segment] : log.segments)
        if (!files.contains(LogFile::of(segment))) return LogFile::of(segment);
    return std::nullopt;
}

const TopicIndex* Store::index_of(Log& log) {
    if (!log.index) log.index = std::make_unique<TopicIndex>();
    if (log.suspects == 0 && !next_unindexed(log)) return log.index.get();
    to_index_.insert(log.id);
    return nullptr;
}

// A log that has a suspect segment is listed again, or reported as cleared, when the check is over.
void Store::load_next_index() {
    Log* log = find(*to_index_.begin());
    if (log != nullptr && !log->index) log->index = std::make_unique<TopicIndex>();
    const auto file = log != nullptr ? next_unindexed(*log) : std::nullopt;
    if (!file) {
        to_index_.erase(to_index_.begin());
        if (log != nullptr && log->suspects == 0) listener_.on_changed(*log, Change::indexed);
        return;
    }
    const Segment* segment = file->is_retained() ? nullptr : log->segment(file->serial);
    if (segment != nullptr && (!segment->topics.empty() || segment->written == 0 || segment->is_unreadable)) {
        log->index->files.insert(*file);
        for (const auto& [topic, place] : segment->topics)
            add_to_index(*log, topic, *file, place, segment->ticket);
        return;
    }
    is_indexing_ = true;
    const auto read = [&](const wire::SegmentName& name, std::uint64_t bytes) {
        submit(Purpose::index, {.kind = DiskOp::Kind::read, .size = std::min(bytes, kFileBytesMax)}, *log, name);
    };
    if (segment == nullptr) return read(log->retained.at(file->serial), log->retained.at(file->serial).bytes);
    if (segment->index_bytes == 0 || segment->remains) return read(*segment, segment->written);
    read(segment->index_name(), segment->index_bytes);
}

// If the file has gone or was renamed meanwhile, load_next_index() simply looks again.
void Store::on_index_read(Log& log, const Pending& read, const DiskResult& result) {
    const LogFile file = LogFile::of(read.name);
    Segment* segment = file.is_retained() ? nullptr : log.segment(file.serial);
    if (!log.index || (file.is_retained() ? !log.retained.contains(file.serial) : segment == nullptr)) return;
    if (result.error && result.error->code == base::ErrorCode::exhausted)
        return void(reindex_at_ = port_.now() + kDiskRetry);
    if (log.index->is_crowded && !file.is_retained()) return;
    if (read.name.kind != Segment::Kind::index) {
        if (result.error && read.path != log.path_of(file)) return;
        return scan_for_index(log, file, result.data);
    }
    const auto index = wire::decode_segment_index(result.data);
    if (!index || index->segment_bytes != segment->written) return remove_index_file(log, *segment);
    log.index->files.insert(file);
    for (const auto& [topic, place] : index->topics)
        add_to_index(log, topic, file, place, index->ticket);
}

void Store::scan_for_index(Log& log, LogFile file, base::ByteView data) {
    Segment* segment = file.is_retained() ? nullptr : log.segment(file.serial);
    const wire::Position purged = log.purged();
    wire::SegmentIndex index{data.size()};
    log.index->files.insert(file);
    const wire::Position end = segment != nullptr ? segment->end() : log.retained.at(file.serial).first;
    const bool is_intact = wire::each_batch(log.id, data, end, [&](const wire::StoredBatch& stored) {
        if (segment != nullptr && (stored.batch.first < segment->first || stored.place.end > segment->end())) return;
        if (segment != nullptr && index.topics.empty()) index.ticket.assign(stored.ticket.begin(), stored.ticket.end());
        for (const wire::BatchSection& section : stored.batch.sections) {
            if (section.body.empty() || stored.place.end <= purged) continue;
            if (segment != nullptr) index.topics.insert_or_assign(std::string(section.topic), stored.place);
            add_to_index(log, section.topic, file, stored.place, stored.ticket);
        }
    });
    if (is_intact) {
        if (segment != nullptr && segment->kind == Segment::Kind::sealed) write_index(log, *segment, index);
    } else if (segment == nullptr) {
        on_damaged_retained(log, log.retained.at(file.serial));
        to_compact_.insert(log.id);
    } else if (!segment->remains && segment->first < end) {
        suspect(log, file.serial);
    }
}

// Retained batches are always indexed. Compaction limits their topics.
void Store::add_to_index(Log& log, std::string_view topic, LogFile file, const wire::BatchPlace& place,
                         base::ByteView ticket) {
    TopicIndex& index = *log.index;
    if (!file.is_retained() && (index.is_crowded || place.end <= log.floor)) return;
    indexed_topics_ -= index.size();
    index.add(topic, file, place, ticket);
    indexed_topics_ += index.size();
    if (file.is_retained() || (index.size() <= kLastTopicsMax && indexed_topics_ <= kIndexedTopicsMax)) return;
    warn(log.id, "it has too many topics for an index, so readers of its last events get all of its events");
    indexed_topics_ -= index.size();
    index = {};
    index.is_crowded = true;
}

void Store::remove_from_index(Log& log, LogFile file) {
    if (!log.index) return;
    indexed_topics_ -= log.index->size();
    log.index->remove(file);
    indexed_topics_ += log.index->size();
}

void Store::drop_index(Log& log) {
    if (!log.index) return;
    indexed_topics_ -= log.index->size();
    *log.index = {};
}

// The scan that follows finds any damage. An open segment has its topics in memory, so it is checked instead.
void Store::distrust_index(Log& log, LogFile file) {
    drop_index(log);
    Segment* segment = file.is_retained() ? nullptr : log.segment(file.serial);
    if (segment == nullptr) return;
    remove_index_file(log, *segment);
    if (!segment->topics.empty()) close_and_suspect(log, *segment);
}

}  // namespace grapevine::services::topics
