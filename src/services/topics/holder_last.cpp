// Answers wire::ReadLast. A subscriber's read first seeks its start like any other, and then follows the log's
// TopicIndex. A keeper gets the file of retained batches.

#include <algorithm>

#include "services/topics/holder.hpp"

namespace grapevine::services::topics {

base::Status Holder::on_read_last(Reader& reader, const wire::ReadLast& asked) {
    base::Status begun = on_read(reader, {asked.read, asked.log, wire::ReadStart::ago(asked.older_than_ms)});
    if (!begun) return begun;
    Read& read = reader.reads.at(asked.read);
    read.last_after = asked.after;
    read.has_start = reader.open->role == wire::ReaderRole::keeper;
    return {};
}

void Holder::on_indexed(const wire::LogId& log) {
    for (auto& [link, reader] : readers_) {
        const auto read = reader.read_of.find(log);
        if (read == reader.read_of.end() || !reader.reads.at(read->second).has_start) continue;
        enqueue(reader, read->second);
        active_.insert(link);
    }
}

// Without an index of its segments, the log is read from its floor. A retained batch that came from another keeper
// may be newer than all events here.
wire::Position Holder::last_until(const Read& read, const Log& log) {
    if (log.index->is_crowded) return log.floor;
    return std::max({read.sent, log.floor, log.retained_summary().end});
}

void Holder::send_last(LinkId link, Reader& reader, std::uint64_t number) {
    Read& read = reader.reads.at(number);
    Log* log = store_.find(read.log);
    if (log == nullptr) return send_begin(link, reader, number);
    if (reader.open->role == wire::ReaderRole::keeper) return fetch_retained(link, reader, number, *log);
    const TopicIndex* index = store_.index_of(*log);
    if (index == nullptr) return;
    const wire::Position until = last_until(read, *log);
    const wire::Patterns& patterns = reader.open->patterns;
    const TopicIndex::Entry* first = index->next(*read.last_after, until, patterns);
    if (first == nullptr) {
        if (index->is_crowded) {
            read.proof.clear();
            read.sent = log->floor;
        }
        // A topic was left out if it has an event after the start. The reader must not catch up without that.
        if (read.sent < log->end) list(link, reader, *log);
        return send_begin(link, reader, number);
    }
    const Segment* segment = first->file.is_retained() ? nullptr : log->segment(first->file.serial);
    if (segment != nullptr && first->place.at >= segment->written) {
        if (segment->has_ids && !log->error) return;
        const auto is_it = [&](const UnwrittenBatch& batch) {
            return batch.segment == segment->serial && batch.run.to == first->place.end;
        };
        const base::Bytes& bytes = std::ranges::find_if(log->tail, is_it)->bytes;
        send_last_batch(link, reader, number, *first, *wire::read_batch(log->id, bytes));
        return enqueue(reader, number);
    }
    Fetch fetch{0, number, log->path_of(first->file), first->place.bytes, first->place.at, first->file};
    for (const auto* next = first; (next = index->next(next->place.end, until, patterns)) != nullptr;) {
        const std::uint64_t end = next->place.at + next->place.bytes;
        if (next->file != first->file || next->place.at < fetch.at || end > fetch.at + kReadBytes) break;
        if (segment == nullptr || end <= segment->written) fetch.size = std::max(fetch.size, end - fetch.at);
    }
    submit_fetch(link, reader, std::move(fetch));
}

// The index may have changed during the fetch. So this sends what the index says now, as far as the data has it.
void Holder::on_last_fetched(LinkId link, Reader& reader, const Fetch& fetched, const DiskResult& result) {
    Read& read = reader.reads.at(fetched.read);
    Log* log = store_.find(read.log);
    if (log == nullptr) return;
    if (result.error && result.error->code == base::ErrorCode::exhausted)
        return wait_until(reader.retry_at, kDiskRetry);
    if (reader.open->role == wire::ReaderRole::keeper) {
        if (log->retained.contains(fetched.file.serial)) send_retained(link, reader, fetched.read, result.data);
        return;
    }
    const TopicIndex* index = store_.index_of(*log);
    if (index == nullptr) return;
    const wire::Patterns& patterns = reader.open->patterns;
    while (const auto* entry = index->next(*read.last_after, last_until(read, *log), patterns)) {
        const wire::BatchPlace& place = entry->place;
        if (entry->file != fetched.file || log->path_of(entry->file) != fetched.path || place.at < fetched.at ||
            place.at + place.bytes > fetched.at + fetched.size)
            return;
        const base::ByteView rest =
            base::ByteView(result.data).subspan(std::min<std::size_t>(place.at - fetched.at, result.data.size()));
        const auto batch =
            wire::read_batch(log->id, rest.empty() ? rest : wire::scan_record(log->id, rest, rest.size()).content);
        if (!batch || batch->end() != place.end) return store_.distrust_index(*log, entry->file);
        send_last_batch(link, reader, fetched.read, *entry, *batch);
    }
}

void Holder::fetch_retained(LinkId link, Reader& reader, std::uint64_t number, const Log& log) {
    const RetainedFile* file = log.compacted();
    if (file == nullptr) return send_begin(link, reader, number);
    const std::uint64_t size = std::min(file->bytes, kFileBytesMax);
    submit_fetch(link, reader, {0, number, wire::segment_path(log.id, *file), size, 0, LogFile::of(*file)});
}

void Holder::send_retained(LinkId link, Reader& reader, std::uint64_t number, base::ByteView file) {
    Read& read = reader.reads.at(number);
    Log& log = *store_.find(read.log);
    std::vector<std::pair<base::ByteView, base::Bytes>> batches;
    const bool is_intact =
        wire::each_batch(log.id, file, log.retained_summary().end, [&](const wire::StoredBatch& stored) {
            if (stored.place.end > *read.last_after)
                batches.emplace_back(stored.ticket, wire::filtered(stored.batch, reader.open->patterns));
        });
    if (!is_intact && store_.distrust_retained(log)) return;  // The keeper must learn of the loss first.
    for (const auto& [ticket, bytes] : batches) {
        send_ticket(link, number, read, ticket);
        links_.send_batch(link, number, bytes);
        counters_.bytes_sent += bytes.size();
    }
    send_begin(link, reader, number);
}

void Holder::send_last_batch(LinkId link, Reader& reader, std::uint64_t number, const TopicIndex::Entry& entry,
                             const wire::Batch& batch) {
    Read& read = reader.reads.at(number);
    const Log& log = *store_.find(read.log);
    // It may have kept a topic without having recorded that. Then its listing has not warned of a newer event.
    const bool hides_unkept = log.has_omitted() && !wants_retired(reader, log) && !log.inventory.retained.has_unkept;
    const base::Bytes bytes = wire::filtered_by(batch, [&](std::string_view topic) {
        if (hides_unkept && log.id.publisher != self_ && !wire::covers(config_.keep, topic)) return false;
        const TopicIndex::Entry* newest = log.index->find(topic);
        return newest != nullptr && newest->place.end == batch.end() && wire::covers(reader.open->patterns, topic);
    });
    send_ticket(link, number, read, *entry.ticket);
    links_.send_batch(link, number, bytes);
    if (reader.peer != self_) counters_.bytes_sent += bytes.size();
    read.last_after = batch.end();
}

}  // namespace grapevine::services::topics
