#pragma once

// The health issues of topics. docs/reference/health.md explains them.

#include "telemetry/health.hpp"

namespace grapevine::services {

inline constexpr telemetry::HealthCode kEventLog{"event_log"};           // Subject: the log, or the tenant.
inline constexpr telemetry::HealthCode kEventsAtRisk{"events_at_risk"};  // Subject: the problem and its tenant.
inline constexpr telemetry::HealthCode kGroupWaits{"group_waits"};       // Subject: the group and its member.

}  // namespace grapevine::services
