#include "host/stack/modules.hpp"

#include <algorithm>
#include "base/encoding.hpp"
#include "telemetry/health_codes.hpp"

// One entry for each folder of src/services that is part of the program.
#define GRAPEVINE_MODULES(X) X(admission) X(delivery) X(fabric) X(forward) X(leaves) X(management) X(topics)

namespace grapevine::services {
#define GRAPEVINE_DECLARE(name) Module name##_module();
GRAPEVINE_MODULES(GRAPEVINE_DECLARE)
}  // namespace grapevine::services

namespace grapevine::stack {

// Never destroyed, because a node's thread may outlive main().
std::span<const services::Module> modules() {
#define GRAPEVINE_CALL(name) services::name##_module(),
    static const auto& kAll = *new std::vector<services::Module>{GRAPEVINE_MODULES(GRAPEVINE_CALL)};
    return kAll;
}

std::vector<const telemetry::MetricTable*> metric_tables() {
    std::vector<const telemetry::MetricTable*> all;
    for (const services::Module& module : modules())
        all.push_back(&module.metrics);
    return all;
}

std::vector<telemetry::HealthCode> health_codes() {
    std::vector all(std::begin(telemetry::kNodeHealthCodes), std::end(telemetry::kNodeHealthCodes));
    for (const services::Module& module : modules())
        all.insert(all.end(), module.health_codes.begin(), module.health_codes.end());
    return all;
}

base::Status check_module_settings(const services::SettingValues& given) {
    std::vector<services::Setting> known;
    for (const services::Module& module : modules())
        if (module.create != nullptr) known.insert(known.end(), module.settings.begin(), module.settings.end());
    for (const auto& [key, values] : given) {
        const auto setting = std::ranges::find(known, key, &services::Setting::key);
        if (setting == known.end()) return base::invalid("service_settings: '" + base::printable(key) + "' is unknown");
        if (setting->arity != services::Setting::Arity::many && values.size() != 1)
            return base::invalid("service_settings: '" + key + "' takes one value");
        for (const std::string& value : values)
            if (auto valid = setting->check(*setting, value); !valid) return valid;
    }
    return {};
}

services::SettingValues settings_of(const services::Module& module, const services::SettingValues& given) {
    services::SettingValues values = given;
    for (const services::Setting& setting : module.settings)
        values.emplace(setting.key, services::split_list(setting.fallback));
    return values;
}

}  // namespace grapevine::stack
