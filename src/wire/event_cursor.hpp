#pragma once

// A *cursor* says how far a subscriber has read each log. The subscriber keeps it, as text: "cursor" and the base32 of
//
//   checksum of the rest (8 bytes) · version u8 · pattern · start u8 · time u64 · list of logs
//   log: publisher (32 bytes) · tenant · list of spans · position of the last gap · day u32

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "wire/event_batch.hpp"
#include "wire/event_frames.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kCursorLogsMax = 16384;
inline constexpr std::size_t kCursorSpansMax = 8;
inline constexpr std::size_t kCursorTextMax = 12U << 20U;

struct LogCursor {
    // What was delivered, reported as a gap, or lies before the start: ascending, and never empty. There are several
    // spans if the publisher has restarted. Events between them turn up only if it had lost the end of its log.
    std::vector<Span> done{Span{}};
    Position gap_end{};            // Of a gap that was reported ahead of position().
    std::uint32_t listed_day = 0;  // When a holder last listed the log, in days since 1970.

    [[nodiscard]] Position position() const { return done.back().to; }
    // Adds a span. If there are more than kCursorSpansMax, the oldest two become one.
    void add(const Span& span);
    // If events end at `end`, before position(), and the last one is not done: all from the span before to there.
    [[nodiscard]] std::optional<Span> missed_until(Position end) const;
    friend bool operator==(const LogCursor&, const LogCursor&) = default;
};

struct Cursor {
    std::string pattern;
    // Where logs begin that it does not name. `ms` is a Unix time for each kind.
    ReadStart start;
    std::map<LogId, LogCursor> logs;
    friend bool operator==(const Cursor&, const Cursor&) = default;
};

std::string cursor_text(const Cursor& cursor);
// White space around it is ignored. It must be a cursor of this pattern.
base::Result<Cursor> parse_cursor(std::string_view text, std::string_view pattern);
// The bytes behind the checksum.
base::Result<Cursor> decode_cursor(base::ByteView bytes);

}  // namespace grapevine::wire
