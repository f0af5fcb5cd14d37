#include <grapevine/node.hpp>

#include <boost/json/serialize.hpp>
#include "api/cpp/convert.hpp"
#include "api/cpp/endpoint_impl.hpp"
#include "api/cpp/joining.hpp"
#include "api/cpp/mesh_part.hpp"
#include "api/cpp/node_start.hpp"
#include "base/encoding.hpp"
#include "host/control/node_control.hpp"
#include "host/control/node_views.hpp"
#include "host/stack/services.hpp"
#include "services/admission/wire/admission.hpp"
#include "services/forward/forwarder.hpp"

namespace grapevine {

namespace {

std::vector<std::string> hex_of(const std::vector<base::EndpointId>& ids) {
    std::vector<std::string> all;
    for (const base::EndpointId& id : ids)
        all.push_back(id.hex());
    return all;
}

DirectoryEntry to_entry(const stack::DirectoryRow& row) {
    DirectoryEntry entry;
    entry.name = row.name;
    entry.id = row.id.hex();
    entry.mesh = row.mesh;
    entry.type = row.type;
    for (const wire::TransportAddr& addr : row.addrs)
        entry.addresses.push_back(wire::addr_text(addr));
    entry.neighbors = hex_of(row.neighbors);
    entry.cpu_millicores = row.load.cpu_millicores;
    entry.memory_kib = row.load.memory_kib;
    entry.sequence = row.sequence;
    entry.started_unix_ms = row.started_unix_ms;
    entry.age = std::chrono::duration_cast<std::chrono::milliseconds>(row.age);
    entry.known_via = row.known_via;
    entry.suspected_by = hex_of(row.suspected_by);
    entry.cpu_budget_millicores = row.load.cpu_budget_millicores;
    entry.memory_budget_kib = row.load.memory_budget_kib;
    entry.messages_sent = row.messages_sent;
    entry.messages_received = row.messages_received;
    entry.version = row.release.text();
    entry.services = row.services;
    return entry;
}

std::vector<DirectoryEntry> to_entries(const std::vector<stack::DirectoryRow>& rows) {
    std::vector<DirectoryEntry> entries;
    entries.reserve(rows.size());
    for (const stack::DirectoryRow& row : rows)
        entries.push_back(to_entry(row));
    return entries;
}

static_assert(static_cast<int>(delivery::Repetition::idempotent) ==
              static_cast<int>(DeliveryOptions::Repetition::idempotent));
static_assert(static_cast<int>(delivery::Ordering::lane) == static_cast<int>(DeliveryOptions::Ordering::lane));

Result<delivery::Submission> to_submission(std::string_view name, delivery::MessageKind kind,
                                           std::span<const std::uint8_t> payload, const DeliveryOptions& options) {
    delivery::Submission submission;
    submission.target.name = std::string(name);
    submission.kind = kind;
    submission.payload.assign(payload.begin(), payload.end());
    submission.options = {options.deadline, static_cast<delivery::Repetition>(options.repetition),
                          static_cast<delivery::Ordering>(options.ordering)};
    if (options.traceparent.empty()) return submission;
    const auto context = base::TraceContext::parse(options.traceparent);
    if (!context) return tl::unexpected(context.error());
    submission.context = *context;
    return submission;
}

}  // namespace

Result<std::unique_ptr<Node>> Node::start(Loop& loop, const NodeOptions& options) {
    const auto start_as = [&loop](const Joined& joined) {
        NodeStart start(loop, joined.options, std::nullopt);
        start.set_key(joined.key);
        return start.run({});
    };
    if (needs_principal(options)) {
        const auto admitted = admit_as_program(options);
        if (!admitted) return tl::unexpected(admitted.error());
        auto node = start_as(admitted->joined);
        if (node) mesh_of((*node)->impl()).renew_at(admitted->principal_dir);
        return node;
    }
    if (options.token.empty()) return NodeStart(loop, options, std::nullopt).run({});
    const auto joined = join_mesh(options);
    return joined ? start_as(*joined) : tl::unexpected(joined.error().error);
}

Node::Node(Loop& loop, std::unique_ptr<Impl> impl) : Endpoint(std::move(impl)), loop_(loop) {}
Node::~Node() = default;

std::string Node::name() const {
    return impl().stack().node().own_name();
}

std::vector<DirectoryEntry> Node::directory() const {
    return to_entries(impl().stack().node().directory(impl().now()));
}

NodeHandle Node::handle() const {
    return NodeHandle(mesh_of(impl()).gate());
}

Result<std::string> Node::resolve(std::string_view name) const {
    const auto id = impl().stack().node().resolve(name);
    if (!id) return tl::unexpected(id.error());
    return id->hex();
}

std::string Node::why_not(std::string_view name) const {
    return impl().host().view().why_not_reached(std::string(name));
}

void Node::on_event(std::function<void(const NodeEvent&)> listener) {
    mesh_of(impl()).listeners().on_event = std::move(listener);
}

void Node::on_issue(std::function<void(const IssueEvent&)> listener) {
    mesh_of(impl()).listeners().on_issue = std::move(listener);
}

std::vector<DirectoryEntry> Node::watched(std::string_view mesh) const {
    return to_entries(impl().stack().services()->watch.watched(mesh, impl().now()));
}

void Node::on_watch(std::function<void(const WatchEvent&)> listener) {
    mesh_of(impl()).listeners().on_watch = std::move(listener);
}

void Node::on_stop_request(std::function<void()> handler) {
    mesh_of(impl()).listeners().on_stop_request = std::move(handler);
}

void Node::ping(std::string_view name, std::function<void(Result<std::chrono::nanoseconds>)> done) {
    mesh_of(impl()).ping(name, std::move(done));
}

void Node::call(std::string_view operation, std::string_view arguments, std::function<void(Result<std::string>)> done) {
    const auto reply = [&runtime = loop_.runtime(), done = std::move(done)](const services::CallResult& result) {
        Result<std::string> text =
            result ? Result<std::string>(boost::json::serialize(*result)) : tl::unexpected(result.error());
        if (done) run_user_code(runtime, "the callback of Node::call", [&] { done(std::move(text)); });
    };
    mesh_of(impl()).control().call(operation, arguments, reply);
}

Status Node::admit(std::string_view ticket) {
    const auto parsed = wire::parse_admission_text(ticket);
    if (!parsed) return tl::unexpected(parsed.error());
    return impl().touched(impl().stack().services()->admission.take_ticket(*parsed, impl().now()));
}

Result<MessageId> Node::send(std::string_view name, std::span<const std::uint8_t> payload,
                             const DeliveryOptions& options, std::function<void(const Delivery&)> done) {
    auto submission = to_submission(name, delivery::MessageKind::send, payload, options);
    if (!submission) return tl::unexpected(submission.error());
    return mesh_of(impl()).submit(std::move(*submission), std::move(done));
}

Result<MessageId> Node::request(std::string_view name, std::span<const std::uint8_t> payload,
                                const DeliveryOptions& options, std::function<void(const Delivery&)> done) {
    auto submission = to_submission(name, delivery::MessageKind::request, payload, options);
    if (!submission) return tl::unexpected(submission.error());
    return mesh_of(impl()).submit(std::move(*submission), std::move(done));
}

void Node::cancel(const MessageId& message) {
    mesh_of(impl()).cancel(message);
}

Status Node::serve(std::string_view name, Handler handler, const ServiceOptions& options) {
    return mesh_of(impl()).serve(std::string(name), std::move(handler), options);
}

void Node::on_publish_room(std::function<void()> listener) {
    mesh_of(impl()).listeners().on_publish_room = std::move(listener);
}

Result<MessageId> Node::open_stream(std::string_view name, std::chrono::milliseconds deadline,
                                    std::unique_ptr<StreamListener> listener,
                                    std::function<void(const Delivery&)> done) {
    DeliveryOptions options;
    options.deadline = deadline;
    return mesh_of(impl()).submit(*to_submission(name, delivery::MessageKind::stream, {}, options), std::move(done),
                                  std::move(listener));
}

Status Node::set_forwarding(const ForwardingOptions& options) {
    const auto rules = mesh_of(impl()).set_forwarding(options);
    return impl().touched(rules ? impl().host().forwarder().check_listening(*rules) : tl::unexpected(rules.error()));
}

Status Node::serve_streams(std::string_view name, StreamHandler handler, const std::vector<std::string>& allow) {
    return mesh_of(impl()).serve_streams(std::string(name), std::move(handler), allow);
}

}  // namespace grapevine
