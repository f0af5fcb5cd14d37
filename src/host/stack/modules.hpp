#pragma once

// The modules (services/common/module.hpp) of the services that every mesh node has.

#include <span>
#include <vector>
#include "services/common/module.hpp"

namespace grapevine::stack {

std::span<const services::Module> modules();

std::vector<const telemetry::MetricTable*> metric_tables();
// Returns the health codes of the node itself and of all modules.
std::vector<telemetry::HealthCode> health_codes();

// Checks Config::settings. Errors name the key or the flag.
base::Status check_module_settings(const services::SettingValues& given);
// Returns the module's settings, with defaults for those that are not given.
services::SettingValues settings_of(const services::Module& module, const services::SettingValues& given);

}  // namespace grapevine::stack
