#pragma once

// Writes this node's own logs, and says when an event is on disk, or on those of keepers.
//
// Rules
//  1. The events of one turn become one batch, at its end. No timer waits for more.
//  2. A log gets a new epoch with its first event after each start, because nothing proves that the disk has the log's
//     true end: it may have lost a write, or be restored from a backup. An epoch is the time in milliseconds, followed
//     by 20 random bits. If that is not above the last epoch, it is that one plus 32 random bits.
//  3. A reader that has seen a higher epoch makes the log begin another one above it, at most kEpochJumpsMax times.
//     That happens after a restore if the clock is behind.
//  4. Publishing is refused as `busy` while kUnwrittenBytesMax of the log, or kAwaitedMax events, wait for the disk. An
//     event that needs copies is also refused while so many wait for keepers. PublishRoom follows.
//  5. What a keeper had before its patterns changed does not count as a copy: it may lack the new topics.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/ed25519.hpp"
#include "base/rng.hpp"
#include "services/topics/store.hpp"

namespace grapevine::services::topics {

inline constexpr std::size_t kBatchBytesWanted = 48U << 10U;  // Within the first window of a stream.
inline constexpr std::uint64_t kUnwrittenBytesMax = 8U << 20U;
inline constexpr std::size_t kAwaitedMax = 65536;  // Of one log.
inline constexpr std::uint32_t kCopiesMax = 16;
inline constexpr int kEpochJumpsMax = 4;

// Asks for an Acknowledged with this token, when the event is on this node's disk and on those of `copies` keepers.
struct AckRequest {
    std::uint64_t token = 0;
    std::uint32_t copies = 0;
    std::uint64_t client = 0;  // For withdraw().
};

class Publisher {
public:
    // All outlive this.
    Publisher(const Config& config, Port& port, Store& store, const base::SecretKey& key, base::Rng& rng,
              Counters& counters)
        : config_(config), port_(port), store_(store), key_(key), rng_(rng), counters_(counters) {}

    // Errors: invalid, denied (no grant), exhausted (quota, full disk), failed (disk), busy (rule 4).
    base::Result<wire::Position> publish(std::string_view topic, const wire::EventHeaders& headers,
                                         base::ByteView payload, std::optional<AckRequest> ack);

    void on_changed(const Log& log, Store::Change change);
    // An empty span says only that the keeper reads with these patterns.
    void on_kept(const base::EndpointId& keeper, const wire::Patterns& patterns, const wire::LogKept& kept);
    // Nobody waits for the copies of this client's events any more. They are acknowledged with an error.
    void withdraw(std::uint64_t client);
    // A reader is at this position of an own log. False: no event can ever have been there.
    [[nodiscard]] bool on_read(const std::string& tenant, wire::Position position);
    // Acknowledges all that waits, with this error.
    void abandon(const base::Error& error);

    [[nodiscard]] bool has_work() const { return !unsealed_.empty() || (owes_room_ && store_.loaded()); }
    void run();

private:
    struct Unacknowledged {
        wire::Position position;
        AckRequest ack;
        std::string topic{};  // If it needs copies.
    };
    struct Copy {
        wire::Patterns patterns;
        wire::Span span{};
        wire::Position since{};  // Rule 5.
    };
    struct OwnLog {
        Log* log = nullptr;
        std::uint64_t epoch = 0;  // 0: it has not begun.
        int jumps = 0;
        bool owes_room = false, owes_room_for_copies = false;
        wire::BatchBuilder batch{};
        std::uint64_t unix_ms = 0;  // Of the batch.
        std::deque<Unacknowledged> for_disk{}, for_copies{};
        std::map<base::EndpointId, Copy> copies{};
    };

    base::Result<OwnLog*> admit(std::string_view topic, const wire::EventHeaders& headers, std::size_t bytes,
                                std::uint32_t copies);
    base::Result<OwnLog*> own_log(std::string_view tenant);
    [[nodiscard]] std::uint64_t next_epoch(std::uint64_t last);
    void seal(OwnLog& own);
    void acknowledge(OwnLog& own);
    void fail_before(std::deque<Unacknowledged>& awaited, wire::Position end, const base::Error& error);

    const Config& config_;
    Port& port_;
    Store& store_;
    const base::SecretKey& key_;
    base::Rng& rng_;
    Counters& counters_;
    std::map<std::string, OwnLog, std::less<>> logs_;  // By tenant.
    std::set<std::string> unsealed_;
    bool owes_room_ = false;  // When the store is loaded.
};

}  // namespace grapevine::services::topics
