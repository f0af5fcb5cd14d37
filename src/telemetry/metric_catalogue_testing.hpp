#pragma once

// Finds counters that nobody exports.

#include <span>
#include <string>
#include <vector>

#include "telemetry/metric_catalogue.hpp"

namespace grapevine::telemetry {

// The counters that no metric has a point of.
inline std::vector<std::string> unmapped(std::span<const NamedCounter> counters,
                                         std::span<const MetricTable* const> services = {}) {
    std::vector<std::string> names;
    for (const NamedCounter& counter : counters)
        if (metrics_of(std::span(&counter, 1), services).empty()) names.push_back(counter.name);
    return names;
}

}  // namespace grapevine::telemetry
