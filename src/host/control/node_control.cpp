#include "host/control/node_control.hpp"

#include "base/encoding.hpp"
#include "base/json.hpp"
#include "host/control/control_request.hpp"
#include "host/control/fault_request.hpp"
#include "host/control/health_view.hpp"
#include "host/control/node_views.hpp"
#include "host/events/event_clients.hpp"
#include "host/forward_port.hpp"
#include "host/stack/services.hpp"
#include "platform/log/audit_log.hpp"
#include "platform/net/stream_io.hpp"

namespace grapevine::host {

namespace {

bool waits(const services::Operation& operation) {
    return std::holds_alternative<services::Operation::Waiting>(operation.run);
}

bool asks_to_connect(std::string_view line) {
    const auto request = base::parse_json_object("request", line);
    return request && base::text_in(*request, "op") == "connect";
}

bool is_about_self(const stack::Event& event) {
    return std::holds_alternative<stack::MeshNeighborChanged>(event) ||
           std::holds_alternative<stack::LimitExceeded>(event) || std::holds_alternative<stack::LimitKept>(event);
}

base::Result<services::Arguments> decode_call(std::string_view name, std::string_view arguments) {
    const auto operation = find_operation(name);
    if (!operation) return tl::unexpected(operation.error());
    auto given = base::parse_json_object("request", arguments.empty() ? "{}" : arguments);
    auto checked = given ? services::Arguments::check(**operation, std::move(*given)) : tl::unexpected(given.error());
    if (!checked || (*operation)->library_function.empty()) return checked;
    return base::invalid("request: '" + std::string(name) + "' is a stream; in a library, use " +
                         std::string((*operation)->library_function));
}

}  // namespace

NodeControl::NodeControl(Host& host, NodeRecord record, LoadRunner& loads, std::function<void()> stop)
    : host_(host),
      record_(std::move(record)),
      loads_(loads),
      stop_(std::move(stop)),
      server_(host.runtime(), record_.data_dir, *this, host.ledger()),
      observers_(server_, host.node_telemetry().tap(), host.control_tunnels().permissions()) {
    host.stack().add_components(components_);
    components_.add(*this, host, loads, host.forwarder());
    components_.add<services::NodeView, services::EventSessions, forward::ClientSockets>(host.view(), *this, *this);
}

NodeControl::~NodeControl() = default;

base::Result<forward::SocketPtr> NodeControl::adopt(const base::EndpointId& node) {
    auto ends = io::socket_pair();
    if (!ends) return tl::unexpected(ends.error());
    server_.adopt(std::move(ends->first), node);
    return forwarded_socket(host_.runtime(), std::move(ends->second));
}

void NodeControl::connect(ClientId client, const std::string& node, base::Duration patience) {
    base::Bytes unsent = base::to_bytes(server_.unread(client));
    host_.control_tunnels().open(node, patience, detach(client.value), std::move(unsent));
}

// Changes and refusals also go to the node's log, which the host may keep for longer than the audit log.
base::Status NodeControl::check_remote(const services::Asker& asker, const services::Arguments& request) {
    base::Status allowed = host_.control_tunnels().permissions().check(*asker.node, request);
    if (allowed && !request.operation().is_change()) return allowed;
    if (allowed && !remote_changes_.take(kRemoteChanges, host_.now()))
        allowed = base::fail(base::ErrorCode::busy, "too many changes from other nodes; try again in a second");
    host_.runtime().log().write(io::LogLevel::info, "control.remote", "%s asks for %s%s", describe(asker).c_str(),
                                std::string(request.operation().name).c_str(), allowed ? "" : ", and is refused");
    return allowed;
}

// The requests that follow a `connect` are meant for another node. They must not run here if it fails.
base::Status NodeControl::on_line(ClientId client, std::string_view line) {
    auto arguments = decode_control_request(line);
    const bool is_connect = arguments ? arguments->operation().name == "connect" : asks_to_connect(line);
    const auto node = server_.node_of(client);
    base::Status allowed = !arguments ? tl::unexpected(arguments.error())
                           : node     ? check_remote({client.value, node}, *arguments)
                                      : base::Status();
    if (!allowed && !is_connect) return allowed;
    const services::Reply reply = [this, client, is_connect](const services::CallResult& result) {
        is_connect && !result ? server_.dismiss(client, result.error())
                              : server_.answer(client, services::encode_control_answer(result));
    };
    allowed ? run(std::move(*arguments), client, reply) : reply(tl::unexpected(allowed.error()));
    return {};
}

bool NodeControl::may_take_long(std::string_view line) const {
    const auto arguments = decode_control_request(line);
    return arguments && waits(arguments->operation());
}

void NodeControl::call(std::string_view operation, std::string_view arguments, services::Reply reply) {
    auto checked = decode_call(operation, arguments);
    if (checked) return run(std::move(*checked), {}, std::move(reply));
    defer([reply = std::move(reply), error = checked.error()] { reply(tl::unexpected(error)); });
}

std::string NodeControl::describe(const services::Asker& asker) const {
    if (asker.client == 0) return "the application";
    if (!asker.node) {
        const std::string user = server_.user_of({asker.client});
        return user.empty() ? "a local user" : "local user " + user;
    }
    const std::string host = host_.stack().services()->admission.host_of(*asker.node);
    return host_.view().caller_of(*asker.node).name() + (host.empty() ? "" : " (" + host + ")");
}

// Returns `reply`, extended to write the audit log if the request is a change. Without arguments, an operation that
// has parameters only shows its setting.
services::Reply NodeControl::audited(const services::Arguments& request, const services::Asker& asker,
                                     services::Reply reply) const {
    const services::Operation& operation = request.operation();
    if (!operation.is_change() || record_.data_dir.empty()) return reply;
    boost::json::object arguments;
    for (const services::Parameter& parameter : operation.parameters)
        if (request.has(parameter.name))
            arguments[parameter.name] =
                parameter.is_secret ? boost::json::value("(secret)") : request.at(parameter.name);
    if (arguments.empty() && !operation.parameters.empty()) return reply;
    boost::json::object detail{{"op", operation.name}, {"arguments", std::move(arguments)}};
    if (asker.node) detail["asker_id"] = asker.node->hex();
    return [this, who = describe(asker), detail = std::move(detail),
            reply = std::move(reply)](services::CallResult result) mutable {
        if (!result) detail.erase("arguments");
        io::AuditLog(record_.data_dir)
            .add(host_.runtime().wall_now(), who, "call", detail, result ? "done" : result.error().message);
        reply(std::move(result));
    };
}

// The host's turn runs before the reply is sent, so a change has been saved by the time the caller gets the reply.
void NodeControl::run(services::Arguments arguments, ClientId client, services::Reply reply) {
    const services::Asker asker{client.value, server_.node_of(client)};
    reply = audited(arguments, asker, std::move(reply));
    const services::Call call(std::move(arguments), components_, host_.now(), asker);
    const bool only_shows = call.operation().access == services::Operation::Access::reads && !waits(call.operation());
    only_shows ? host_.review_health() : host_.touch();
    call.run([self = std::weak_ptr(self_), reply = std::move(reply)](services::CallResult result) {
        if (const auto control = self.lock())
            (*control)->defer([reply, result = std::move(result)]() mutable { reply(std::move(result)); });
    });
}

void NodeControl::defer(std::function<void()> work) {
    host_.runtime().defer([self = std::weak_ptr(self_), work = std::move(work)] {
        if (!self.expired()) work();
    });
}

void NodeControl::on_gone(ClientId client) {
    observers_.remove(client);
    loads_.stop_load(client);
    end_faults(client);
}

base::Status NodeControl::begin(std::uint64_t client,
                                std::variant<services::PubRequest, services::SubRequest> request) {
    if (!event_clients_) event_clients_ = std::make_unique<EventClients>(host_);
    if (event_clients_->is_full())
        return base::fail(base::ErrorCode::exhausted, "256 clients are already publishing or subscribing");
    event_clients_->add(server_.detach({client}), std::move(request));
    return {};
}

forward::SocketPtr NodeControl::detach(std::uint64_t client) {
    return forwarded_socket(host_.runtime(), server_.detach({client}));
}

boost::json::object NodeControl::status() const {
    return status_result(host_, record_, server_, faults_ ? &*faults_ : nullptr);
}

// Deferred, because a lookup calls this from inside the stack.
void NodeControl::ping(const std::string& name, const base::EndpointId& peer, const services::Reply& reply) {
    defer([=, this] {
        pings_[host_.stack().ping(peer, host_.now())] = {base::printable(name), reply};
        host_.touch();
    });
}

services::CallResult NodeControl::begin_fault(ClientId client, const FaultSpec& wanted) {
    if (!faults_)
        return base::fail(base::ErrorCode::denied,
                          "fault: this node does not allow faults; start it with --allow-faults");
    const auto begun = faults_->begin(client.value, wanted);
    if (!begun) return tl::unexpected(begun.error());
    server_.begin_lease(client);
    observers_.tell(&Observers::Wants::own_events, encode_fault_event("fault_began", *begun, host_));
    return begun_result(*begun, host_);
}

std::size_t NodeControl::end_faults(ClientId client) {
    const std::vector<ActiveFault> ended = faults_ ? faults_->end(client.value) : std::vector<ActiveFault>();
    server_.end_lease(client);
    for (const ActiveFault& fault : ended)
        observers_.tell(&Observers::Wants::own_events, encode_fault_event("fault_ended", fault, host_));
    return ended.size();
}

void NodeControl::on_health(const telemetry::HealthNews& news) {
    if (!observers_.any(&Observers::Wants::own_events)) return;
    if (const auto line = encode_health_news(news, host_.runtime().wall_now()))
        observers_.tell(&Observers::Wants::own_events, *line);
}

void NodeControl::on_event(const stack::Event& event) {
    if (const auto* done = std::get_if<stack::PingDone>(&event))
        if (const auto asked = pings_.extract(done->request))
            asked.mapped().second(ping_result(*done, asked.mapped().first));
    if (std::holds_alternative<stack::DirectoryChanged>(event) || std::holds_alternative<stack::AdmissionNews>(event))
        observers_.check_grants();
    const auto kind = is_about_self(event) ? &Observers::Wants::own_events : &Observers::Wants::mesh_events;
    if (std::holds_alternative<stack::DeliveryReport>(event) || !observers_.any(kind)) return;
    if (const auto line = encode_event(host_, event)) observers_.tell(kind, *line);
}

}  // namespace grapevine::host
