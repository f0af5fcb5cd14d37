#pragma once

// The GET routes below /api: the world, its changes, the timeline, and a node's own answers
// (docs/design/0003-console.md).

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tools/console/actions.hpp"
#include "tools/console/collector/store.hpp"
#include "tools/console/http/http_server.hpp"
#include "tools/console/supervisor_client.hpp"
#include "tools/console/world/node_asker.hpp"
#include "tools/console/world/world.hpp"
#include "tools/console/world/world_json.hpp"

namespace grapevine::console {

inline constexpr const char* kNoRoute = "this node cannot be asked: it is not known here, or no local node answers";

class ConsoleApi {
public:
    static constexpr std::size_t kEventsMax = 1000;
    static constexpr std::size_t kLogLinesMax = 1000;
    static constexpr std::size_t kLinksMax = 16'384;  // Per mesh or node; more are counted as left out.
    // How long a snapshot without the overlay is cached. Browsers continue from its version. This helps after a
    // restart, when all of them ask at once.
    static constexpr base::Duration kSnapshotKept = std::chrono::milliseconds(500);

    // Dependencies. They must outlive this object, which must outlive its routes.
    struct Parts {
        const World& world;
        Store& store;
        NodeAsker& asker;
        SupervisorClient& supervisor;
        std::function<Moment()> moment;
        std::function<ConsoleFacts()> facts;
        std::function<std::optional<host::ControlRoute>(const base::EndpointId&)> route_to;
        std::function<std::optional<base::EndpointId>()> seat;
        std::function<void()> attend;          // Signals that a user is watching.
        std::function<void()> flush_timeline;  // Writes pending events to the store.
        std::function<void(httpd::HttpExchange, std::optional<Version>, Overlay)> open_live;
        std::function<std::string()> metrics;        // OpenMetrics.
        std::function<std::string()> why_not_ready;  // Returns an empty string if ready.
        Reply reply;
    };

    explicit ConsoleApi(Parts parts) : parts_(std::move(parts)) {}
    ConsoleApi(const ConsoleApi&) = delete;
    ConsoleApi& operator=(const ConsoleApi&) = delete;

    std::vector<httpd::HttpRoute> routes();

private:
    httpd::HttpResponse world(const httpd::HttpRequest& request);
    httpd::HttpResponse links(const httpd::HttpRequest& request);
    httpd::HttpResponse world_at(const httpd::HttpRequest& request);
    httpd::HttpResponse live(const httpd::HttpRequest& request);
    httpd::HttpResponse timeline(const httpd::HttpRequest& request);
    httpd::HttpResponse messages(const httpd::HttpRequest& request);
    httpd::HttpResponse node(const httpd::HttpRequest& request);
    httpd::HttpResponse node_row(const base::EndpointId& id, const httpd::HttpRequest& request);
    [[nodiscard]] std::optional<host::ControlRoute> witness_of(const base::EndpointId& id, const NodeRow& row) const;
    httpd::HttpResponse node_log(const base::EndpointId& id, const httpd::HttpRequest& request);
    httpd::HttpResponse pair(const httpd::HttpRequest& request);
    void explain_ping(httpd::HttpExchange exchange, const NodeAsker::Query& why, boost::json::object body);
    httpd::HttpResponse topics(const httpd::HttpRequest& request);
    httpd::HttpResponse forwarding(const httpd::HttpRequest& request);
    // Answers with the node's answer to `request`.
    httpd::HttpResponse relay(const base::EndpointId& node, const boost::json::object& request);
    httpd::HttpResponse experiments();
    httpd::HttpResponse ready();

    struct Snapshot {
        base::TimePoint made;
        httpd::HttpResponse response;
    };

    Parts parts_;
    std::optional<Snapshot> snapshot_;
};

// Returns the API's schema, which is compiled into the program.
std::string_view openapi_text();

}  // namespace grapevine::console
