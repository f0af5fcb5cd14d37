#include "services/forward/forwarder.hpp"

#include <algorithm>

#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "kernel/wire/names.hpp"
#include "services/common/access_rules.hpp"
#include "services/delivery/operations.hpp"
#include "services/forward/health_codes.hpp"
#include "services/forward/operations.hpp"
#include "services/forward/proxy_header.hpp"
#include "telemetry/catalogue.hpp"

namespace grapevine::services::forward {
namespace {

// Prefixes of a forwarder's refusal messages.
constexpr std::string_view kNotAllowed = "not allowed", kBackendRefuses = "the backend refuses";
constexpr const char* kTooMuchUnread = "too much data of earlier connections is unread";

std::pair<ForwardEnd, std::string> cause_of_failure(const NodeView& view, const delivery::Finished& finished) {
    using enum delivery::Ending;
    const std::string said = base::printable(base::as_text(finished.payload), wire::kOutcomeTextMax);
    const std::string why = view.why_not_delivered(finished);
    const std::string more = why.empty() ? "" : ": " + why;
    if (const std::string own = view.why_shut_out(); said.empty() && !own.empty())
        return {ForwardEnd::not_allowed, std::string(kNotAllowed) + ": " + own};
    if (const std::string own = view.why_isolated(); said.empty() && !own.empty())
        return {ForwardEnd::no_path, "no path: " + own};
    if (finished.ending == deadline && finished.attempts > 0)
        return {ForwardEnd::backend_refused, std::string(kBackendRefuses) + ": it has not accepted in time"};
    switch (finished.ending) {
        case unknown_mesh: return {ForwardEnd::not_offered, "nobody offers it: its mesh is not known"};
        case no_such_node: {
            const bool is_gone = view.was_member(finished.name);
            return {ForwardEnd::not_offered,
                    "nobody offers it" + (is_gone || why.ends_with('?') ? more : "; see grapevine services")};
        }
        case ambiguous: return {ForwardEnd::not_offered, "its name matches several nodes" + more};
        case peer_busy: return {ForwardEnd::exhausted, "one of the two nodes has too many streams"};
        case handler_failed: return {ForwardEnd::backend_refused, std::string(kBackendRefuses) + ": " + said};
        case refused:
            if (said == delivery::kNoHandler) return {ForwardEnd::not_offered, "nobody offers it"};
            if (said == kTooMuchUnread) return {ForwardEnd::exhausted, said};
            if (said.starts_with(kBackendRefuses)) return {ForwardEnd::backend_refused, said};
            return {ForwardEnd::not_allowed,
                    said.empty() ? "not allowed: its mesh or its handler refuses this node" : said};
        default: return {ForwardEnd::no_path, "no path" + (why.empty() ? ": no answer came" : more)};
    }
}

void remember(std::list<ForwardedRow>& rows, ForwardedRow row) {
    if (rows.size() == Forwarder::kFailuresKept) {
        const auto uninvited = std::ranges::find_if(rows, [](const ForwardedRow& old) {
            return old.side == StreamSide::theirs && old.end == ForwardEnd::not_allowed;
        });
        rows.erase(uninvited == rows.end() ? rows.begin() : uninvited);
    }
    rows.push_back(std::move(row));
}

// Tells a `dial` client why its stream failed. The send buffer is still empty, so one line always fits.
void tell_dialler(const SocketPtr& socket, const ForwardedRow& row) {
    const base::ErrorCode code = row.end == ForwardEnd::not_offered   ? base::ErrorCode::not_found
                                 : row.end == ForwardEnd::not_allowed ? base::ErrorCode::denied
                                                                      : base::ErrorCode::failed;
    const std::string line = encode_control_error({code, row.name + ": " + row.reason}) + '\n';
    (void)socket->write(base::as_bytes(line));
}

// The span is created when the connection ends, because thousands of connections may stay open for months.
void record_span(telemetry::Recorder& recorder, const ForwardedRow& row, base::Duration age) {
    const std::uint64_t began = recorder.unix_ns() - static_cast<std::uint64_t>(age.count());
    telemetry::OpenSpan span = recorder.begin_at(telemetry::spans::kForwarded, began);
    if (!span) return;
    span.set("name", row.name).set("direction", row.side == StreamSide::ours ? "out" : "in");
    span.set("outcome", kForwardEnds[static_cast<std::size_t>(row.end)]);
    span.set("bytes_sent", static_cast<std::int64_t>(row.sent))
        .set("bytes_received", static_cast<std::int64_t>(row.received));
    if (row.peer) span.set("peer_id", row.peer->id.hex());
    if (!row.reason.empty()) span.fail(row.reason);
    recorder.end(std::move(span));
}

}  // namespace

Forwarder::Forwarder(const Parts& parts, const Config& config)
    : parts_(parts),
      recorder_(config.recorder),
      unread_max_(config.unread_max),
      speaks_dumbpipe_(config.speaks_dumbpipe),
      numbers_(config.first_number) {}

bool Forwarder::on_stream_event(ByteStreamEvent& event) {
    const auto found = connections_.find(std::visit([](const auto& e) { return e.stream; }, event));
    if (found == connections_.end() || !found->second.tunnel) return false;
    pass_on(found->second, event);
    return true;
}

bool Forwarder::on_report(const DeliveryReport& report) {
    if (const auto* finished = std::get_if<delivery::Finished>(&report)) {
        const ByteStreamRef stream = ByteStreams::ref_of(finished->message);
        if (!connections_.contains(stream)) return false;
        on_opened(stream, *finished);
        return true;
    }
    const auto* call = std::get_if<delivery::Handle>(&report);
    if (call == nullptr || rule_for(call->name) == nullptr) return false;
    if (!parts_.view.caller_of(call->from).is_among(rule_for(call->name)->allowed)) pin_later_names();
    on_call(*call, *rule_for(call->name));
    return true;
}

void Forwarder::dial(const std::string& name, SocketPtr socket) {
    open(std::nullopt, name, std::move(socket), "dial");
}

void Forwarder::open(std::optional<StreamAddr> listener, const std::string& name, base::Result<SocketPtr> client,
                     const std::string& from) {
    Connection connection{{++numbers_, StreamSide::ours, name, from, parts_.view.now()}, listener};
    if (!client) return record(connection, ForwardEnd::exhausted, client.error().message);
    if (name == kAnyService) return greet_proxy_client(*listener, std::move(*client), from);
    connection.client = std::move(*client);
    open(std::move(connection));
}

void Forwarder::open(Connection connection) {
    if (unread_ >= unread_max_) return record(connection, ForwardEnd::exhausted, kTooMuchUnread);
    is_dumbpipe_target(connection.row.name) ? dial_dumbpipe(std::move(connection)) : submit(std::move(connection));
}

void Forwarder::submit(Connection connection) {
    if (parts_.credentials.is_catching_up())
        return record(connection, ForwardEnd::not_allowed, std::string(kCatchingUpRefusal));
    const std::optional<StreamAddr> listener = connection.listener;
    const std::string& name = connection.row.name;
    const base::Duration left = connection.row.began + delivery::kDeadlineDefault - parts_.view.now();
    const auto message = parts_.delivery.submit({{name}, delivery::MessageKind::stream, {}, {left}}, parts_.view.now());
    parts_.port.touch();
    if (!message) return record(connection, ForwardEnd::exhausted, delivery_error(message.error(), name).message);
    const ByteStreamRef stream = ByteStreams::ref_of(message->sequence);
    connection.stream = std::make_unique<NamedStream>(parts_, stream);
    connections_.emplace(stream, std::move(connection));
    if (listener) begin_opening(*listener);
}

void Forwarder::begin_opening(const StreamAddr& listener) {
    Listening& listening = listeners_.at(listener);
    if (++listening.opening >= kOpeningMax && listening.socket) listening.socket->pause();
}

void Forwarder::end_opening(const StreamAddr& listener) {
    Listening& listening = listeners_.at(listener);
    --listening.opening;
    if (listening.socket) listening.socket->resume();
}

void Forwarder::on_opened(const ByteStreamRef& stream, const delivery::Finished& finished) {
    Connection& connection = connections_.at(stream);
    if (connection.listener) end_opening(*connection.listener);
    // No client data was sent, so retrying is safe even if a backend saw the connection.
    if (finished.ending == delivery::Ending::in_doubt &&
        parts_.view.now() < connection.row.began + delivery::kDeadlineDefault)
        return submit(std::move(connections_.extract(stream).mapped()));
    if (finished.peer) connection.row.peer = Caller{*finished.peer};
    if (finished.ending != delivery::Ending::acknowledged) {
        const auto [how, reason] = cause_of_failure(parts_.view, finished);
        return end(stream, how, reason);
    }
    join_client(stream);
}

void Forwarder::join_client(const Key& key) {
    Connection& connection = connections_.at(key);
    const std::string line = connection.proxy      ? proxy_success(*connection.proxy)
                             : connection.listener ? ""
                                                   : encode_dialled(parts_.view, connection.row) + '\n';
    join(key, std::move(connection.client), base::to_bytes(line));
}

void Forwarder::on_call(const delivery::Handle& call, const ExposeRule& rule) {
    const ByteStreamRef stream = ByteStreams::ref_of(call.handle);
    const Caller caller = parts_.view.caller_of(call.from);
    Connection& connection = connections_[stream];
    connection.row = {++numbers_, stream.side, call.name, rule.backend.text(), parts_.view.now(), caller};
    connection.stream = std::make_unique<NamedStream>(parts_, stream);
    if (const std::string refusal = refusal_of(caller, rule.allowed, parts_.credentials); !refusal.empty())
        return end(stream, ForwardEnd::not_allowed, refusal);
    if (call.kind != delivery::MessageKind::stream)
        return end(stream, ForwardEnd::not_allowed, std::string(kNotAllowed) + ": it takes streams only");
    dial_backend(stream, rule.backend);
}

void Forwarder::dial_backend(const Key& key, const StreamAddr& backend) {
    if (unread_ >= unread_max_) return end(key, ForwardEnd::exhausted, kTooMuchUnread);
    connections_.at(key).dial = parts_.port.connect(
        backend, [this, key](base::Result<SocketPtr> socket) { on_backend(key, std::move(socket)); });
}

void Forwarder::note_backend(const std::string& service, const base::Result<SocketPtr>& socket) {
    if (socket) return forget_backend(service);
    parts_.health.raise(kBackendDown, service,
                        "the backend of " + service + " refused the last connection: " + socket.error().message,
                        parts_.view.now());
    backends_down_[service] = parts_.port.after(kBackendDownFor, [this, service] { forget_backend(service); });
}

void Forwarder::forget_backend(std::string service) {
    if (backends_down_.erase(service) > 0) parts_.health.clear(kBackendDown, service);
}

void Forwarder::on_backend(const Key& key, base::Result<SocketPtr> socket) {
    note_backend(std::string(wire::split_service(connections_.at(key).row.name).service.value_or("")), socket);
    if (!socket)
        return end(key, ForwardEnd::backend_refused, std::string(kBackendRefuses) + ": " + socket.error().message);
    Connection& connection = connections_.at(key);
    connection.dial.reset();
    if (!connection.stream->accept()) return end(key, ForwardEnd::reset, "the caller has given up");
    const bool tells = rule_for(connection.row.name)->sends_proxy_header;
    join(key, std::move(*socket), tells ? proxy_header(*connection.row.peer, parts_.self) : base::Bytes());
}

void Forwarder::join(const Key& key, SocketPtr socket, base::Bytes first) {
    Connection& connection = connections_.at(key);
    connection.tunnel =
        std::make_unique<Tunnel>(parts_, *connection.stream, std::move(socket), std::move(first),
                                 std::exchange(connection.unsent, {}), [this, key](const std::string& error) {
                                     end(key, error.empty() ? ForwardEnd::finished : ForwardEnd::reset, error);
                                 });
    for (ByteStreamEvent& event : std::exchange(connection.early, {}))
        pass_on(connection, event);
}

void Forwarder::pass_on(Connection& connection, ByteStreamEvent& event) {
    if (!connection.tunnel) return connection.early.push_back(std::move(event));
    connection.tunnel->on_event(event);
    if (std::holds_alternative<StreamOver>(event)) unread_ += connection.unread = connection.tunnel->waiting();
}

void Forwarder::end(Key key, ForwardEnd how, const std::string& reason) {
    Connection connection = std::move(connections_.extract(key).mapped());
    unread_ -= connection.unread;
    if (!connection.tunnel) connection.stream->refuse(reason);
    connection.stream->close(TunnelReset::by_rule);
    record(connection, how, reason);
    if (drained_ && connections_.empty()) drain_end_ = parts_.port.after({}, std::exchange(drained_, nullptr));
}

void Forwarder::drain(base::Duration limit, std::function<void()> done) {
    if (connections_.empty() || limit == base::Duration()) return done();
    is_draining_ = true;
    for (auto& [addr, listening] : listeners_)
        listening.socket.reset();
    for (const auto& [service, rule] : rules_.exposed)
        parts_.delivery.stop_serving('/' + service, parts_.view.now());
    parts_.port.touch();
    parts_.port.log(telemetry::Level::info, "io.forward",
                    "stopping: waiting up to " + base::written(limit) + " for " + std::to_string(connections_.size()) +
                        " open connections");
    drained_ = std::move(done);
    drain_end_ = parts_.port.after(limit, [this] { std::exchange(drained_, nullptr)(); });
}

void Forwarder::record(const Connection& connection, ForwardEnd how, const std::string& reason) {
    ForwardedRow row = row_of(connection);
    row.end = how;
    row.reason = reason;
    ++ended_[static_cast<std::size_t>(how)];
    if (recorder_ != nullptr) record_span(*recorder_, row, parts_.view.now() - row.began);
    const bool is_ours = row.side == StreamSide::ours;
    if (is_ours && !connection.listener) remember(dials_, row);
    if (how == ForwardEnd::finished) return;
    if (connection.client && !connection.listener) tell_dialler(connection.client, row);
    if (connection.client && connection.proxy) tell_proxy_client(connection, row);
    const std::string route =
        is_ours ? row.local + " to " + row.name : row.peer->name() + " to " + row.name + " at " + row.local;
    parts_.port.log(how == ForwardEnd::reset ? telemetry::Level::info : telemetry::Level::warn, "io.forward",
                    route + ": " + reason);
    remember(failures_, std::move(row));
}

ForwardedRow Forwarder::row_of(const Connection& connection) {
    ForwardedRow row = connection.row;
    if (connection.tunnel) {
        row.sent = connection.tunnel->sent();
        row.received = connection.tunnel->received();
    }
    return row;
}

std::vector<ForwardedRow> Forwarder::connections() const {
    std::vector<ForwardedRow> rows;
    for (const auto& [stream, connection] : connections_)
        rows.push_back(row_of(connection));
    return rows;
}

void Forwarder::add_counters(std::vector<node::NamedCounter>& counters) const {
    counters.push_back({"forward.live", connections_.size()});
    for (std::size_t i = 0; i < ended_.size(); ++i)
        counters.push_back({"forward.ended." + std::string(kForwardEnds[i]), ended_[i]});
}

}  // namespace grapevine::services::forward
