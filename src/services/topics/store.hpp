#pragma once

// The logs that a node holds: its own, and the copies that it keeps. wire/event_files.hpp describes their files. The
// layout follows Kafka's log, without the index files: segments are small enough to be scanned.
//
// Rules
//  1. A batch can be read as soon as it is appended, from memory until it is written.
//  2. A log has one write under way, with all that has gathered since the last one. Each write is synced. One that
//     fails is repeated every kDiskRetry, and the log takes nothing new meanwhile.
//  3. A new segment begins when the last one is full or old, and at a new epoch or a hole.
//  4. Whole segments expire. For room, the oldest one of the tenant's largest log goes. The last expired segment stays
//     as an empty file, so that the log's end is known. An expired copy is forgotten after kForgetAfter.
//  5. At the start, each segment that was left open is scanned, cut after its last whole record, and sealed. One that
//     cannot be read is tried again, and no log is opened meanwhile: its end is not known.
//
// Memory grows by about 200 bytes for each segment, and not with the events.

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/topics/port.hpp"
#include "wire/event_files.hpp"
#include "wire/event_frames.hpp"

namespace grapevine::services::topics {

inline constexpr std::size_t kLogsMax = 16384;  // Of a node.
inline constexpr std::size_t kTenantsMax = 256;
inline constexpr std::size_t kTopicsCountedMax = 16384;  // Further topics work, but have no statistics.
inline constexpr std::uint64_t kSegmentBytesMin = 4U << 10U;
inline constexpr std::uint64_t kSegmentBytesMax = 16U << 20U;  // Scanned in some milliseconds.
inline constexpr base::Duration kDiskRetry = std::chrono::seconds(1);
inline constexpr base::Duration kForgetAfter = std::chrono::days(30);

struct Segment : wire::SegmentName {
    enum class State : std::uint8_t { open, full, sealing, closed };
    State state = State::open;
    std::uint64_t bytes = 0;    // 0: it has expired.
    std::uint64_t written = 0;  // Of these.
    base::TimePoint begun{}, expires{};
};

struct UnwrittenBatch {
    wire::Position segment, end;
    std::uint64_t at = 0;  // In the segment's file.
    std::uint64_t stored_ms = 0;
    base::Bytes bytes;
};

struct TopicCount {
    std::uint64_t events = 0, bytes = 0;
    std::int64_t period = 0;  // Of ten seconds; with the events in it, and in the one before.
    std::uint64_t in_period = 0, before_period = 0;
};

struct Log {
    wire::LogId id;
    std::vector<Segment> segments{};
    std::deque<UnwrittenBatch> tail{};
    wire::Position written_end{};
    std::uint64_t bytes = 0, unwritten_bytes = 0;
    std::uint64_t highest_epoch = 0;  // Also of a file that had no whole record.
    std::size_t writing = 0;          // Batches of the tail.
    std::optional<base::Error> error{};
    wire::CopyState copy = wire::CopyState::idle;
    std::map<std::string, TopicCount, std::less<>> topics{};

    [[nodiscard]] wire::Position end() const { return segments.empty() ? wire::Position{} : segments.back().end(); }
    // What it has, at most wire::kListedSpansMax.
    [[nodiscard]] std::vector<wire::Span> spans() const;
    // The first segment with written batches that end after this position. Null: there is none.
    [[nodiscard]] const Segment* segment_after(wire::Position position) const;
    [[nodiscard]] Segment* segment_at(wire::Position first);
};

// Numbers the operations for the disk, and passes them on.
using SubmitOp = std::function<std::uint64_t(DiskOp)>;

class Store {
public:
    enum class Change : std::uint8_t { appended, written, expired, failed };
    using OnChange = std::function<void(Log&, Change)>;

    // The references outlive this. `changed` must not append.
    Store(const Config& config, Port& port, const base::EndpointId& self, Counters& counters, SubmitOp submit,
          OnChange changed);

    void load();
    // Nothing is appended or read before this holds. The error says why it does not yet.
    [[nodiscard]] const base::Status& loaded() const { return loaded_; }
    [[nodiscard]] const std::map<wire::LogId, Log>& logs() const { return logs_; }
    [[nodiscard]] Log* find(const wire::LogId& id);
    // Errors: exhausted (kLogsMax, kTenantsMax). A log stays at its address until forget_if_empty().
    base::Result<Log*> find_or_add(const wire::LogId& id);
    void forget_if_empty(const wire::LogId& id);

    // Errors: the log cannot be written, or so many more bytes are over the tenant's quota.
    [[nodiscard]] base::Status has_room(const Log& log, std::uint64_t bytes) const;
    [[nodiscard]] std::uint64_t unwritten_bytes() const { return unwritten_bytes_; }
    // `batch` was read from `bytes`, and begins at or after the log's end.
    void append(Log& log, const wire::Batch& batch, base::Bytes bytes);
    // Seals the segments that are open, before the node stops.
    void seal_all();

    // False: the operation was not one of the store's.
    bool on_disk(DiskResult& result);
    [[nodiscard]] bool has_work() const { return !to_write_.empty(); }
    void run();
    void on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const { return base::earliest(retry_at_, expire_at_); }

private:
    struct Tenant {
        std::uint64_t bytes = 0;
        std::size_t logs = 0;
    };
    struct Pending {
        DiskOp::Kind kind = DiskOp::Kind::list;
        wire::LogId log{};
        wire::Position segment{};
    };

    void submit(DiskOp op, const Segment& segment);
    void warn(const wire::LogId& log, const std::string& text);
    void resize(Log& log, Segment& segment, std::uint64_t bytes);
    void count_topics(Log& log, const wire::Batch& batch);
    [[nodiscard]] Segment& segment_for(Log& log, const wire::Batch& batch, std::uint64_t bytes);
    void write(Log& log);
    void on_written(Log& log, const Pending& write, const DiskResult& result);
    void seal_if_full(Segment& segment);
    void on_sealed(Log& log, const Pending& seal, const DiskResult& result);
    bool expire_oldest(Log& log);
    void make_room(const std::string& tenant);
    void expire_old();

    // store_load.cpp
    void on_listed(const DiskResult& result);
    void load_next();
    void on_scanned(Log& log, const Pending& read, const DiskResult& result);
    void retry_load(const base::Error& error);
    void set_expiry(Segment& segment);

    const Config& config_;
    Port& port_;
    base::EndpointId self_;
    Counters& counters_;
    SubmitOp submit_;
    OnChange changed_;
    base::Status loaded_;
    bool is_listed_ = false;
    std::deque<Pending> to_scan_;
    std::map<wire::LogId, Log> logs_;
    std::map<std::string, Tenant> tenants_;
    std::map<std::uint64_t, Pending> pending_;
    std::set<wire::LogId> to_write_;
    std::uint64_t unwritten_bytes_ = 0;
    std::size_t topics_counted_ = 0;
    std::optional<base::TimePoint> retry_at_, expire_at_;
};

// For people: "acme of 239dc9a1b2".
std::string text_of(const wire::LogId& log);
[[nodiscard]] std::uint64_t events_per_minute(const TopicCount& count, base::TimePoint now);

}  // namespace grapevine::services::topics
