#pragma once

// The health issues of the fabric. docs/reference/health.md explains them.

#include "telemetry/health.hpp"

namespace grapevine::services {

inline constexpr telemetry::HealthCode kFabricCutOff{"fabric_cut_off"};

}  // namespace grapevine::services
