#include "tools/console/member_api.hpp"

#include <boost/json/serialize.hpp>

#include "base/json.hpp"
#include "host/control/control_request.hpp"

namespace grapevine::console {

std::vector<httpd::HttpRoute> MemberApi::routes() {
    using Request = const httpd::HttpRequest&;
    return {{"GET", "/api/members", [this](Request request) { return ask(request, {{"op", "members"}}, {}); }},
            {"POST", "/api/members", [this](Request request) { return change(request); }}};
}

httpd::HttpResponse MemberApi::change(const httpd::HttpRequest& request) {
    const auto asked = base::parse_json_object("body", request.body);
    if (!asked) return httpd::http_error(400, asked.error().message);
    const std::string op = base::text_in(*asked, "op");
    if (op != "invite" && op != "withdraw" && op != "remove")
        return httpd::http_error(400, "op: must be invite, withdraw or remove", "op");
    if (const auto valid = host::decode_control_request(request.body); !valid)
        return httpd::http_error(400, valid.error().message);
    return ask(
        request, *asked,
        [this, op, peer = request.peer, asked = *asked](const boost::json::object* answer, const std::string& error) {
            boost::json::object detail = asked;
            detail.erase("op");
            for (const char* member : {"node", "id"})
                if (answer != nullptr && answer->contains(member)) detail[member] = answer->at(member);
            audit_.add(parts_.moment().wall, peer, op, std::move(detail), answer != nullptr ? "done" : error);
        });
}

httpd::HttpResponse MemberApi::ask(const httpd::HttpRequest& request, const boost::json::object& asked,
                                   Outcome outcome) {
    const auto id = base::EndpointId::parse(request.parameter("node"));
    if (!id) return httpd::http_error(400, id.error().message, "node");
    const auto route = parts_.route_to(*id);
    if (!route) return httpd::http_error(404, kNoRoute, "node");
    httpd::HttpResponse response;
    response.later = [this, outcome, query = NodeAsker::Query{"it", boost::json::serialize(asked), *route}](
                         httpd::HttpExchange exchange) {
        const auto answered = [this, exchange, outcome](const boost::json::object& answers,
                                                        const boost::json::object& errors) {
            const boost::json::object* answer = answers.at("it").if_object();
            const std::string error = base::text_in(errors, "it");
            if (outcome) outcome(answer, error);
            parts_.reply(exchange, answer != nullptr ? httpd::json_response(*answer) : httpd::http_error(409, error));
        };
        if (const auto sent = parts_.asker.ask({query}, answered); !sent)
            parts_.reply(exchange, httpd::error_response(sent.error()));
    };
    return response;
}

}  // namespace grapevine::console
