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
    httpd::HttpResponse spawn(const httpd::HttpRequest& request);
    httpd::HttpResponse bootstrap(const httpd::HttpRequest& request);
    httpd::HttpResponse act(const httpd::HttpRequest& request);
    httpd::HttpResponse see(const httpd::HttpRequest& request);
    httpd::HttpResponse experiment(const httpd::HttpRequest& request);
    httpd::HttpResponse stop_experiment(const httpd::HttpRequest& request);
    // Describes a request: as text for the timeline, and in detail for the audit log.
    struct Intent {
        std::string what;
        std::string words;
        boost::json::object detail;
    };
    // `start` sends the request to the supervisor. The answer is logged and returned with `status`.
    httpd::HttpResponse begin(const httpd::HttpRequest& request, Intent intent, unsigned status,
                              std::function<void(SupervisorClient::Done)> start);

    SupervisorClient& supervisor_;
    WorldInput& world_;
    io::AuditLog& audit_;
    std::function<Moment()> moment_;
    Reply reply_;
};

}  // namespace grapevine::console
