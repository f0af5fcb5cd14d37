#pragma once

// Raises the health issues about a node's membership: no_neighbor, mesh_*, seed_*, no_relay, duplicate_key and
// strangers. It only reads the stack, and has no timer; it is called in turns that happen anyway, and before a query.
//
// Rules
//  1. A node with seeds and without a neighbour is `joining` for kAloneGrace, and only then has an issue. The same
//     holds after it has lost its last neighbour.
//  2. Without neighbours there is a single issue, whose text covers all seeds.
//  3. With neighbours, a seed that is missing for kSeedGrace is a separate issue, because the next start may fail. A
//     restart of the seed takes less time.
//  4. A node without seeds that misses nobody is healthy alone. A restarted node misses the peers that it saved
//     (net/paths/remembered.hpp).
//  5. Failed dials to members are an issue if a relay would help: both are behind NATs, and the mesh has none. No other
//     check would find that.
//  6. A few unproven connections are normal. kTurnedAwayMin within kCrowdWindow are an issue, until a window passes
//     with fewer.
//  7. If most members cannot be reached through the overlay, this node is probably on the small side of a partition.
//     That is an issue until they return or are removed.
//  8. A gateway with fabric seeds that has reached no other mesh for kAloneGrace reports what is wrong with them.
//  9. Removals cross to a peered mesh only through gateways. So a gateway reports each such mesh that it has not had on
//     the backbone for kSeedGrace, and an issuer does if its own mesh has no gateway.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.hpp"
#include "host/stack/reach_health.hpp"
#include "host/stack/stack.hpp"
#include "host/stack/upkeep_health.hpp"
#include "services/topics/topic_types.hpp"
#include "telemetry/health.hpp"

namespace grapevine::stack {

enum class JoinState : std::uint8_t {
    joining,
    joined,  // This node has a neighbour.
    first,
    alone,
};

// Raises or clears an issue of topics.
void note_trouble(const services::topics::LogTrouble& trouble, telemetry::HealthBoard& board, base::TimePoint now);

class MeshHealth {
public:
    // The minimum interval between checks. Just under a second, because an idle node wakes once per second.
    static constexpr base::Duration kLookEvery = std::chrono::milliseconds(900);
    static constexpr base::Duration kAloneGrace = std::chrono::seconds(10);
    static constexpr base::Duration kSeedGrace = std::chrono::seconds(60);
    static constexpr base::Duration kCrowdWindow = std::chrono::seconds(30);
    static constexpr std::uint64_t kTurnedAwayMin = 100;
    static constexpr std::size_t kSeedsShown = 3;  // Seeds named in the text of one issue.
    static constexpr std::size_t kMembersShown = 3;

    // Runs the checks at most once per kLookEvery. Other calls return immediately.
    void check(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    void check_now(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    // The state at the last check.
    [[nodiscard]] JoinState join_state() const { return join_state_; }
    // Like join_state(), but takes into account whether the node has a neighbour now.
    [[nodiscard]] JoinState join_state(const Stack& stack) const;

private:
    bool judge_duplicate_key(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    static void judge_relay(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    static void judge_reach(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    static void judge_fabric(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    void judge_peers(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    void judge_strangers(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    void judge_alone(const std::vector<SeedRow>& seeds, const Stack& stack, telemetry::HealthBoard& board,
                     base::TimePoint now);
    void judge_seeds(const std::vector<SeedRow>& seeds, telemetry::HealthBoard& board, base::TimePoint now) const;

    ReachHealth reach_;
    UpkeepHealth upkeep_;
    JoinState join_state_ = JoinState::joining;
    std::optional<base::TimePoint> looked_at_;
    std::optional<base::TimePoint> alone_since_;
    std::map<std::string, base::TimePoint> unheard_since_;  // By peered mesh.
    bool had_neighbor_ = false;
    bool missed_seed_ = false;                              // A seed was missing at the last check with a neighbour.
    base::TimePoint window_ends_ = base::TimePoint::min();  // The end of the current kCrowdWindow.
    std::uint64_t turned_away_ = 0;                         // Stack::turned_away() when that window began.
};

}  // namespace grapevine::stack
