#pragma once

// The logs that a node holds: its own, and the copies that it keeps. services/topics/wire/event_files.hpp describes
// their files. The layout follows Kafka's log, without its index of offsets: segments are small enough to be scanned.
//
// Writing (store.cpp)
//  1. A batch can be read as soon as it is appended, from memory until it is written.
//  2. A log has one write under way, with all that has gathered since the last one. Each write is synced. One that
//     fails is repeated every kDiskRetry, and the log takes nothing new meanwhile. It goes into a new file then.
//  3. A new segment begins at a new epoch, a hole or another ticket, and when a sixteenth of the tenant's retention has
//     passed since the last one began, in bytes or in time.
//
// Expiry (store_expiry.cpp)
//  4. Whole segments expire, from the beginning of each log. When a tenant lacks space, its oldest one goes. Ages are
//     measured by the running clock (state_file.hpp). A tombstone remembers how far a log has expired.
//  5. Events of this node's own log that a keeper may still need expire only for lack of space, which is reported.
//     Unless it keeps the tenant, it retains at most kOwnSegmentsMax segments that a keeper has confirmed.
//
// Checking (store_check.cpp)
//  6. At the start, each segment that was left open is scanned and sealed. The names of the others are trusted, and the
//     state file tells whether any has gone. A loss is remembered until its events would have expired.
//  7. A keeper reads all its segments slowly, again and again. One in which a reader or a writer meets damage is read
//     at once. What is intact stays in use, and the log no longer claims the rest, so the keeper fetches it again.
//  8. A damaged file is never deleted: when it is no longer used, it moves to the folder kSetAsideFolder. One that
//     cannot be read, or has an unknown name, stays where it is.
//
// The last event of each topic (store_index.cpp, store_retained.cpp)
//  9. A large segment gets an index of its topics when it is sealed. When a reader first asks for last events, these
//     are merged into the log's TopicIndex, which then follows the log. A segment without a valid index is scanned.
// 10. If a log has retained batches, or its tenant has a pattern of `keep_last`, a segment that expires is renamed
//     instead of removed. It is then compacted with the retained batches into a new file. The old files are removed
//     only when that is on disk. A topic that is retained stays so until it is purged.
// 11. If events expire that the node lacks, or retained ones are lost, a retained event may not be the last any more.
//     That is an incident. All readers of last events are told of it for kRetainedLossRecentFor, and those of an event
//     from before the loss for ever. A keeper that takes such an event takes the loss with it, until it has
//     copied the lost events and all later ones.
// 12. The node records which expired events it has *followed*: none of them is the successor of a retained event. With
//     the retained batches of another holder it takes over what that has followed, which can make a loss good.
//
// Memory grows by about 400 bytes for each segment, 100 for each topic of an open segment, and 250 for each topic of a
// TopicIndex. It does not grow with the events.

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/topics/compaction.hpp"
#include "services/topics/log.hpp"
#include "services/topics/port.hpp"
#include "services/topics/state_file.hpp"

namespace grapevine::services::topics {

inline constexpr std::size_t kLogsMax = 65536;  // Logs per node: enough for a new publisher each minute for 45 days.
inline constexpr std::size_t kTenantsMax = 256;
inline constexpr std::size_t kTopicsCountedMax = 16384;        // Further topics work, but have no statistics.
inline constexpr std::uint64_t kSegmentBytesMin = 4U << 10U;   // A block of most disks. No file counts as less.
inline constexpr std::size_t kOwnSegmentsMax = 1024;           // They are listed at each start. Our own choice.
inline constexpr std::uint64_t kSegmentBytesMax = 16U << 20U;  // Scanned in some milliseconds.
inline constexpr std::uint64_t kFileBytesMax = 2 * (kSegmentBytesMax + wire::kBatchBytesMax);  // No more is read.
inline constexpr std::size_t kLastTopicsMax = 65536;                            // Of one log: indexed, and retained.
inline constexpr std::size_t kIndexedTopicsMax = 4 * kLastTopicsMax;            // Of all logs: 64 MiB.
inline constexpr std::uint64_t kRetainedBytesMax = 2 * kSegmentBytesMax;        // Of one log. The largest event fits.
inline constexpr base::Duration kRetainedLossRecentFor = std::chrono::days(7);  // The usual retention.
inline constexpr base::Duration kDiskRetry = std::chrono::seconds(1);
inline constexpr std::string_view kSetAsideFolder = "_damaged";  // No tenant has such a name.
// The read rate of background checks. Our own choice: a small store is checked each minute, 1 GiB twice a day, and 100
// GiB in a week.
inline constexpr std::uint64_t kCheckBytesPerSecond = 256U << 10U;
inline constexpr base::Duration kCheckPauseMin = std::chrono::minutes(1);
inline constexpr base::Duration kCheckPauseMax = std::chrono::days(1);

// The subject of the health issues about the retained events of the log's tenant.
std::string retained_subject(const wire::LogId& log);

class Store {
public:
    enum class Change : std::uint8_t {
        appended,  // A batch was added to the log's tail.
        written,
        failed,
        expired,
        revised,  // A check found fewer or more events than expected, or the disk works again.
        cleared,  // The last suspect segment was checked, and nothing changed.
        forgotten,
        indexed,    // The log's TopicIndex is complete.
        compacted,  // The retained batches have changed, or those that were fetched are on disk.
        doubted,    // A loss of retained events was noted or made good (rule 11).
    };
    class Listener {
    public:
        // Called when a log changes. The listener must not append to the store from here.
        virtual void on_changed(Log& log, Change change) = 0;
        virtual void on_incident(const Incident& incident) = 0;
        // The first position that keepers still need; wire::kBeyondAll for a copy.
        [[nodiscard]] virtual wire::Position awaited_from(const Log& log) const = 0;
        // While this is false, there may be keepers that the node does not know of.
        [[nodiscard]] virtual bool knows_mesh() const = 0;

    protected:
        ~Listener() = default;
    };
    struct Parts {  // All of these must outlive the store.
        const Config& config;
        Port& port;
        StateFile& state;
        Counters& counters;
        Listener& listener;
    };
    Store(const Parts& parts, const base::EndpointId& self, SubmitOp submit);

    void load();
    // Nothing is appended or read until this is OK. The error says why loading has not finished.
    [[nodiscard]] const base::Status& loaded() const { return loaded_; }
    [[nodiscard]] const std::map<wire::LogId, Log>& logs() const { return logs_; }
    [[nodiscard]] Log* find(const wire::LogId& id);
    // Errors: exhausted (kLogsMax, kTenantsMax). The pointer stays valid until the log is forgotten, which never
    // happens to this node's own logs.
    base::Result<Log*> find_or_add(const wire::LogId& id);
    [[nodiscard]] StateFile::Inventory inventory() const;
    void forget_if_empty(const wire::LogId& id);

    // Fails if the log cannot be written, or if `bytes` more would exceed the tenant's quota.
    [[nodiscard]] base::Status has_room(const Log& log, std::uint64_t bytes) const;
    // Returns false and reports an incident if the batch alone would exceed the retention size.
    [[nodiscard]] bool can_retain(const wire::Batch& batch, base::ByteView ticket);
    // Whether the tenant would have less than a segment of room left with this batch.
    [[nodiscard]] bool would_evict(const wire::Batch& batch) const;
    [[nodiscard]] std::uint64_t unwritten_bytes() const { return unwritten_bytes_; }
    struct Extras {
        base::ByteView ticket{};  // Set only for a copy of another node's log.
        bool has_ids = false;
    };
    // `batch` must have been parsed from `bytes`.
    void append(Log& log, const wire::Batch& batch, base::Bytes bytes, const Extras& extras);
    // Seals the segments that are open, before the node stops.
    void seal_all();

    // Expires the events before `log.purge_until` once they have been written.
    void purge(Log& log);
    // Deletes the retained batches, and retains none before `log.purge_until` later. Returns how many topics they had.
    std::uint64_t purge_retained(Log& log);
    // Applies kOwnSegmentsMax to a log of this node, of which a keeper has all events before `copied`.
    void limit_files(Log& log, wire::Position copied);
    // Re-evaluates expiry. Call when keepers need fewer events than before.
    void review_expiry();
    // The number of copied logs of which only a tombstone is left.
    [[nodiscard]] std::size_t expired_logs() const { return expired_logs_; }
    // Forgets the oldest expired logs that `may_go` accepts, until `keep` are left.
    void forget_expired(std::size_t keep, const std::function<bool(const wire::LogId&)>& may_go);
    // Removes the tombstone, so that expired events can be fetched again.
    void lower_floor(Log& log);

    // Records a change of its inventory.
    void journal(Log& log, const wire::Span& stored = {});
    // Records that the batch ending at `end` is stored without `topic`.
    void note_denied(Log& log, std::string_view topic, wire::Position end);
    // Marks denied events as missing, so that they are fetched again. The log must have no pending writes.
    void reopen_denied(Log& log);

    // Schedules a check of a segment that may be damaged.
    void suspect(Log& log, std::uint64_t serial);

    // Returns the log's index if it is complete. Otherwise it is loaded, and the listener is told.
    [[nodiscard]] const TopicIndex* index_of(Log& log);
    // Call if the file does not have the batch that the index says.
    void distrust_index(Log& log, LogFile file);
    [[nodiscard]] std::uint64_t filter_of(const Log& log) const;
    [[nodiscard]] wire::Retained list_retained(const Log& log) const;
    // Call at the start, before the patterns of the last run are retired.
    void review_retained(bool has_keep_changed);
    // Records as a loss that the log's last events are gone before this node had them.
    void note_missed_end(Log& log, const wire::Span& span);
    // Forgets the log's loss if all events since its beginning are on disk now (rule 11).
    void end_retained_loss(Log& log);
    // Call if all batches that another holder lists were passed to retain() (rule 12). Returns whether that is news.
    bool follow_with(Log& log, const wire::Retained& other, bool has_the_same);
    // For how much longer all readers of last events are told of the log's loss, if they are.
    [[nodiscard]] std::optional<base::Duration> loss_recent_for(const Log& log) const;
    // Adds a batch that another holder has retained.
    void retain(Log& log, RetainedBatch batch);
    // Call if the compacted file is damaged. Returns whether that has revised the log.
    [[nodiscard]] bool distrust_retained(Log& log);

    // Returns false if the operation is not the store's.
    bool on_disk(DiskResult& result);
    [[nodiscard]] bool has_work() const { return !to_write_.empty() || can_index() || can_compact(); }
    void run();
    void on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

private:
    struct Tenant {
        std::uint64_t bytes = 0;
        std::uint64_t taken = 0;           // Bytes appended since startup.
        std::uint64_t dropped = 0;         // Events dropped since startup before any keeper had them.
        std::uint64_t retained_bytes = 0;  // Of compacted files. They are not part of `bytes`.
        std::size_t logs = 0;
        std::set<std::pair<std::uint64_t, base::EndpointId>> by_age{};  // Log::oldest_ms, and the publisher.
    };
    using SegmentId = std::pair<wire::LogId, std::uint64_t>;
    enum class Purpose : std::uint8_t {
        list,
        state,
        write,
        seal,
        scan,
        check,
        scrub,
        look,
        tombstone,
        index,
        compact,
        other
    };
    struct Pending {
        Purpose purpose = Purpose::other;
        SegmentId segment{};
        std::string path{};
        wire::SegmentName name{};  // Before it was sealed.
        std::uint64_t size = 0;
    };

    struct Compacting {
        Compaction merged;
        wire::LogId log;
        std::vector<std::uint64_t> files{};  // Serials, in the order in which they are read.
        std::size_t read = 0, fetched = 0;   // How many of those files are merged, and of Log::fetched will be.
        std::set<std::uint64_t> damaged{};
        std::vector<std::uint64_t> useless{};  // Expired segments that have no last event.
        std::optional<RetainedFile> output{};  // Being written, or renamed.
        bool is_written = false;
        bool is_cancelled = false;
    };

    void submit(Purpose purpose, DiskOp op, const Log& log, const wire::SegmentName& name);
    void warn(const wire::LogId& log, const std::string& text);
    void count_topics(Log& log, const wire::Batch& batch);
    [[nodiscard]] Segment& segment_for(Log& log, const wire::Batch& batch, base::ByteView ticket);
    void place(Log& log, const wire::Batch& batch, base::Bytes bytes, const Extras& extras, std::uint64_t stored_ms);
    void write(Log& log);
    void on_written(Log& log, const DiskResult& result);
    void write_elsewhere(Log& log);
    void seal_if_full(Log& log, Segment& segment);
    void rename(Log& log, Segment& segment, const wire::SegmentName& name);

    // store_expiry.cpp
    void account(Log& log);
    void index(Log& log);
    void retire_unused(Log& log);
    void discard(const Log& log, const wire::SegmentName& file, bool is_damaged);
    [[nodiscard]] static bool can_expire(const Log& log);
    [[nodiscard]] std::uint64_t last_published_ms(const Log& log, wire::Position floor) const;
    void expire_to(Log& log, wire::Position floor);
    void make_room(const std::string& tenant);
    void expire_old();
    [[nodiscard]] std::uint64_t retention_ms() const;
    [[nodiscard]] bool has_only_tombstone(const Log& log) const;

    // store_index.cpp
    [[nodiscard]] bool can_index() const { return !is_indexing_ && !reindex_at_ && !to_index_.empty(); }
    void index_batch(Log& log, Segment& segment, const wire::Batch& batch);
    void write_index(const Log& log, Segment& segment, const wire::SegmentIndex& index);
    void remove_index_file(const Log& log, Segment& segment);
    void adopt_index_files();
    [[nodiscard]] static std::optional<LogFile> next_unindexed(const Log& log);
    void load_next_index();
    void on_index_read(Log& log, const Pending& read, const DiskResult& result);
    void scan_for_index(Log& log, LogFile file, base::ByteView data);
    void add_to_index(Log& log, std::string_view topic, LogFile file, const wire::BatchPlace& place,
                      base::ByteView ticket);
    void remove_from_index(Log& log, LogFile file);
    void drop_index(Log& log);

    // store_retained.cpp
    [[nodiscard]] bool can_compact() const {
        return loaded_ && !compacting_ && !recompact_at_ && !is_stopped_ && !to_compact_.empty();
    }
    [[nodiscard]] bool retains(const Log& log) const;
    [[nodiscard]] bool will_compact(const Log& log, const Segment& segment) const;
    void add_retained(Log& log, const RetainedFile& file);
    void remove_retained(Log& log, std::uint64_t serial, bool is_damaged);
    void queue_for_compaction(Log& log, const Segment& segment);
    void compact_next();
    void continue_compaction(Log& log);
    void merge_fetched(Log& log);
    void on_compaction_result(const DiskResult& result);
    void on_compaction_failed(Log& log, const base::Error& error);
    void merge(Log& log, const RetainedFile& file, const DiskResult& result);
    void limit_compaction(Log& log);
    void note_retained_loss(Log& log, const wire::Span& span, std::uint64_t healed_sum, const std::string& text);
    void follow_to(Log& log, wire::SegmentName& tombstone);
    void look_for_lost_retained(Log& log);
    void on_damaged_retained(Log& log, const RetainedFile& file);
    void retire_merged(Log& log, const Compacting& job, std::uint64_t serial);
    void finish_compaction(Log& log);
    void drop_fetched(Log& log, std::size_t count);

    // store_load.cpp
    void on_listed(const DiskResult& result);
    void add_file(const std::string& path, std::uint64_t bytes);
    void load_next();
    void finish_loading();
    void set_aside_expired(Log& log);
    void look_for_lost_files(const wire::LogId& id, const wire::LogInventory& had);
    void retry_load(const base::Error& error);

    // store_check.cpp
    void read_whole(Purpose purpose, const Log& log, const Segment& segment);
    void check_next();
    void scrub_next();
    void scrub_soon();
    void on_read(Log& log, const Pending& read, const DiskResult& result);
    void examine(Log& log, Segment& segment, base::ByteView data);
    void on_lost(Log& log, Segment& segment);
    void set_unreadable(Log& log, Segment& segment, const std::optional<base::Error>& error);
    void close_and_suspect(Log& log, Segment& segment);
    [[nodiscard]] static std::string trouble_subject(const Log& log, const Segment& segment);
    void note_damage(const Log& log, const std::string& text);

    const Config& config_;
    Port& port_;
    StateFile& state_;
    Counters& counters_;
    Listener& listener_;
    base::EndpointId self_;
    SubmitOp submit_;
    base::Status loaded_;
    bool is_listed_ = false, is_stopped_ = false;
    std::vector<DiskOp> state_reads_;                 // Reads of the state file and journal, not yet submitted.
    std::map<std::string, base::Bytes> state_files_;  // Until the store is loaded.
    std::map<wire::LogId, Log> logs_;
    std::map<std::string, Tenant> tenants_;
    std::map<std::uint64_t, Pending> pending_;
    std::set<wire::LogId> to_write_;
    std::deque<SegmentId> to_scan_;
    // Segments awaiting a new serial because theirs is taken.
    std::vector<std::pair<wire::LogId, Segment>> duplicates_;
    std::set<SegmentId> suspects_, unreadable_;
    bool is_checking_ = false;
    SegmentId scrubbed_{};             // The last segment scrubbed in this pass.
    base::Duration scrub_duration_{};  // Of this pass.
    bool is_scrubbing_ = false;
    bool holds_back_ = false;  // Events due to expire are being retained for a keeper.
    std::uint64_t unwritten_bytes_ = 0;
    std::size_t topics_counted_ = 0, expired_logs_ = 0;
    std::map<std::string, std::uint64_t> index_files_;  // Paths and sizes, until the store is loaded.
    std::set<wire::LogId> to_index_;
    std::set<wire::LogId> to_compact_;
    wire::LogId last_compacted_{};  // Logs take turns.
    bool is_indexing_ = false;
    std::size_t indexed_topics_ = 0;
    std::optional<Compacting> compacting_;
    std::optional<base::TimePoint> reindex_at_, recompact_at_;  // After an error.
    std::optional<base::TimePoint> retry_at_, expire_at_, scrub_at_, reread_at_;
};

}  // namespace grapevine::services::topics
