#pragma once

// Detects another running node with this node's key, as after a data directory was copied or a machine cloned. The
// evidence is digests with this node's signature that it did not write.
//
// Rules
//  1. One such digest proves nothing: a node that restarts with a slow clock receives the last digests of its previous
//     incarnation. It answers with a higher sequence number, which only a running process can outbid. So the proof is
//     three ever newer digests within kWindow. Digests within kApart count as one, because a new neighbour repeats old
//     ones in a burst. A digest that is not newer than ours counts too, if it was made after this node started and has
//     another start time.
//  2. The node that started later yields, or in a tie the one with the larger addresses. Both can tell that from the
//     digests. The owner decides what yielding means.

#include <cstdint>
#include <optional>
#include <vector>

#include "base/time.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::directory {

struct DuplicateKey {
    std::vector<wire::TransportAddr> addrs;  // The addresses in the other node's digest.
    base::TimePoint heard_at;
    std::uint64_t contests = 0;  // Total conflicting digests seen.
    bool yields = false;         // True if this node should yield.
};

class DuplicateKeyWatch {
public:
    static constexpr std::uint64_t kProof = 3;
    static constexpr base::Duration kWindow = std::chrono::seconds(30);
    static constexpr base::Duration kApart = std::chrono::milliseconds(250);  // Half of Config::urgent_interval.

    // `theirs` is signed with this node's key but was not written by it. `own` is this node's current digest.
    void on_contest(const wire::Digest& theirs, const wire::Digest& own, base::TimePoint now);
    [[nodiscard]] std::uint64_t contests() const { return contests_; }
    // The sequence of the newest conflicting digest. Digests at or below it are ignored.
    [[nodiscard]] wire::Sequence newest() const { return last_; }
    // Set once a duplicate is proven.
    [[nodiscard]] const std::optional<DuplicateKey>& duplicate_key() const { return duplicate_; }

private:
    std::optional<DuplicateKey> duplicate_;
    std::uint64_t contests_ = 0;
    std::uint64_t streak_ = 0;  // Conflicting digests counted within kWindow.
    base::TimePoint streak_since_;
    base::TimePoint counted_at_;
    wire::Sequence last_;  // Of the newest conflicting digest.
};

}  // namespace grapevine::directory
