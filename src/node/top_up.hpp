#pragma once

// When a mesh node that is short of neighbours asks a member of its directory to become one.
//
// Rules, with their reasons (the values are our own choice):
//  1. One member is asked at a time: soon after a neighbour was gained, later after one was lost, since that one is
//     replaced in other ways first. While the asking is in vain, it gets rarer.
//  2. While members come faster than one in kTopUpPerJoin, the node waits for the end of that, and then for a random
//     time that grows with the mesh. So after a mass join all nodes choose among all, and not at the same moment; and
//     its digests travel on a bare tree. The node waits for `patience` at most.
//  3. It also waits while the mesh is slow (base/slowness.hpp), since each request costs a handshake: for `patience`,
//     and a newcomer for as long as it is overloaded.
//  4. But in a large mesh, a newcomer that gains a known member as a neighbour goes on, at a pace that falls with the
//     size. It then owes the mesh a digest, which costs more than all its handshakes, and that one can name all its
//     neighbours. So one wave of digests follows a mass join.

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/leaky_bucket.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"

namespace grapevine::node {

inline constexpr std::size_t kNeighborsWanted = 5;  // HyParView's active view of a mesh of a thousand.
inline constexpr base::Duration kTopUpAfterGain = std::chrono::milliseconds(50);
inline constexpr base::Duration kTopUpAfterLoss = std::chrono::seconds(1);
inline constexpr base::Duration kTopUpAgainMin = std::chrono::milliseconds(500);
inline constexpr base::Duration kTopUpAgainMax = std::chrono::minutes(5);
inline constexpr base::Duration kTopUpPerJoin = std::chrono::milliseconds(50);

class TopUp {
public:
    TopUp(base::Duration patience, base::Rng& rng) : patience_(patience), pause_share_(rng.unit()) {}

    void set_neighbors(std::size_t neighbors, base::TimePoint now);
    void on_member_added(std::size_t members, base::TimePoint now);
    // Rule 3.
    void on_slowness(base::Duration slowness, base::TimePoint now);
    // Rule 4. After set_neighbors().
    void on_member_gained(std::size_t members, base::TimePoint now);
    // If somebody is to be asked now: how many were asked in vain before.
    std::optional<std::uint32_t> take_turn(base::TimePoint now);
    void on_asked() { ++asked_; }  // In that turn: there was somebody to ask.
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const { return due_; }

private:
    base::Duration patience_;
    double pause_share_;
    std::size_t neighbors_ = 0;
    std::optional<base::TimePoint> due_;  // Absent without neighbours, and with enough.
    base::TimePoint short_since_;
    base::LeakyBucket joins_;
    base::TimePoint hurry_until_ = base::TimePoint::min();
    std::uint32_t turns_ = 0, asked_ = 0;  // Since the neighbours have changed.
    bool has_lost_ = false;                // A neighbour, since it had enough.
};

}  // namespace grapevine::node
