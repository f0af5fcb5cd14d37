// The forwarder's connections to and from dumbpipe peers.

#include <algorithm>
#include <utility>

#include "net/wire/addr.hpp"
#include "services/forward/forwarder.hpp"

namespace grapevine::services::forward {
namespace {

constexpr auto kNotAllowedCode = static_cast<std::uint64_t>(TunnelReset::by_rule);

std::string too_many_dumbpipes() {
    return "this node has " + std::to_string(kDumbpipesMax) + " connections with dumbpipes already";
}

std::string no_rule_for(const base::EndpointId& id) {
    return "not allowed: no rule names " + dumbpipe_name(id);
}

// Connection-level events are attributed to the first stream.
template <typename Event>
DumbpipeRef ref_in(const Event& event) {
    if constexpr (requires { event.stream; })
        return {event.connection, event.stream};
    else
        return {event.connection};
}

}  // namespace

// Dumbpipe keys sort after the keys of named streams.
bool Forwarder::has_room_for_dumbpipe(StreamSide side) const {
    const auto is_of_side = [side](const auto& one) { return one.second.row.side == side; };
    return std::cmp_less(std::count_if(connections_.lower_bound(DumbpipeRef{}), connections_.end(), is_of_side),
                         kDumbpipesMax);
}

const std::string* Forwarder::service_of_dumbpipe(const base::EndpointId& id) const {
    for (const auto& [service, rule] : rules_.exposed)
        if (rule.allows_dumbpipe(id)) return &service;
    return nullptr;
}

void Forwarder::close_forbidden_dumbpipes() {
    for (const auto& [connection, id] : dumbpipes_)
        if (service_of_dumbpipe(id) == nullptr)
            parts_.connections.close(connection, kNotAllowedCode, no_rule_for(id), parts_.view.now());
}

void Forwarder::dial_dumbpipe(Connection connection) {
    const wire::EndpointAddr peer = *wire::parse_ticket(connection.row.name);  // The rules have checked it.
    connection.row.name = std::string(kDumbpipePrefix) + peer.id.short_hex();
    connection.row.peer = Caller{peer.id};
    if (!speaks_dumbpipe_)
        return record(connection, ForwardEnd::not_allowed, "not allowed: this node was started without --dumbpipe");
    if (!has_room_for_dumbpipe(StreamSide::ours))
        return record(connection, ForwardEnd::exhausted, too_many_dumbpipes());
    const auto dialled = parts_.connections.connect(peer, kDumbpipeAlpn, parts_.view.now());
    parts_.port.touch();
    if (!dialled) return record(connection, ForwardEnd::no_path, "no path: " + dialled.error().message);
    connection.stream = std::make_unique<Dumbpipe>(parts_, DumbpipeRef{*dialled}, quic::Origin::outgoing);
    connections_.emplace(DumbpipeRef{*dialled}, std::move(connection));
}

bool Forwarder::on_quic_event(quic::Event& event) {
    const DumbpipeRef key = std::visit([](const auto& e) { return ref_in(e); }, event);
    if (const auto* connected = std::get_if<quic::Connected>(&event); connected && is_call_of_dumbpipe(*connected)) {
        on_dumbpipe_connected(*connected);
        return true;
    }
    if (!dumbpipes_.contains(key.connection) && !connections_.contains(DumbpipeRef{key.connection})) return false;
    if (const auto* opened = std::get_if<quic::StreamOpened>(&event))
        on_dumbpipe_opened(*opened);
    else if (std::holds_alternative<quic::Closed>(event))
        on_dumbpipe_closed(key.connection, event);
    else if (connections_.contains(key))
        on_dumbpipe_event(key, event);
    return true;
}

void Forwarder::on_dumbpipe_connected(const quic::Connected& event) {
    if (service_of_dumbpipe(event.peer) != nullptr) {
        dumbpipes_[event.connection] = event.peer;
        return;
    }
    parts_.connections.refuse(event.connection, kNotAllowedCode, no_rule_for(event.peer), parts_.view.now());
    const ForwardedRow row{++numbers_,  StreamSide::theirs, "dumbpipe",
                           "this node", parts_.view.now(),  Caller{event.peer}};
    record({row, std::nullopt}, ForwardEnd::not_allowed, no_rule_for(event.peer));
}

void Forwarder::on_dumbpipe_opened(const quic::StreamOpened& event) {
    const DumbpipeRef key = ref_in(event);
    const auto caller = dumbpipes_.find(key.connection);
    const std::string* service = caller == dumbpipes_.end() ? nullptr : service_of_dumbpipe(caller->second);
    if (service == nullptr || !key.stream.is_bidirectional())
        return parts_.connections.close(key.connection, kNotAllowedCode, "this kind of stream is not accepted",
                                        parts_.view.now());
    const bool has_room = has_room_for_dumbpipe(StreamSide::theirs);
    Connection& connection = connections_[key];
    connection.row = {++numbers_,
                      StreamSide::theirs,
                      parts_.view.node().own_name() + '/' + *service,
                      rules_.exposed.at(*service).backend.text(),
                      parts_.view.now(),
                      Caller{caller->second}};
    connection.stream = std::make_unique<Dumbpipe>(parts_, key, quic::Origin::incoming);
    if (!has_room) end(key, ForwardEnd::exhausted, too_many_dumbpipes());
}

void Forwarder::on_dumbpipe_closed(quic::ConnectionRef connection, quic::Event& event) {
    const quic::CloseReason& reason = std::get<quic::Closed>(event).reason;
    if (const DumbpipeRef key{connection}; dumbpipes_.erase(connection) == 0) {  // This node has dialled.
        if (reason.cause == quic::CloseCause::tls)
            return end(key, ForwardEnd::not_offered, "nobody offers it: the peer does not speak dumbpipe's protocol");
        if (connections_.at(key).client)
            return end(key, ForwardEnd::no_path, "no path: " + std::string(quic::name(reason.cause)));
    }
    for (auto it = connections_.lower_bound(DumbpipeRef{connection}); it != connections_.end();) {
        const DumbpipeRef key = std::get<DumbpipeRef>(it++->first);
        if (key.connection != connection) return;
        on_dumbpipe_event(key, event);
    }
}

void Forwarder::on_dumbpipe_event(DumbpipeRef key, quic::Event& event) {
    Connection& connection = connections_.at(key);
    auto& pipe = static_cast<Dumbpipe&>(*connection.stream);
    if (std::holds_alternative<quic::Connected>(event)) {
        const base::Status greeted = pipe.greet();
        return greeted ? join_client(key) : end(key, ForwardEnd::reset, greeted.error().message);
    }
    const bool had_greeted = pipe.reader().has_greeted();
    auto read = pipe.reader().read(event);
    if (!read) return end(key, ForwardEnd::reset, read.error().message);
    if (*read) pass_on(connection, **read);
    if (!had_greeted && pipe.reader().has_greeted()) dial_backend(key, rule_for(connection.row.name)->backend);
}

}  // namespace grapevine::services::forward
