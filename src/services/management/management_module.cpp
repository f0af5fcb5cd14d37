// The settings and metrics of remote operations (services/common/module.hpp).

#include "services/common/module.hpp"

namespace grapevine::services {

namespace {

constexpr telemetry::MetricRow kManagementMetrics[] = {
    {telemetry::metrics::kQueueDepth, "queue", {{"management.live", "control_streams"}}},
    {{"mesh.management.streams", "{stream}", "Streams for operations on and from other nodes, by what became of them."},
     "outcome",
     {{"management.streams.*"}}},
};

}  // namespace

Module management_module() {
    using enum Setting::Arity;
    return {"Operations from other nodes",
            {{"observers", "--observers", "MESH_OBSERVERS", many, "ID",
              "let this node read status, logs and telemetry here, whatever its ticket grants",
              check_by<base::EndpointId::parse>},
             {"managers", "--managers", "MESH_MANAGERS", many, "ID", "likewise, and let it make changes",
              check_by<base::EndpointId::parse>},
             {"remote_rules", "--remote-rules", "MESH_REMOTE_RULES", none, "",
              "let nodes that may manage change what this one exposes and forwards", check_switch, "false"}},
            {},
            {kManagementMetrics}};
}

}  // namespace grapevine::services
