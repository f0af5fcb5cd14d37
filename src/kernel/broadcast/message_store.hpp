#pragma once

// The messages that a swarm has received. Ids are kept for a long time, to detect duplicates. Whole messages are kept
// for a shorter time, to answer grafts. Both are limited by age and count, and messages also by bytes. The oldest is
// dropped first.
//
// Lookups ignore expired entries at once, but memory is freed only at multiples of kEvictionGrid. So an idle node wakes
// rarely, and an empty store has no deadline.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <unordered_map>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "kernel/wire/gossip.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::broadcast {

using base::Duration;
using base::MessageId;
using base::TimePoint;

inline constexpr std::size_t kSeenIdsMax = 16384;  // About 1.5 MB of memory when full.
inline constexpr std::size_t kCachedMessagesMax = 4096;
// Limit on the total bytes of cached content. At 4 MB/s, 1 MiB was too small: announced messages were evicted before
// peers could request them.
inline constexpr std::size_t kCachedBytesMax = 4 * 1024 * 1024;
inline constexpr Duration kEvictionGrid = std::chrono::seconds(5);

struct StoreLimits {
    std::size_t seen_ids_max = kSeenIdsMax;
    std::size_t cached_messages_max = kCachedMessagesMax;
    std::size_t cached_bytes_max = kCachedBytesMax;
};

class MessageStore {
public:
    // Both retentions must be positive. No message is kept for longer than its id.
    MessageStore(Duration id_retention, Duration message_retention, const StoreLimits& limits,
                 telemetry::Ledger& ledger);
    ~MessageStore() = default;
    MessageStore(const MessageStore&) = delete;
    MessageStore& operator=(const MessageStore&) = delete;

    [[nodiscard]] bool seen(const MessageId& id, TimePoint now) const;
    // The message as it is to be forwarded; null when unknown or too old.
    [[nodiscard]] const wire::Gossip* find(const MessageId& id, TimePoint now) const;
    // Records an id and its message; the id must not be seen() yet. If the message alone exceeds the byte limit, only
    // the id is kept.
    void insert(wire::Gossip message, TimePoint now);
    void insert_id(const MessageId& id, TimePoint now) { insert(id, std::nullopt, now); }

    // The latest messages that are not older than `age`, at most `count`, oldest first.
    [[nodiscard]] std::vector<wire::Announcement> recent(Duration age, std::size_t count, TimePoint now) const;

    void expire(TimePoint now);
    [[nodiscard]] std::optional<TimePoint> next_deadline() const;

    [[nodiscard]] std::size_t seen_count() const { return seen_.size(); }
    [[nodiscard]] std::size_t cached_count() const { return cache_.size(); }
    [[nodiscard]] std::size_t cached_bytes() const { return cached_bytes_; }
    // Entries evicted early because a limit was reached.
    [[nodiscard]] std::uint64_t seen_dropped() const { return seen_dropped_; }
    [[nodiscard]] std::uint64_t cached_dropped() const { return cached_dropped_; }

private:
    struct Seen {
        MessageId id;
        TimePoint at;
    };
    struct Cached {
        std::optional<wire::Gossip> message;  // Absent: too large, or only its id is kept.
        TimePoint at;
        telemetry::LedgerEntry ledger_entry;
    };
    // Returns how many messages were inserted after `id`.
    [[nodiscard]] std::optional<std::size_t> newer_than(const MessageId& id) const;
    void insert(const MessageId& id, std::optional<wire::Gossip> message, TimePoint now);
    void make_room(std::size_t bytes);
    void pop_seen();
    void pop_cached();

    Duration id_retention_;
    Duration message_retention_;
    StoreLimits limits_;
    telemetry::Ledger& ledger_;
    // In order of insertion, which is also the order of expiry. cache_ holds the messages for the newest of these ids.
    std::deque<Seen> seen_;
    std::deque<Cached> cache_;
    std::unordered_map<MessageId, std::uint64_t, base::IdHash> numbers_;  // Insertion numbers. Never iterated.
    std::uint64_t inserted_ = 0;
    std::size_t cached_bytes_ = 0;
    std::uint64_t seen_dropped_ = 0;
    std::uint64_t cached_dropped_ = 0;
};

}  // namespace grapevine::broadcast
