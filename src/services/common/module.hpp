#pragma once

// A *module* is all that a service declares to the rest of the program. Its folder defines one function,
// `Module NAME_module()`, in NAME_module.cpp, and host/stack/modules.cpp lists the names.

#include <memory>
#include <string_view>
#include <vector>
#include "kernel/transport/streams.hpp"
#include "services/common/operation.hpp"
#include "services/common/setting.hpp"
#include "telemetry/health.hpp"
#include "telemetry/metric_catalogue.hpp"

namespace grapevine::services {

struct Module {
    // `settings` has an entry for each setting of the module: its checked values, or else its default.
    using Create = std::unique_ptr<transport::StreamService> (*)(const node::Context& context,
                                                                 transport::StreamTable& table,
                                                                 const SettingValues& settings);

    std::string_view title;  // The heading of its settings and operations in the help.
    std::vector<Setting> settings{};
    std::vector<Operation> operations{};
    telemetry::MetricTable metrics{};  // For each counter of node::Service::add_counters().
    std::vector<telemetry::HealthCode> health_codes{};
    // Makes the service for each node. Null if it depends on other services, and so is made by the host.
    Create create = nullptr;
};

}  // namespace grapevine::services
