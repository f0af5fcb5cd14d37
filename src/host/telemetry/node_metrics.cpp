#include "host/telemetry/node_metrics.hpp"

#include <string>
#include <utility>

#include "host/stack/modules.hpp"
#include "telemetry/health_codes.hpp"
#include "telemetry/metric_catalogue.hpp"

namespace grapevine::host {

namespace {

// Emits a point for every code, even inactive ones, because a gauge that disappears seems to keep its last value.
void add_health(std::vector<telemetry::Metric>& all, const telemetry::HealthBoard& health) {
    const std::vector<telemetry::HealthIssue> issues = health.issues();
    for (const telemetry::HealthCode& code : stack::health_codes()) {
        telemetry::Point point;
        point.attributes = {{"code", std::string(code.name)},
                            {"severity", std::string(telemetry::name(code.severity))}};
        point.value = static_cast<std::uint64_t>(std::ranges::count(issues, code, &telemetry::HealthIssue::code));
        telemetry::add_point(all, telemetry::metrics::kHealthIssues, std::move(point));
    }
}

}  // namespace

std::vector<telemetry::Metric> collect_metrics(const Host& host, const NodeTelemetry& telemetry) {
    std::vector<telemetry::Metric> all = host.stack().metrics(host.now());
    std::vector<stack::NamedCounter> counters = host.own_counters();
    for (auto& counter : telemetry.named_counters())
        counters.push_back(std::move(counter));
    for (telemetry::Metric& metric : telemetry::metrics_of(counters, stack::metric_tables()))
        for (telemetry::Point& point : metric.points)
            telemetry::add_point(all, *metric.spec, std::move(point));
    add_health(all, host.health());
    return all;
}

}  // namespace grapevine::host
