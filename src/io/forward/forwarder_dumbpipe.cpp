// The connections of a forwarder with dumbpipes.

#include <algorithm>
#include <iterator>
#include <utility>

#include "io/forward/forwarder.hpp"
#include "io/host.hpp"
#include "wire/addr.hpp"

namespace grapevine::io {
namespace {

std::string too_many_dumbpipes() {
    return "this node has " + std::to_string(kDumbpipesMax) + " connections with dumbpipes already";
}

}  // namespace

// Their keys sort after those of streams by name.
bool Forwarder::has_room_for_dumbpipe() const {
    return std::cmp_less(std::distance(connections_.lower_bound(quic::ConnectionRef{}), connections_.end()),
                         kDumbpipesMax);
}

void Forwarder::dial_dumbpipe(Connection connection) {
    const wire::EndpointAddr peer = *wire::parse_ticket(connection.row.name);  // The rules have checked it.
    connection.row.name = std::string(kDumbpipePrefix) + peer.id.short_hex();
    connection.row.peer = stack::Caller{peer.id};
    if (!speaks_dumbpipe_)
        return record(connection, ForwardEnd::not_allowed, "not allowed: this node was started without --dumbpipe");
    if (!has_room_for_dumbpipe()) return record(connection, ForwardEnd::exhausted, too_many_dumbpipes());
    const auto key = host_.stack().connect(peer, kDumbpipeAlpn, host_.now());
    host_.touch();
    if (!key) return record(connection, ForwardEnd::no_path, "no path: " + key.error().message);
    connection.stream = std::make_unique<Dumbpipe>(host_, *key, quic::Origin::outgoing);
    connections_.emplace(*key, std::move(connection));
}

void Forwarder::accept_dumbpipe(const quic::Connected& event) {
    const auto rule =
        std::ranges::find_if(rules_.exposed, [&](const auto& one) { return one.second.allows_dumbpipe(event.peer); });
    const bool is_allowed = rule != rules_.exposed.end(), has_room = has_room_for_dumbpipe();
    Connection& connection = connections_[event.connection];
    connection.row = {++numbers_,  stack::StreamSide::theirs, host_.stack().node().own_name(), "-",
                      host_.now(), stack::Caller{event.peer}};
    connection.stream = std::make_unique<Dumbpipe>(host_, event.connection, event.origin);
    if (!is_allowed)
        return end(event.connection, ForwardEnd::not_allowed,
                   "not allowed: no rule names " + dumbpipe_name(event.peer));
    connection.row.name += '/' + rule->first;
    connection.row.local = rule->second.backend.text();
    if (!has_room) end(event.connection, ForwardEnd::exhausted, too_many_dumbpipes());
}

void Forwarder::on_dumbpipe_event(quic::ConnectionRef key, quic::Event& event) {
    Connection& connection = connections_.at(key);
    auto& pipe = static_cast<Dumbpipe&>(*connection.stream);
    if (std::holds_alternative<quic::Connected>(event)) {
        const base::Status greeted = pipe.greet();
        return greeted ? join_client(key) : end(key, ForwardEnd::reset, greeted.error().message);
    }
    if (const auto* closed = std::get_if<quic::Closed>(&event); closed != nullptr && connection.client.valid())
        return closed->reason.cause == quic::CloseCause::tls
                   ? end(key, ForwardEnd::not_offered, "nobody offers it: the peer does not speak dumbpipe's protocol")
                   : end(key, ForwardEnd::no_path, "no path: " + std::string(quic::name(closed->reason.cause)));
    const bool had_greeted = pipe.reader().has_greeted();
    auto read = pipe.reader().read(event);
    if (!read) return end(key, ForwardEnd::reset, read.error().message);
    if (*read) pass_on(connection, **read);
    if (!had_greeted && pipe.reader().has_greeted()) dial_backend(key, rule_for(connection.row.name)->backend);
}

}  // namespace grapevine::io
