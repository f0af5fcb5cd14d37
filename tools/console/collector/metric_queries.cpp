// Queries that list the metrics, or return one metric's newest point and history per resource.

#include <algorithm>
#include <array>
#include <vector>

#include <boost/json.hpp>

#include "tools/console/collector/queries.hpp"
#include "tools/console/collector/query_rows.hpp"

namespace grapevine::console {
namespace {

namespace json = boost::json;

constexpr std::array<const char*, 3> kMetricKindNames{"gauge", "sum", "histogram"};

const char* kind_name(std::int64_t kind) {
    return kind >= 0 && kind < 3 ? kMetricKindNames[static_cast<std::size_t>(kind)] : "unknown";
}

json::value real_or_null(const Rows& rows, int column) {
    return rows.is_null(column) ? json::value(nullptr) : json::value(rows.real(column));
}

struct SeriesRow {
    std::int64_t id = 0;
    std::int64_t unix_ns = 0;
    json::object object;
};

SeriesRow series_row(const Rows& rows) {
    SeriesRow out;
    out.id = rows.integer(0);
    out.unix_ns = rows.integer(9);
    json::object& row = out.object;
    row["service"] = rows.text(4);
    row["mesh"] = rows.text(5);
    row["node"] = rows.text(6);
    row["instance"] = rows.text(7);
    row["attributes"] = stored_json(rows.text(8));
    row["start_unix_us"] = to_us(rows.integer(19));
    row["unix_us"] = to_us(rows.integer(9));
    row["value"] = rows.real(10);
    if (rows.integer(1) == 2) {
        row["count"] = rows.integer(11);
        row["min"] = real_or_null(rows, 12);
        row["max"] = real_or_null(rows, 13);
        row["bounds"] = rows.is_null(14) ? json::value(json::array{}) : stored_json(rows.text(14));
        row["buckets"] = rows.is_null(15) ? json::value(json::array{}) : stored_json(rows.text(15));
    }
    if (!rows.is_null(16))
        row["exemplar"] = json::object{{"trace_id", hex_of(rows.blob(16))}, {"span_id", hex_of(rows.blob(17))}};
    return out;
}

}  // namespace

Queries::Answer Queries::metrics() {
    begin();
    Rows rows = database_.query(
        "SELECT metric, min(unit), min(kind), min(description), COUNT(*), COUNT(DISTINCT resource), max(unix_ns),"
        " max(monotonic) FROM series GROUP BY metric ORDER BY metric LIMIT ?",
        {static_cast<std::int64_t>(kRowsMax)});
    json::array list;
    while (rows.next()) {
        list.emplace_back(json::object{{"name", rows.text(0)},
                                       {"unit", rows.text(1)},
                                       {"kind", kind_name(rows.integer(2))},
                                       {"monotonic", rows.integer(7) != 0},
                                       {"description", rows.text(3)},
                                       {"series", rows.integer(4)},
                                       {"resources", rows.integer(5)},
                                       {"last_unix_us", to_us(rows.integer(6))}});
    }
    const auto read = rows.status();
    return read ? Answer(json::object{{"metrics", std::move(list)}}) : Answer(tl::unexpected(read.error()));
}

Queries::Answer Queries::metric(std::string_view name, const MetricFilter& filter) {
    static constexpr const char* kSql =
        "SELECT s.id, s.kind, s.unit, s.description, r.service, r.mesh, r.node, r.instance, s.attributes, s.unix_ns,"
        " s.value, s.count, s.min, s.max, s.bounds, s.buckets, s.exemplar_trace, s.exemplar_span, s.monotonic,"
        " s.start_ns"
        " FROM series s LEFT JOIN resources r ON r.id = s.resource WHERE s.metric = ?1"
        " AND (?2 IS NULL OR r.service = ?2) AND (?3 IS NULL OR r.mesh = ?3)"
        " AND (?4 IS NULL OR r.node = ?4 OR r.instance = ?4) AND s.unix_ns >= ?6"
        " ORDER BY r.mesh, r.node, r.instance, s.attributes LIMIT ?5";
    begin();
    json::object out;
    out["name"] = std::string(name);
    std::vector<SeriesRow> series;
    const auto since = static_cast<std::int64_t>(std::min<std::uint64_t>(filter.since_unix_ns, INT64_MAX));
    {
        Rows rows = database_.query(kSql, {name, or_null(filter.service), or_null(filter.mesh), or_null(filter.node),
                                           static_cast<std::int64_t>(kRowsMax), since});
        while (rows.next()) {
            if (series.empty()) {
                out["unit"] = rows.text(2);
                out["kind"] = kind_name(rows.integer(1));
                out["monotonic"] = rows.integer(18) != 0;
                out["description"] = rows.text(3);
            }
            series.push_back(series_row(rows));
        }
        if (const auto read = rows.status(); !read) return tl::unexpected(read.error());
    }
    if (series.empty() && database_.integer("SELECT 1 FROM series WHERE metric = ? LIMIT 1", {name}) == 0)
        return base::fail(base::ErrorCode::not_found, "metric '" + base::printable(name) + "': not in the store");
    std::size_t room = kHistoryTotalMax;
    json::array list;
    for (SeriesRow& row : series) {
        if (const auto added = add_history(row.id, {filter.since_unix_ns, row.unix_ns}, room, row.object); !added)
            return tl::unexpected(added.error());
        list.emplace_back(std::move(row.object));
    }
    out["series"] = std::move(list);
    return out;
}

// Adds a series' history to `out`, oldest first.
base::Status Queries::add_history(std::int64_t series, const Span& span, std::size_t& room, json::object& out) {
    const auto since = static_cast<std::int64_t>(std::min<std::uint64_t>(span.since_ns, INT64_MAX));
    // Downsample to the last point of each step, so that the row limit does not cut off the start of a long range.
    const std::int64_t first = database_.integer("SELECT MIN(unix_ns) FROM points WHERE series = ? AND unix_ns >= ?",
                                                 {series, since}, span.until_ns);
    const std::int64_t step =
        std::max<std::int64_t>((span.until_ns - first) / static_cast<std::int64_t>(kHistoryMax), 1);
    Rows rows = database_.query(
        "SELECT MAX(unix_ns), value, count FROM points WHERE series = ?1 AND unix_ns >= ?2 GROUP BY unix_ns / ?4"
        " ORDER BY 1 DESC LIMIT ?3",
        {series, since, static_cast<std::int64_t>(std::min(room, kHistoryMax)), step});
    json::array history;
    while (rows.next()) {
        history.emplace_back(json::array{to_us(rows.integer(0)), rows.real(1), rows.integer(2)});
        --room;
    }
    std::reverse(history.begin(), history.end());
    out["history"] = std::move(history);
    return rows.status();
}

}  // namespace grapevine::console
