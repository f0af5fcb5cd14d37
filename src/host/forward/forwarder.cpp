#include "host/forward/forwarder.hpp"

#include <algorithm>

#include <sys/socket.h>

#include "base/encoding.hpp"
#include "host/control/control_request.hpp"
#include "host/control/forward_view.hpp"
#include "host/control/node_views.hpp"
#include "host/control/why_view.hpp"
#include "host/forward/proxy_header.hpp"
#include "host/host.hpp"
#include "host/stack/services.hpp"
#include "telemetry/catalogue.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::io {
namespace {

// Prefixes of a forwarder's refusal messages.
constexpr std::string_view kNotAllowed = "not allowed", kBackendRefuses = "the backend refuses";
constexpr const char* kTooMuchUnread = "too much data of earlier connections is unread";

// Explains why this node is isolated, which makes its view of others unreliable. Empty if it has a neighbour or expects
// none.
std::string own_trouble(const Host& host) {
    if (host.stack().has_neighbor() || host.join_state() == stack::JoinState::first) return {};
    for (const telemetry::HealthIssue& issue : host.health().issues())
        if (telemetry::severity(issue.code) == telemetry::Severity::critical) return issue.text;
    return "this node has no neighbour; see grapevine health";
}

std::pair<ForwardEnd, std::string> cause_of_failure(const Host& host, const delivery::Finished& finished) {
    using enum delivery::Ending;
    const std::string said = base::printable(base::as_text(finished.payload), wire::kOutcomeTextMax);
    const std::string why = why_not_delivered(host, finished);
    const std::string more = why.empty() ? "" : ": " + why;
    if (const std::string own = own_trouble(host); said.empty() && !own.empty())
        return {ForwardEnd::no_path, "no path: " + own};
    if (finished.ending == deadline && finished.attempts > 0)
        return {ForwardEnd::backend_refused, std::string(kBackendRefuses) + ": it has not accepted in time"};
    switch (finished.ending) {
        case unknown_mesh: return {ForwardEnd::not_offered, "nobody offers it: its mesh is not known"};
        case no_such_node: {
            const bool is_gone = host.stack().why(finished.name, host.now()).acquaintance == stack::Acquaintance::gone;
            return {ForwardEnd::not_offered, "nobody offers it" + (is_gone ? more : "; see grapevine services")};
        }
        case ambiguous: return {ForwardEnd::not_offered, "its name fits several nodes"};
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
            return old.side == stack::StreamSide::theirs && old.end == ForwardEnd::not_allowed;
        });
        rows.erase(uninvited == rows.end() ? rows.begin() : uninvited);
    }
    rows.push_back(std::move(row));
}

// The send buffer is still empty, so one line always fits.
void tell_dialler(const Fd& socket, const ForwardedRow& row) {
    const base::ErrorCode code = row.end == ForwardEnd::not_offered   ? base::ErrorCode::not_found
                                 : row.end == ForwardEnd::not_allowed ? base::ErrorCode::denied
                                                                      : base::ErrorCode::failed;
    const std::string line = encode_control_error({code, row.name + ": " + row.reason}) + '\n';
    ::send(socket.get(), line.data(), line.size(), MSG_NOSIGNAL);
}

// The span is created when the connection ends, because thousands of connections may stay open for months.
void record_span(telemetry::Recorder& recorder, const ForwardedRow& row, base::Duration age) {
    const std::uint64_t began = recorder.unix_ns() - static_cast<std::uint64_t>(age.count());
    telemetry::OpenSpan span = recorder.begin_at(telemetry::spans::kForwarded, began);
    if (!span) return;
    span.set("name", row.name).set("direction", row.side == stack::StreamSide::ours ? "out" : "in");
    span.set("outcome", kForwardEnds[static_cast<std::size_t>(row.end)]);
    span.set("bytes_sent", static_cast<std::int64_t>(row.sent))
        .set("bytes_received", static_cast<std::int64_t>(row.received));
    if (row.peer) span.set("peer_id", row.peer->id.hex());
    if (!row.reason.empty()) span.fail(row.reason);
    recorder.end(std::move(span));
}

}  // namespace

Forwarder::Forwarder(Host& host, const HostConfig& config)
    : host_(host),
      recorder_(config.telemetry != nullptr ? &config.telemetry->recorder() : nullptr),
      unread_max_(config.stack.quic.limits.stream_memory_bytes),
      speaks_dumbpipe_(config.dumbpipe) {}

bool Forwarder::on_event(stack::Event& event) {
    if (auto* of_quic = std::get_if<stack::AppEvent>(&event)) return speaks_dumbpipe_ && on_quic_event(*of_quic);
    if (auto* bytes = std::get_if<stack::ByteStreamEvent>(&event)) {
        const auto found = connections_.find(std::visit([](const auto& e) { return e.stream; }, *bytes));
        if (found == connections_.end() || !found->second.tunnel) return false;
        pass_on(found->second, *bytes);
        return true;
    }
    if (const auto* finished = stack::report_in<delivery::Finished>(event)) {
        const stack::ByteStreamRef stream = services::ByteStreams::ref_of(finished->message);
        if (!connections_.contains(stream)) return false;
        on_opened(stream, *finished);
        return true;
    }
    const auto* call = stack::report_in<delivery::Handle>(event);
    const ExposeRule* rule = call == nullptr ? nullptr : rule_for(call->name);
    if (rule != nullptr) on_call(*call, *rule);
    return rule != nullptr;
}

void Forwarder::dial(const std::string& name, Fd socket) {
    open(std::nullopt, name, std::move(socket), "dial");
}

void Forwarder::open(std::optional<StreamAddr> listener, const std::string& name, base::Result<Fd> client,
                     const std::string& from) {
    Connection connection{{++numbers_, stack::StreamSide::ours, name, from, host_.now()}, listener};
    if (!client) return record(connection, ForwardEnd::exhausted, client.error().message);
    connection.client = std::move(*client);
    if (unread_ >= unread_max_) return record(connection, ForwardEnd::exhausted, kTooMuchUnread);
    is_dumbpipe_target(name) ? dial_dumbpipe(std::move(connection)) : submit(std::move(connection));
}

void Forwarder::submit(Connection connection) {
    const std::optional<StreamAddr> listener = connection.listener;
    const std::string& name = connection.row.name;
    const base::Duration left = connection.row.began + delivery::kDeadlineDefault - host_.now();
    const auto message =
        host_.stack().services()->delivery.submit({{name}, delivery::MessageKind::stream, {}, {left}}, host_.now());
    host_.touch();
    if (!message) return record(connection, ForwardEnd::exhausted, delivery_error(message.error(), name).message);
    const stack::ByteStreamRef stream = services::ByteStreams::ref_of(message->sequence);
    connection.stream = std::make_unique<NamedStream>(host_, stream);
    connections_.emplace(stream, std::move(connection));
    if (listener && ++listeners_.at(*listener).opening >= kOpeningMax) listeners_.at(*listener).socket->pause();
}

void Forwarder::on_opened(const stack::ByteStreamRef& stream, const delivery::Finished& finished) {
    Connection& connection = connections_.at(stream);
    if (connection.listener) {
        Listening& listening = listeners_.at(*connection.listener);
        --listening.opening;
        listening.socket->resume();
    }
    // No client data was sent, so retrying is safe even if a backend saw the connection.
    if (finished.ending == delivery::Ending::in_doubt &&
        host_.now() < connection.row.began + delivery::kDeadlineDefault)
        return submit(std::move(connections_.extract(stream).mapped()));
    if (finished.peer) connection.row.peer = stack::Caller{*finished.peer};
    if (finished.ending != delivery::Ending::acknowledged) {
        const auto [how, reason] = cause_of_failure(host_, finished);
        return end(stream, how, reason);
    }
    join_client(stream);
}

void Forwarder::join_client(const Key& key) {
    Connection& connection = connections_.at(key);
    const std::string line = connection.listener ? "" : encode_dialled(host_, connection.row) + '\n';
    join(key, std::move(connection.client), base::to_bytes(line));
}

void Forwarder::on_call(const delivery::Handle& call, const ExposeRule& rule) {
    const stack::ByteStreamRef stream = services::ByteStreams::ref_of(call.handle);
    const stack::Caller caller = stack::caller_of(host_.stack(), call.from);
    Connection& connection = connections_[stream];
    connection.row = {++numbers_, stream.side, call.name, rule.backend.text(), host_.now(), caller};
    connection.stream = std::make_unique<NamedStream>(host_, stream);
    if (!rule.allows(caller))
        return end(stream, ForwardEnd::not_allowed, std::string(kNotAllowed) + ": no rule names " + caller.name());
    if (call.kind != delivery::MessageKind::stream)
        return end(stream, ForwardEnd::not_allowed, std::string(kNotAllowed) + ": it takes streams only");
    dial_backend(stream, rule.backend);
}

void Forwarder::dial_backend(const Key& key, const StreamAddr& backend) {
    if (unread_ >= unread_max_) return end(key, ForwardEnd::exhausted, kTooMuchUnread);
    connections_.at(key).dial = std::make_unique<BackendDial>(
        host_.runtime(), backend, [this, key](base::Result<Fd> socket) { on_backend(key, std::move(socket)); });
}

void Forwarder::on_backend(const Key& key, base::Result<Fd> socket) {
    if (!socket)
        return end(key, ForwardEnd::backend_refused, std::string(kBackendRefuses) + ": " + socket.error().message);
    Connection& connection = connections_.at(key);
    connection.dial.reset();
    if (!connection.stream->accept()) return end(key, ForwardEnd::reset, "the caller has given up");
    const bool tells = rule_for(connection.row.name)->sends_proxy_header;
    join(key, std::move(*socket), tells ? proxy_header(*connection.row.peer, host_.stack().id()) : base::Bytes());
}

void Forwarder::join(const Key& key, Fd socket, base::Bytes first) {
    Connection& connection = connections_.at(key);
    connection.tunnel =
        std::make_unique<Tunnel>(host_.runtime(), *connection.stream, std::move(socket), std::move(first),
                                 [this, key](const std::string& error) {
                                     end(key, error.empty() ? ForwardEnd::finished : ForwardEnd::reset, error);
                                 });
    for (stack::ByteStreamEvent& event : std::exchange(connection.early, {}))
        pass_on(connection, event);
}

void Forwarder::pass_on(Connection& connection, stack::ByteStreamEvent& event) {
    if (!connection.tunnel) return connection.early.push_back(std::move(event));
    connection.tunnel->on_event(event);
    if (std::holds_alternative<stack::StreamOver>(event)) unread_ += connection.unread = connection.tunnel->waiting();
}

void Forwarder::end(Key key, ForwardEnd how, const std::string& reason) {
    Connection connection = std::move(connections_.extract(key).mapped());
    unread_ -= connection.unread;
    if (!connection.tunnel) connection.stream->refuse(reason);
    connection.stream->close(TunnelReset::by_rule);
    record(connection, how, reason);
}

void Forwarder::record(const Connection& connection, ForwardEnd how, const std::string& reason) {
    ForwardedRow row = row_of(connection);
    row.end = how;
    row.reason = reason;
    ++ended_[static_cast<std::size_t>(how)];
    if (recorder_ != nullptr) record_span(*recorder_, row, host_.now() - row.began);
    const bool is_ours = row.side == stack::StreamSide::ours;
    if (is_ours && !connection.listener) remember(dials_, row);
    if (how == ForwardEnd::finished) return;
    if (connection.client.valid() && !connection.listener) tell_dialler(connection.client, row);
    const std::string route =
        is_ours ? row.local + " to " + row.name : row.peer->name() + " to " + row.name + " at " + row.local;
    host_.runtime().log().write(how == ForwardEnd::reset ? LogLevel::info : LogLevel::warn, "io.forward", "%s: %s",
                                route.c_str(), reason.c_str());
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

void Forwarder::add_counters(std::vector<stack::NamedCounter>& counters) const {
    counters.push_back({"forward.live", connections_.size()});
    for (std::size_t i = 0; i < ended_.size(); ++i)
        counters.push_back({"forward.ended." + std::string(kForwardEnds[i]), ended_[i]});
}

}  // namespace grapevine::io
