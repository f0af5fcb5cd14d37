#include "tools/console/actions.hpp"

#include <array>
#include <optional>
#include <utility>

#include "base/ids.hpp"
#include "base/json.hpp"
#include "base/utf8.hpp"
#include "tools/console/action_request.hpp"

namespace grapevine::console {
namespace {

namespace json = boost::json;

constexpr std::array kActions{NodeAction::stop, NodeAction::kill, NodeAction::restart, NodeAction::wedge,
                              NodeAction::resume};

httpd::HttpResponse refuse(const BadBody& bad) {
    return httpd::http_error(400, bad.message, bad.field);
}

std::string text_of(const json::object& detail, std::string_view name) {
    return base::text_in(detail, name);
}

std::optional<NodeAction> action_of(std::string_view word) {
    for (const NodeAction action : kActions)
        if (name(action) == word) return action;
    return std::nullopt;
}

}  // namespace

std::vector<httpd::HttpRoute> Actions::routes() {
    using Request = const httpd::HttpRequest&;
    return {{"POST", "/api/spawn", [this](Request request) { return spawn(request); }},
            {"POST", "/api/bootstrap", [this](Request request) { return bootstrap(request); }},
            {"POST", "/api/nodes/*", [this](Request request) { return act(request); }},
            {"POST", "/api/alerts/seen", [this](Request request) { return see(request); }},
            {"POST", "/api/experiments", [this](Request request) { return experiment(request); }},
            {"POST", "/api/experiments/stop", [this](Request request) { return stop_experiment(request); }}};
}

httpd::HttpResponse Actions::begin(const httpd::HttpRequest& request, Intent intent, unsigned status,
                                   std::function<void(SupervisorClient::Done)> start) {
    if (!supervisor_.present()) {
        const base::Error none{base::ErrorCode::not_found, "no supervisor: " + supervisor_.why_not()};
        audit_.add(moment_().wall, request.peer, intent.what, std::move(intent.detail), none.message);
        return httpd::error_response(none);
    }
    httpd::HttpResponse out;
    out.later = [this, peer = request.peer, intent = std::move(intent), status,
                 start = std::move(start)](httpd::HttpExchange exchange) {
        world_.on_note(
            {0, 0, "action", text_of(intent.detail, "node"), text_of(intent.detail, "mesh"), intent.words, {}},
            moment_());
        start([this, peer, intent, status, exchange](base::Result<json::object> answer) {
            audit_.add(moment_().wall, peer, intent.what, intent.detail, answer ? "done" : answer.error().message);
            reply_(exchange, answer ? httpd::json_response(*answer, status) : httpd::error_response(answer.error()));
        });
    };
    return out;
}

httpd::HttpResponse Actions::spawn(const httpd::HttpRequest& request) {
    auto intent = decode_spawn(request.body);
    if (!intent) return refuse(intent.error());
    json::object detail{{"mesh", intent->mesh},
                        {"type", intent->type},
                        {"count", intent->count},
                        {"cpu_millicores", intent->cpu_millicores},
                        {"memory_kib", intent->memory_kib}};
    std::string words = std::to_string(intent->count) + " more " + intent->type + (intent->count == 1 ? "" : "s") +
                        " in " + intent->mesh + " requested in the console";
    return begin(request, {"spawn", std::move(words), std::move(detail)}, 201,
                 [this, intent = std::move(*intent)](SupervisorClient::Done done) {
                     supervisor_.spawn(intent, std::move(done));
                 });
}

httpd::HttpResponse Actions::bootstrap(const httpd::HttpRequest& request) {
    auto meshes = decode_bootstrap(request.body);
    if (!meshes) return refuse(meshes.error());
    json::object detail;
    for (const MeshSpec& mesh : *meshes) {
        json::object types;
        for (const TypeSpec& type : mesh.per_mesh)
            types[type.type] = type.count;
        detail[mesh.mesh] = std::move(types);
    }
    return begin(
        request,
        {"bootstrap", "missing nodes of " + std::to_string(meshes->size()) + " meshes requested in the console",
         std::move(detail)},
        200, [this, meshes = std::move(*meshes)](SupervisorClient::Done done) {
            supervisor_.bootstrap(meshes, std::move(done));
        });
}

// "ID/ACTION".
httpd::HttpResponse Actions::act(const httpd::HttpRequest& request) {
    const std::size_t slash = request.rest.find('/');
    const auto id = base::EndpointId::parse(request.rest.substr(0, slash));
    const auto action =
        slash == std::string::npos ? std::nullopt : action_of(std::string_view(request.rest).substr(slash + 1));
    if (!action) return httpd::http_error(404, "no such path: use /api/nodes/ID/{stop,kill,restart,wedge,resume}");
    if (!id) return httpd::http_error(400, id.error().message, "id");
    if (const auto nothing = decode_nothing(request.body); !nothing) return refuse(nothing.error());
    const std::string word(name(*action));
    return begin(request, {word, word + " requested in the console", {{"node", id->hex()}}}, 200,
                 [this, action = *action, node = id->hex()](SupervisorClient::Done done) {
                     supervisor_.act(action, node, std::move(done));
                 });
}

httpd::HttpResponse Actions::experiment(const httpd::HttpRequest& request) {
    auto asked = decode_experiment(request.body);
    if (!asked) return refuse(asked.error());
    const std::string fault = text_of(*asked, "fault");
    const std::string what = fault.empty() ? text_of(*asked, "kind") : fault;
    return begin(
        request, {"experiment", what + " requested in the console", *asked}, 201,
        [this, asked = *asked](SupervisorClient::Done done) { supervisor_.experiment(asked, std::move(done)); });
}

httpd::HttpResponse Actions::stop_experiment(const httpd::HttpRequest& request) {
    if (const auto nothing = decode_nothing(request.body); !nothing) return refuse(nothing.error());
    return begin(request, {"experiment-stop", "end of the experiment requested in the console", {}}, 200,
                 [this](SupervisorClient::Done done) { supervisor_.stop_experiment(std::move(done)); });
}

// Marks an alert as seen. This is local to the console and needs no supervisor.
httpd::HttpResponse Actions::see(const httpd::HttpRequest& request) {
    const auto alert = decode_seen(request.body);
    if (!alert) return refuse(alert.error());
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
