#include "tools/console/actions.hpp"

#include <optional>
#include <utility>

#include <boost/json/serialize.hpp>

#include "base/encoding.hpp"
#include "base/ids.hpp"
#include "base/json.hpp"
#include "base/overloaded.hpp"
#include "base/utf8.hpp"
#include "tools/supervisor/requests/supervisor_request.hpp"

namespace grapevine::console {
namespace {

namespace json = boost::json;

// Builds a 400 response. The offending member is the first name that `message` quotes (supervisor_request.hpp).
httpd::HttpResponse refuse(const std::string& message) {
    const std::size_t begin = message.find('\'') + 1;
    return httpd::http_error(400, message, begin == 0 ? "" : message.substr(begin, message.find('\'', begin) - begin));
}

// Describes a request for the timeline.
std::string words_of(const apps::SupervisorRequest& request, const json::object& detail) {
    const auto spawn = [](const apps::SpawnRequest& it) {
        return "start " + std::to_string(it.count) + " more " + it.type + (it.count == 1 ? "" : "s") + " in " + it.mesh;
    };
    const auto experiment = [&](const apps::ExperimentRequest& it) {
        return "run " + base::string_member(detail, "fault").value_or(std::string(name(it.kind)));
    };
    return "the console asked to " +
           std::visit(base::Overloaded{
                          spawn, experiment,
                          [](const apps::BootstrapRequest&) { return std::string("start the missing nodes"); },
                          [](const apps::ActionRequest& it) { return std::string(name(it.action)) + " this node"; },
                          [](const auto&) { return std::string("stop the experiment"); }},
                      request);
}

}  // namespace

std::vector<httpd::HttpRoute> Actions::routes() {
    using Request = const httpd::HttpRequest&;
    return {{"POST", "/api/spawn", [this](Request request) { return pass_on(request, "spawn", 201); }},
            {"POST", "/api/bootstrap", [this](Request request) { return pass_on(request, "bootstrap", 200); }},
            {"POST", "/api/nodes/*", [this](Request request) { return act(request); }},
            {"POST", "/api/alerts/seen", [this](Request request) { return see(request); }},
            {"POST", "/api/experiments", [this](Request request) { return pass_on(request, "experiment", 201); }},
            {"POST", "/api/experiments/stop", [this](Request it) { return pass_on(it, "experiment-stop", 200); }}};
}

httpd::HttpResponse Actions::pass_on(const httpd::HttpRequest& request, const std::string& op, unsigned status,
                                     const std::string& node) {
    auto detail = base::parse_json_object("body", request.body.empty() ? "{}" : request.body);
    if (!detail) return httpd::http_error(400, detail.error().message);
    // Only the URL path may choose the operation and its node, so reject a body that could override them.
    for (const auto& member : *detail)
        if (!node.empty() || member.key() == "op")
            return refuse("request: unknown argument '" + base::printable(member.key()) + "'");
    if (!node.empty()) (*detail)["node"] = node;
    json::object asked = *detail;
    asked["op"] = op;
    const auto decoded = apps::decode_supervisor_request(json::serialize(asked));
    if (!decoded) return refuse(decoded.error().message);
    if (!supervisor_.present()) {
        const base::Error none{base::ErrorCode::not_found, "no supervisor: " + supervisor_.why_not()};
        audit_.add(moment_().wall, request.peer, op, *detail, none.message);
        return httpd::error_response(none);
    }
    httpd::HttpResponse out;
    out.later = [=, this, peer = request.peer](httpd::HttpExchange exchange) {
        world_.on_note({0, 0, "action", node, base::text_in(asked, "mesh"), words_of(*decoded, asked), {}}, moment_());
        supervisor_.ask(asked, [=, this](base::Result<json::object> answer) {
            audit_.add(moment_().wall, peer, op, *detail, answer ? "done" : answer.error().message);
            reply_(exchange, answer ? httpd::json_response(*answer, status) : httpd::error_response(answer.error()));
        });
    };
    return out;
}

// Handles /api/nodes/ID/ACTION.
httpd::HttpResponse Actions::act(const httpd::HttpRequest& request) {
    const std::size_t slash = request.rest.find('/');
    const auto id = base::EndpointId::parse(request.rest.substr(0, slash));
    const std::string action = slash == std::string::npos ? "" : request.rest.substr(slash + 1);
    if (std::ranges::count(apps::kActions, action) == 0)
        return httpd::http_error(404, "no such path: /api/nodes/ID/ and stop, kill, restart, wedge or resume");
    return id ? pass_on(request, action, 200, id->hex()) : httpd::http_error(400, id.error().message, "id");
}

// Marks an alert as seen. This is local to the console and needs no supervisor.
httpd::HttpResponse Actions::see(const httpd::HttpRequest& request) {
    const auto body = base::parse_json_object("body", request.body);
    const auto alert = body && body->size() == 1 ? base::string_member(*body, "alert") : std::nullopt;
    if (!alert) return httpd::http_error(400, R"(body: must be {"alert":ID})", "alert");
    const bool known = world_.on_alert_seen(*alert, moment_());
    audit_.add(moment_().wall, request.peer, "seen", {{"alert", base::repaired_utf8(*alert)}},
               known ? "done" : "no such alert");
    if (!known) return httpd::http_error(404, "alert: it has ended, or does not exist", "alert");
    httpd::HttpResponse out;
    out.later = [this](httpd::HttpExchange exchange) {
        reply_(exchange, httpd::json_response(json::object{{"seen", true}}));  // This also notifies the browsers.
    };
    return out;
}

}  // namespace grapevine::console
