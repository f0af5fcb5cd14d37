// Sends the batches of logs to the readers that have asked for them (holder.hpp, rules 3 and 4).

#include <algorithm>
#include <utility>

#include "services/topics/holder.hpp"

namespace grapevine::services::topics {

namespace {

bool is_before(const wire::ReadStart& start, std::uint64_t stored_ms, std::uint64_t published_ms) {
    return (start.kind == wire::ReadStart::Kind::stored ? stored_ms : published_ms) < start.ms;
}

}  // namespace

base::Status Holder::on_read(Reader& reader, const wire::ReadLog& asked) {
    if (!is_for(reader, asked.log)) return base::invalid("log " + text_of(asked.log) + ": matches no pattern");
    if (const auto before = reader.read_of.find(asked.log); before != reader.read_of.end())
        end_read(reader, before->second);
    if (reads_ >= kReadsMax || reader.reads.size() >= kLogsMax || reader.reads.contains(asked.read))
        return base::fail(base::ErrorCode::exhausted, "too many logs are being read");
    Read read{asked.log};
    if (const auto* position = std::get_if<wire::Position>(&asked.from)) {
        if (asked.log.publisher == self_ && !publisher_.on_read(asked.log.tenant, *position))
            return base::invalid("log " + text_of(asked.log) + ": offset " + std::to_string(position->offset) +
                                 " lies after its end: the cursor is from the future");
        if (asked.log.publisher == self_ && reader.open->role == wire::ReaderRole::keeper)
            publisher_.on_kept(reader.peer, reader.open->patterns, {asked.log.tenant, {*position, *position}});
        read.sent = read.at = *position;
    } else {
        read.seeks = std::get<wire::ReadStart>(asked.from);
        if (read.seeks->kind == wire::ReadStart::Kind::stored)
            read.seeks->ms = port_.unix_ms() - std::min(port_.unix_ms(), read.seeks->ms);
        const Log* log = store_.find(asked.log);
        for (const Segment& segment : log != nullptr ? std::span(log->segments) : std::span<const Segment>()) {
            if (!is_before(*read.seeks, segment.stored_ms, segment.published_ms)) break;
            read.sent = read.at = segment.end();
        }
    }
    ++reads_;
    reader.read_of[asked.log] = asked.read;
    reader.reads.emplace(asked.read, std::move(read));
    enqueue(reader, asked.read);
    return {};
}

// The log was not listed while it was read.
void Holder::end_read(Reader& reader, std::uint64_t number) {
    const auto read = reader.reads.extract(number);
    if (read.empty()) return;
    --reads_;
    const wire::LogId& log = read.mapped().log;
    reader.read_of.erase(log);
    if (reader.fetch && reader.fetch->read == number) reader.fetch->path.clear();
    if (const auto queue = reader.queues.find(log.tenant); read.mapped().is_queued) {
        std::erase(queue->second, number);
        if (queue->second.empty()) reader.queues.erase(queue);
    }
    if (store_.find(log) == nullptr) return;
    reader.changed.insert(log);
    wait_until(reader.list_at, kListEvery);
}

void Holder::enqueue(Reader& reader, std::uint64_t number) {
    Read& read = reader.reads.at(number);
    if (!std::exchange(read.is_queued, true)) reader.queues[read.log.tenant].push_back(number);
}

void Holder::send_next(LinkId link, Reader& reader) {
    auto queue = reader.queues.upper_bound(reader.last_tenant);
    if (queue == reader.queues.end()) queue = reader.queues.begin();
    reader.last_tenant = queue->first;
    const std::uint64_t number = queue->second.front();
    queue->second.pop_front();
    if (queue->second.empty()) reader.queues.erase(queue);
    Read& read = reader.reads.at(number);
    read.is_queued = false;
    const Log* log = store_.find(read.log);
    if (log == nullptr) return send_end(link, reader, number, {});
    while (const Segment* segment = log->segment_after(read.at)) {
        if (read.segment != segment->first || read.file_at < segment->written)
            return fetch(link, reader, number, *segment);
        read.at = std::min(segment->end(), log->written_end);  // The rest of the file is damaged, or missing.
        read.owes_end = true;
    }
    std::size_t bytes = 0;
    for (auto next = std::ranges::upper_bound(log->tail, read.at, {}, &UnwrittenBatch::end); next != log->tail.end();
         ++next) {
        if (bytes >= kReadBytes) return enqueue(reader, number);
        bytes += next->bytes.size();
        read.segment = next->segment;
        read.file_at = next->at + wire::kRecordHeadBytes + next->bytes.size();
        if (!send_batch(link, reader, number, *wire::read_batch(next->bytes), next->stored_ms)) return;
    }
    send_end(link, reader, number, log->end());
}

void Holder::send_end(LinkId link, Reader& reader, std::uint64_t number, wire::Position end) {
    Read& read = reader.reads.at(number);
    if (read.seeks) {
        links_.send(link, wire::ReadBegin{number, read.sent});
        return end_read(reader, number);
    }
    if (read.at > end && read.log.publisher == self_ && end != wire::Position()) {  // This log was restored.
        reader.to_list.insert(read.log);
        (void)publisher_.on_read(read.log.tenant, read.at);
    }
    if (!std::exchange(read.owes_end, false) && read.at >= end) return;
    send_skipped(link, number, read);
    links_.send(link, wire::ReadEnd{number, end});
}

void Holder::fetch(LinkId link, Reader& reader, std::uint64_t number, const Segment& segment) {
    Read& read = reader.reads.at(number);
    if (std::exchange(read.segment, segment.first) != segment.first) {
        read.file_at = 0;
        read.is_after_damage = false;
    }
    const std::uint64_t wanted = std::max(kReadBytes, std::exchange(read.bytes_needed, 0));
    Fetch fetch{0, number, wire::segment_path(segment), std::min(wanted, segment.written - read.file_at)};
    fetch.op = submit_({.kind = DiskOp::Kind::read, .path = fetch.path, .at = read.file_at, .size = fetch.size});
    fetches_[fetch.op] = {link, fetch.size};
    fetched_bytes_ += fetch.size;
    reader.fetch = std::move(fetch);
}

void Holder::on_disk(DiskResult& result) {
    const auto link = fetches_.extract(result.number);
    if (link.empty()) return;
    fetched_bytes_ -= link.mapped().second;
    const auto reader = readers_.find(link.mapped().first);
    if (reader == readers_.end() || !reader->second.fetch) return;
    active_.insert(reader->first);
    const Fetch fetched = *std::exchange(reader->second.fetch, std::nullopt);
    if (!fetched.path.empty()) on_fetched(reader->first, reader->second, fetched, result);
}

// If the segment was sealed or has expired meanwhile, the read is simply repeated.
void Holder::on_fetched(LinkId link, Reader& reader, const Fetch& fetched, const DiskResult& result) {
    Read& read = reader.reads.at(fetched.read);
    enqueue(reader, fetched.read);
    Log* log = store_.find(read.log);
    const Segment* segment = log != nullptr ? log->segment_at(read.segment) : nullptr;
    if (segment == nullptr || segment->written == 0) return;
    if (result.error && wire::segment_path(*segment) != fetched.path) return;
    if (result.error && result.error->code == base::ErrorCode::exhausted)
        return wait_until(reader.retry_at, kDiskRetry);
    const bool is_short = result.data.size() < fetched.size;
    const std::uint64_t file_left = is_short ? result.data.size() : segment->written - read.file_at;
    if (!send_records(link, reader, fetched.read, result.data, file_left)) return;
    send_skipped(link, fetched.read, read);
    if (!is_short) return;
    on_damage(read, result.error ? result.error->message : fetched.path + " is shorter than it was");
    read.file_at = segment->written;
}

bool Holder::send_records(LinkId link, Reader& reader, std::uint64_t number, base::ByteView data,
                          std::uint64_t file_left) {
    Read& read = reader.reads.at(number);
    while (!data.empty()) {
        const wire::ScannedRecord record = wire::scan_record(data, file_left);
        if (record.kind == wire::ScannedRecord::Kind::partial) {
            read.bytes_needed = record.bytes;
            break;
        }
        data = data.subspan(record.bytes);
        file_left -= record.bytes;
        read.file_at += record.bytes;
        const auto batch = wire::read_batch(record.batch);
        if (!batch || batch->log != read.log || batch->first.epoch != read.segment.epoch ||
            (read.is_after_damage && !wire::is_authentic(*batch))) {
            on_damage(read, "a record before byte " + std::to_string(read.file_at) + " of the segment at offset " +
                                std::to_string(read.segment.offset) + " is damaged");
        } else if (batch->end() > read.at && !send_batch(link, reader, number, *batch, record.stored_ms)) {
            return false;
        }
    }
    return true;
}

void Holder::on_damage(Read& read, const std::string& what) {
    if (std::exchange(read.is_after_damage, true)) return;
    ++counters_.damaged;
    port_.report(Warning{"log " + text_of(read.log) + ": " + what + "; readers ask other holders, or get a gap"});
}

bool Holder::send_batch(LinkId link, Reader& reader, std::uint64_t number, const wire::Batch& batch,
                        std::uint64_t stored_ms) {
    Read& read = reader.reads.at(number);
    if (read.seeks && !is_before(*read.seeks, stored_ms, batch.unix_ms)) {
        send_end(link, reader, number, {});
        return false;
    }
    read.at = batch.end();
    const bool follows = std::exchange(read.sent, read.at) == batch.first;
    if (read.seeks) return true;
    const wire::Patterns& patterns = reader.open->patterns;
    const auto wanted = std::ranges::count_if(batch.sections, [&](const wire::BatchSection& section) {
        return section.body.empty() || wire::covers(patterns, section.topic);
    });
    if (wanted == 0 && follows && read.log.publisher == self_ && reader.open->role == wire::ReaderRole::subscriber) {
        read.skipped = wire::Span{read.skipped ? read.skipped->from : batch.first, batch.end()};
        wait_until(reader.list_at, kListEvery);
        return true;
    }
    send_skipped(link, number, read);
    const base::Bytes part =
        std::cmp_equal(wanted, batch.sections.size()) ? base::Bytes() : wire::filtered(batch, patterns);
    const base::ByteView bytes = part.empty() ? batch.bytes : base::ByteView(part);
    links_.send_batch(link, number, bytes);
    if (reader.peer != self_) counters_.bytes_sent += bytes.size();
    return true;
}

void Holder::send_skipped(LinkId link, std::uint64_t number, Read& read) {
    if (read.skipped) links_.send(link, wire::ReadSkip{number, *std::exchange(read.skipped, std::nullopt)});
}

}  // namespace grapevine::services::topics
