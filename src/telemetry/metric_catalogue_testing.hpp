#pragma once

// Finds counters that nobody exports.

#include <span>
#include <string>
#include <vector>

#include "telemetry/metric_catalogue.hpp"

namespace grapevine::telemetry {

// The figures that no metric has a point of.
inline std::vector<std::string> unmapped(std::span<const NamedCounter> figures) {
    std::vector<std::string> names;
    for (const NamedCounter& figure : figures)
        if (metrics_of(std::span(&figure, 1)).empty()) names.push_back(figure.name);
    return names;
}

}  // namespace grapevine::telemetry
