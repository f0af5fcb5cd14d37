#include "telemetry/metric_catalogue.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "telemetry/metric_table.hpp"

namespace grapevine::telemetry {

namespace {

using namespace metric_table;

struct Place {  // Where a counter belongs.
    const MetricSpec* spec = nullptr;
    Attributes attributes;
    double unit = 0;
};

// The label value for `counter`, or nullopt if it does not match `source`.
std::optional<std::string> value_of(const MetricSource& source, std::string_view counter) {
    std::string_view prefix = source.counter;
    if (prefix.starts_with('*')) {
        prefix.remove_prefix(1);
        counter.remove_prefix(std::min(counter.find('.'), counter.size()));
    }
    const bool is_family = prefix.ends_with('*');
    if (is_family) prefix.remove_suffix(1);
    if (is_family ? !counter.starts_with(prefix) || counter == prefix : counter != prefix) return std::nullopt;
    if (!source.value.empty()) return std::string(source.value);
    return std::string(counter.substr(is_family ? prefix.size() : counter.find('.') + 1));
}

// The first matching source wins. Drops are checked first.
std::optional<Place> find_place(std::string_view counter, std::span<const MetricRow> rows,
                                std::span<const DropRow> drops) {
    for (const DropRow& drop : drops) {
        auto cause = value_of(drop.source, counter);
        if (!cause) continue;
        const std::string_view layer = drop.layer.empty() ? counter.substr(0, counter.find('.')) : drop.layer;
        Place place{&kDrops, {{"layer", std::string(layer)}, {"cause", std::move(*cause)}}};
        if (!drop.signal.empty()) place.attributes.push_back({"signal", std::string(drop.signal)});
        return place;
    }
    for (const MetricRow& row : rows) {
        for (const MetricSource& source : row.sources) {
            if (source.counter.empty()) break;
            auto value = value_of(source, counter);
            if (!value) continue;
            Place place{&row.spec, {}, row.unit};
            if (!row.label.empty()) place.attributes.push_back({row.label, std::move(*value)});
            return place;
        }
    }
    return std::nullopt;
}

// Gossip counters also get a swarm label: "gossip.x" belongs to the mesh swarm, "swarm.<hex>.x" to another.
std::optional<Place> place_of(std::string counter, std::span<const MetricTable* const> services) {
    for (const MetricTable* table : services)
        if (auto place = find_place(counter, table->rows, table->drops)) return place;
    constexpr std::string_view kOther = "swarm.";
    std::string swarm = counter.starts_with("gossip.") ? "mesh" : "";
    if (const std::size_t end = counter.find('.', kOther.size());
        counter.starts_with(kOther) && end != std::string::npos) {
        swarm = counter.substr(kOther.size(), end - kOther.size());
        counter.replace(0, end, "gossip");
    }
    auto place = find_place(counter, kRows, kDropped);
    if (place && !swarm.empty()) place->attributes.push_back({"swarm", std::move(swarm)});
    return place;
}

}  // namespace

void add_point(std::vector<Metric>& metrics, const MetricSpec& spec, Point point) {
    auto it = std::find_if(metrics.begin(), metrics.end(),
                           [&](const Metric& metric) { return metric.spec->name == spec.name; });
    if (it == metrics.end()) it = metrics.insert(it, Metric{&spec, {}});
    it->points.push_back(std::move(point));
}

std::vector<Metric> metrics_of(std::span<const NamedCounter> counters, std::span<const MetricTable* const> services) {
    std::vector<Metric> metrics;
    for (const NamedCounter& counter : counters) {
        auto place = place_of(counter.name, services);
        if (!place) continue;
        Point point{std::move(place->attributes), counter.value};
        if (place->unit != 0) point.value = static_cast<double>(counter.value) * place->unit;
        add_point(metrics, *place->spec, std::move(point));
    }
    return metrics;
}

}  // namespace grapevine::telemetry
