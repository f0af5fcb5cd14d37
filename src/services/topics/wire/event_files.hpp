#pragma once

// The files of event logs. A log is a folder TENANT/PUBLISHER of *segments*. A segment holds consecutive batches of one
// epoch. A keeper's segment begins with two copies of the admission ticket under which it took them. Each of these is
// in a *record*:
//
//   "GV" · 'E' for a batch or 'T' for a ticket · checksum of the rest and of the log's id (4 bytes) · size (4 bytes) ·
//   when it was stored (6 bytes) · content
//
// The names of the files are the only index of positions. Their numbers are in hex, with 16 digits for the serial:
//
//   SERIAL-EPOCH-FIRST.open                                   a segment that grows
//   SERIAL-EPOCH-FIRST-END-PREVIOUS-STORED-TIME-FILTER-IDS.log   one that is complete and synced: see SegmentName
//   SERIAL-EPOCH-END-STORED-TIME-BRANCH-END.expired           an empty file: all before this position has expired.
//                                                             -FILTER-EPOCH-LOST may follow, if the log is compacted
//   SERIAL-EPOCH-END.index                                    a SegmentIndex, which can be made again from its segment
//   SERIAL-EPOCH-END.stale                                    an expired segment that waits to be compacted
//   SERIAL-EPOCH-END-SUM.last                                 the retained batches, with a ticket wherever it changes
//   SERIAL-EPOCH-END.new                                      the same, until it is synced
//
// The last three have serials of their own.
//
// "Stored" is a time in milliseconds by the node's *running clock*, which counts only while the node runs. The file
// "events.state" has that clock, the keepers that the node knows, how much it had of each log, and what it kept:
//
//   checksum of the rest (8 bytes) · first time u64 · present time u64 · list of (id, KnownKeeper) ·
//   list of (log, LogInventory) · list of patterns · list of retired patterns · retired at u64 ·
//   list of publish grants · list of (id, KeeperGaps) · list of (log, RetainedInventory), if there is one
//
// The file "events.state.journal" has what the logs have gained since. Each record has a log and a LogInventory,
// and the checksum of the empty log id.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "services/topics/wire/event_frames.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kRecordHeadBytes = 17;
inline constexpr std::uint64_t kStoredMsMax = (std::uint64_t{1} << 48U) - 1;
inline constexpr std::size_t kSegmentTopicsMax = 16384;  // A segment that has so many ends.
inline constexpr std::size_t kKnownKeepersMax = 64;
inline constexpr std::size_t kGapKeepersMax = 4;
inline constexpr std::size_t kGapLogsMax = 2048;  // Of one keeper.
inline constexpr std::size_t kSavedLogsMax = 1U << 17U;
inline constexpr std::size_t kSavedRunsMax = 1U << 22U;  // Runs per log. Each run needs at least one file.

struct SegmentName {
    enum class Kind : std::uint8_t { open, sealed, expired, index, draft, stale, last };
    Kind kind = Kind::open;
    std::uint64_t serial = 0;  // Ascends within a log. Where two segments have an event, the later one counts.
    Position first{};
    // Only the names of sealed segments, tombstones and retained batches have some of the following.
    std::uint64_t end_offset = 0;
    std::uint64_t previous_epoch = 0;
    std::uint64_t stored_ms = 0, published_ms = 0;  // The latest of its batches.
    std::uint64_t filter = 0;                       // A hash of the keeper's patterns. 0: no section is omitted.
    bool has_ids = false;                           // Some event has a kEventIdHeader.
    Position branch_end{};                          // Tombstones only; see LogListed.
    Position lost_end{};    // Of RetainedInventory::lost, which may be saved later than a tombstone.
    std::uint64_t sum = 0;  // Retained batches only: see Retained.

    [[nodiscard]] Position end() const { return {first.epoch, end_offset}; }
    [[nodiscard]] Run run() const { return {first, end(), previous_epoch}; }
    friend bool operator==(const SegmentName&, const SegmentName&) = default;
};
[[nodiscard]] std::string segment_path(const LogId& log, const SegmentName& name);
// Returns nullopt if the path is not a segment's.
[[nodiscard]] std::optional<std::pair<LogId, SegmentName>> parse_segment_path(std::string_view path);

enum class RecordKind : std::uint8_t { batch = 'E', ticket = 'T' };
void append_record(base::Bytes& out, const LogId& log, RecordKind kind, std::uint64_t stored_ms,
                   base::ByteView content);

struct ScannedRecord {
    enum class Kind : std::uint8_t {
        batch,    // `bytes` is its size.
        ticket,   // `bytes` is its size.
        partial,  // `bytes` is how many are needed to continue.
        damaged,  // `bytes` is how many to skip, at least one. A record of another log counts as damaged.
    };
    Kind kind = Kind::damaged;
    std::size_t bytes = 0;
    std::uint64_t stored_ms = 0;
    base::ByteView content{};
};
// Scans the record at the start of `data`, which must not be empty. `file_left` counts from there to the file's end.
[[nodiscard]] ScannedRecord scan_record(const LogId& log, base::ByteView data, std::uint64_t file_left);

struct BatchPlace {
    Position end{};                   // Of the batch.
    std::uint64_t at = 0, bytes = 0;  // Of its record.
    friend bool operator==(const BatchPlace&, const BatchPlace&) = default;
};
struct StoredBatch {
    const Batch& batch;
    BatchPlace place;
    base::ByteView ticket;  // The last one before it.
};
// Visits the intact batches of a whole file. Returns false unless it is intact up to a batch that ends at `end`. A
// torn tail may follow.
bool each_batch(const LogId& log, base::ByteView file, Position end,
                const std::function<void(const StoredBatch&)>& visit);

// Where the newest batch of each topic is in one segment.
//
//   checksum of the rest (8 bytes) · size of the segment u64 · ticket (bytes) · list of (topic, end, at u64, bytes u64)
struct SegmentIndex {
    std::uint64_t segment_bytes = 0;
    base::Bytes ticket{};
    std::map<std::string, BatchPlace, std::less<>> topics{};  // At most kSegmentTopicsMax + kBatchEventsMax.
    friend bool operator==(const SegmentIndex&, const SegmentIndex&) = default;
};
[[nodiscard]] base::Bytes encode(const SegmentIndex& index);
base::Result<SegmentIndex> decode_segment_index(base::ByteView bytes);

struct KnownKeeper {
    TenantSet keeps;
    bool is_remote = false;  // It is in another mesh.
    TenantSet sole{};        // As in Holdings.
    // The tenants whose readers wait for this keeper.
    [[nodiscard]] TenantSet awaited() const { return {keeps.bits | sole.bits}; }
    friend bool operator==(const KnownKeeper&, const KnownKeeper&) = default;
};
// The retained batches that a node has stored of one log, and those that it lacks.
struct RetainedInventory {
    std::uint64_t serial = 0, bytes = 0, sum = 0, topics = 0;  // Of the last compacted file.
    Position purged{};                                         // No batch up to here is retained.
    Span lost{};                                               // As in Retained.
    std::uint64_t lost_ms = 0;
    std::uint64_t healed_sum = 0;  // If not 0, that loss is made good once the file has this sum again.
    bool has_unkept = false;       // The file has topics that the node no longer keeps.
    Span followed{};               // As in Retained, but it may contain `lost`.
    friend bool operator==(const RetainedInventory&, const RetainedInventory&) = default;
};
// The events of one log that a node has stored on disk.
struct LogInventory {
    RunSet events{};                             // Excludes expired events. No run is coarse.
    Position floor{};                            // All events before this position have expired.
    std::uint64_t oldest_ms = 0, newest_ms = 0;  // Storage times. If no event is left, that of the last one.
    Denied denied{};
    Position copied{};  // Own logs only: the highest position any keeper has confirmed.
    // Ranges below the floor of which nothing was ever stored, ascending; at most kSkippedSpansMax.
    std::vector<Span> skipped{};
    Position former_floor{};  // The highest floor that a restore marker has lowered.
    RetainedInventory retained{};
    friend bool operator==(const LogInventory&, const LogInventory&) = default;
};
// Events that another keeper has listed as gone.
struct LogGaps {
    std::vector<Span> lost{};  // At most kListedSpansMax.
    Position expired_end{};
    friend bool operator==(const LogGaps&, const LogGaps&) = default;
};
struct KeeperGaps {
    std::uint64_t seen_ms = 0;
    std::map<LogId, LogGaps> logs{};  // At most kGapLogsMax.
    friend bool operator==(const KeeperGaps&, const KeeperGaps&) = default;
};
struct EventState {
    std::uint64_t first_ms = 0, running_ms = 0;
    std::map<base::EndpointId, KnownKeeper> keepers{};  // At most kKnownKeepersMax.
    std::map<LogId, LogInventory> logs{};               // At most kSavedLogsMax.
    Patterns keep{};                                    // At most kPatternsMax.
    Patterns retired{};                                 // Patterns kept until `retired_ms`; at most kPatternsMax.
    std::uint64_t retired_ms = 0;
    Patterns publish_grants{};                           // At most kPatternsMax.
    std::map<base::EndpointId, KeeperGaps> peer_gaps{};  // At most kGapKeepersMax.
    friend bool operator==(const EventState&, const EventState&) = default;
};
[[nodiscard]] base::Bytes encode(const EventState& state);
base::Result<EventState> decode_event_state(base::ByteView bytes);

struct JournalEntry {
    std::uint64_t time_ms = 0;
    LogId log;
    LogInventory change;  // Its events are added to the inventory; its other fields replace the old values.
    friend bool operator==(const JournalEntry&, const JournalEntry&) = default;
};
[[nodiscard]] base::Bytes encode(const JournalEntry& entry);
// Returns the journal's entries, skipping damaged ones.
[[nodiscard]] std::vector<JournalEntry> read_journal(base::ByteView file);

}  // namespace grapevine::wire
