#pragma once

// Another running node that has this node's key, as after a copied data directory or a cloned machine. It shows by its
// digests: they bear this node's signature, this node did not write them, and they are newer than its own.
//
// Rules, with their reasons:
//  1. One such digest proves nothing: a node that restarts with a clock behind hears the last words of its former
//     incarnation. It answers with a higher sequence, which the dead cannot answer. A second process does, and so
//     the third within kWindow, each newer than the one before, is the proof. Those that come within kApart count
//     as one: an answer takes longer, and a new neighbour repeats the last words of the dead in one breath.
//     Its digests may also count lower than ours, or alike: what was said since this node started, and bears another
//     beginning, is a duplicate's as well.
//  2. Of two with one key, the one that started later yields (of two that started in the same millisecond, the one with
//     the larger addresses): both can tell from each other's digests who that is. What yielding means is the owner's
//     business.

#include <cstdint>
#include <optional>
#include <vector>

#include "base/time.hpp"
#include "wire/digest.hpp"

namespace grapevine::directory {

struct DuplicateKey {
    std::vector<wire::TransportAddr> addrs;  // Where it is, by its own word.
    base::TimePoint heard_at;
    std::uint64_t contests = 0;  // Times that it was heard in all.
    bool yields = false;         // This node is the one that does.
};

class DuplicateKeyWatch {
public:
    static constexpr std::uint64_t kProof = 3;
    static constexpr base::Duration kWindow = std::chrono::seconds(30);
    static constexpr base::Duration kApart = std::chrono::milliseconds(250);  // Half of Config::urgent_interval.

    // `theirs` has this node's signature and is not of its making; `own` is what this node says of itself.
    void on_contest(const wire::Digest& theirs, const wire::Digest& own, base::TimePoint now);
    [[nodiscard]] std::uint64_t contests() const { return contests_; }
    // Of the newest contest: what is not above it tells nothing.
    [[nodiscard]] wire::Sequence newest() const { return last_; }
    // Once it is proven.
    [[nodiscard]] const std::optional<DuplicateKey>& duplicate_key() const { return duplicate_; }

private:
    std::optional<DuplicateKey> duplicate_;
    std::uint64_t contests_ = 0;
    std::uint64_t streak_ = 0;  // Within kWindow.
    base::TimePoint streak_since_;
    base::TimePoint counted_at_;
    wire::Sequence last_;  // The newest contest.
};

}  // namespace grapevine::directory
