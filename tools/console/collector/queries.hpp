#pragma once

// The read-only queries of the store, with the JSON results of docs/reference/collector.md. A query returns at most
// kRowsMax rows, and fails as busy after kTimeMax.
//
// Times are microseconds since the epoch, and durations and offsets are nanoseconds. Both are exact as JSON numbers.

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include <boost/json/object.hpp>

#include "base/result.hpp"
#include "base/time.hpp"
#include "tools/console/collector/store.hpp"

namespace grapevine::console {

// An empty or zero field matches everything.
struct TraceFilter {
    std::string service{}, name{}, mesh{}, node{};  // Must match some span of the trace.
    std::uint64_t min_duration_ns = 0;
    std::uint64_t since_unix_ns = 0;  // The earliest start time.
    std::size_t limit = 20;
};

struct MetricFilter {
    std::string service{}, mesh{}, node{};
    std::uint64_t since_unix_ns = 0;  // The start of the history.
};

class Queries {
public:
    static constexpr base::Duration kTimeMax = std::chrono::seconds(2);
    static constexpr std::size_t kRowsMax = 1000;
    static constexpr std::size_t kHistoryMax = 600;          // Points per series, over the whole range.
    static constexpr std::size_t kHistoryTotalMax = 50'000;  // Points per answer.
    static constexpr std::size_t kDurationsMax = 200'000;    // Span durations examined, newest first.
    static constexpr std::int64_t kBaselineWindows = 12;     // See span_names().
    static constexpr std::size_t kSteadyWindows = 3;

    explicit Queries(Store& store) : database_(store.database()) {}

    using Answer = base::Result<boost::json::object>;

    // {"traces":[..]}, the newest first.
    Answer traces(const TraceFilter& filter);
    // Returns a trace with its spans and logs, by id or id prefix. Errors: not_found; invalid if the id is malformed or
    // ambiguous.
    Answer trace(std::string_view id);
    // Returns a node's newest boot trace, whose root is mesh.node.ready. `name` is the node's id or its name
    // (mesh.node.name, or the root's attribute node_name).
    Answer boot(std::string_view name);
    // For each span name: its count in the window, p50 and p99 durations, and when it was last seen. A name is "silent"
    // if it appeared in at least kSteadyWindows of the previous kBaselineWindows windows and has now been absent for
    // longer than any gap between them. It is "rare" if it is absent and was never steady.
    Answer span_names(base::WallTime now, base::Duration window);
    // metrics() returns {"metrics":[..]}. metric() returns one metric's newest point and history for each combination
    // of resource and attributes.
    Answer metrics();
    Answer metric(std::string_view name, const MetricFilter& filter);
    // {"logs":[..]}, the newest of all, or those of one trace.
    Answer logs(std::string_view trace_id, std::size_t limit);

    // Returns {"calls":[..]}: the messages since that time, grouped by the mesh and type of both ends. The result's
    // `since_unix_ms` is the start of the period that rates are computed over, or null if there are no calls.
    Answer services(std::uint64_t since_unix_ns);

private:
    void begin() { database_.limit_time(kTimeMax); }
    base::Result<std::string> resolve(std::string_view id);
    Answer whole_trace(const std::string& trace);
    base::Status add_spans(std::int64_t trace, std::int64_t start_ns, boost::json::object& out);
    base::Status add_logs(const std::string& trace, boost::json::object& out);
    struct Span {
        std::uint64_t since_ns = 0;
        std::int64_t until_ns = 0;
    };
    base::Status add_history(std::int64_t series, const Span& span, std::size_t& room, boost::json::object& out);

    Database& database_;
};

}  // namespace grapevine::console
