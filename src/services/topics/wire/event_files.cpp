#include "services/topics/wire/event_files.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <vector>

#include "base/encoding.hpp"
#include "base/hashes.hpp"
#include "base/wire/checksummed.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::wire {

namespace {

constexpr std::string_view kRecordMagic = "GV";
constexpr std::size_t kChecksumAt = 3, kSizeAt = 7, kStoredAt = 11;
constexpr std::array<std::string_view, 7> kSegmentSuffixes{".open", ".log",   ".expired", ".index",
                                                           ".new",  ".stale", ".last"};

std::string hex_of(std::uint64_t number, std::size_t digits_min = 1) {
    std::array<char, 16> digits{};
    const std::string text(digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), number, 16).ptr);
    return std::string(digits_min - std::min(digits_min, text.size()), '0') + text;
}

void put_number(std::span<std::uint8_t> place, std::uint64_t number) {
    for (std::size_t i = place.size(); i > 0; number >>= 8U)
        place[--i] = static_cast<std::uint8_t>(number);
}

std::uint32_t checksum_of(const LogId& log, base::ByteView record) {
    base::SipKey key{};
    std::copy_n(log.publisher.bytes.begin(), key.size(), key.begin());
    return static_cast<std::uint32_t>(base::checksum(record.subspan(kSizeAt)) ^ record[kRecordMagic.size()] ^
                                      base::siphash(key, base::as_bytes(log.tenant)));
}

// Skips to the next possible start of a record.
ScannedRecord skip_damage(base::ByteView data) {
    const std::size_t next = base::as_text(data).find(kRecordMagic, 1);
    const std::size_t unsure = std::min(data.size() - 1, kRecordMagic.size() - 1);
    return {ScannedRecord::Kind::damaged, std::min(next, data.size() - unsure)};
}

void write_kept_patterns(Writer& out, const Patterns& patterns) {
    out.varint(patterns.size());
    for (const std::string& pattern : patterns)
        out.text(pattern);
}

Patterns read_kept_patterns(Reader& in) {
    Patterns patterns;
    for (std::size_t left = in.count("patterns", kPatternsMax); left > 0 && in.ok(); --left)
        if (!check_pattern(patterns.emplace_back(base::as_text(in.bytes("pattern", kTopicBytesMax)))))
            in.fail("pattern", "is not valid");
    return patterns;
}

void write_spans(Writer& out, const std::vector<Span>& spans) {
    out.varint(spans.size());
    for (const Span& span : spans) {
        write(out, span.from);
        write(out, span.to);
    }
}

std::vector<Span> read_spans(Reader& in, std::size_t spans_max) {
    std::vector<Span> spans(in.count("spans", spans_max));
    for (Span& span : spans)
        span = {read_position(in), read_position(in)};
    return spans;
}

void write_inventory(Writer& out, const LogInventory& inventory) {
    out.varint(inventory.events.runs().size());
    for (const Run& run : inventory.events.runs()) {
        write(out, run.from);
        out.varint(run.to.offset - run.from.offset);
    }
    write(out, inventory.floor);
    out.varint(inventory.oldest_ms);
    out.varint(inventory.newest_ms);
    write_kept_patterns(out, inventory.denied.topics);
    write(out, inventory.denied.until);
    write(out, inventory.copied);
    write_spans(out, inventory.skipped);
    write(out, inventory.former_floor);
}

LogInventory read_inventory(Reader& in) {
    RunSet events;
    for (std::size_t left = in.count("runs", kSavedRunsMax); left > 0 && in.ok(); --left) {
        const Position from = read_position(in);
        const std::uint64_t count = in.u64("events");
        if (from.epoch == 0 || from <= events.end() || from >= kBeyondAll || count == 0 || count > ~from.offset)
            in.fail("run", "is empty, out of order or out of range");
        else
            events.add({from, {from.epoch, from.offset + count}, from.epoch});
    }
    const Position floor = read_position(in);
    if (floor >= kBeyondAll) in.fail("floor", "is out of range");
    return {std::move(events),
            floor,
            in.u64("oldest"),
            in.u64("newest"),
            {read_kept_patterns(in), read_position(in)},
            read_position(in),
            read_spans(in, kSkippedSpansMax),
            read_position(in)};
}

void write_retained(Writer& out, const RetainedInventory& retained) {
    for (const std::uint64_t number : {retained.serial, retained.bytes, retained.sum, retained.topics})
        out.varint(number);
    for (const Position& position : {retained.purged, retained.lost.from, retained.lost.to})
        write(out, position);
    out.varint(retained.lost_ms);
    out.varint(retained.healed_sum);
    out.boolean(retained.has_unkept);
    write(out, retained.followed.from);
    write(out, retained.followed.to);
}

RetainedInventory read_retained(Reader& in) {
    const RetainedInventory retained{in.u64("serial"),
                                     in.u64("bytes"),
                                     in.u64("sum"),
                                     in.u64("topics"),
                                     read_position(in),
                                     {read_position(in), read_position(in)},
                                     in.u64("lost at"),
                                     in.u64("healed sum"),
                                     in.boolean("has unkept"),
                                     {read_position(in), read_position(in)}};
    if (retained.serial > kStoredMsMax || retained.purged >= kBeyondAll) in.fail("retained", "is out of range");
    return retained;
}

void write_keeper_gaps(Writer& out, const KeeperGaps& keeper) {
    out.varint(keeper.seen_ms);
    out.varint(keeper.logs.size());
    for (const auto& [log, gaps] : keeper.logs) {
        write(out, log);
        write_spans(out, gaps.lost);
        write(out, gaps.expired_end);
    }
}

KeeperGaps read_keeper_gaps(Reader& in) {
    KeeperGaps keeper{in.u64("seen")};
    for (std::size_t left = in.count("logs with gaps", kGapLogsMax); left > 0 && in.ok(); --left) {
        LogGaps& gaps = keeper.logs[read_log_id(in)];
        gaps.lost = read_spans(in, kListedSpansMax);
        gaps.expired_end = read_position(in);
    }
    return keeper;
}

}  // namespace

std::string segment_path(const LogId& log, const SegmentName& name) {
    std::vector<std::uint64_t> numbers{name.first.epoch, name.first.offset};
    if (name.kind == SegmentName::Kind::expired)
        numbers.insert(numbers.end(),
                       {name.stored_ms, name.published_ms, name.branch_end.epoch, name.branch_end.offset});
    if (name.kind == SegmentName::Kind::expired && (name.filter != 0 || name.lost_end != Position()))
        numbers.insert(numbers.end(), {name.filter, name.lost_end.epoch, name.lost_end.offset});
    if (name.kind == SegmentName::Kind::sealed)
        numbers.insert(numbers.end(), {name.end_offset, name.previous_epoch, name.stored_ms, name.published_ms,
                                       name.filter, name.has_ids ? 1U : 0U});
    if (name.kind == SegmentName::Kind::last) numbers.push_back(name.sum);
    std::string path = log.tenant + '/' + log.publisher.hex() + '/' + hex_of(name.serial, 16);
    for (const std::uint64_t number : numbers)
        path += '-' + hex_of(number);
    return path.append(kSegmentSuffixes.at(static_cast<std::size_t>(name.kind)));
}

std::optional<std::pair<LogId, SegmentName>> parse_segment_path(std::string_view path) {
    std::string_view rest = path;
    const auto tenant = parse_name("tenant", take_part(rest));
    const auto publisher = base::EndpointId::parse(take_part(rest));
    const auto* suffix = std::ranges::find_if(kSegmentSuffixes, [&](auto one) { return rest.ends_with(one); });
    if (!tenant || !publisher || suffix == kSegmentSuffixes.end()) return std::nullopt;
    std::array<std::uint64_t, 10> n{};
    const char *next = rest.data(), *const end = rest.data() + rest.size() - suffix->size();
    for (std::size_t i = 0; i < n.size() && next < end; ++i)
        next = std::from_chars(next, end, n[i], 16).ptr + 1;
    SegmentName name{static_cast<SegmentName::Kind>(suffix - kSegmentSuffixes.begin()), n[0], {n[1], n[2]}, n[2]};
    if (name.kind == SegmentName::Kind::expired)
        name = {name.kind, name.serial, name.first, n[2], 0, n[3], n[4], n[7], false, {n[5], n[6]}, {n[8], n[9]}};
    if (name.kind == SegmentName::Kind::sealed)
        name = {name.kind, name.serial, name.first, n[3], n[4], n[5], n[6], n[7], n[8] != 0};
    if (name.kind == SegmentName::Kind::last) name.sum = n[3];
    const LogId log{*publisher, *tenant};
    const bool is_sound = name.first.epoch != 0 && name.first < kBeyondAll && name.end_offset >= name.first.offset &&
                          name.previous_epoch <= name.first.epoch &&
                          std::max(name.serial, name.stored_ms) <= kStoredMsMax;
    return is_sound && segment_path(log, name) == path ? std::optional(std::pair(log, name)) : std::nullopt;
}

void append_record(base::Bytes& out, const LogId& log, RecordKind kind, std::uint64_t stored_ms,
                   base::ByteView content) {
    const std::size_t begin = out.size();
    out.resize(begin + kRecordHeadBytes);
    out.insert(out.end(), content.begin(), content.end());
    const std::span<std::uint8_t> record = std::span(out).subspan(begin);
    std::ranges::copy(kRecordMagic, record.begin());
    record[kRecordMagic.size()] = static_cast<std::uint8_t>(kind);
    put_number(record.subspan(kSizeAt, kStoredAt - kSizeAt), content.size());
    put_number(record.subspan(kStoredAt, kRecordHeadBytes - kStoredAt), stored_ms);
    put_number(record.subspan(kChecksumAt, kSizeAt - kChecksumAt), checksum_of(log, record));
}

ScannedRecord scan_record(const LogId& log, base::ByteView data, std::uint64_t file_left) {
    if (file_left < kRecordHeadBytes) return {ScannedRecord::Kind::damaged, data.size()};
    if (data.size() < kRecordHeadBytes) return {ScannedRecord::Kind::partial, kRecordHeadBytes};
    const auto kind = static_cast<RecordKind>(data[kRecordMagic.size()]);
    const std::uint64_t size = base::big_endian(data.subspan(kSizeAt, kStoredAt - kSizeAt));
    if (!base::as_text(data).starts_with(kRecordMagic) || (kind != RecordKind::batch && kind != RecordKind::ticket) ||
        size > kBatchBytesMax || kRecordHeadBytes + size > file_left)
        return skip_damage(data);
    const std::size_t bytes = kRecordHeadBytes + size;
    if (data.size() < bytes) return {ScannedRecord::Kind::partial, bytes};
    if (checksum_of(log, data.first(bytes)) != base::big_endian(data.subspan(kChecksumAt, kSizeAt - kChecksumAt)))
        return skip_damage(data);
    return {kind == RecordKind::batch ? ScannedRecord::Kind::batch : ScannedRecord::Kind::ticket, bytes,
            base::big_endian(data.subspan(kStoredAt, kRecordHeadBytes - kStoredAt)),
            data.subspan(kRecordHeadBytes, size)};
}

// After damage, what looks like a record may be part of a payload. From there on only signed batches count.
bool each_batch(const LogId& log, base::ByteView file, Position end,
                const std::function<void(const StoredBatch&)>& visit) {
    bool is_intact = true, is_whole = false;
    base::ByteView ticket;
    for (base::ByteView rest = file; !rest.empty();) {
        const std::uint64_t at = file.size() - rest.size();
        const ScannedRecord record = scan_record(log, rest, rest.size());
        rest = rest.subspan(record.bytes);
        if (record.kind == ScannedRecord::Kind::ticket) {
            ticket = record.content;
            continue;
        }
        const auto batch = read_batch(log, record.content);
        is_intact = is_intact && batch;
        is_whole = is_whole || (is_intact && batch->end() == end);
        if (batch && (is_intact || is_authentic(*batch))) visit({*batch, {batch->end(), at, record.bytes}, ticket});
    }
    return is_whole;
}

base::Bytes encode(const SegmentIndex& index) {
    Writer body;
    body.varint(index.segment_bytes);
    body.bytes(index.ticket);
    body.varint(index.topics.size());
    for (const auto& [topic, place] : index.topics) {
        body.text(topic);
        write(body, place.end);
        body.varint(place.at);
        body.varint(place.bytes);
    }
    return with_checksum(body.take());
}

base::Result<SegmentIndex> decode_segment_index(base::ByteView bytes) {
    const auto body = behind_checksum(bytes);
    if (!body) return base::invalid("segment index: is damaged");
    Reader in("segment index", *body);
    SegmentIndex index{in.u64("size")};
    const base::ByteView ticket = in.bytes("ticket", kBatchBytesMax);
    index.ticket.assign(ticket.begin(), ticket.end());
    for (std::size_t left = in.count("topics", kSegmentTopicsMax + kBatchEventsMax); left > 0 && in.ok(); --left) {
        std::string topic = base::to_text(in.bytes("topic", kTopicBytesMax));
        const BatchPlace place{read_position(in), in.u64("at"), in.u64("bytes")};
        if (!check_topic(topic)) in.fail("topic", "is not valid");
        if (place.at > index.segment_bytes || place.bytes > index.segment_bytes - place.at || place.bytes == 0)
            in.fail("place", "is outside the segment");
        index.topics.emplace_hint(index.topics.end(), std::move(topic), place);
    }
    return in.finish(std::move(index));
}

base::Bytes encode(const EventState& state) {
    Writer body;
    body.varint(state.first_ms);
    body.varint(state.running_ms);
    body.varint(state.keepers.size());
    for (const auto& [id, keeper] : state.keepers) {
        body.raw(id.view());
        write_eight(body, keeper.keeps.bits);
        body.boolean(keeper.is_remote);
        body.varint(keeper.sole.bits);
    }
    body.varint(state.logs.size());
    for (const auto& [log, inventory] : state.logs) {
        write(body, log);
        write_inventory(body, inventory);
    }
    write_kept_patterns(body, state.keep);
    write_kept_patterns(body, state.retired);
    body.varint(state.retired_ms);
    write_kept_patterns(body, state.publish_grants);
    body.varint(state.peer_gaps.size());
    for (const auto& [id, gaps] : state.peer_gaps) {
        body.raw(id.view());
        write_keeper_gaps(body, gaps);
    }
    const auto retains = [](const auto& entry) { return entry.second.retained != RetainedInventory(); };
    if (const auto count = std::ranges::count_if(state.logs, retains); count > 0)
        body.varint(static_cast<std::uint64_t>(count));
    for (const auto& entry : state.logs) {
        if (!retains(entry)) continue;
        write(body, entry.first);
        write_retained(body, entry.second.retained);
    }
    return with_checksum(body.take());
}

base::Result<EventState> decode_event_state(base::ByteView bytes) {
    const auto body = behind_checksum(bytes);
    if (!body) return base::invalid("event state: is damaged");
    Reader in("event state", *body);
    EventState state{in.u64("first time"), in.u64("time")};
    if (state.running_ms < state.first_ms || state.running_ms > kStoredMsMax) in.fail("time", "is out of range");
    for (std::size_t left = in.count("keepers", kKnownKeepersMax); left > 0; --left) {
        const auto id = in.id<base::EndpointId>("keeper");
        state.keepers[id] = {{read_eight(in, "tenants")}, in.boolean("is remote"), {in.u64("sole")}};
    }
    for (std::size_t left = in.count("logs", kSavedLogsMax); left > 0 && in.ok(); --left) {
        const LogId log = read_log_id(in);
        state.logs[log] = read_inventory(in);
    }
    state.keep = read_kept_patterns(in);
    state.retired = read_kept_patterns(in);
    state.retired_ms = in.u64("retired at");
    state.publish_grants = read_kept_patterns(in);
    for (std::size_t left = in.count("keepers with gaps", kGapKeepersMax); left > 0; --left) {
        const auto id = in.id<base::EndpointId>("keeper");
        state.peer_gaps[id] = read_keeper_gaps(in);
    }
    for (std::size_t left = in.remaining() > 0 ? in.count("retaining logs", kSavedLogsMax) : 0; left > 0 && in.ok();
         --left) {
        const LogId log = read_log_id(in);
        state.logs[log].retained = read_retained(in);
    }
    return in.finish(std::move(state));
}

base::Bytes encode(const JournalEntry& entry) {
    Writer content;
    write(content, entry.log);
    write_inventory(content, entry.change);
    if (entry.change.retained != RetainedInventory()) write_retained(content, entry.change.retained);
    base::Bytes record;
    append_record(record, {}, RecordKind::batch, entry.time_ms, content.take());
    return record;
}

std::vector<JournalEntry> read_journal(base::ByteView file) {
    std::vector<JournalEntry> entries;
    while (!file.empty()) {
        const ScannedRecord record = scan_record({}, file, file.size());
        file = file.subspan(record.bytes);
        Reader in("event journal", record.content);
        JournalEntry entry{record.stored_ms, read_log_id(in), read_inventory(in)};
        if (in.remaining() > 0) entry.change.retained = read_retained(in);
        if (in.ok()) entries.push_back(std::move(entry));
    }
    return entries;
}

}  // namespace grapevine::wire
