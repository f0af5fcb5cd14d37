#pragma once

// The collector's storage: one SQLite file, limited by size and age, and used by one process at a time.
//
// Rules
//  1. Each request is one transaction, so it is stored entirely or not at all. It is answered after the commit.
//  2. Rows are untrusted. Values are bound as parameters, text is made valid UTF-8, times are clamped to SQLite's
//     range, and oversized attributes are dropped and counted.
//  3. Data is evicted in the order of arrival, because the clocks of senders are not trusted. Eviction runs from 90 %
//     of bytes_max down to 80 %, and removes everything older than age_max. Traces are evicted whole, and evictions are
//     counted.
//  4. The file never exceeds bytes_max, plus 4 MiB for the write-ahead log, and shrinks after a burst. If the file or
//     the disk is full, the store evicts and retries once. Then it refuses the request as exhausted, and counts that.
//  5. Each table has its own limit too. At the limit, the least recently seen item is evicted, or the new one is
//     refused.
//  6. A point that equals the previous one is stored only once in kSamePointEvery, so an idle counter costs little.
//
// The store reads no clock: every method takes `now`.

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "telemetry/otlp/decode.hpp"
#include "tools/console/collector/sqlite.hpp"
#include "tools/console/collector/timeline.hpp"

namespace grapevine::console {

struct StoreLimits {
    static constexpr std::uint64_t kBytesMin = 4ULL * 1024 * 1024;

    std::uint64_t bytes_max = 256ULL * 1024 * 1024;  // At least kBytesMin.
    base::Duration age_max = std::chrono::hours(24);
    std::uint64_t spans_per_trace_max = 10'000;
    std::uint64_t span_names_max = 4096;
    std::uint64_t resources_max = 16'384;
    std::uint64_t series_max = 65'536;
};

// The result of storing a request's items.
struct Added {
    std::uint64_t stored = 0;
    std::uint64_t duplicates = 0;  // Already stored.
    std::uint64_t refused = 0;
    std::uint64_t cut = 0;  // Attributes dropped by the size limit.
    std::string reason;     // Why the first refused item was refused.
};

struct StoreCounters {
    std::uint64_t spans_stored = 0, logs_stored = 0, points_stored = 0, events_stored = 0;
    std::uint64_t duplicates = 0, refused = 0, attributes_cut = 0;
    std::uint64_t traces_evicted_size = 0, traces_evicted_age = 0;
    std::uint64_t rows_evicted_size = 0, rows_evicted_age = 0;  // Logs, points and series.
    std::uint64_t items_dropped_full = 0;                       // Items of requests refused because the store was full.
    std::uint64_t items_dropped_failed = 0;                     // Items lost to any other storage error.
};

class Store {
public:
    static constexpr std::size_t kAttributesBytesMax = 64U * 1024U;         // Of a span or log record, as JSON.
    static constexpr std::size_t kResourceAttributesBytesMax = 8U * 1024U;  // Of a resource.
    static constexpr std::size_t kSeriesAttributesBytesMax = 2U * 1024U;
    static constexpr std::size_t kEventBytesMax = 4096;     // Of an event's text.
    static constexpr std::size_t kEventsLookedAt = 20'000;  // Events scanned per query.
    static constexpr base::Duration kSamePointEvery = std::chrono::seconds(60);
    static constexpr base::Duration kCheckMax = std::chrono::seconds(1);  // Limits the integrity check on open.

    // Opens <directory>/telemetry.db, creating it with mode 0600 if needed. The directory must exist and be locked by
    // this process. A corrupt, newer or foreign file is renamed to telemetry.db.aside, replacing any earlier one, and a
    // new file is created. Errors name the file: not writable, disk full, locked.
    static base::Result<std::unique_ptr<Store>> open(const std::filesystem::path& directory, const StoreLimits& limits);
    Store(const Store&) = delete;
    Store& operator=(const Store&) = delete;

    // Errors: exhausted, busy (another process has locked the file), failed. On error, nothing is stored.
    base::Result<Added> add(const otlp::Decoded<otlp::SpanRow>& spans, base::WallTime now);
    base::Result<Added> add(const otlp::Decoded<otlp::LogRow>& logs, base::WallTime now);
    base::Result<Added> add(const otlp::Decoded<otlp::PointRow>& points, base::WallTime now);

    // Stores the console's timeline events under their sequence numbers, skipping duplicates. Atomic, like add().
    base::Status add_timeline(std::span<const TimelineEvent> events, base::WallTime now);
    // The newest `limit` events since `since_unix_ms`, oldest first.
    base::Result<std::vector<TimelineEvent>> timeline_since(std::uint64_t since_unix_ms, std::size_t limit);
    // Newest first.
    base::Result<std::vector<TimelineEvent>> find_timeline(const TimelineFilter& filter);

    // Deletes a batch of the oldest data and returns true if more remains. Call periodically, even when idle.
    bool maintain(base::WallTime now);

    // Why the previous file was set aside; empty if it was not.
    [[nodiscard]] const std::string& set_aside() const { return set_aside_; }
    // bytes_used() counts the pages that hold rows, and bytes_of_file() the whole file.
    std::uint64_t bytes_used();
    std::uint64_t bytes_of_file();
    [[nodiscard]] const StoreLimits& limits() const { return limits_; }
    [[nodiscard]] const StoreCounters& counters() const { return counters_; }
    // Use only for reading.
    [[nodiscard]] Database& database() { return database_; }

private:
    enum class Cause : std::uint8_t { size, age };
    enum class Kind : std::uint8_t { traces, logs, points, timeline, series, resources, names };

    Store(Database database, const StoreLimits& limits) : database_(std::move(database)), limits_(limits) {}
    static base::Result<std::unique_ptr<Store>> open_file(const std::filesystem::path& path, const StoreLimits& limits);
    base::Status prepare();
    base::Status check();

    template <typename Row>
    base::Result<Added> add_rows(const otlp::Decoded<Row>& decoded, base::WallTime now);
    template <typename Row>
    base::Result<Added> try_rows(const otlp::Decoded<Row>& decoded, base::WallTime now);
    // These insert one item. `resource` is the row id of its resource.
    base::Status insert(const otlp::SpanRow& span, std::int64_t resource, Added& out);
    base::Status insert(const otlp::LogRow& log, std::int64_t resource, Added& out);
    base::Status insert(const otlp::PointRow& point, std::int64_t resource, Added& out);
    base::Status insert_point(const otlp::PointRow& point, std::int64_t series, Added& out);
    // Find or create a row and return its id, or 0 if the table is full.
    base::Result<std::int64_t> resource_id(const otlp::ResourceRow& resource, Added& out);
    base::Result<std::int64_t> name_id(std::string_view name, std::int64_t start_ns);
    base::Result<std::int64_t> series_id(const otlp::PointRow& point, std::int64_t resource, Added& out);
    struct TraceId {
        std::int64_t id = 0;
        std::uint64_t spans = 0;
    };
    base::Result<TraceId> trace_id(std::string_view trace, const otlp::SpanRow& span, std::int64_t name,
                                   std::int64_t resource);
    static void refuse(Added& out, std::string_view reason);
    void count(const Added& added, const otlp::SpanRow& kind);
    void count(const Added& added, const otlp::LogRow& kind);
    void count(const Added& added, const otlp::PointRow& kind);

    // store_trim.cpp
    base::Status trim_to(std::uint64_t bytes, std::int64_t now_ms);
    base::Result<bool> trim_age(std::int64_t cut_ms);
    base::Status trim_piece(Kind kind, std::int64_t cut_ms, Cause cause);
    base::Status trim_traces(std::int64_t cut_ms, Cause cause);
    base::Status trim_series(std::int64_t cut_ms, Cause cause);
    std::optional<Kind> oldest(std::int64_t& received_ms);
    base::Status make_room(Kind kind, const std::uint64_t& rows, std::uint64_t rows_max);
    void recount();

    Database database_;
    StoreLimits limits_;
    StoreCounters counters_;
    std::string set_aside_;
    std::int64_t now_ms_ = 0;  // The time of the current request.
    std::uint64_t resources_ = 0, names_ = 0, series_ = 0;
};

}  // namespace grapevine::console
