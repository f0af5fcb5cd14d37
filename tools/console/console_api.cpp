#include "tools/console/console_api.hpp"
#include "base/json.hpp"
#include "kernel/wire/topic_names.hpp"

#include <utility>

#include <boost/json/serialize.hpp>

namespace grapevine::console {
namespace {

namespace json = boost::json;

// 2^53, beyond which JSON's numbers are not exact.
constexpr std::uint64_t kNumberMax = 1ULL << 53U;
// A node answers within 8 s, including a lookup in another mesh and the ping itself.
constexpr base::Duration kPingDeadline = std::chrono::seconds(10);

std::string request_about(std::string_view op, const std::string& name) {
    return json::serialize(json::object{{"op", op}, {"name", name}});
}

}  // namespace

std::vector<httpd::HttpRoute> ConsoleApi::routes() {
    using Request = const httpd::HttpRequest&;
    return {
        {"GET", "/api/world", [this](Request request) { return world(request); }},
        {"GET", "/api/links", [this](Request request) { return links(request); }},
        {"GET", "/api/world/at", [this](Request request) { return world_at(request); }},
        {"GET", "/api/live", [this](Request request) { return live(request); }},
        {"GET", "/api/timeline", [this](Request request) { return timeline(request); }},
        {"GET", "/api/messages", [this](Request request) { return messages(request); }},
        {"GET", "/api/history", [this](Request) { return httpd::json_response(history_json(parts_.world)); }},
        {"GET", "/api/nodes/*", [this](Request request) { return node(request); }},
        {"GET", "/api/pair", [this](Request request) { return pair(request); }},
        {"GET", "/api/topics", [this](Request request) { return topics(request); }},
        {"GET", "/api/forwarding", [this](Request request) { return forwarding(request); }},
        {"GET", "/api/experiments", [this](Request) { return experiments(); }},
        {"GET", "/api/openapi.json",
         [](Request) { return httpd::HttpResponse{200, "application/json", std::string(openapi_text())}; }},
        {"GET", "/readyz", [this](Request) { return ready(); }},
        {"GET", "/metrics",
         [this](Request) {
             return httpd::HttpResponse{200, "application/openmetrics-text; version=1.0.0; charset=utf-8",
                                        parts_.metrics()};
         }},
    };
}

httpd::HttpResponse ConsoleApi::world(const httpd::HttpRequest& request) {
    const auto links_max = request.number("links_max", kNumberMax, 0, kNumberMax);
    if (!links_max) return httpd::http_error(400, links_max.error().message, "links_max");
    parts_.attend();
    const Overlay overlay = parts_.world.links().size() > *links_max ? Overlay::left_out : Overlay::told;
    const auto fresh = [&] {
        return httpd::json_response(world_json(parts_.world, parts_.facts(), parts_.moment(), overlay));
    };
    if (overlay == Overlay::told || !request.accepts_gzip) return fresh();
    if (!snapshot_ || snapshot_->made + kSnapshotKept < parts_.moment().now) {
        httpd::HttpResponse response = httpd::compressed(fresh());
        snapshot_ = {parts_.moment().now, std::move(response)};  // The snapshot's age counts from its completion.
    }
    return snapshot_->response;
}

httpd::HttpResponse ConsoleApi::links(const httpd::HttpRequest& request) {
    const std::string_view mesh = request.parameter("mesh");
    const auto node = base::EndpointId::parse(request.parameter("node"));
    if (mesh.empty() && !node)
        return httpd::http_error(400, "links: either mesh or the id of a node is required", "node");
    json::array links;
    std::size_t left_out = 0;
    parts_.world.links().each([&](const LinkId& id, const LinkRow& row) {
        if (id.kind != LinkKind::overlay || !(node ? id.a == *node || id.b == *node : row.mesh == mesh)) return;
        if (links.size() < kLinksMax)
            links.emplace_back(link_json(id, row));
        else
            ++left_out;
    });
    return httpd::json_response(json::object{{"links", std::move(links)}, {"left_out", left_out}});
}

httpd::HttpResponse ConsoleApi::world_at(const httpd::HttpRequest& request) {
    const auto unix_ms = request.number("unix_ms", 0, 1, kNumberMax);
    if (!unix_ms || *unix_ms == 0)
        return httpd::http_error(400, unix_ms ? "unix_ms: is required" : unix_ms.error().message, "unix_ms");
    const auto links_max = request.number("links_max", kNumberMax, 0, kNumberMax);
    if (!links_max) return httpd::http_error(400, links_max.error().message, "links_max");
    auto past = parts_.world.at(*unix_ms);
    if (!past) {
        return httpd::http_error(404,
                                 "unix_ms: history is available only from " +
                                     std::to_string(parts_.world.past_since_unix_ms()) + " on, an hour at most",
                                 "unix_ms");
    }
    const bool left_out = past->links.size() > *links_max;
    if (left_out) {
        std::erase_if(past->links, [mesh = request.parameter("mesh")](const auto& link) {
            return link.first.kind == LinkKind::overlay && link.second.mesh != mesh;
        });
    }
    json::object out = past_json(*past, *unix_ms);
    out["overlay_left_out"] = left_out;
    return httpd::json_response(out);
}

httpd::HttpResponse ConsoleApi::live(const httpd::HttpRequest& request) {
    parts_.attend();
    std::optional<Version> after;
    const std::string_view given =
        request.last_event_id.empty() ? request.parameter("after") : std::string_view(request.last_event_id);
    if (!given.empty()) {
        const auto version = httpd::parse_number("after", given, 0, kNumberMax);
        if (!version) return httpd::http_error(400, version.error().message, "after");
        after = *version;
    }
    const auto wanted = request.number("overlay", 1, 0, 1);
    if (!wanted) return httpd::http_error(400, wanted.error().message, "overlay");
    const Overlay overlay = *wanted != 0 ? Overlay::told : Overlay::left_out;
    httpd::HttpResponse out;
    out.content_type = "text/event-stream";
    out.stream = [this, after, overlay](httpd::HttpExchange exchange) { parts_.open_live(exchange, after, overlay); };
    return out;
}

httpd::HttpResponse ConsoleApi::timeline(const httpd::HttpRequest& request) {
    const auto before = request.number("before", 0, 0, kNumberMax);
    const auto limit = request.number("limit", 100, 1, kEventsMax);
    const auto links = request.number("links", 1, 0, 1);
    for (const auto* checked : {&before, &limit, &links})
        if (!*checked) return httpd::error_response(checked->error());
    TimelineFilter filter;
    filter.before_seq = *before;
    filter.limit = *limit;
    filter.kind = request.parameter("kind");
    filter.node = request.parameter("node");
    filter.mesh = request.parameter("mesh");
    filter.text = request.parameter("text");
    filter.links = *links != 0;
    parts_.flush_timeline();
    const auto stored = parts_.store.find_timeline(filter);
    return httpd::json_response(timeline_json(stored ? *stored : parts_.world.timeline().find(filter)));
}

httpd::HttpResponse ConsoleApi::messages(const httpd::HttpRequest& request) {
    const auto limit = request.number("limit", 100, 1, World::kSamplesMax);
    return limit ? httpd::json_response(messages_json(parts_.world, *limit)) : httpd::error_response(limit.error());
}

// Handles the paths "ID" and "ID/log".
httpd::HttpResponse ConsoleApi::node(const httpd::HttpRequest& request) {
    const std::size_t slash = request.rest.find('/');
    const auto id = base::EndpointId::parse(request.rest.substr(0, slash));
    if (!id) return httpd::http_error(400, id.error().message, "id");
    if (slash == std::string::npos) return node_row(*id, request);
    return request.rest.substr(slash) == "/log" ? node_log(*id, request) : httpd::http_error(404, "no such path");
}

// Picks a node to ask about `id`: an accuser, else a neighbour, else any other member of its mesh.
std::optional<host::ControlRoute> ConsoleApi::witness_of(const base::EndpointId& id, const NodeRow& row) const {
    const auto answers = [&](const base::EndpointId& other) {
        const NodeRow* found = parts_.world.nodes().find(other);
        return other != id && found != nullptr && found->profile && found->process != ProcessState::wedged &&
               found->digest.mesh == row.digest.mesh;
    };
    for (const auto* ids : {&row.suspected_by, &row.digest.neighbors})
        if (const auto other = std::ranges::find_if(*ids, answers); other != ids->end()) return parts_.route_to(*other);
    std::optional<host::ControlRoute> found;
    parts_.world.nodes().each([&](const base::EndpointId& other, const NodeRow&) {
        if (!found && answers(other)) found = parts_.route_to(other);
    });
    return found;
}

httpd::HttpResponse ConsoleApi::node_row(const base::EndpointId& id, const httpd::HttpRequest& request) {
    const NodeRow* row = parts_.world.nodes().find(id);
    if (row == nullptr) return httpd::http_error(404, "node " + id.hex() + ": is not known here", "id");
    json::object out = node_json(id, *row, parts_.moment());
    for (const char* member : {"status", "why", "ledger", "network"})
        out[member] = nullptr;
    std::vector<NodeAsker::Query> questions;
    const auto by = base::EndpointId::parse(request.parameter("by"));
    if (!by && !request.parameter("by").empty()) return httpd::http_error(400, by.error().message, "by");
    if (const auto own = row->profile ? parts_.route_to(id) : std::nullopt) {
        questions.push_back({"network", R"({"op":"network"})", *own});
        questions.push_back({"status", R"({"op":"status"})", *own});
        questions.push_back({"ledger", R"({"op":"ledger"})", *own});
    }
    if (const auto witness = by ? parts_.route_to(*by) : witness_of(id, *row))
        questions.push_back({"why", request_about("why", id.hex()), *witness});
    if (questions.empty()) return httpd::json_response(out);
    httpd::HttpResponse response;
    response.later = [this, questions = std::move(questions), row = std::move(out)](httpd::HttpExchange exchange) {
        const auto asked =
            parts_.asker.ask(questions, [this, exchange, row](const json::object& answers, const json::object&) {
                json::object body = row;
                for (const auto& member : answers)
                    body[member.key()] = member.value();
                parts_.reply(exchange, httpd::json_response(body));
            });
        if (!asked) parts_.reply(exchange, httpd::error_response(asked.error()));
    };
    return response;
}

httpd::HttpResponse ConsoleApi::node_log(const base::EndpointId& id, const httpd::HttpRequest& request) {
    const auto lines = request.number("lines", 100, 1, kLogLinesMax);
    if (!lines) return httpd::error_response(lines.error());
    // A supervisor also has the log of a node that hangs or has ended.
    if (const NodeRow* row = parts_.world.nodes().find(id);
        !parts_.supervisor.present() || (row != nullptr && !row->supervised))
        return relay(id, {{"op", "logs"}, {"lines", *lines}});
    httpd::HttpResponse response;
    response.later = [this, id, count = *lines](httpd::HttpExchange exchange) {
        parts_.supervisor.ask(
            {{"op", "logs"}, {"node", id.hex()}, {"lines", count}},
            [this, exchange](const base::Result<json::object>& answer) {
                parts_.reply(exchange, answer ? httpd::json_response(*answer) : httpd::error_response(answer.error()));
            });
    };
    return response;
}

// Queries only `from`, because a third node knows nothing about the path between `from` and `to`.
httpd::HttpResponse ConsoleApi::pair(const httpd::HttpRequest& request) {
    const auto from = base::EndpointId::parse(request.parameter("from"));
    const auto to = base::EndpointId::parse(request.parameter("to"));
    if (!from || !to) return httpd::http_error(400, (from ? to : from).error().message, from ? "to" : "from");
    const NodeRow* asker = parts_.world.nodes().find(*from);
    const NodeRow* target = parts_.world.nodes().find(*to);
    if (asker == nullptr || target == nullptr)
        return httpd::http_error(404, "this node is not known here", asker != nullptr ? "to" : "from");
    const auto route = parts_.route_to(*from);
    if (!route) return httpd::http_error(404, kNoRoute, "from");
    const std::string& name = target->digest.name;
    const NodeAsker::Query ping{"ping", request_about("ping", name), *route, kPingDeadline};
    const NodeAsker::Query why{"why", request_about("why", name), *route};
    httpd::HttpResponse response;
    response.later = [this, ping, why](httpd::HttpExchange exchange) {
        const auto pinged = [this, exchange, why](const json::object& answers, const json::object& errors) {
            json::object body = answers;
            body["ping_error"] = errors.empty() ? nullptr : errors.at("ping");
            explain_ping(exchange, why, std::move(body));
        };
        if (const auto asked = parts_.asker.ask({ping}, pinged); !asked)
            parts_.reply(exchange, httpd::error_response(asked.error()));
    };
    return response;
}

// Runs after the ping, so that the answer to `why` includes the ping's attempts.
void ConsoleApi::explain_ping(httpd::HttpExchange exchange, const NodeAsker::Query& why, json::object body) {
    const auto explained = [this, exchange, body = std::move(body)](const json::object& answers,
                                                                    const json::object& errors) {
        if (!errors.empty()) {
            const std::string error(errors.at("why").as_string());
            return parts_.reply(exchange, httpd::http_error(503, "the first node cannot be asked: " + error, "from"));
        }
        json::object all = body;
        all["why"] = answers.at("why");
        parts_.reply(exchange, httpd::json_response(all));
    };
    if (const auto asked = parts_.asker.ask({why}, explained); !asked)
        parts_.reply(exchange, httpd::error_response(asked.error()));
}

httpd::HttpResponse ConsoleApi::relay(const base::EndpointId& node, const json::object& request) {
    const auto route = parts_.route_to(node);
    if (!route) return httpd::http_error(404, kNoRoute, "node");
    httpd::HttpResponse response;
    response.later = [this,
                      query = NodeAsker::Query{"it", json::serialize(request), *route}](httpd::HttpExchange exchange) {
        const auto answered = [this, exchange](const json::object& answers, const json::object& errors) {
            parts_.reply(exchange, errors.empty() ? httpd::json_response(answers.at("it").as_object())
                                                  : httpd::http_error(503, base::text_in(errors, "it"), "node"));
        };
        if (const auto sent = parts_.asker.ask({query}, answered); !sent)
            parts_.reply(exchange, httpd::error_response(sent.error()));
    };
    return response;
}

// The chosen node queries the logs' holders, so the answer contains only what that node may see. To observe is not to
// read events, so a tail is read by the seat, with its own grants.
httpd::HttpResponse ConsoleApi::topics(const httpd::HttpRequest& request) {
    constexpr int kTailMs = 5000;
    const auto id = base::EndpointId::parse(request.parameter("node"));
    if (!id) return httpd::http_error(400, id.error().message, "node");
    const std::string pattern(request.parameter("tail"));
    if (pattern.empty()) return relay(*id, {{"op", "topics"}});
    if (const auto valid = wire::check_pattern(pattern); !valid)
        return httpd::http_error(400, valid.error().message, "tail");
    return relay(parts_.seat().value_or(*id), {{"op", "topics"}, {"pattern", pattern}, {"tail_ms", kTailMs}});
}

httpd::HttpResponse ConsoleApi::forwarding(const httpd::HttpRequest& request) {
    const auto id = base::EndpointId::parse(request.parameter("node"));
    if (!id) return httpd::http_error(400, id.error().message, "node");
    const std::string_view what = request.parameter("what");
    if (what != "rules" && what != "connections")
        return httpd::http_error(400, "what: must be rules or connections", "what");
    return relay(*id, {{"op", what}});
}

httpd::HttpResponse ConsoleApi::experiments() {
    if (!parts_.supervisor.present()) return httpd::http_error(404, "no supervisor: " + parts_.supervisor.why_not());
    httpd::HttpResponse response;
    response.later = [this](httpd::HttpExchange exchange) {
        parts_.supervisor.ask({{"op", "experiments"}}, [this, exchange](const base::Result<json::object>& answer) {
            parts_.reply(exchange, answer ? httpd::json_response(*answer) : httpd::error_response(answer.error()));
        });
    };
    return response;
}

httpd::HttpResponse ConsoleApi::ready() {
    const std::string why = parts_.why_not_ready();
    return why.empty() ? httpd::HttpResponse{200, "text/plain", "ok\n"}
                       : httpd::HttpResponse{503, "text/plain", why + "\n"};
}

}  // namespace grapevine::console
