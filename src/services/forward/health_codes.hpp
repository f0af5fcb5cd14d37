#pragma once

// The health issues of forwarding. docs/reference/health.md explains them.

#include "telemetry/health.hpp"

namespace grapevine::services {

inline constexpr telemetry::HealthCode kRuleInactive{"rule_inactive"};
inline constexpr telemetry::HealthCode kRulesFileTrouble{"forwarding_file"};
inline constexpr telemetry::HealthCode kBackendDown{"backend_down"};  // Subject: the service.

}  // namespace grapevine::services
