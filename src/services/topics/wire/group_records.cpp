#include "services/topics/wire/group_records.hpp"

#include <algorithm>
#include <utility>

#include "base/wire/checksummed.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::wire {

namespace {

constexpr std::uint8_t kGroupFileVersion = 1;
constexpr std::uint64_t kEraMs = std::uint64_t{1} << 44U;  // 557 years.
constexpr std::uint64_t kAheadMaxMs = 60'000;              // More than clocks differ that are set. Our own choice.

void write_group_record(Writer& out, const GroupRecord& record) {
    out.text(record.name);
    out.varint(record.generation);
    out.varint(record.origin);
    out.boolean(record.is_deleted);
    out.varint(record.created_ms);
    out.boolean(record.is_restored);
    out.bytes(encode_cursor(record.cursor));
}

GroupRecord read_group_record(Reader& in) {
    GroupRecord record{base::to_text(in.bytes("name", kNameMax)), {}};
    if (!parse_name("group", record.name)) in.fail("name", "is not a name");
    record.generation = in.u64("generation");
    if (record.generation > kGenerationMax) in.fail("generation", "is too high");
    record.origin = in.u64("origin");
    record.is_deleted = in.boolean("is deleted");
    record.created_ms = in.u64("created");
    record.is_restored = in.boolean("is restored");
    if (auto cursor = decode_cursor(in.bytes("cursor", kGroupUpdateMax)))
        record.cursor = std::move(*cursor);
    else
        in.fail("cursor", cursor.error().message);
    return record;
}

// A log that only one of them knows is read from its oldest event.
Cursor common_part(const Cursor& one, const Cursor& other) {
    Cursor common{one.pattern, {}, {}, one.is_new || other.is_new};
    for (const auto& [id, log] : one.logs) {
        const auto theirs = other.logs.find(id);
        if (theirs == other.logs.end()) continue;
        RunSet done = log.done, only_ours = log.done;
        for (const Run& run : theirs->second.done.runs())
            only_ours.remove({run.from, run.to});
        for (const Run& run : only_ours.runs())
            done.remove({run.from, run.to});
        common.logs[id].done = std::move(done);
    }
    return common;
}

}  // namespace

std::uint64_t generation_of_change(std::uint64_t generation, std::uint64_t unix_ms) {
    std::uint64_t by_time = generation / kEraMs * kEraMs + unix_ms % kEraMs;
    if (by_time + kAheadMaxMs < generation) by_time += kEraMs;
    return std::min(std::max(generation + 1, by_time), kGenerationMax);
}

void unite(LogCursor& log, const LogCursor& other) {
    for (const Run& run : other.done.runs())
        log.done.add(run);
    log.gap_end = std::max(log.gap_end, other.gap_end);
    log.branch_end = std::max(log.branch_end, other.branch_end);
    log.listed = std::max(log.listed, other.listed);
}

bool deletes(const GroupRecord& record, std::uint64_t created_ms) {
    return record.is_deleted && (created_ms == record.created_ms || created_ms <= record.generation % kEraMs);
}

Merged merge(GroupRecord& record, const GroupRecord& other) {
    if (other.generation < record.generation) return Merged::outdated;
    if (other.generation > record.generation && other.is_deleted && record.exists() &&
        !deletes(other, record.created_ms)) {
        record.generation = std::min(other.generation + 1, kGenerationMax);
        return Merged::resolved;
    }
    if (other.generation > record.generation) {
        record = other;
        return Merged::replaced;
    }
    if (record.is_deleted == other.is_deleted) record.created_ms = std::min(record.created_ms, other.created_ms);
    if (record.is_deleted == other.is_deleted && record.origin == other.origin) {
        for (const auto& [id, log] : other.cursor.logs)
            unite(record.cursor.logs[id], log);
        record.is_restored = record.is_restored && other.is_restored;
        if (!other.cursor.is_new) record.cursor.start = {};
        record.cursor.is_new = record.cursor.is_new && other.cursor.is_new;
        return Merged::progress;
    }
    // Both sides must come to the same result. A group outlasts its deletion.
    const std::uint64_t origin = record.origin ^ other.origin;
    if (record.is_deleted == other.is_deleted)
        record.cursor = common_part(record.cursor, other.cursor);
    else if (record.is_deleted)
        record = other;
    record.origin = origin;
    record.generation = std::min(record.generation + 1, kGenerationMax);
    return Merged::resolved;
}

base::Bytes encode(const GroupUpdate& update) {
    Writer out;
    write_group_record(out, update.record);
    out.u8(static_cast<std::uint8_t>(update.role));
    out.boolean(update.is_whole);
    out.boolean(update.is_answer);
    return out.take();
}

base::Result<GroupUpdate> decode_group_update(base::ByteView bytes) {
    Reader in("group update", bytes);
    GroupUpdate update{read_group_record(in)};
    update.role = static_cast<GroupRole>(in.discriminant("role", 3));
    update.is_whole = in.boolean("is whole");
    update.is_answer = in.boolean("is answer");
    return in.finish(std::move(update));
}

base::Bytes encode_group_file(const std::vector<const GroupRecord*>& records) {
    Writer out;
    out.u8(kGroupFileVersion);
    out.varint(records.size());
    for (const GroupRecord* record : records)
        write_group_record(out, *record);
    return with_checksum(out.take());
}

base::Result<std::vector<GroupRecord>> decode_group_file(base::ByteView bytes) {
    const auto body = behind_checksum(bytes);
    if (!body) return base::invalid("the file of consumer groups is damaged");
    Reader in("the file of consumer groups", *body);
    if (in.u8("version") != kGroupFileVersion) in.fail("version", "is of a later release");
    std::vector<GroupRecord> records(in.count("groups", kGroupsMax));
    for (GroupRecord& record : records)
        record = read_group_record(in);
    return in.finish(std::move(records));
}

base::Bytes restored_group_file(base::ByteView bytes) {
    auto records = decode_group_file(bytes);
    if (!records) return {bytes.begin(), bytes.end()};
    std::vector<const GroupRecord*> all;
    for (GroupRecord& record : *records) {
        record.is_restored = true;
        all.push_back(&record);
    }
    return encode_group_file(all);
}

}  // namespace grapevine::wire
