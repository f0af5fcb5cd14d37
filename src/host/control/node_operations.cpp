// The operations that belong to no service.

#include "base/encoding.hpp"
#include "host/control/control_request.hpp"
#include "host/control/fault_request.hpp"
#include "host/control/health_view.hpp"
#include "host/control/ledger_view.hpp"
#include "host/control/network_view.hpp"
#include "host/control/node_control.hpp"
#include "host/control/node_views.hpp"
#include "host/stack/services.hpp"
#include "host/telemetry/exporter_gzip.hpp"
#include "kernel/wire/names.hpp"
#include "services/delivery/operations.hpp"
#include "services/delivery/wire/delivery.hpp"
#include "services/fabric/lookup/lookup.hpp"
#include "services/fabric/watch/watch.hpp"

namespace grapevine::host {

namespace {

using services::Call;
using services::CallResult;
using services::Operation;
using services::Parameter;
using services::Reply;

constexpr base::Duration kPingLookupMax = std::chrono::seconds(3);
constexpr std::int64_t kLoadMsMax = std::chrono::milliseconds(std::chrono::days(30)).count();

template <boost::json::object (*view)(const Host&)>
CallResult show(const Call& call) {
    return view(call.use<Host>());
}

CallResult show_status(const Call& call) {
    boost::json::object status = call.use<NodeControl>().status();
    if (!call.flag("brief")) return status;
    for (const char* member : {"ticket", "ledger", "control"})
        status.erase(member);
    boost::json::object& counters = status["counters"].as_object();
    counters = {{"gossip.payload_sent", counters["gossip.payload_sent"]},
                {"gossip.payload_received", counters["gossip.payload_received"]}};
    return status;
}

CallResult show_network(const Call& call) {
    boost::json::object answer = network_result(call.use<Host>());
    answer["version"] = call.use<NodeControl>().version();
    return answer;
}

// Searches first, because only its parent knows a leaf.
void show_why(const Call& call, const services::Reply& reply) {
    Host& host = call.use<Host>();
    services::Lookup& lookup = host.stack().services()->lookup;
    const auto show = [&host, reply, name = call.text("name")](const fabric::Outcome&) {
        reply(host.view().why(name));
    };
    const auto full = host.stack().node().full_name(wire::split_service(call.text("name")).node);
    if (!full || !lookup.locator().needs_search(*full, services::Locator::Reuse::briefly)) return show({});
    lookup.ask(*full, call.now() + services::kLookupMax, call.now(), show, services::Locator::Reuse::briefly);
}

base::Error lookup_error(const std::string& name, const fabric::Outcome& outcome) {
    const bool is_absent =
        outcome.verdict == fabric::LookupStatus::no_such_node || outcome.verdict == fabric::LookupStatus::unknown_mesh;
    return {is_absent ? base::ErrorCode::not_found : base::ErrorCode::failed,
            "node '" + name + "': the lookup in its mesh failed: " +
                (outcome.text.empty() ? std::string(fabric::name(outcome.verdict)) : outcome.text)};
}

// A leaf, or a node of another mesh, is looked up first.
void ping_node(const Call& call, const Reply& reply) {
    const std::string name = call.text("name");
    const stack::StackView& view = call.use<Host>().view();
    NodeControl& control = call.use<NodeControl>();
    const auto peer = view.node().resolve(name);
    if (peer) return control.ping(name, *peer, reply);
    const std::string full = view.node().full_name(name).value_or(name);
    const auto parts = wire::split_name(full);
    const bool may_be_leaf =
        (!parts || !parts->digits.empty()) && call.use<services::Lookup>().locator().needs_search(full);
    if (!may_be_leaf &&
        (!parts || parts->digits.empty() || view.node().own_name().starts_with(std::string(parts->mesh) + '.'))) {
        const std::string why = view.why_not_reached(name);
        return reply(base::fail(peer.error().code, peer.error().message + (why.empty() ? "" : "; " + why)));
    }
    const auto found = [&control, name, reply](const fabric::Outcome& outcome) {
        if (outcome.verdict != fabric::LookupStatus::found || outcome.candidates.empty())
            return reply(tl::unexpected(lookup_error(name, outcome)));
        control.ping(name, outcome.candidates.front().id, reply);
    };
    call.use<services::Lookup>().ask(full, call.now() + kPingLookupMax, call.now(), found);
}

void begin_watching(const Call& call, const Reply& /*reply*/) {
    call.use<NodeControl>().observers().add({call.client()}, {true, !call.flag("own"), call.flag("telemetry")},
                                            R"({"ok":true,"watching":true})", call.integer<std::uint64_t>("after"));
}

void show_logs(const Call& call, const Reply& reply) {
    const auto records = call.use<Host>().node_telemetry().tap().logs(call.integer<std::size_t>("lines"));
    const boost::json::object answer{{"lines", base::array_of(records, log_text)}};
    if (!call.flag("follow")) return reply(answer);
    if (call.client() == 0) return reply(base::invalid("request: 'follow' needs the control socket"));
    call.use<NodeControl>().observers().add({call.client()}, {.logs = true}, services::encode_control_answer(answer));
}

CallResult show_metrics(const Call& call) {
    const std::string body = gzip(call.use<Host>().node_telemetry().metrics_request());
    return boost::json::object{{"body", base::base64_encode(base::as_bytes(body))}};
}

// Without a gateway in this mesh there is nobody to ask.
CallResult list_meshes(const Call& call) {
    services::Watch& watch = call.use<services::Watch>();
    const node::Node& node = call.use<services::NodeView>().node();
    const std::string own = node.own_name();
    if (node.members_of_type(node::kGatewayType) > 0) (void)watch.lease(own.substr(0, own.find('.')), call.now());
    std::set<std::string> meshes;
    std::ranges::move(watch.known_meshes(), std::inserter(meshes, meshes.end()));
    for (const fabric::Pin& pin : call.use<services::Credentials>().pins())
        meshes.insert(pin.mesh);
    return boost::json::object{{"meshes", boost::json::array(meshes.begin(), meshes.end())}};
}

void list_watched(const Call& call, const Reply& reply) {
    const std::string mesh = call.text("mesh");
    const Host& host = call.use<Host>();
    if (host.stack().node().own_name().starts_with(mesh + '.'))
        return reply(base::invalid("mesh " + mesh + ": is this node's own"));
    const base::Status leased = call.use<services::Watch>().lease(
        mesh, call.now(), [&host, reply](const services::WatchSource& source) { reply(watched_result(host, source)); });
    if (!leased) reply(tl::unexpected(leased.error()));
}

// A type is refused, because a change must not go to whichever of its nodes answers first.
CallResult connect_to_node(const Call& call) {
    const std::string given = call.text("node");
    const auto name = base::EndpointId::parse(given) ? given : call.use<services::NodeView>().node().full_name(given);
    if (!name) return tl::unexpected(name.error());
    if (const auto parts = wire::split_name(*name); parts ? parts->digits.empty() : !base::EndpointId::parse(*name))
        return base::invalid("'" + base::printable(given) + "': is not the name or id of one node");
    call.use<NodeControl>().connect({call.client()}, *name, call.milliseconds("deadline_ms"));
    return {};
}

CallResult set_log_level(const Call& call) {
    io::Log& log = call.use<Host>().runtime().log();
    if (call.has("filter")) {
        const auto filter = telemetry::Filter::parse(call.text("filter"));
        if (!filter) return base::invalid("filter: " + filter.error().message);
        log.set_filter(*filter);
    }
    return boost::json::object{{"filter", log.filter().text()}};
}

void inject_fault(const Call& call, const Reply& reply) {
    const auto wanted = decode_fault(call);
    if (!wanted) return reply(tl::unexpected(wanted.error()));
    NodeControl& control = call.use<NodeControl>();
    if (wanted->end) return reply(boost::json::object{{"ended", control.end_faults({call.client()})}});
    reply(control.begin_fault({call.client()}, wanted->spec));
}

std::vector<Parameter> load_parameters() {
    using P = Parameter;
    return services::delivery_parameters(
        {P::choice("kind", "send by default", {"send", "request"}),
         P::integer("rate", "messages per second; 0: send one for each answer", {0, 1'000'000}, 1000),
         P::integer("duration_ms", "0: until the client disconnects", {0, kLoadMsMax}),
         P::integer("payload_bytes", "of each message", {0, wire::kDeliverPayloadMax}, 200),
         P::integer("unanswered_max", "how many messages may be under way", {1, 16384}, 2048),
         P::integer("report_ms", "the time between lines of progress on the control socket; 0: none", {0, kLoadMsMax},
                    1000),
         P::text("outcomes_file", "a path to which the node writes each outcome")});
}

void produce_load(const Call& call, const Reply& reply) {
    call.use<LoadRunner>().start_load(call, reply);
}

CallResult stop_node(const Call& call) {
    call.use<NodeControl>().stop();
    return boost::json::object{{"stopping", true}};
}

std::vector<Operation> inspecting_operations() {
    using enum Operation::Access;
    using P = Parameter;
    return {
        {"ls", "list the members of the mesh", reads, {}, "name, nodes[], health", show<directory_result>},
        {"status",
         "show this node, its neighbours and its counters",
         reads,
         {P::flag("brief", "leave out the ticket, the ledger and nearly all counters")},
         "name, id, mesh, type, host, version, ticket, addrs[], pid, data_dir, started_unix_ms, uptime_ms, "
         "directory_size, "
         "neighbors[], udp, keeps[], load, health, allows_faults, faults[], counters, ledger, control",
         show_status},
        {"health",
         "say what is wrong with this node",
         reads,
         {},
         "name, id, state, text, issues[], refused, seeds[]",
         show<health_result>},
        {"why",
         "show what this node knows about another, and why it cannot be reached",
         reads,
         {P::text("name", "a name, an id, or four or more digits of an id", services::kNameArgumentMax).required()},
         "by, asked, acquaintance, verdict, obstacle, name, id, known, digest, neighbor, eager, connections[], "
         "paths[], addresses[], events[], forgotten, fits[]",
         show_why},
        {"ping",
         "measure a round trip to another node",
         reads,
         {P::text("name", "a full name in any mesh, or an id in this one", services::kNameArgumentMax).required()},
         "name, id, rtt_us, clock_ahead_ms",
         ping_node},
        {"network",
         "show this node's NAT type, relays and addresses",
         reads,
         {},
         "name, version, bound[], announced[], peers, seen[], udp, nat, port_mapping, port_mapping_why_not, relays[]",
         show_network},
        {"ledger",
         "count the live objects by kind, to find leaks",
         reads,
         {},
         "name, kinds[], invariants_broken, invariants_broken_ever, kernel",
         show<ledger_result>},
    };
}

std::vector<Operation> observing_operations() {
    using enum Operation::Access;
    using P = Parameter;
    return {
        {"watch",
         "receive the events of this node on this connection",
         reads,
         {P::flag("own", "only those about its own health, neighbours and faults"),
          P::flag("telemetry", "also its spans and log records"),
          P::integer("after", "with telemetry: the last sequence number received", {0, services::kExactInJsonMax})},
         "watching",
         begin_watching,
         "on_event or watch"},
        {"logs",
         "show the last lines of this node's log",
         reads,
         {P::integer("lines", "how many, of the last 32 KiB", {0, 1000}, 100),
          P::flag("follow", "then receive new lines on this connection")},
         "lines[]",
         show_logs},
        {"metrics", "show all metrics as an OTLP request, in gzip and base64", reads, {}, "body", show_metrics},
        {"meshes",
         "list the other meshes that are known, and follow that list for 30 s",
         uses,
         {},
         "meshes[]",
         list_meshes},
        {"watched",
         "list the members of another mesh, and watch it for 30 s",
         uses,
         {P::text("mesh", "its name", wire::kNameMax).required()},
         "mesh, state, gateway, text, nodes[]",
         list_watched},
        {"connect",
         "turn this control connection into one to another node",
         uses,
         {P::text("node", "its name or id", services::kNameArgumentMax).required(),
          P::integer("deadline_ms", "how long to try", {1, base::in_ms(delivery::kDeadlineMax)}, 8000)},
         "name, id, host",
         connect_to_node,
         "the control socket"},
    };
}

}  // namespace

std::vector<Operation> node_operations() {
    using enum Operation::Access;
    using P = Parameter;
    std::vector<Operation> all = inspecting_operations();
    std::ranges::move(observing_operations(), std::back_inserter(all));
    all.insert(all.end(),
               {{"log-level",
                 "show or set what this node logs and traces",
                 changes,
                 {P::text("filter", "a level and exceptions, such as info,gossip=debug")},
                 "filter",
                 set_log_level},
                {"produce", "send messages at a given rate, and measure them", uses, load_parameters(),
                 "elapsed_ms, due, submitted, unanswered, ended, acknowledged_per_s, latency_us, unsubmitted, lost",
                 produce_load},
                {"fault", "inject faults until the caller disconnects; needs --allow-faults", uses, fault_parameters(),
                 "fault, ended", inject_fault},
                {"stop", "leave the mesh, as after SIGTERM", changes_locally, {}, "stopping", stop_node}});
    return all;
}

}  // namespace grapevine::host
