#include "services/forward/operations.hpp"

#include <algorithm>
#include "base/encoding.hpp"
#include "kernel/wire/names.hpp"
#include "services/common/access_rules.hpp"

namespace grapevine::services::forward {

namespace {

namespace json = boost::json;

// Caches the descriptions of peers, because thousands of connections share the same few.
class ConnectionObjects {
public:
    explicit ConnectionObjects(const NodeView& view) : view_(view) {}

    json::object operator()(const ForwardedRow& row) {
        json::object out = row.peer ? peer(row.peer->id) : json::object();
        const bool is_ours = row.side == StreamSide::ours;
        if (!is_ours) {
            out["peer"] = row.peer->name();
            out["vouched"] = row.peer->is_vouched;
        }
        out.insert({{"number", row.number},
                    {"direction", is_ours ? "out" : "in"},
                    {"name", row.name},
                    {"local", row.local},
                    {"age_ms", base::json_ms(view_.now() - row.began)},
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
        out = {{"peer", view_.name_of(id)}, {"peer_id", id.hex()}};
        if (const std::string path = view_.path_to(id); !path.empty()) out["path"] = path;
        return out;
    }

    const NodeView& view_;
    std::map<base::EndpointId, json::object> peers_;
};

// Translates a name of the proxy, such as photos.nas.home.internal. Returns any other text as it is.
std::string as_service(const Call& call, const std::string& target) {
    const std::string own = call.use<NodeView>().node().own_name();
    return service_for_host(target, own.substr(0, own.find('.'))).value_or(target);
}

base::Status change_callers(Forwarder& forwarder, const Call& call, Forwarder::Lasts lasts) {
    std::vector<std::string> added = call.texts("add_callers"), removed = call.texts("remove_callers");
    for (std::vector<std::string>* list : {&added, &removed})
        for (std::string& who : *list) {
            auto entry = parse_allowed(who);
            if (!entry) return base::invalid("allow '" + base::printable(who) + "': " + entry.error().message);
            who = std::move(*entry);
        }
    const auto service = wire::parse_name("service", call.text("service"));
    return service ? forwarder.change_callers(*service, std::move(added), std::move(removed), lasts)
                   : tl::unexpected(service.error());
}

// Whether the request sets, changes or removes a rule with a Unix socket.
bool concerns_a_file(const ForwardRules& present, const ForwardRules& added, const Call& call) {
    const auto is_file = [&](const std::string& service) {
        return present.exposed.contains(service) && present.exposed.at(service).backend.is_unix();
    };
    const auto removed = StreamAddr::parse(call.text("remove_forward"));
    return is_file(call.text("service")) || is_file(call.text("remove_service")) || (removed && removed->is_unix()) ||
           std::ranges::any_of(added.exposed,
                               [&](const auto& one) { return one.second.backend.is_unix() || is_file(one.first); }) ||
           std::ranges::any_of(added.forwards, [](const auto& one) { return one.first.is_unix(); });
}

base::Status change_rules(Forwarder& forwarder, const Call& arguments) {
    ForwardTexts texts{arguments.texts("expose"), arguments.texts("allow"), arguments.texts("proxy_protocol"),
                       arguments.texts("forward"), arguments.texts("proxy")};
    for (std::string& text : texts.forward) {
        const std::size_t name = text.rfind('=') + 1;
        text = text.substr(0, name) + as_service(arguments, text.substr(name));
    }
    const auto lasts = arguments.flag("temporary") ? Forwarder::Lasts::until_stopped : Forwarder::Lasts::until_changed;
    const bool adds = texts.expose.size() + texts.allow.size() + texts.proxy_protocol.size() + texts.forward.size() +
                          texts.proxy.size() >
                      0;
    if (std::ranges::count(std::array{adds, arguments.has("service"), arguments.has("remove_service"),
                                      arguments.has("remove_forward")},
                           true) > 1)
        return base::invalid("request: adds rules, changes one or removes one, but not several of these");
    auto rules = parse_forward_rules(texts);
    if (!rules) return tl::unexpected(rules.error());
    if (arguments.asker() && concerns_a_file(forwarder.rules(), *rules, arguments))
        return base::fail(base::ErrorCode::denied,
                          "a rule with a Unix socket can be changed only on the node's own host");
    if (arguments.has("service")) return change_callers(forwarder, arguments, lasts);
    if (arguments.has("remove_service")) {
        const auto service = wire::parse_name("service", arguments.text("remove_service"));
        return service ? forwarder.remove_exposed(*service, lasts) : tl::unexpected(service.error());
    }
    if (arguments.has("remove_forward")) {
        const auto listen = StreamAddr::parse(arguments.text("remove_forward"));
        return listen ? forwarder.remove_forward(*listen, lasts) : base::invalid("forward: " + listen.error().message);
    }
    return adds ? forwarder.add(std::move(*rules), lasts) : base::Status();
}

// Where a rule in effect comes from.
template <typename Rules>
std::string_view origin_of(const typename Rules::value_type& rule, const Rules& settings, const Rules& lasting) {
    const auto is_in = [&](const Rules& rules) { return std::ranges::count(rules, rule) > 0; };
    return is_in(settings) ? "settings" : is_in(lasting) ? "saved" : "temporary";
}

// A pinned id is shown with its node's present name.
std::string shown_as(const Call& call, const std::string& who) {
    const auto id = base::EndpointId::parse(who);
    const std::string host = id ? call.use<Credentials>().host_of(*id) : "";
    return host.empty() ? who : host + " (" + id->short_hex() + ")";
}

// Warns of a target that no member is called. A name in another mesh cannot be checked here.
std::string warning_about_target(const Call& call, const std::string& target) {
    const std::string node(wire::split_service(target).node);
    const auto parts = wire::split_name(node);
    const std::string own = call.use<NodeView>().node().own_name();
    if (parts ? !own.starts_with(std::string(parts->mesh) + '.') : !wire::parse_name("", node)) return {};
    const auto meaning = call.use<Credentials>().meaning_of(node, Credentials::Hosts::any_dotted);
    return meaning ? "" : meaning.error().message;
}

CallResult list_rules(const Call& call) {
    const Forwarder& forwarder = call.use<Forwarder>();
    const ForwardRules &settings = forwarder.lasting().pinned, &lasting = forwarder.lasting().rules;
    json::array exposed, forwards;
    for (const auto& entry : forwarder.rules().exposed) {
        const auto& [service, rule] = entry;
        const auto warnings = forwarder.warnings(service, rule);
        exposed.push_back(json::object{
            {"service", service},
            {"backend", rule.backend.text()},
            {"allow", json::array(rule.allowed.begin(), rule.allowed.end())},
            {"allow_names", base::array_of(rule.allowed, [&](const auto& who) { return shown_as(call, who); })},
            {"proxy_protocol", rule.sends_proxy_header},
            {"origin", origin_of(entry, settings.exposed, lasting.exposed)},
            {"warnings", json::array(warnings.begin(), warnings.end())}});
    }
    for (const auto& entry : forwarder.rules().forwards) {
        json::array warnings;
        for (const std::string& text :
             {forwarder.why_not_listening(entry.first), warning_about_target(call, entry.second)})
            if (!text.empty()) warnings.emplace_back(text);
        forwards.push_back(json::object{{"listen", entry.first.text()},
                                        {"name", entry.second},
                                        {"origin", origin_of(entry, settings.forwards, lasting.forwards)},
                                        {"warnings", warnings}});
    }
    return json::object{{"exposed", exposed}, {"forwards", forwards}, {"node", call.use<NodeView>().node().own_name()}};
}

CallResult change_forwarding(const Call& call) {
    const base::Status changed = change_rules(call.use<Forwarder>(), call);
    return changed ? list_rules(call) : tl::unexpected(changed.error());
}

CallResult list_connections(const Call& call) {
    const Forwarder& forwarder = call.use<Forwarder>();
    return json::object{
        {"connections", base::array_of(forwarder.connections(), ConnectionObjects(call.use<NodeView>()))},
        {"failures", base::array_of(forwarder.failures(), ConnectionObjects(call.use<NodeView>()))}};
}

CallResult begin_dial(const Call& call) {
    const std::string name = as_service(call, call.text("name"));
    if (const auto valid = check_forward_target(name); !valid)
        return base::invalid("'" + base::printable(name) + "': " + valid.error().message);
    call.use<Forwarder>().dial(name, call.use<ClientSockets>().detach(call.client()));
    return {};
}

CallResult show_dial(const Call& call) {
    const Forwarder& forwarder = call.use<Forwarder>();
    const auto number = call.integer<std::uint64_t>("number");
    if (std::ranges::count(forwarder.connections(), number, &ForwardedRow::number) > 0)
        return json::object{{"open", true}};
    const auto ended = std::ranges::find(forwarder.dials(), number, &ForwardedRow::number);
    if (ended == forwarder.dials().end())
        return base::fail("the result of this dial is unknown: it is too old, or the node restarted");
    if (ended->end != ForwardEnd::finished) return base::fail(ended->reason);
    return json::object{{"open", false}};
}

}  // namespace

std::vector<Operation> forward_operations() {
    using enum Operation::Access;
    using P = Parameter;
    return {
        {"forwarding",
         "add or remove rules, and list all of them",
         opens_network,
         {P::texts("expose", "SERVICE=ADDR"), P::texts("allow", "SERVICE=WHO"), P::texts("proxy_protocol", "SERVICE"),
          P::texts("forward", "ADDR=NAME"), P::texts("proxy", "ADDR"),
          P::flag("temporary", "do not keep the change over a restart"),
          P::text("service", "change who may use this exposed service"), P::texts("add_callers", "with service: WHO"),
          P::texts("remove_callers", "with service: WHO"), P::text("remove_service", "stop exposing this service"),
          P::text("remove_forward", "stop listening at this address")},
         "exposed[], forwards[], node",
         change_forwarding},
        {"rules", "list the rules of forwarding", reads, {}, "exposed[], forwards[], node", list_rules},
        {"connections",
         "list the forwarded connections, and the last that failed",
         reads,
         {},
         "connections[], failures[]",
         list_connections},
        {"dial",
         "turn this control connection into a stream to a service",
         uses,
         {P::text("name", "the service, as home.db/pg", wire::kTicketTextMax).required()},
         "number, name, direction, local, peer, peer_id, path, age_ms, bytes_sent, bytes_received",
         begin_dial,
         "open_stream or connect"},
        {"dialled",
         "say how one of the last 256 dials has ended",
         uses,
         {P::integer("number", "from the result of dial", {0, kExactInJsonMax}).required()},
         "open",
         show_dial},
    };
}

std::string encode_dialled(const NodeView& view, const ForwardedRow& row) {
    return encode_control_answer(ConnectionObjects(view)(row));
}

}  // namespace grapevine::services::forward
