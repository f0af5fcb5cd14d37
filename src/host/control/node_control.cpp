#include "host/control/node_control.hpp"

#include "base/encoding.hpp"
#include "host/control/control_request.hpp"
#include "host/control/fault_request.hpp"
#include "host/control/health_view.hpp"
#include "host/control/node_views.hpp"
#include "host/events/event_clients.hpp"
#include "host/forward_port.hpp"

namespace grapevine::host {

namespace {

bool waits(const services::Operation& operation) {
    return std::holds_alternative<services::Operation::Waiting>(operation.run);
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
    : host_(host), record_(std::move(record)), loads_(loads), stop_(std::move(stop)) {
    host.stack().add_components(components_);
    components_.add(*this, host, loads, host.forwarder());
    components_.add<services::NodeView, services::EventSessions, forward::ClientSockets>(host.view(), *this, *this);
}

NodeControl::~NodeControl() = default;

base::Status NodeControl::listen() {
    if (server_) return server_->stay_reachable();
    auto server = ControlServer::listen(host_.runtime(), record_.data_dir, *this, host_.ledger());
    if (!server) return tl::unexpected(server.error());
    server_ = std::move(*server);
    if (is_open_to_group_) server_->open_to_group();
    return {};
}

base::Status NodeControl::on_line(ClientId client, std::string_view line) {
    auto arguments = decode_control_request(line);
    if (!arguments) return tl::unexpected(arguments.error());
    run(std::move(*arguments), client, [this, client](const services::CallResult& result) {
        server_->answer(client, services::encode_control_answer(result));
    });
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

// The host's turn runs before the reply is sent, so a change has been saved by the time the caller gets the reply.
void NodeControl::run(services::Arguments arguments, ClientId client, services::Reply reply) {
    const services::Call call(std::move(arguments), components_, host_.now(), client.value);
    if (call.operation().access == services::Operation::Access::changes || waits(call.operation())) host_.touch();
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

void NodeControl::say(ClientId client, std::string_view line) {
    if (server_) server_->say(client, line);
}

void NodeControl::on_gone(ClientId client) {
    loads_.stop_load(client);
    end_faults(client);
}

base::Status NodeControl::begin(std::uint64_t client,
                                std::variant<services::PubRequest, services::SubRequest> request) {
    if (!event_clients_) event_clients_ = std::make_unique<EventClients>(host_);
    if (event_clients_->is_full())
        return base::fail(base::ErrorCode::exhausted, "256 clients are already publishing or subscribing");
    event_clients_->add(server_->detach({client}), std::move(request));
    return {};
}

forward::SocketPtr NodeControl::detach(std::uint64_t client) {
    return forwarded_socket(host_.runtime(), server_->detach({client}));
}

boost::json::object NodeControl::status() const {
    return status_result(host_, record_, server_.get(), faults_ ? &*faults_ : nullptr);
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
    if (server_) server_->begin_lease(client);
    if (has_watchers()) server_->publish(encode_fault_event("fault_began", *begun, host_));
    return begun_result(*begun, host_);
}

std::size_t NodeControl::end_faults(ClientId client) {
    const std::vector<ActiveFault> ended = faults_ ? faults_->end(client.value) : std::vector<ActiveFault>();
    if (server_) server_->end_lease(client);
    for (const ActiveFault& fault : ended)
        if (has_watchers()) server_->publish(encode_fault_event("fault_ended", fault, host_));
    return ended.size();
}

void NodeControl::on_health(const telemetry::HealthNews& news) {
    if (!has_watchers()) return;
    if (const auto line = encode_health_news(news, host_.runtime().wall_now())) server_->publish(*line);
}

void NodeControl::on_event(const stack::Event& event) {
    if (const auto* done = std::get_if<stack::PingDone>(&event))
        if (const auto asked = pings_.extract(done->request))
            asked.mapped().second(ping_result(*done, asked.mapped().first));
    if (std::holds_alternative<stack::DeliveryReport>(event) || !has_watchers()) return;
    if (const auto line = encode_event(host_, event)) server_->publish(*line);
}

}  // namespace grapevine::host
