#include "host/telemetry/node_metrics.hpp"

#include <array>
#include <string>
#include <utility>

#include "telemetry/health_codes.hpp"
#include "telemetry/metric_catalogue.hpp"

namespace grapevine::io {

namespace {

// Emits a point for every code, even inactive ones, because a gauge that disappears seems to keep its last value.
void add_health(std::vector<telemetry::Metric>& all, const telemetry::HealthBoard& health) {
    std::array<std::uint64_t, static_cast<std::size_t>(telemetry::HealthCode::count_)> issues{};
    for (const telemetry::HealthIssue& issue : health.issues())
        ++issues[static_cast<std::size_t>(issue.code)];
    for (std::size_t i = 0; i < issues.size(); ++i) {
        const auto code = static_cast<telemetry::HealthCode>(i);
        telemetry::Point point;
        point.attributes = {{"code", std::string(telemetry::name(code))},
                            {"severity", std::string(telemetry::name(telemetry::severity(code)))}};
        point.value = issues[i];
        telemetry::add_point(all, telemetry::metrics::kHealthIssues, std::move(point));
    }
}

}  // namespace

std::vector<telemetry::Metric> collect_metrics(const Host& host, const NodeTelemetry& telemetry) {
    std::vector<telemetry::Metric> all = host.stack().metrics(host.now());
    std::vector<stack::NamedCounter> counters = host.own_counters();
    for (auto& counter : telemetry.named_counters())
        counters.push_back(std::move(counter));
    for (telemetry::Metric& metric : telemetry::metrics_of(counters))
        for (telemetry::Point& point : metric.points)
            telemetry::add_point(all, *metric.spec, std::move(point));
    add_health(all, host.health());
    return all;
}

}  // namespace grapevine::io
