#include "api/cpp/endpoint_impl.hpp"

#include <algorithm>

#include "base/encoding.hpp"
#include "base/overloaded.hpp"
#include "kernel/wire/gossip.hpp"
#include "kernel/wire/mesh.hpp"
#include "services/topics/hand_over.hpp"
#include "telemetry/catalogue.hpp"

namespace grapevine {

namespace {

// Validates the QUIC configuration, including the ALPNs that the stack adds.
base::Status check(const stack::Config& config) {
    quic::Config all = config.quic;
    if (config.mesh) all.alpns.insert(all.alpns.begin(), std::string(wire::kMeshAlpn));
    if (config.gossip) all.alpns.insert(all.alpns.begin(), std::string(wire::kGossipAlpn));
    return quic::check(all);
}

// Rejects an invalid QUIC configuration before any socket is bound.
base::Status register_alpns(const host::HostConfig& config) {
    if (config.boot == nullptr) return check(config.stack);
    telemetry::OpenSpan span = config.boot->begin(telemetry::spans::kAlpnRegistered);
    auto checked = check(config.stack);
    if (!checked) span.fail(checked.error().message);
    config.boot->end(std::move(span));
    return checked;
}

constexpr std::uint64_t kNotServed = 1;  // Application close code for a connection whose protocol nobody serves (yet).

}  // namespace

base::Result<std::unique_ptr<Endpoint::Impl>> Endpoint::Impl::start(io::Runtime& runtime,
                                                                    const host::HostConfig& config,
                                                                    const base::SecretKey& key) {
    if (auto registered = register_alpns(config); !registered) return tl::unexpected(registered.error());
    std::unique_ptr<Impl> impl(new Impl(runtime, config.stack.quic.alpns));
    auto host = host::Host::start(runtime, config, key, *impl);
    if (!host) return tl::unexpected(host.error());
    impl->host_ = std::move(*host);
    return impl;
}

void Endpoint::Impl::on_health(const telemetry::HealthNews& news) {
    if (tap_) tap_->on_health(news);
}

void Endpoint::Impl::on_moved() {
    if (tap_) tap_->on_moved();
}

void Endpoint::Impl::on_event(stack::Event& event) {
    if (tap_) tap_->on_event(event);
    std::visit(base::Overloaded{
                   [&](const stack::AppEvent& app) { on_app_event(app); },
                   [&](const stack::SwarmReceived& e) {
                       tell(listener_of(e.swarm), "SwarmListener::on_received",
                            [&](SwarmListener& l) { l.on_received(e.swarm.hex(), e.content, e.from.hex()); });
                   },
                   [&](const stack::SwarmNeighborChanged& e) {
                       if (e.change == stack::NeighborChange::up) {
                           tell(listener_of(e.swarm), "SwarmListener::on_neighbor_up",
                                [&](SwarmListener& l) { l.on_neighbor_up(e.swarm.hex(), e.peer.hex()); });
                       } else {
                           tell(listener_of(e.swarm), "SwarmListener::on_neighbor_down",
                                [&](SwarmListener& l) { l.on_neighbor_down(e.swarm.hex(), e.peer.hex()); });
                       }
                   },
                   [&](const stack::SwarmFlow& e) { on_swarm_flow(e); },
                   [&](const stack::Left&) { finish_leaving(); },
                   [](const auto&) {},
               },
               event);
}

void Endpoint::Impl::on_swarm_flow(const stack::SwarmFlow& flow) {
    std::visit(base::Overloaded{
                   [&](const stack::SwarmRoom& e) {
                       tell(listener_of(e.swarm), "SwarmListener::on_room",
                            [&](SwarmListener& l) { l.on_room(e.swarm.hex()); });
                   },
                   [&](const stack::SwarmPeerBehind& e) {
                       tell(listener_of(e.swarm), "SwarmListener::on_neighbor_behind",
                            [&](SwarmListener& l) { l.on_neighbor_behind(e.swarm.hex(), e.peer.hex()); });
                   },
                   [&](const stack::SwarmPeerMissed& e) {
                       tell(listener_of(e.swarm), "SwarmListener::on_neighbor_missed",
                            [&](SwarmListener& l) { l.on_neighbor_missed(e.swarm.hex(), e.peer.hex(), e.messages); });
                   },
               },
               flow);
}

void Endpoint::Impl::on_app_event(const quic::Event& event) {
    const auto on_reset = [this](const auto& e) {
        tell(protocol_of(e.connection), "Protocol::on_reset",
             [&](Protocol& p) { p.on_reset(value_of(e.connection, e.stream), e.code); });
    };
    std::visit(base::Overloaded{
                   [&](const quic::Connected& e) { on_connected(e); },
                   [&](const quic::StreamData& e) { on_data(e); },
                   [&](const quic::Closed& e) { on_closed(e); },
                   [&](const quic::StreamOpened& e) {
                       tell(protocol_of(e.connection), "Protocol::on_stream",
                            [&](Protocol& p) { p.on_stream(value_of(e.connection, e.stream)); });
                   },
                   [&](const quic::StreamWritable& e) {
                       tell(protocol_of(e.connection), "Protocol::on_writable",
                            [&](Protocol& p) { p.on_writable(value_of(e.connection, e.stream)); });
                   },
                   [&](const quic::StreamReset& e) {
                       forget_stream({e.connection, e.stream});
                       on_reset(e);
                   },
                   [&](const quic::StreamStopped& e) { on_reset(e); },
                   [&](const quic::StreamClosed& e) { forget_stream({e.connection, e.stream}); },
                   [&](const quic::StreamsAvailable& e) {
                       tell(protocol_of(e.connection), "Protocol::on_streams_available",
                            [&](Protocol& p) { p.on_streams_available(value_of(e.connection)); });
                   },
                   [&](const quic::DatagramReceived& e) {
                       tell(protocol_of(e.connection), "Protocol::on_datagram",
                            [&](Protocol& p) { p.on_datagram(value_of(e.connection), e.data); });
                   },
                   [](const quic::PathChanged&) {},
                   [](const quic::PeerQuiet&) {},
               },
               event);
}

void Endpoint::Impl::on_connected(const quic::Connected& event) {
    const bool incoming = event.origin == quic::Origin::incoming;
    if (incoming) {
        const auto it = served_.find(event.alpn);
        if (it == served_.end()) {
            stack().close(event.connection, kNotServed, "not served", now());
            return;
        }
        connections_[event.connection] = it->second;
    }
    tell(protocol_of(event.connection), "Protocol::on_connected",
         [&](Protocol& p) { p.on_connected(value_of(event.connection), event.peer.hex(), incoming); });
}

void Endpoint::Impl::on_data(const quic::StreamData& event) {
    const StreamKey key{event.connection, event.stream};
    tell(protocol_of(event.connection), "Protocol::on_data",
         [&](Protocol& p) { p.on_data(value_of(event.connection, event.stream), event.data, event.fin); });
    if (const auto it = paused_.find(key); it != paused_.end())
        it->second += event.data.size();
    else
        stack().consume(event.connection, event.stream, event.data.size());
}

void Endpoint::Impl::on_closed(const quic::Closed& event) {
    Protocol* protocol = protocol_of(event.connection);
    connections_.erase(event.connection);
    std::erase_if(paused_, [&](const auto& entry) { return entry.first.first == event.connection; });
    tell(protocol, "Protocol::on_closed", [&](Protocol& p) {
        p.on_closed(value_of(event.connection),
                    Closing{std::string(quic::name(event.reason.cause)), event.reason.code, event.reason.text});
    });
}

Protocol* Endpoint::Impl::protocol_of(quic::ConnectionRef connection) const {
    const auto it = connections_.find(connection);
    return it == connections_.end() ? nullptr : it->second;
}

SwarmListener* Endpoint::Impl::listener_of(const base::SwarmId& swarm) const {
    const auto it = swarms_.find(swarm);
    return it == swarms_.end() ? nullptr : it->second;
}

Status Endpoint::Impl::serve(std::string_view alpn, Protocol& protocol) {
    if (std::find(alpns_.begin(), alpns_.end(), alpn) == alpns_.end()) {
        return tl::unexpected(Error{Error::Code::invalid,
                                    "alpn '" + base::printable(alpn) + "': is not in the endpoint's `alpns` option"});
    }
    served_.insert_or_assign(std::string(alpn), &protocol);
    return {};
}

Result<Connection> Endpoint::Impl::connect(std::string_view ticket, std::string_view alpn, Protocol& protocol) {
    const auto peer = wire::parse_peer(ticket);
    if (!peer) return tl::unexpected(peer.error());
    const auto connection = stack().connect(*peer, alpn, now());
    if (!connection) return tl::unexpected(connection.error());
    connections_[*connection] = &protocol;
    host_->touch();
    return value_of(*connection);
}

void Endpoint::Impl::pause(quic::ConnectionRef connection, quic::StreamRef stream) {
    if (connections_.contains(connection)) paused_.try_emplace({connection, stream}, 0);
}

void Endpoint::Impl::resume(quic::ConnectionRef connection, quic::StreamRef stream) {
    const auto it = paused_.find({connection, stream});
    if (it == paused_.end()) return;
    stack().consume(connection, stream, it->second);
    paused_.erase(it);
    host_->touch();
}

Status Endpoint::Impl::join(std::string_view swarm, const std::vector<std::string>& tickets, SwarmListener& listener) {
    const auto id = base::SwarmId::parse(swarm);
    if (!id) return tl::unexpected(id.error());
    const auto peers = parse_all(tickets, wire::parse_peer);
    if (!peers) return tl::unexpected(peers.error());
    auto joined = stack().join_swarm(*id, *peers, now());
    if (joined) {
        swarms_.insert_or_assign(*id, &listener);
        host_->touch();
    }
    return joined;
}

void Endpoint::Impl::leave(std::string_view swarm) {
    if (const auto id = base::SwarmId::parse(swarm); id) {
        swarms_.erase(*id);
        stack().leave_swarm(*id, now());
        host_->touch();
    }
}

void Endpoint::Impl::shutdown(std::function<void()> done) {
    shutdown_done_.push_back(std::move(done));
    if (shutdown_done_.size() > 1) return;
    if (telemetry_) {
        stopping_ = telemetry_->recorder().begin(telemetry::spans::kStopping);
        stopping_.set("node_id", stack().id().hex()).set("reason", "asked");
    }
    if (tap_) tap_->on_leaving();
    shutdown_task_.at(runtime_, now() + host_->drain() * 9 / 8 + services::topics::kHandOverMax + kLeaveLimit, {},
                      [this] {
                          stopping_.fail("leaving the mesh timed out");
                          finish_leaving();
                      });
    host_->leave();
}

// Runs when the leave finishes or times out. Flushes telemetry, then runs the shutdown callbacks.
void Endpoint::Impl::finish_leaving() {
    if (shutdown_done_.empty() || std::exchange(left_, true)) return;
    shutdown_task_.cancel();
    if (!telemetry_) {
        finish_shutdown();
        return;
    }
    telemetry_->recorder().end(std::move(stopping_));
    telemetry_->stop(kExportLimit, [this] { finish_shutdown(); });
}

// The callbacks run in a turn of their own, where they may destroy the endpoint.
void Endpoint::Impl::finish_shutdown() {
    shutdown_task_.at(runtime_, now(), {}, [this] {
        const auto callbacks = std::exchange(shutdown_done_, {});
        io::Runtime& runtime = runtime_;  // The callbacks may destroy the endpoint.
        for (const auto& done : callbacks)
            run_user_code(runtime, "the callback of Endpoint::shutdown", done);
    });
}

}  // namespace grapevine
