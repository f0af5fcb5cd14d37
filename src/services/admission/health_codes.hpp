#pragma once

// The health issues of admission. docs/reference/health.md explains them.

#include "telemetry/health.hpp"

namespace grapevine::services {

inline constexpr telemetry::HealthCode kAdmissionFile{"admission_file"};
inline constexpr telemetry::HealthCode kNotAdmitted{"not_admitted", telemetry::Severity::critical};
inline constexpr telemetry::HealthCode kTicketExpiresSoon{"ticket_expires_soon"};
inline constexpr telemetry::HealthCode kTicketExpired{"ticket_expired", telemetry::Severity::critical};
inline constexpr telemetry::HealthCode kExpelled{"expelled", telemetry::Severity::critical};
inline constexpr telemetry::HealthCode kNoIssuer{"no_issuer"};
inline constexpr telemetry::HealthCode kIssuerExpiresSoon{"issuer_expires_soon"};
inline constexpr telemetry::HealthCode kClockWrong{"clock_wrong"};
inline constexpr telemetry::HealthCode kDuplicateName{"duplicate_name"};
inline constexpr telemetry::HealthCode kCatchingUp{"catching_up"};

}  // namespace grapevine::services
