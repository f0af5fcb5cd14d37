// Sends the batches of logs to the readers that have asked for them (holder.hpp, rules 3 and 4).

#include <algorithm>
#include <utility>

#include "base/hashes.hpp"
#include "base/units.hpp"
#include "services/topics/holder.hpp"

namespace grapevine::services::topics {

namespace {

constexpr std::uint64_t kUnknownTime = ~std::uint64_t{0} - 1;  // Only a wire::ReadStart::ago() is later.

}  // namespace

bool Holder::is_before_start(const Read& read, std::uint64_t stored_ms, std::uint64_t published_ms) const {
    return state_.own_time(stored_ms) < read.stored_before_ms && published_ms < read.published_before_ms;
}

// A reader counts ages back from the link's opening.
std::uint64_t Holder::age_from_now(LinkId link, std::uint64_t older_than_ms) const {
    return std::min(older_than_ms, wire::kStoredMsMax) +
           static_cast<std::uint64_t>(base::in_ms(port_.now() - links_.opened_at(link)));
}

// Skips whole segments by the times in their file names. For a copy, the last skipped batch is still read, to prove the
// position.
void Holder::begin_seeking(Read& read, const wire::ReadStart& start) {
    read.is_seeking = true;
    read.published_before_ms = start.published_before_ms;
    read.stored_before_ms = state_.now_ms() - std::min(state_.now_ms(), start.older_than_ms);
    const Log* log = store_.find(read.log);
    if (log == nullptr) return;
    if (log->tombstone && is_before_start(read, log->tombstone->stored_ms, log->tombstone->published_ms))
        read.sent = log->floor;
    for (const Extent& extent : log->extents) {
        const Segment& segment = log->segments.at(extent.segment);
        if (!is_before_start(read, segment.stored_ms, segment.published_ms)) break;
        read.sent = read.at = extent.to;
        if (read.log.publisher == self_) continue;
        --read.at.offset;
        read.segment = segment.serial;
        read.file_at = extent.to == segment.end() ? segment.last_batch_at : 0;
    }
}

base::Status Holder::on_read(Reader& reader, const wire::ReadLog& asked) {
    if (!is_for(reader, asked.log)) return base::invalid("log " + text_of(asked.log) + ": matches no pattern");
    if (const auto before = reader.read_of.find(asked.log); before != reader.read_of.end())
        end_read(reader, before->second);
    if (reads_ >= kReadsMax || reader.reads.size() >= kLogsMax || reader.reads.contains(asked.read))
        return base::fail(base::ErrorCode::exhausted, "too many logs are being read");
    Read read{asked.log};
    if (const auto* span = std::get_if<wire::Span>(&asked.what)) {
        if (asked.log.publisher == self_ && !publisher_.on_read(asked.log.tenant, span->from))
            return base::invalid("log " + text_of(asked.log) + ": offset " + std::to_string(span->from.offset) +
                                 " lies after its end: the cursor is from the future");
        read.at = span->from;
        read.until = span->to;
    } else {
        begin_seeking(read, std::get<wire::ReadStart>(asked.what));
    }
    ++reads_;
    reader.read_of[asked.log] = asked.read;
    reader.reads.emplace(asked.read, std::move(read));
    enqueue(reader, asked.read);
    return {};
}

// Changes to a log are not listed while it is being read, so ending the read lists it again.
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
    if (read.has_start) return send_last(link, reader, number);
    Log* log = store_.find(read.log);
    if (log == nullptr) return send_end(link, reader, number, {});
    for (std::size_t bytes = 0; const Extent* extent = log->extent_after(read.at);) {
        const wire::Position from = std::max(read.at, extent->from);
        if (from >= read.until) break;
        if (bytes >= kReadBytes) return enqueue(reader, number);
        const Segment& segment = log->segments.at(extent->segment);
        if (from >= segment.written_end()) {
            if (segment.has_ids && !log->error) return;  // Withhold events with ids until they are on disk.
            if (segment.has_ids) return send_end(link, reader, number, log->first_withheld()->run.previous_end());
            const auto key = [](const UnwrittenBatch& one) { return std::pair(one.segment, one.run.to); };
            const UnwrittenBatch& next = *std::ranges::upper_bound(log->tail, std::pair(segment.serial, from), {}, key);
            bytes += next.bytes.size();
            read.segment = segment.serial;
            read.file_at = next.file_end;
            send_ticket(link, number, read, segment.ticket);
            if (!send_batch(link, reader, number, *wire::read_batch(log->id, next.bytes), next.stored_ms)) return;
        } else if (read.segment != segment.serial || read.file_at < segment.written) {
            return fetch(link, reader, number, segment);
        } else {
            read.at = std::min(extent->to, segment.written_end());  // The rest of the file is damaged, or missing.
            read.owes_end = true;
            on_damage(read);
        }
    }
    send_end(link, reader, number, log->end);
}

void Holder::send_begin(LinkId link, Reader& reader, std::uint64_t number) {
    const Read& read = reader.reads.at(number);
    if (!read.proof.empty()) links_.send_batch(link, number, read.proof);
    links_.send(link, wire::ReadBegin{number, read.sent});
    end_read(reader, number);
}

void Holder::send_end(LinkId link, Reader& reader, std::uint64_t number, wire::Position end) {
    Read& read = reader.reads.at(number);
    if (read.is_seeking) {
        // Only the age of lost events is known, so a start given as a Unix time never skips them.
        const Log* log = store_.find(read.log);
        if (log != nullptr && is_before_start(read, log->inventory.newest_ms, kUnknownTime))
            read.sent = std::max(read.sent, log->inventory.events.end());
        if (read.published_before_ms > kUnknownTime)
            read.sent = std::max(read.sent, peer_gaps_.end_before(read.log, read.stored_before_ms));
        read.has_start = true;
        return read.last_after ? enqueue(reader, number) : send_begin(link, reader, number);
    }
    if (read.at > end && read.log.publisher == self_) (void)publisher_.on_read(read.log.tenant, read.at);
    if (!std::exchange(read.owes_end, false) && read.at >= std::min(end, read.until)) return;
    send_skipped(link, number, read);
    links_.send(link, wire::ReadEnd{number, end});
}

void Holder::fetch(LinkId link, Reader& reader, std::uint64_t number, const Segment& segment) {
    Read& read = reader.reads.at(number);
    if (std::exchange(read.segment, segment.serial) != segment.serial) {
        read.file_at = 0;
        read.is_after_damage = false;
    }
    const base::ByteView cached =
        cache_.find(read.log, segment, read.file_at, std::max<std::size_t>(read.bytes_needed, 1));
    if (!cached.empty()) {
        read.bytes_needed = 0;
        enqueue(reader, number);
        return (void)send_block(link, reader, number, cached, segment.written - read.file_at);
    }
    const std::uint64_t wanted = std::max(kReadBytes, std::exchange(read.bytes_needed, 0));
    const std::uint64_t size = std::min(wanted, segment.written - read.file_at);
    submit_fetch(link, reader, {0, number, wire::segment_path(read.log, segment), size, read.file_at});
}

void Holder::submit_fetch(LinkId link, Reader& reader, Fetch fetch) {
    fetch.op = submit_({.kind = DiskOp::Kind::read, .path = fetch.path, .at = fetch.at, .size = fetch.size});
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

// If the segment was sealed, replaced or has expired meanwhile, the read is simply repeated.
void Holder::on_fetched(LinkId link, Reader& reader, const Fetch& fetched, DiskResult& result) {
    Read& read = reader.reads.at(fetched.read);
    enqueue(reader, fetched.read);
    if (read.has_start) return on_last_fetched(link, reader, fetched, result);
    Log* log = store_.find(read.log);
    const Extent* extent = log != nullptr ? log->extent_after(read.at) : nullptr;
    if (extent == nullptr || extent->segment != read.segment) return;
    const Segment& segment = log->segments.at(read.segment);
    if (result.error && wire::segment_path(read.log, segment) != fetched.path) return;
    if (result.error && result.error->code == base::ErrorCode::exhausted)
        return wait_until(reader.retry_at, kDiskRetry);
    const bool is_short = result.data.size() < fetched.size;
    const std::uint64_t at = read.file_at;
    const Sent sent =
        send_block(link, reader, fetched.read, result.data, is_short ? result.data.size() : segment.written - at);
    if (is_short && sent == Sent::data) read.file_at = segment.written;
    if (is_short || readers_.size() == 1) return;
    cache_.add(log->id, segment, at, std::move(result.data));
    wait_until(clear_cache_at_, kListEvery);
}

Holder::Sent Holder::send_block(LinkId link, Reader& reader, std::uint64_t number, base::ByteView data,
                                std::uint64_t file_left) {
    Read& read = reader.reads.at(number);
    const Extent& extent = *store_.find(read.log)->extent_after(read.at);
    const wire::Span span{std::max(read.at, extent.from), std::min(extent.to, read.until)};
    const Sent sent = send_records(link, reader, number, {data, file_left, span});
    if (sent != Sent::read_ended) send_skipped(link, number, read);
    return sent;
}

Holder::Sent Holder::send_records(LinkId link, Reader& reader, std::uint64_t number, Records records) {
    Read& read = reader.reads.at(number);
    while (!records.data.empty()) {
        const wire::ScannedRecord record = wire::scan_record(read.log, records.data, records.file_left);
        if (record.kind == wire::ScannedRecord::Kind::partial) {
            read.bytes_needed = record.bytes;
            break;
        }
        const auto batch = wire::read_batch(
            read.log, record.kind == wire::ScannedRecord::Kind::batch ? record.content : base::ByteView());
        const bool is_sound = batch && batch->first.epoch == records.span.from.epoch &&
                              (!read.is_after_damage || wire::is_authentic(*batch));
        if (is_sound && batch->first >= records.span.to) {
            read.at = std::max(read.at, records.span.to);
            read.owes_end = true;
            return Sent::span;
        }
        records.data = records.data.subspan(record.bytes);
        records.file_left -= record.bytes;
        read.file_at += record.bytes;
        if (record.kind == wire::ScannedRecord::Kind::ticket)
            send_ticket(link, number, read, record.content);
        else if (!is_sound)
            on_damage(read);
        else if (batch->end() > std::max(read.at, records.span.from) &&
                 !send_batch(link, reader, number, *batch, record.stored_ms))
            return Sent::read_ended;
    }
    return Sent::data;
}

void Holder::on_damage(Read& read) {
    if (!std::exchange(read.is_after_damage, true)) store_.suspect(*store_.find(read.log), read.segment);
}

void Holder::send_ticket(LinkId link, std::uint64_t number, Read& read, base::ByteView ticket) {
    if (ticket.empty() || ticket.size() > wire::kAdmissionTicketMax || (read.is_seeking && !read.has_start)) return;
    if (const std::uint64_t sum = base::checksum(ticket); std::exchange(read.ticket_sum, sum) != sum)
        links_.send(link, wire::ReadTicket{number, {ticket.begin(), ticket.end()}});
}

// The first batch of a read is never skipped, because it tells the reader what comes before it.
bool Holder::send_batch(LinkId link, Reader& reader, std::uint64_t number, const wire::Batch& batch,
                        std::uint64_t stored_ms) {
    Read& read = reader.reads.at(number);
    const bool is_proof = batch.end() <= read.sent;  // Its own time may be of another clock than its file's name.
    if (read.is_seeking && !is_proof && !is_before_start(read, stored_ms, batch.unix_ms)) {
        send_end(link, reader, number, {});
        return false;
    }
    read.at = batch.end();
    const bool follows = std::exchange(read.sent, read.at) == batch.first;
    if (read.is_seeking) {
        if (read.log.publisher != self_) read.proof = wire::filtered(batch, {});
        return true;
    }
    const wire::Patterns& patterns = reader.open->patterns;
    const auto wanted = std::ranges::count_if(batch.sections, [&](const wire::BatchSection& section) {
        return section.body.empty() || wire::covers(patterns, section.topic);
    });
    if (wanted == 0 && follows && read.log.publisher == self_ && reader.open->role == wire::ReaderRole::subscriber) {
        read.skipped = wire::Span{read.skipped ? read.skipped->from : batch.first, batch.end()};
        reader.has_skipped = true;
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
