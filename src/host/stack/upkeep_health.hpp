#pragma once

// Raises the health issues upkeep_high and peer_demanding. MeshHealth calls it.
//
// *Upkeep* is what a node spends on membership and paths (net/quic/traffic.hpp). It is an issue when it has exceeded
// upkeep_allowed() in kUpkeepWindows windows in a row, until one window is within it.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "net/quic/traffic.hpp"
#include "telemetry/health.hpp"

namespace grapevine::stack {

class Stack;

inline constexpr base::Duration kUpkeepWindow = std::chrono::minutes(1);
inline constexpr int kUpkeepWindows = 2;

// A node's totals at one time.
struct UpkeepSample {
    quic::Traffic traffic;
    std::uint64_t occasions = 0;  // Changes of members, and attempts of the application to join a swarm.
    std::uint64_t members = 0;
};

class UpkeepHealth {
public:
    void check(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);
    // Ends the current measurement window and judges it. Called by check().
    void judge(const UpkeepSample& sample, telemetry::HealthBoard& board, base::TimePoint now);

private:
    void judge_askers(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now);

    UpkeepSample last_;
    std::optional<base::TimePoint> sampled_at_;
    int windows_above_ = 0;
    std::vector<base::EndpointId> named_;
};

}  // namespace grapevine::stack
