#pragma once

// The health issues of delivery. docs/reference/health.md explains them.

#include "telemetry/health.hpp"

namespace grapevine::services {

inline constexpr telemetry::HealthCode kDeliveryFailing{"delivery_failing"};  // Subject: the name that is addressed.

}  // namespace grapevine::services
