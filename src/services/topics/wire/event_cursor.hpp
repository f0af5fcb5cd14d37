#pragma once

// A *cursor* says what a subscriber has read of each log. The subscriber keeps it, as text: "cursor" and the base32 of
//
//   checksum of the rest (8 bytes) · version u8 · pattern · flags u8 · start time u64 · list of logs
//   log  publisher (32 bytes) · tenant, or nothing for that of the log before · list of runs · gap end · listed u32 ·
//        branch end · and only with flag 2: is starting · owed from · owed to
//   run  previous epoch · from · to
//
// Flag 1 means that the cursor is new, and 2 that it still wants the last events of some logs.
// A position is an epoch and an offset u64. An epoch is 0 for none, 1 for the one that was written last, or 2 and eight
// bytes. So a log that was read in one epoch takes about 80 characters.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.hpp"
#include "services/topics/wire/event_batch.hpp"
#include "services/topics/wire/event_frames.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kCursorLogsMax = 131'072;
inline constexpr std::size_t kCursorRunsMax = 16;
inline constexpr std::size_t kCursorTextMax = 16U << 20U;

struct LogCursor {
    RunSet done{};             // Events delivered or before the start. Excludes gaps, whose events may still arrive.
    Position gap_end{};        // Up to here, a gap beyond done.end() was reported or needs no report.
    std::uint32_t listed = 0;  // Orders the logs of one cursor by when a holder last listed them.
    Position branch_end{};     // The last LogListed::branch_end, or hole of a group, that needs no report any more.
    bool is_starting = false;  // It has had only last events so far, and wants the others that follow done.end().
    Span owed_last{};          // Its last events may be on a keeper that the subscriber has not reached yet.
    friend bool operator==(const LogCursor&, const LogCursor&) = default;
};

struct Cursor {
    std::string pattern;
    // Where to start in logs that the cursor does not list. An age would be meaningless later, so the text form stores
    // only a Unix time, and only while the cursor is new. Otherwise such a log is read from its oldest event.
    ReadStart start{};
    std::map<LogId, LogCursor> logs{};
    bool is_new = true;  // Never caught up yet. Events that expired before the start are then not a gap.
    // With a start by age: each log begins with the last event of each topic before that start. The text form keeps
    // this only while the cursor is new, or some log is starting or is owed last events.
    bool wants_last = false;

    [[nodiscard]] static Cursor from_last(std::string pattern) {
        return {std::move(pattern), ReadStart::ago(0), {}, true, true};
    }
    friend bool operator==(const Cursor&, const Cursor&) = default;
};

std::string cursor_text(const Cursor& cursor);
// Ignores surrounding white space. Fails unless the cursor is for `pattern`.
base::Result<Cursor> parse_cursor(std::string_view text, std::string_view pattern);
// These two deal with the bytes that follow the checksum.
base::Bytes encode_cursor(const Cursor& cursor);
base::Result<Cursor> decode_cursor(base::ByteView bytes);

}  // namespace grapevine::wire
