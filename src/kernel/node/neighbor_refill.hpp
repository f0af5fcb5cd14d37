#pragma once

// Decides when a node with too few neighbours asks a member of its directory to become one.
//
// It asks one member at a time, with a jittered exponential backoff that begins again whenever its neighbours change.
// The first wait grows with the mesh, so that the handshakes after a mass join or a mass failure are spread out. A
// node that is overloaded (local_health.hpp) asks nobody. The values are our own choice.

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/rng.hpp"
#include "base/timeout.hpp"

namespace grapevine::node {

inline constexpr std::size_t kNeighborsWanted = 5;  // HyParView's active view size for a thousand nodes.
inline constexpr base::Duration kRefillWaitPerMember = std::chrono::milliseconds(10);
inline constexpr base::Duration kRefillFirstWaitMax = std::chrono::seconds(2);
inline constexpr base::Duration kRefillWaitMax = std::chrono::minutes(5);

class NeighborRefill {
public:
    explicit NeighborRefill(base::Rng& rng) : rng_(rng) {}

    // To be called when the neighbours have changed, or a member has joined.
    void restart(std::size_t neighbors, std::size_t members, base::Now now);
    // If a request is due now, returns the number of earlier unsuccessful attempts.
    std::optional<std::uint32_t> take_turn(base::Now now);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const { return due_; }

private:
    [[nodiscard]] base::TimePoint after_wait(base::Now now);

    base::Rng& rng_;
    std::optional<base::TimePoint> due_;  // Absent if there are enough neighbours, or nobody to ask.
    base::Duration wait_{};
    std::uint32_t attempts_ = 0;
};

}  // namespace grapevine::node
