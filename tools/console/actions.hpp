#pragma once

// Handles the API requests that change something: it validates each, passes it to the supervisor, answers when it is
// done, and writes it to the audit log. guard.hpp has authorized the request before.

#include <functional>
#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "base/result.hpp"
#include "platform/log/audit_log.hpp"
#include "tools/console/http/http_server.hpp"
#include "tools/console/supervisor_client.hpp"
#include "tools/console/world/world_input.hpp"

namespace grapevine::console {

using Reply = std::function<void(httpd::HttpExchange exchange, httpd::HttpResponse response)>;

class Actions {
public:
    // The referenced objects must outlive this object, which must outlive its routes.
    Actions(SupervisorClient& supervisor, WorldInput& world, io::AuditLog& audit, std::function<Moment()> moment,
            Reply reply)
        : supervisor_(supervisor), world_(world), audit_(audit), moment_(std::move(moment)), reply_(std::move(reply)) {}
    Actions(const Actions&) = delete;
    Actions& operator=(const Actions&) = delete;

    // POST /api/spawn, /api/bootstrap, /api/nodes/ID/ACTION, /api/alerts/seen, /api/experiments, /api/experiments/stop.
    std::vector<httpd::HttpRoute> routes();

private:
    httpd::HttpResponse act(const httpd::HttpRequest& request);
    httpd::HttpResponse see(const httpd::HttpRequest& request);
    // Passes the body to the supervisor as the operation `op`, on `node` if there is one. Its answer is logged, and
    // returned with `status`.
    httpd::HttpResponse pass_on(const httpd::HttpRequest& request, const std::string& op, unsigned status,
                                const std::string& node = {});

    SupervisorClient& supervisor_;
    WorldInput& world_;
    io::AuditLog& audit_;
    std::function<Moment()> moment_;
    Reply reply_;
};

}  // namespace grapevine::console
