// The service graph. Messages are counted by their senders' spans, because a failed message has no other span.

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include <boost/json.hpp>

#include "kernel/wire/names.hpp"
#include "telemetry/catalogue.hpp"
#include "tools/console/collector/queries.hpp"
#include "tools/console/collector/query_rows.hpp"

namespace grapevine::console {
namespace {

namespace json = boost::json;

struct Calls {
    std::uint64_t errors = 0;
    std::string reason;  // The reason of the newest error.
    std::int64_t first_end_ns = INT64_MAX;
    std::vector<std::int64_t> durations_ns;
};

// Maps a destination to "mesh.type" or "mesh.type/service". An unknown id is returned unchanged.
std::string service_of(const std::string& name, const std::map<std::string, std::string>& by_id) {
    const std::string node(wire::split_service(name).node), rest = name.substr(node.size());
    if (const auto parts = wire::split_name(node))
        return std::string(parts->mesh) + '.' + std::string(parts->type) + rest;
    const auto known = by_id.find(node);
    return known == by_id.end() ? name : known->second + rest;
}

}  // namespace

Queries::Answer Queries::services(std::uint64_t since_unix_ns) {
    static constexpr const char* kSql =
        "SELECT f.mesh || '.' || f.service, json_extract(c.attributes, '$.name'), c.status, c.end_ns - c.start_ns,"
        " c.end_ns, coalesce(json_extract(c.attributes, '$.reason'), c.status_text, '')"
        " FROM spans c JOIN resources f ON f.id = c.resource"
        " WHERE c.start_ns >= ?1 AND c.name = (SELECT id FROM span_names WHERE name = ?2)"
        " ORDER BY c.start_ns DESC LIMIT ?3";
    begin();
    std::map<std::string, std::string> by_id;
    for (Rows nodes = database_.query("SELECT instance, mesh || '.' || service FROM resources", {}); nodes.next();)
        by_id.emplace(nodes.text(0), nodes.text(1));
    Rows rows = database_.query(kSql, {static_cast<std::int64_t>(std::min<std::uint64_t>(since_unix_ns, INT64_MAX)),
                                       telemetry::spans::kDeliver.name, static_cast<std::int64_t>(kDurationsMax)});
    std::map<std::pair<std::string, std::string>, Calls> all;
    while (rows.next()) {
        std::pair<std::string, std::string> key{rows.text(0), service_of(std::string(rows.text(1)), by_id)};
        if (all.size() >= kRowsMax && !all.contains(key)) continue;
        Calls& calls = all[std::move(key)];
        if (rows.integer(2) == 2 && calls.errors++ == 0) calls.reason = rows.text(5);
        calls.first_end_ns = std::min(calls.first_end_ns, rows.integer(4));
        calls.durations_ns.push_back(rows.integer(3));
    }
    if (const auto read = rows.status(); !read) return tl::unexpected(read.error());
    json::array list;
    for (auto& [key, calls] : all) {
        list.emplace_back(json::object{{"from", key.first},
                                       {"to", key.second},
                                       {"count", calls.durations_ns.size()},
                                       {"errors", calls.errors},
                                       {"reason", calls.reason},
                                       {"since_unix_ms", to_us(calls.first_end_ns) / 1000},
                                       {"p50_us", to_us(percentile(calls.durations_ns, 0.5))},
                                       {"p99_us", to_us(percentile(calls.durations_ns, 0.99))}});
    }
    return json::object{{"calls", std::move(list)}};
}

}  // namespace grapevine::console
