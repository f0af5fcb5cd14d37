#pragma once

// Writes this node's own logs, and says when an event is on disk, or on those of keepers.
//
// Rules
//  1. The events of one turn become one batch, at its end. No timer waits for more.
//  2. The first event after each start begins a new epoch. The disk may have lost the end of the log, in a power cut or
//     a restore, and the new epoch keeps the lost positions from being used twice. An epoch is the Unix time in
//     milliseconds followed by 20 random bits. If the clock is behind, it is the last epoch plus a random 32-bit
//     number.
//  3. A reader that has seen a higher epoch makes the log go on above it, with a restore marker, at most kEpochJumpsMax
//     times. Otherwise its events could lie within a coarse run of that reader.
//  4. Publishing is refused as `busy` while kUnwrittenBytesMax of the log, or kAwaitedMax events, wait for the disk. An
//     event that needs copies is also refused while so many wait for keepers. PublishRoom follows.
//  5. An event whose id is known (event_ids.hpp) is not written again. It is acknowledged as the first one would be.
//     Readers get events with ids only when they are on disk, or a crash would make this node forget an id that they
//     have.
//  6. A node that is a keeper fetches its own lost events back, if it keeps and may publish all topics of their batch.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/ed25519.hpp"
#include "base/rng.hpp"
#include "services/topics/copies.hpp"
#include "services/topics/event_ids.hpp"
#include "services/topics/store.hpp"

namespace grapevine::services::topics {

inline constexpr std::size_t kBatchBytesWanted = 48U << 10U;  // Fits in a stream's initial flow-control window.
inline constexpr std::uint64_t kUnwrittenBytesMax = 8U << 20U;
inline constexpr std::size_t kAwaitedMax = 65536;  // Events per log that may await acknowledgement.
inline constexpr int kEpochJumpsMax = 4;

// Requests an Acknowledged with this token once the event is on this node's disk and on the disks of `copies` keepers.
struct AckRequest {
    std::uint64_t token = 0;
    std::uint32_t copies = 0;
    std::uint64_t client = 0;  // For withdraw().
};

class Publisher {
public:
    struct Parts {  // All of these must outlive the publisher.
        const Config& config;
        Port& port;
        Store& store;
        StateFile& state;
        const base::SecretKey& key;
        base::Rng& rng;
        Counters& counters;
    };
    Publisher(const Parts& parts, SubmitOp submit);

    // Reads the ids of the newest events. Call once the store is loaded.
    void load();
    // Returns false if the operation is not the publisher's.
    bool on_disk(const DiskResult& result);

    // Errors: invalid, denied (no grant), exhausted (quota, full disk), failed (disk), busy (too many pending events).
    base::Result<wire::Position> publish(std::string_view topic, const wire::EventHeaders& headers,
                                         base::ByteView payload, std::optional<AckRequest> ack);

    // Whether restore() may take back this lost batch. `listed_end` is the furthest end of this log on another keeper.
    [[nodiscard]] bool prepare_restore(const wire::Batch& batch, wire::Position listed_end);
    void restore(const wire::Batch& batch, base::Bytes bytes);

    void on_changed(const Log& log, Store::Change change);
    void on_kept(const base::EndpointId& keeper, const wire::Patterns& patterns, const wire::LogKept& kept);
    void forget_keeper(const base::EndpointId& keeper);
    // Stops waiting for copies of this client's events, and acknowledges them with an error.
    void withdraw(std::uint64_t client);
    // Fails the events that wait for copies and are of none of these topics, because no keeper takes them any more.
    void limit_to(const wire::Patterns& granted);
    // Records a reader's position in one of this node's logs. Returns false if no event can ever have been there.
    [[nodiscard]] bool on_read(const std::string& tenant, wire::Position position);
    // Fails all pending acknowledgements with `error`.
    void abandon(const base::Error& error);
    // Returns null if this node is not the log's publisher.
    [[nodiscard]] const Copies* copies(const wire::LogId& log) const;
    [[nodiscard]] bool uses_ids(const wire::LogId& own) const;
    [[nodiscard]] bool was_read(const wire::LogId& own) const { return logs_.at(own.tenant).was_read; }
    void each_log(const std::function<void(const Log&, const Copies&)>& visit) const;

    [[nodiscard]] bool has_work() const { return !unsealed_.empty() || (owes_room_ && is_ready()); }
    void run();

private:
    struct Unacknowledged {
        wire::Position position;
        AckRequest ack;
        std::string topic{};  // Set only if the event needs copies.
    };
    struct OwnLog {
        Log* log = nullptr;
        Copies copies;
        std::uint64_t epoch = 0;  // 0 until this run's epoch has begun.
        int jumps = 0;
        bool owes_room = false, owes_room_for_copies = false, owes_marker = false;
        wire::BatchBuilder batch{};
        std::uint64_t unix_ms = 0;                // Of the batch.
        bool has_ids = false;                     // The batch has an event with an id.
        bool uses_ids = false, was_read = false;  // Both since this node started.
        EventIds ids{};
        wire::RunSet dropped{};  // Expired before a keeper had them.
        std::optional<base::TimePoint> told_of_duplicate{};
        std::deque<Unacknowledged> for_disk{}, for_copies{};  // By position.
    };

    [[nodiscard]] bool is_ready() const { return store_.loaded() && id_files_.empty(); }
    base::Result<OwnLog*> admit(std::string_view topic, const wire::EventHeaders& headers, std::size_t bytes,
                                std::uint32_t copies);
    base::Result<OwnLog*> own_log(std::string_view tenant);
    [[nodiscard]] std::optional<wire::Position> original_of(OwnLog& own, std::string_view id);
    void note_duplicate(OwnLog& own, std::string_view id);
    wire::Position add(OwnLog& own, std::string_view topic, const wire::EventHeaders& headers, base::ByteView payload);
    void begin_epoch(OwnLog& own);
    void go_on_above(OwnLog& own, std::uint64_t epoch);
    void append(OwnLog& own, std::uint32_t count);
    void seal(OwnLog& own);
    void acknowledge(OwnLog& own);
    void fail_refused(OwnLog& own);
    void on_copies_changed(OwnLog& own);
    void fail_if(std::deque<Unacknowledged>& awaited, const std::function<bool(const Unacknowledged&)>& fails,
                 const base::Error& error);
    void read_id_file();

    const Config& config_;
    Port& port_;
    Store& store_;
    StateFile& state_;
    const base::SecretKey& key_;
    base::Rng& rng_;
    Counters& counters_;
    SubmitOp submit_;
    std::map<std::string, OwnLog, std::less<>> logs_;  // By tenant.
    std::set<std::string> unsealed_;
    bool owes_room_ = false;                                      // Report PublishRoom once ready.
    std::deque<std::pair<std::string, std::uint64_t>> id_files_;  // Tenants and serials; the first is being read.
    std::uint64_t id_read_ = 0;
};

}  // namespace grapevine::services::topics
