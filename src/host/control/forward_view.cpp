#include "host/control/forward_view.hpp"

#include <algorithm>
#include <map>

#include <boost/json/serialize.hpp>

#include "host/control/fabric_views.hpp"
#include "host/control/json.hpp"
#include "host/control/node_views.hpp"
#include "host/host.hpp"

namespace grapevine::io {
namespace {

namespace json = boost::json;

// Thousands of connections have the same few peers.
class ConnectionObjects {
public:
    explicit ConnectionObjects(const Host& host) : host_(host) {}

    json::object operator()(const ForwardedRow& row) {
        json::object out = row.peer ? peer(row.peer->id) : json::object();
        const bool is_ours = row.side == stack::StreamSide::ours;
        if (!is_ours) {
            out["peer"] = row.peer->name();
            out["vouched"] = row.peer->is_vouched;
        }
        out.insert({{"number", row.number},
                    {"direction", is_ours ? "out" : "in"},
                    {"name", row.name},
                    {"local", row.local},
                    {"age_ms", json_ms(host_.now() - row.began)},
                    {"bytes_sent", row.sent},
                    {"bytes_received", row.received}});
        if (row.end != ForwardEnd::finished)
            out.insert({{"outcome", kForwardEnds[static_cast<std::size_t>(row.end)]}, {"reason", row.reason}});
        return out;
    }

private:
    const json::object& peer(const base::EndpointId& id) {
        json::object& out = peers_[id];
        if (!out.empty()) return out;
        out = {{"peer", name_anywhere(host_, id)}, {"peer_id", id.hex()}};
        for (const stack::WhyPath& path : host_.stack().why(id.hex(), host_.now()).paths)
            if (path.row.is_active) out["path"] = path.remote_text + (path.row.is_doubted ? " (silent)" : "");
        return out;
    }

    const Host& host_;
    std::map<base::EndpointId, json::object> peers_;
};

}  // namespace

std::string change_forwarding(Host& host, const ForwardingRequest& request) {
    Forwarder& forwarder = host.forwarder();
    const base::Status changed = request.remove_service   ? forwarder.remove_exposed(*request.remove_service)
                                 : request.remove_forward ? forwarder.remove_forward(*request.remove_forward)
                                                          : forwarder.add(request.add);
    if (!changed) return encode_control_error(changed.error());
    json::array exposed, forwards;
    for (const auto& [service, rule] : forwarder.rules().exposed) {
        const auto warnings = forwarder.warnings(service, rule);
        exposed.push_back(json::object{{"service", service},
                                       {"backend", rule.backend.text()},
                                       {"allow", json::array(rule.allowed.begin(), rule.allowed.end())},
                                       {"proxy_protocol", rule.sends_proxy_header},
                                       {"warnings", json::array(warnings.begin(), warnings.end())}});
    }
    for (const auto& [listen, name] : forwarder.rules().forwards)
        forwards.push_back(json::object{{"listen", listen.text()}, {"name", name}});
    return json::serialize(json::object{{"ok", true}, {"exposed", exposed}, {"forwards", forwards}});
}

std::string encode_connections(Host& host) {
    const Forwarder& forwarder = host.forwarder();
    return json::serialize(json::object{{"ok", true},
                                        {"connections", array_of(forwarder.connections(), ConnectionObjects(host))},
                                        {"failures", array_of(forwarder.failures(), ConnectionObjects(host))}});
}

std::string encode_dialled(const Host& host, const ForwardedRow& row) {
    json::object answer = ConnectionObjects(host)(row);
    answer["ok"] = true;
    return json::serialize(answer);
}

std::string encode_dial_state(const Forwarder& forwarder, std::uint64_t number) {
    if (std::ranges::count(forwarder.connections(), number, &ForwardedRow::number) > 0)
        return R"({"ok":true,"open":true})";
    const auto ended = std::ranges::find(forwarder.dials(), number, &ForwardedRow::number);
    if (ended == forwarder.dials().end())
        return encode_control_error({base::ErrorCode::failed, "the node has restarted, or has forgotten how it ended"});
    return ended->end == ForwardEnd::finished ? R"({"ok":true,"open":false})"
                                              : encode_control_error({base::ErrorCode::failed, ended->reason});
}

}  // namespace grapevine::io
