#pragma once

// Says of a node when it is not in its mesh, or not as it was told to be: the issues no_neighbor, mesh_*, seed_*,
// no_relay, duplicate_key and strangers of a health board, from what its stack shows. Drives nothing and needs no
// timer: it is asked in turns that the node has anyway.
//
// Rules, with their reasons:
//  1. Starting takes a moment: a node with seeds and no neighbour is `joining` for kAloneGrace, and only then an issue.
//     So is one that has lost its last neighbour.
//  2. While a node has no neighbour, that is the one issue, and its words tell of every seed: five seeds behind one
//     dead switch are not six troubles.
//  3. With neighbours, a seed that is missed for kSeedGrace is an issue of its own: the node does its work, but the
//     next start may fail. A seed that restarts is back before.
//  4. A node that has no seeds and misses nobody is the first of its mesh, or the last, and fine. One that was
//     restarted misses those whom it knew before (paths/remembered.hpp).
//  5. Members that were dialled in vain are an issue if a relay would help: where both are behind NATs, and the mesh
//     knows none. Each node for itself is well, and would never say so.
//  6. A few connections that prove nothing are normal. kTurnedAwayMin of them within kCrowdWindow are an issue, until
//     such a window has passed with fewer.
//  7. A neighbour is no mesh: if no chain of neighbours leads to most members, this node is probably on the small side
//     of a partition. That is an issue until they are back, or have left the directory.
//  8. A gateway that has reached no other mesh for kAloneGrace, although it has seeds for that, says what is wrong
//     with them.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.hpp"
#include "stack/reach_health.hpp"
#include "stack/stack.hpp"
#include "telemetry/health.hpp"

namespace grapevine::stack {

enum class JoinState : std::uint8_t {
    joining,
    joined,  // It has a neighbour.
    first,
    alone,
};

class MeshHealth {
public:
    static constexpr base::Duration kLookEvery = std::chrono::milliseconds(900);  // An idle node has a turn a second.
    static constexpr base::Duration kAloneGrace = std::chrono::seconds(10);
    static constexpr base::Duration kSeedGrace = std::chrono::seconds(60);
    static constexpr base::Duration kCrowdWindow = std::chrono::seconds(30);
    static constexpr std::uint64_t kTurnedAwayMin = 100;
    static constexpr std::size_t kSeedsTold = 3;  // In the words of one issue.
    static constexpr std::size_t kMembersTold = 3;

    // Looks at most once in kLookEvery; other calls cost a comparison.
    void check(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    // As of the last look.
    [[nodiscard]] JoinState join_state() const { return join_state_; }

private:
    bool judge_duplicate_key(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    static void judge_relay(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    static void judge_reach(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    static void judge_fabric(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    void judge_strangers(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    void judge_alone(const std::vector<SeedRow>& seeds, const Stack& stack, telemetry::HealthBoard& board,
                     base::TimePoint now);
    void judge_seeds(const std::vector<SeedRow>& seeds, telemetry::HealthBoard& board, base::TimePoint now) const;

    ReachHealth reach_;
    JoinState join_state_ = JoinState::joining;
    std::optional<base::TimePoint> looked_at_;
    std::optional<base::TimePoint> alone_since_;
    bool had_neighbor_ = false;
    bool missed_seed_ = false;                              // At the last look with a neighbour.
    base::TimePoint window_ends_ = base::TimePoint::min();  // The current window,
    std::uint64_t turned_away_ = 0;                         // and the count when it began.
};

}  // namespace grapevine::stack
