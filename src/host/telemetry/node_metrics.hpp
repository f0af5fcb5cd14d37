#pragma once

// Collects all metrics of a node for the exporter, from its counters, its stack and the kernel's accounting of the
// process.

#include <vector>

#include "host/host.hpp"
#include "host/telemetry/node_telemetry.hpp"
#include "telemetry/metrics.hpp"

namespace grapevine::host {

std::vector<telemetry::Metric> collect_metrics(const Host& host, const NodeTelemetry& telemetry);

}  // namespace grapevine::host
