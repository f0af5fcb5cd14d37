// The settings, metrics and health codes of forwarding (services/common/module.hpp).

#include "services/common/module.hpp"
#include "services/forward/health_codes.hpp"
#include "services/forward/operations.hpp"

namespace grapevine::services {

namespace {

constexpr telemetry::MetricRow kMetrics[] = {
    {telemetry::metrics::kQueueDepth, "queue", {{"forward.live", "forwarded_connections"}}},
    {{"mesh.forward.connections", "{connection}", "Forwarded connections, by how they ended."},
     "outcome",
     {{"forward.ended.*"}}},
};

constexpr base::DurationRange kDrainTimes{{}, std::chrono::hours(1), std::chrono::seconds(1)};

std::vector<Setting> forward_settings() {
    using enum Setting::Arity;
    return {{"expose", "--expose", "MESH_EXPOSE", many, "SERVICE=ADDR",
             "offer a local server as a service: pg=127.0.0.1:5432", check_given},
            {"allow", "--allow", "MESH_ALLOW", many, "SERVICE=WHO",
             "let a host, an id, a MESH.TYPE or a MESH use an exposed service; nobody else may", check_given},
            {"proxy_protocol", "--proxy-protocol", "MESH_PROXY_PROTOCOL", many, "SERVICE",
             "send the caller's identity to the service's backend, with PROXY protocol v2", check_name},
            {"forward", "--forward", "MESH_FORWARD", many, "ADDR=NAME",
             "listen here, and connect clients to a service: 15432=home.db/pg", check_given},
            {"proxy", "--proxy", "MESH_PROXY", many, "ADDR",
             "listen here as a SOCKS5 and HTTP proxy to all services: 1080", check_given},
            {"drain", "--drain", "MESH_DRAIN", one, "TIME", "when told to stop, how long open connections may go on",
             check_time<kDrainTimes>, "5s"},
            {"dumbpipe", "--dumbpipe", "MESH_DUMBPIPE", none, "",
             "speak the protocol of dumbpipe, too: for --allow SERVICE=dumbpipe:ID and --forward ADDR=TICKET",
             check_switch, "false"}};
}

}  // namespace

Module forward_module() {
    return {"Forwarding TCP connections",
            forward_settings(),
            forward::forward_operations(),
            {kMetrics},
            {kRuleInactive, kRulesFileTrouble, kBackendDown}};
}

}  // namespace grapevine::services
