#include "wire/event_cursor.hpp"

#include <algorithm>

#include "base/encoding.hpp"
#include "base/hashes.hpp"

namespace grapevine::wire {

namespace {

constexpr std::string_view kCursorPrefix = "cursor";
constexpr std::uint8_t kCursorVersion = 1;

LogCursor read_log_cursor(Reader& in) {
    LogCursor log;
    log.done.resize(in.count("spans", kCursorSpansMax));
    Position before;
    for (Span& span : log.done) {
        span = {read_position(in), read_position(in)};
        if (span.from < before || span.to < span.from) in.fail("spans", "must ascend");
        before = span.to;
    }
    if (log.done.empty()) in.fail("spans", "there must be one");
    log.gap_end = read_position(in);
    log.listed_day = in.u32("day");
    return log;
}

}  // namespace

void LogCursor::add(const Span& span) {
    if (span.from == position()) {
        done.back().to = span.to;
        return;
    }
    Span joined = span;
    std::erase_if(done, [&](const Span& known) {
        if (known.to < span.from || span.to < known.from) return false;
        joined = {std::min(joined.from, known.from), std::max(joined.to, known.to)};
        return true;
    });
    done.insert(std::ranges::upper_bound(done, joined.from, {}, &Span::from), joined);
    if (done.size() <= kCursorSpansMax) return;
    done[1].from = done[0].from;
    done.erase(done.begin());
}

std::optional<Span> LogCursor::missed_until(Position end) const {
    const auto after = std::ranges::lower_bound(done, end, {}, &Span::to);
    if (after == done.end() || after == done.begin() || after->from < end) return std::nullopt;
    return Span{std::prev(after)->to, end};
}

std::string cursor_text(const Cursor& cursor) {
    Writer body;
    body.u8(kCursorVersion);
    body.text(cursor.pattern);
    body.u8(static_cast<std::uint8_t>(cursor.start.kind));
    body.varint(cursor.start.ms);
    body.varint(cursor.logs.size());
    for (const auto& [id, log] : cursor.logs) {
        write(body, id);
        body.varint(log.done.size());
        for (const Span& span : log.done) {
            write(body, span.from);
            write(body, span.to);
        }
        write(body, log.gap_end);
        body.varint(log.listed_day);
    }
    const base::Bytes bytes = body.take();
    Writer out(bytes.size() + 8);
    write_fixed(out, base::checksum(bytes));
    out.raw(bytes);
    return std::string(kCursorPrefix) + base::base32_encode(out.take());
}

base::Result<Cursor> decode_cursor(base::ByteView bytes) {
    Reader in("cursor", bytes);
    if (in.u8("version") != kCursorVersion) in.fail("version", "is of a later release");
    Cursor cursor;
    cursor.pattern = base::to_text(in.bytes("pattern", kTopicBytesMax));
    if (!check_pattern(cursor.pattern)) in.fail("pattern", "is none");
    cursor.start = {static_cast<ReadStart::Kind>(in.discriminant("start", 3)), in.u64("time")};
    for (std::size_t logs = in.count("logs", kCursorLogsMax); logs > 0 && in.ok(); --logs) {
        const LogId id = read_log_id(in);
        cursor.logs[id] = read_log_cursor(in);
    }
    return in.finish(std::move(cursor));
}

base::Result<Cursor> parse_cursor(std::string_view text, std::string_view pattern) {
    constexpr std::string_view kSpace = " \t\r\n";
    text.remove_prefix(std::min(text.find_first_not_of(kSpace), text.size()));
    text = text.substr(0, text.find_last_not_of(kSpace) + 1);
    const std::string subject = "cursor '" + base::printable(text, 24) + "': ";
    if (!text.starts_with(kCursorPrefix)) return base::invalid(subject + "must begin with 'cursor'");
    if (text.size() > kCursorTextMax) return base::invalid(subject + "is too long");
    const base::Bytes bytes = base::base32_decode(text.substr(kCursorPrefix.size())).value_or(base::Bytes());
    Reader in("cursor", bytes);
    const std::uint64_t sum = read_fixed(in, "checksum");
    const base::ByteView body = in.raw("body", in.remaining());
    if (!in.ok() || sum != base::checksum(body)) return base::invalid(subject + "is damaged or cut off");
    auto cursor = decode_cursor(body);
    if (!cursor || cursor->pattern == pattern) return cursor;
    return base::invalid("cursor: is of pattern '" + cursor->pattern + "', not of '" + base::printable(pattern) + "'");
}

}  // namespace grapevine::wire
