#pragma once

// GET /api/...: the queries over HTTP, as docs/reference/collector.md describes them. Errors are
// {"error":{"code","message"}} with 400 for a parameter that breaks its rule, 404 for what is not in the store, 503 for
// a query that took too long.

#include <functional>
#include <vector>

#include <boost/json/object.hpp>

#include "base/time.hpp"
#include "tools/console/collector/queries.hpp"
#include "tools/console/http/http_server.hpp"

namespace grapevine::console {

class Api {
public:
    // `queries` must outlive this object, which must outlive its routes. `status` answers /api/status.
    Api(Queries& queries, std::function<base::WallTime()> wall_now, std::function<boost::json::object()> status)
        : queries_(queries), wall_now_(std::move(wall_now)), status_(std::move(status)) {}
    Api(const Api&) = delete;
    Api& operator=(const Api&) = delete;

    std::vector<httpd::HttpRoute> routes();

private:
    Queries::Answer traces(const httpd::HttpRequest& request);
    Queries::Answer spans(const httpd::HttpRequest& request);
    Queries::Answer metric(const httpd::HttpRequest& request);
    Queries::Answer services(const httpd::HttpRequest& request);
    Queries::Answer logs(const httpd::HttpRequest& request);

    Queries& queries_;
    std::function<base::WallTime()> wall_now_;
    std::function<boost::json::object()> status_;
};

}  // namespace grapevine::console
