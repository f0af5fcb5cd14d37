#include "tools/console/member_api.hpp"

#include <boost/json/serialize.hpp>

#include "base/encoding.hpp"
#include "base/json.hpp"
#include "host/control/control_request.hpp"
#include "services/leaves/frames.hpp"

namespace grapevine::console {

namespace {

constexpr std::size_t kFullMembersMax = 16'384;  // As many as a directory holds.

}  // namespace

std::vector<httpd::HttpRoute> MemberApi::routes() {
    using Request = const httpd::HttpRequest&;
    return {{"GET", "/api/members", [this](Request request) { return list(request, {{"op", "members"}}); }},
            {"GET", "/api/leaves", [this](Request request) { return list(request, {{"op", "leaves"}}); }},
            {"GET", "/api/groups", [this](Request request) { return ask(request, {{"op", "groups"}}, {}); }},
            {"POST", "/api/members", [this](Request request) { return change(request); }}};
}

// Pages of leaves are equally long in both operations, so that the browser can merge them.
httpd::HttpResponse MemberApi::list(const httpd::HttpRequest& request, boost::json::object asked) {
    for (const char* name : {"after", "only"})
        if (const std::string value(request.parameter(name)); !value.empty()) asked[name] = base::printable(value, 64);
    if (asked.contains("only"))
        asked["limit"] = base::text_in(asked, "only") == "leaves" ? wire::kLeafRowsMax : kFullMembersMax;
    if (const auto valid = host::decode_control_request(boost::json::serialize(asked)); !valid)
        return httpd::http_error(400, valid.error().message);
    return ask(request, asked, {});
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
