#include "tools/console/collector/series_metrics.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include <boost/json.hpp>

#include "tools/console/collector/queries.hpp"
#include "tools/console/collector/query_rows.hpp"

namespace grapevine::console {
namespace {

namespace json = boost::json;

constexpr std::int64_t kSum = 1;  // The store's number for this kind; 0 is a gauge.
constexpr std::int64_t kHistogram = 2;

constexpr const char* kSeriesSql =
    "SELECT s.metric, s.kind, s.monotonic, s.description, r.mesh, r.service, r.node, r.instance, s.attributes, s.value,"
    " s.bounds, s.buckets FROM series s LEFT JOIN resources r ON r.id = s.resource WHERE s.last_ms >= ?"
    " ORDER BY s.last_ms DESC LIMIT ?";

std::string text_of(const json::value& value) {
    return value.is_string() ? std::string(value.get_string()) : json::serialize(value);
}

OpenMetrics::Labels labels_of(const Rows& rows) {
    OpenMetrics::Labels labels{{"mesh", std::string(rows.text(4))},
                               {"type", std::string(rows.text(5))},
                               {"node", std::string(rows.text(6))},
                               {"id", std::string(rows.text(7))}};
    const json::value attributes = stored_json(rows.text(8));
    for (const auto& [key, value] : attributes.is_object() ? attributes.get_object() : json::object())
        labels.emplace_back(std::string(key), text_of(value));
    return labels;
}

// Returns an empty vector unless `text` is a JSON array of numbers.
template <typename Number>
std::vector<Number> numbers_of(std::string_view text) {
    const json::value list = stored_json(text);
    std::vector<Number> out;
    for (const json::value& item : list.is_array() ? list.get_array() : json::array()) {
        boost::system::error_code error;
        const auto number = item.is_number() ? item.to_number<Number>(error) : Number{};
        if (!item.is_number() || error) return {};
        out.push_back(number);
    }
    return out;
}

void add_row(OpenMetrics& out, const Rows& rows) {
    const std::int64_t kind = rows.integer(1);
    const bool counter = kind == kSum && rows.integer(2) != 0;
    const OpenMetrics::Family family{rows.text(0),
                                     kind == kHistogram ? OpenMetrics::Kind::histogram
                                     : counter          ? OpenMetrics::Kind::counter
                                                        : OpenMetrics::Kind::gauge,
                                     rows.text(3)};
    if (kind == kHistogram) {
        out.add_histogram(family, labels_of(rows), numbers_of<double>(rows.text(10)),
                          numbers_of<std::uint64_t>(rows.text(11)), rows.real(9));
    } else {
        out.add(family, labels_of(rows), rows.real(9));
    }
}

}  // namespace

base::Status add_series(OpenMetrics& out, Store& store, base::WallTime now) {
    const auto fresh = static_cast<std::uint64_t>(kSeriesFresh / std::chrono::milliseconds(1));
    const auto since = static_cast<std::int64_t>(now.unix_ms - std::min(now.unix_ms, fresh));
    store.database().limit_time(Queries::kTimeMax);
    const std::int64_t all = store.database().integer("SELECT COUNT(*) FROM series WHERE last_ms >= ?", {since});
    out.leave_out(static_cast<std::uint64_t>(std::max(all - kSeriesMax, std::int64_t{0})));
    Rows rows = store.database().query(kSeriesSql, {since, kSeriesMax});
    while (rows.next())
        add_row(out, rows);
    return rows.status();
}

}  // namespace grapevine::console
