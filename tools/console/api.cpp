#include "tools/console/api.hpp"

#include <algorithm>
#include <string>

#include <boost/json.hpp>

namespace grapevine::console {
namespace {

constexpr std::uint64_t kSecondsMax = 365ULL * 24 * 3600;

httpd::HttpResponse respond(const Queries::Answer& answer) {
    return answer ? httpd::json_response(*answer) : httpd::error_response(answer.error());
}

std::uint64_t seconds_before(base::WallTime now, std::uint64_t seconds) {
    const std::uint64_t milliseconds = seconds * 1000;
    return now.unix_ms > milliseconds ? (now.unix_ms - milliseconds) * 1'000'000 : 0;
}

}  // namespace

std::vector<httpd::HttpRoute> Api::routes() {
    using Request = const httpd::HttpRequest&;
    return {
        {"GET", "/healthz", [](Request) { return httpd::HttpResponse{200, "text/plain", "ok\n", {}}; }},
        {"GET", "/api/status", [this](Request) { return httpd::json_response(status_()); }},
        {"GET", "/api/traces", [this](Request request) { return respond(traces(request)); }},
        {"GET", "/api/traces/*", [this](Request request) { return respond(queries_.trace(request.rest)); }},
        {"GET", "/api/boot/*", [this](Request request) { return respond(queries_.boot(request.rest)); }},
        {"GET", "/api/spans", [this](Request request) { return respond(spans(request)); }},
        {"GET", "/api/metrics", [this](Request) { return respond(queries_.metrics()); }},
        {"GET", "/api/metrics/*", [this](Request request) { return respond(metric(request)); }},
        {"GET", "/api/services", [this](Request request) { return respond(services(request)); }},
        {"GET", "/api/logs", [this](Request request) { return respond(logs(request)); }},
    };
}

Queries::Answer Api::traces(const httpd::HttpRequest& request) {
    const auto limit = request.number("limit", 20, 1, Queries::kRowsMax);
    const auto since = request.number("since_s", 0, 1, kSecondsMax);
    const auto duration = request.number("min_duration_us", 0, 0, UINT64_MAX / 1000);
    for (const auto* checked : {&limit, &since, &duration})
        if (!*checked) return tl::unexpected(checked->error());
    TraceFilter filter;
    filter.service = request.parameter("service");
    filter.name = request.parameter("name");
    filter.mesh = request.parameter("mesh");
    filter.node = request.parameter("node");
    filter.min_duration_ns = *duration * 1000;
    filter.since_unix_ns = *since == 0 ? 0 : seconds_before(wall_now_(), *since);
    filter.limit = *limit;
    return queries_.traces(filter);
}

Queries::Answer Api::spans(const httpd::HttpRequest& request) {
    const auto window = request.number("window_s", 300, 1, 24 * 3600);
    return window ? queries_.span_names(wall_now_(), std::chrono::seconds(*window))
                  : Queries::Answer(tl::unexpected(window.error()));
}

Queries::Answer Api::metric(const httpd::HttpRequest& request) {
    const auto since = request.number("since_s", 600, 1, kSecondsMax);
    if (!since) return tl::unexpected(since.error());
    MetricFilter filter;
    filter.service = request.parameter("service");
    filter.mesh = request.parameter("mesh");
    filter.node = request.parameter("node");
    filter.since_unix_ns = seconds_before(wall_now_(), *since);
    return queries_.metric(request.rest, filter);
}

Queries::Answer Api::services(const httpd::HttpRequest& request) {
    const auto since = request.number("since_s", 600, 1, kSecondsMax);
    return since ? queries_.services(seconds_before(wall_now_(), *since))
                 : Queries::Answer(tl::unexpected(since.error()));
}

Queries::Answer Api::logs(const httpd::HttpRequest& request) {
    const auto limit = request.number("limit", 100, 1, Queries::kRowsMax);
    return limit ? queries_.logs(request.parameter("trace"), *limit) : Queries::Answer(tl::unexpected(limit.error()));
}

}  // namespace grapevine::console
