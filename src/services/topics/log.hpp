#pragma once

// One log as a node holds it: its segments (services/topics/wire/event_files.hpp), and which of them has which events.
//
// Segments overlap where a keeper has fetched again what one of them lacks. The *extents* do not: they say for each
// event from which segment it is served.

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "services/topics/topic_index.hpp"
#include "services/topics/wire/event_files.hpp"
#include "services/topics/wire/event_frames.hpp"

namespace grapevine::services::topics {

// The result of checking a segment that contains less than its name claims.
struct Remains {
    wire::RunSet intact{};
    wire::RunSet complete{};  // The intact events that have their ticket and all topics this node keeps.
    friend bool operator==(const Remains&, const Remains&) = default;
};

struct Segment : wire::SegmentName {
    bool is_growing = false;
    bool is_unreadable = false;
    bool is_damaged = false;  // The file is set aside instead of deleted.
    std::uint64_t bytes = 0;
    std::uint64_t written = 0;  // Bytes written to disk.
    std::uint64_t written_offset = 0;
    std::uint64_t last_batch_at = 0;  // The file offset of the last batch; 0 if unknown.
    std::uint64_t begun_ms = 0;
    std::uint64_t begun_bytes = 0;  // The tenant's `taken` count when the segment began.
    base::Bytes ticket{};           // Kept until the segment is sealed.
    std::optional<Remains> remains{};
    std::map<std::string, wire::BatchPlace, std::less<>> topics{};  // The newest batch of each, until it is sealed.
    std::uint64_t index_bytes = 0;                                  // The size of its index file, if it has one.

    [[nodiscard]] wire::Position written_end() const { return {first.epoch, written_offset}; }
    [[nodiscard]] wire::SegmentName index_name() const { return {Kind::index, serial, end()}; }
};

// A file of retained batches, or an expired segment that will be compacted into one.
struct RetainedFile : wire::SegmentName {
    std::uint64_t bytes = 0;
    bool is_damage_known = false;  // Its damaged events were fetched again, or were noted as lost when they expired.
};
// A retained batch that is in memory.
struct RetainedBatch {
    base::Bytes ticket, bytes;
    wire::Span lost{};  // What its source has lost, or neither has followed. That may have had a newer event.
};

struct Extent : wire::Run {
    std::uint64_t segment = 0;
    bool is_complete = true;
};

struct UnwrittenBatch {
    std::uint64_t segment = 0;
    wire::Run run;
    std::uint64_t file_end = 0;
    std::uint64_t stored_ms = 0;
    base::Bytes bytes;
};

struct TopicCount {
    std::uint64_t events = 0, bytes = 0;
    std::int64_t period = 0;  // Index of the current ten-second period.
    std::uint64_t in_period = 0, before_period = 0;

    void add(const wire::BatchSection& section, base::TimePoint now);
    [[nodiscard]] std::uint64_t per_minute(base::TimePoint now) const;
};

struct Log {
    wire::LogId id;
    std::map<std::uint64_t, Segment> segments{};  // By serial.
    std::optional<wire::SegmentName> tombstone{};
    std::vector<Extent> extents{};  // Ascending, and above the floor.
    std::deque<UnwrittenBatch> tail{};
    wire::Position end{};    // The highest end the log has reached.
    wire::Position floor{};  // All events before this position have expired.
    wire::Position purge_until{};
    wire::LogInventory inventory{};
    std::uint64_t last_serial = 0;
    std::uint64_t revision = 0;  // As in wire::LogListed.
    std::uint64_t bytes = 0, unwritten_bytes = 0;
    std::optional<std::uint64_t> oldest_ms{};  // The log's key in the tenant's expiry order.
    std::uint64_t highest_epoch = 0;           // Includes files without a complete record.
    std::size_t writing = 0;                   // Batches of the tail being written.
    std::size_t suspects = 0;                  // Segments that may be damaged and await a check.
    bool has_overlap = false;                  // A segment may have become redundant.
    std::optional<base::Error> error{};
    std::uint64_t tried_ticket = 0;  // Hash of the last ticket under which denied events were fetched again.
    wire::CopyState copy = wire::CopyState::idle;
    std::map<std::string, TopicCount, std::less<>> topics{};
    std::map<std::uint64_t, RetainedFile> retained{};  // By serial.
    std::uint64_t last_retained_serial = 0;
    std::vector<RetainedBatch> fetched{};  // Retained batches of other holders that wait to be compacted.
    std::unique_ptr<TopicIndex> index{};   // Null until a reader asks for last events.

    // Inserts the extent, replacing any overlapping parts of others.
    void put(const Extent& extent);
    void rebuild_extents();
    // Records that these events, all of one epoch, were stored on disk.
    void note_stored(const wire::Span& span, std::uint64_t stored_ms);
    // Records the holes that a floor at `until` would hide. Returns false if there are none.
    bool note_skipped(wire::Position until);
    // Raises the floor.
    void expire(wire::Position until);
    // The next span to expire: the first extent, or else lost events. Returns nullopt if everything has expired.
    [[nodiscard]] std::optional<wire::Span> oldest() const;
    // The first extent that ends after `position`, or null.
    [[nodiscard]] const Extent* extent_after(wire::Position position) const;
    [[nodiscard]] Segment* segment(std::uint64_t serial);

    [[nodiscard]] std::string path_of(LogFile file) const;
    // The newest compacted file, or null if that is missing or empty.
    [[nodiscard]] const RetainedFile* compacted() const;
    [[nodiscard]] wire::Retained retained_summary() const;  // Without its losses.
    [[nodiscard]] std::uint64_t retained_bytes() const;
    // Since when it has events whose patterns may be retired. Retained ones never expire, so they count as the oldest.
    [[nodiscard]] std::uint64_t oldest_copy_ms() const {
        return inventory.retained.has_unkept || !is_compacted() ? 0 : inventory.oldest_ms;
    }
    // Whether the inventory describes all retained batches. If not, a compaction is due.
    [[nodiscard]] bool is_compacted() const;
    // Whether events were left out because their topics were not kept. Those that have expired count, if it compacts.
    [[nodiscard]] bool has_omitted() const;
    // The expired events that this node, or one whose retained batches it has, has compacted or noted as lost.
    [[nodiscard]] wire::Span followed() const;
    // The smallest span with all events between followed() and `until` that this node does not have. It may be empty.
    [[nodiscard]] wire::Span unseen(wire::Position until) const;
    // No batch that ends before this position, or at it, is retained.
    [[nodiscard]] wire::Position purged() const { return std::max(purge_until, inventory.retained.purged); }

    // The events that can be served, as at most wire::kListedSpansMax spans.
    [[nodiscard]] std::vector<wire::Span> spans() const;
    // Returns wire::LogListed::branch_end, assuming that all events before `until` have expired.
    [[nodiscard]] wire::Position branch_end(wire::Position until) const;
    // The events that the inventory lists but no extent contains.
    [[nodiscard]] wire::RunSet lost() const;
    // The first batch that is withheld from readers until it is on disk, because it has event ids; or null.
    [[nodiscard]] const UnwrittenBatch* first_withheld() const;
    // The events that need not be fetched, because they are complete or expired.
    [[nodiscard]] wire::RunSet done() const;
    // The number of events that were lost or fall in holes between stored events.
    [[nodiscard]] std::uint64_t missing() const;
    // The number of stored events at or after `position`.
    [[nodiscard]] std::uint64_t events_from(wire::Position position) const;
    // The first event that is not on disk yet; wire::kBeyondAll if all are.
    [[nodiscard]] wire::Position first_unwritten() const;
};

inline bool is_between_epochs(const wire::Span& span) {
    return span.from.offset == span.to.offset;
}

// The smallest span that contains both. `some` may be unset.
inline wire::Span enclosing(const wire::Span& some, const wire::Span& more) {
    return some == wire::Span() ? more : wire::Span{std::min(some.from, more.from), std::max(some.to, more.to)};
}

// Truncates the spans at `end`.
void cut(std::vector<wire::Span>& spans, wire::Position end);

// A human-readable name, such as "acme of 239dc9a1b2".
std::string text_of(const wire::LogId& log);

}  // namespace grapevine::services::topics
