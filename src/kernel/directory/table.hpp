#pragma once

// The storage of the directory. An entry is a member's newest digest, with its signed bytes. A tombstone keeps the
// sequence number of a removed entry, so that only a newer digest brings it back.
//
// At entries_max, a newcomer displaces the entry that would go stale first, if two thirds of its time are over;
// otherwise it is refused. At tombstones_max, the tombstone that would expire first is dropped.

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "kernel/directory/directory_types.hpp"
#include "kernel/directory/fingerprint.hpp"
#include "kernel/directory/names.hpp"
#include "kernel/directory/signed_message_pool.hpp"
#include "kernel/wire/digest.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::directory {

struct Entry {
    [[nodiscard]] const wire::Digest& digest() const { return *std::get_if<wire::Digest>(&signed_message->claim); }
    [[nodiscard]] const base::Bytes& envelope() const { return signed_message->envelope; }
    [[nodiscard]] bool names(const base::EndpointId& neighbor) const {
        return std::ranges::find(digest().neighbors, neighbor) != digest().neighbors.end();
    }

    SignedMessageRef signed_message;  // A digest.
    Source source = Source::gossip;
    base::TimePoint heard_at;
    std::optional<base::TimePoint> stale_at;    // Unset for this node itself, and for a linked member.
    std::optional<base::TimePoint> cut_off_at;  // When the member was cut off (overlay.hpp).
    // Survey::Member::vouched_at, kept after the member is cut off.
    std::optional<base::TimePoint> vouched_at;
    bool was_linked = false;                             // A chain of links has at some time led to it from here.
    base::TimePoint probed_at = base::TimePoint::min();  // When it was last probed for being cut off.
    base::TokenBucket digests;                           // Rate limit on the member's digests.
    base::TokenBucket accusations;                       // Rate limit on the accusations it makes.
    std::size_t unverified_accusations = 0;              // Accusations of this digest by non-neighbours.
    bool is_update = false;  // An update received by gossip, so it was sent at about heard_at.
    base::TimePoint grace_until = base::TimePoint::min();  // End of the grace period after a refutation.
    telemetry::LedgerEntry ledger_entry;
};

struct Tombstone {
    wire::Sequence sequence;
    RemovalCause cause = RemovalCause::stale;
    std::string type;
    base::Bytes proof;  // The leaving signed message, at most kProofBytesMax, else empty.
    base::TimePoint until;
    base::TokenBucket digests;  // Kept so that removal does not reset the rate limits.
    base::TokenBucket accusations;
    std::uint64_t started_unix_ms = 0;  // Start time of the removed incarnation.
    base::TimePoint heard_at{};         // Copied from the removed entry.
    base::TimePoint declared_dead_at{};
    // No neighbour witnessed the death, and the member does not refresh its digest, so the same digest may restore it.
    bool is_provisional = false;
    bool is_second_hand = false;  // Made because of a peer's tombstone.
    telemetry::LedgerEntry ledger_entry{};

    [[nodiscard]] bool refuses(wire::Sequence offered) const {
        return is_provisional ? offered < sequence : offered <= sequence;
    }
};

enum class Linked : std::uint8_t { no, yes };

// An octant is the set of all ids that begin with the same three bits.
inline constexpr std::size_t kOctants = 8;
[[nodiscard]] inline std::size_t octant_of(const base::EndpointId& id) {
    return id.bytes[0] >> 5U;
}

class Table {
public:
    Table(const Config& config, telemetry::Ledger& ledger) : config_(config), ledger_(ledger) {}

    // Adds or replaces the entry. The caller must have made room for a new one.
    Entry& put(SignedMessageRef signed_message, Source source, base::TimePoint now);
    // Moves the entry's last-heard time back to `heard_at`.
    void backdate(const base::EndpointId& id, base::TimePoint heard_at);
    // Records whether a chain of links leads to this member. A linked member does not go stale.
    void set_linked(const base::EndpointId& id, Entry& entry, Linked linked, std::optional<base::TimePoint> vouched_at,
                    base::TimePoint now);
    // Removes and returns the entry. Leaves a tombstone unless the cause is `unlisted`.
    std::optional<Entry> remove(const base::EndpointId& id, RemovalCause cause, base::TimePoint now);
    // Adds a tombstone, even for a member that never had an entry.
    void add_tombstone(const base::EndpointId& id, Tombstone tombstone);

    [[nodiscard]] bool full() const { return entries_.size() >= config_.entries_max; }
    // Returns the entry that a new member may displace: the next to go stale, if that is soon.
    [[nodiscard]] std::optional<base::EndpointId> displaceable(base::TimePoint now) const;
    [[nodiscard]] std::optional<base::EndpointId> next_stale(base::TimePoint now) const;
    void drop_old_tombstones(base::TimePoint now);
    void remove_tombstone(const base::EndpointId& id);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    [[nodiscard]] Entry* find(const base::EndpointId& id);
    [[nodiscard]] const Entry* find(const base::EndpointId& id) const;
    [[nodiscard]] Tombstone* tombstone(const base::EndpointId& id);
    [[nodiscard]] const Tombstone* tombstone(const base::EndpointId& id) const;
    [[nodiscard]] bool recently_removed(std::string_view type, std::string_view digits) const;

    [[nodiscard]] const std::map<base::EndpointId, Entry>& entries() const { return entries_; }
    template <typename Visit>
    void for_each(Visit visit) {
        for (auto& [id, entry] : entries_)
            visit(id, entry);
    }
    [[nodiscard]] const FingerprintSum& octant_sum(std::size_t octant) const { return octant_sums_[octant]; }
    // Grows whenever an entry is made or removed, or gets other addresses.
    [[nodiscard]] std::uint64_t version() const { return version_; }
    [[nodiscard]] const Names& names() const { return names_; }
    [[nodiscard]] std::size_t tombstones() const { return tombstones_.size(); }
    [[nodiscard]] std::uint64_t tombstones_displaced() const { return tombstones_displaced_; }

private:
    using Expiry = std::set<std::pair<base::TimePoint, base::EndpointId>>;

    void schedule(const base::EndpointId& id, Entry& entry);

    const Config& config_;
    telemetry::Ledger& ledger_;
    std::map<base::EndpointId, Entry> entries_;
    std::map<base::EndpointId, Tombstone> tombstones_;
    Expiry stale_;
    Expiry by_expiry_;
    Names names_;
    std::array<FingerprintSum, kOctants> octant_sums_{};
    std::uint64_t version_ = 0;
    std::uint64_t tombstones_displaced_ = 0;
};

}  // namespace grapevine::directory
