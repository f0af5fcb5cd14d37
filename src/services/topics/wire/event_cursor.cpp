#include "services/topics/wire/event_cursor.hpp"

#include <algorithm>
#include <utility>

#include "base/encoding.hpp"
#include "base/wire/checksummed.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::wire {

namespace {

constexpr std::string_view kCursorPrefix = "cursor";
constexpr std::uint8_t kCursorVersion = 1;

constexpr std::uint8_t kIsNewFlag = 1, kWantsLastFlag = 2;

enum class EpochForm : std::uint8_t { none, same, other };

// The writer and the reader both remember the previous epoch, so that a repeated epoch takes one byte.
struct PositionWriter {
    void epoch(std::uint64_t value) {
        const EpochForm form = value == 0 ? EpochForm::none : value == last ? EpochForm::same : EpochForm::other;
        out.u8(static_cast<std::uint8_t>(form));
        if (form == EpochForm::other) write_eight(out, last = value);
    }
    void position(const Position& value) {
        epoch(value.epoch);
        out.varint(value.offset);
    }
    Writer& out;
    std::uint64_t last = 0;
};
struct PositionReader {
    std::uint64_t epoch() {
        const auto form = static_cast<EpochForm>(in.discriminant("epoch", 3));
        if (form == EpochForm::other) last = read_eight(in, "epoch");
        return form == EpochForm::none ? 0 : last;
    }
    Position position() { return {epoch(), in.u64("offset")}; }
    Reader& in;
    std::uint64_t last = 0;
};

void write_log_cursor(Writer& out, const LogCursor& log) {
    PositionWriter positions{out};
    RunSet done = log.done;
    done.limit(kCursorRunsMax);
    out.varint(done.runs().size());
    for (const Run& run : done.runs()) {
        positions.epoch(run.previous_epoch);
        positions.position(run.from);
        positions.position(run.to);
    }
    positions.position(log.gap_end > done.end() ? log.gap_end : Position());
    out.varint(log.listed);
    positions.position(log.branch_end);
}

LogCursor read_log_cursor(Reader& in) {
    PositionReader positions{in};
    LogCursor log;
    for (std::size_t runs = in.count("runs", kCursorRunsMax); runs > 0; --runs) {
        const std::uint64_t previous_epoch = positions.epoch();
        const Run run{positions.position(), positions.position(), previous_epoch};
        const bool ascends =
            run.from < run.to && run.to < kBeyondAll && (log.done.empty() || log.done.end() < run.from);
        if (!ascends || run.previous_epoch > run.from.epoch) in.fail("runs", "must ascend");
        log.done.add(run);
    }
    if (const Position gap_end = positions.position(); gap_end > log.done.end()) log.gap_end = gap_end;
    log.listed = in.u32("listed");
    log.branch_end = positions.position();
    return log;
}

void write_last(Writer& out, const LogCursor& log) {
    PositionWriter positions{out};
    out.boolean(log.is_starting);
    positions.position(log.owed_last.from);
    positions.position(log.owed_last.to);
}

void read_last(Reader& in, LogCursor& log) {
    PositionReader positions{in};
    log.is_starting = in.boolean("is starting");
    const Span owed{positions.position(), positions.position()};
    if (owed.from < owed.to) log.owed_last = owed;
}

bool has_use_for_last(const Cursor& cursor) {
    const auto is_open = [](const auto& entry) {
        return entry.second.is_starting || entry.second.owed_last.from < entry.second.owed_last.to;
    };
    return (cursor.wants_last && cursor.is_new) || std::ranges::any_of(cursor.logs, is_open);
}

}  // namespace

base::Bytes encode_cursor(const Cursor& cursor) {
    const bool wants_last = has_use_for_last(cursor);
    Writer body;
    body.u8(kCursorVersion);
    body.text(cursor.pattern);
    body.u8(static_cast<std::uint8_t>((cursor.is_new ? kIsNewFlag : 0) | (wants_last ? kWantsLastFlag : 0)));
    body.varint(cursor.is_new && !cursor.start.is_by_age() ? cursor.start.published_before_ms : 0);
    body.varint(cursor.logs.size());
    std::string_view tenant;
    for (const auto& [id, log] : cursor.logs) {
        body.raw(id.publisher.view());
        body.text(std::exchange(tenant, id.tenant) == id.tenant ? std::string_view() : tenant);
        write_log_cursor(body, log);
        if (wants_last) write_last(body, log);
    }
    return body.take();
}

std::string cursor_text(const Cursor& cursor) {
    return std::string(kCursorPrefix) + base::base32_encode(with_checksum(encode_cursor(cursor)));
}

base::Result<Cursor> decode_cursor(base::ByteView bytes) {
    Reader in("cursor", bytes);
    if (in.u8("version") != kCursorVersion) in.fail("version", "is of a later release");
    Cursor cursor;
    cursor.pattern = base::to_text(in.bytes("pattern", kTopicBytesMax));
    if (!check_pattern(cursor.pattern)) in.fail("pattern", "is none");
    const std::uint32_t flags = in.discriminant("flags", 2 * kWantsLastFlag);
    cursor.is_new = (flags & kIsNewFlag) != 0;
    cursor.wants_last = (flags & kWantsLastFlag) != 0;
    cursor.start = ReadStart::at_time(in.u64("time"));
    if (cursor.start.is_by_age() || (!cursor.is_new && cursor.start != ReadStart())) in.fail("time", "is none");
    if (cursor.wants_last && cursor.is_new) cursor.start = ReadStart::ago(0);
    LogId id;
    for (std::size_t logs = in.count("logs", kCursorLogsMax); logs > 0 && in.ok(); --logs) {
        id.publisher = in.id<base::EndpointId>("publisher");
        if (const base::ByteView tenant = in.bytes("tenant", kNameMax); !tenant.empty())
            id.tenant = base::to_text(tenant);
        if (!parse_name("tenant", id.tenant)) in.fail("tenant", "is not a name");
        cursor.logs[id] = read_log_cursor(in);
        if (cursor.wants_last) read_last(in, cursor.logs[id]);
    }
    cursor.wants_last = has_use_for_last(cursor);
    return in.finish(std::move(cursor));
}

base::Result<Cursor> parse_cursor(std::string_view text, std::string_view pattern) {
    text = base::trimmed(text);
    const std::string subject = "cursor '" + base::printable(text, 24) + "': ";
    if (!text.starts_with(kCursorPrefix)) return base::invalid(subject + "must begin with 'cursor'");
    if (text.size() > kCursorTextMax) return base::invalid(subject + "is too long");
    const base::Bytes bytes = base::base32_decode(text.substr(kCursorPrefix.size())).value_or(base::Bytes());
    const auto body = behind_checksum(bytes);
    if (!body) return base::invalid(subject + "is damaged or cut off");
    auto cursor = decode_cursor(*body);
    if (!cursor || cursor->pattern == pattern) return cursor;
    return base::invalid("cursor: is of pattern '" + cursor->pattern + "', not of '" + base::printable(pattern) + "'");
}

}  // namespace grapevine::wire
