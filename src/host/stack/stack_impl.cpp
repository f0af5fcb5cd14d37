#include "host/stack/stack_impl.hpp"

#include <algorithm>
#include <utility>

#include "base/overloaded.hpp"
#include "net/paths/relay_addrs.hpp"

namespace grapevine::stack {

namespace {

using base::Overloaded;

constexpr int kProbesPerIdleTimeout = 30;  // The default idle timeout divided by the default probe interval.

quic::Config quic_config(const Config& config, decltype(quic::Config::trust_in) trust_in,
                         decltype(quic::Config::source_of) source_of) {
    quic::Config quic = config.quic;
    quic.awaits_proof = true;
    quic.trust_in = std::move(trust_in);
    quic.source_of = std::move(source_of);
    quic.is_relayed = paths::is_relayed;
    if (config.mesh && quic.keep_alive > base::Duration::zero())  // Keep-alives must not fire between probes.
        quic.keep_alive = std::max(quic.keep_alive, config.mesh->probe_interval * 8 / 5);
    if (config.mesh && config.mesh->probe_interval > node::MeshConfig{}.probe_interval)  // Keeps probes cheap echoes.
        quic.idle_timeout = std::max(quic.idle_timeout, kProbesPerIdleTimeout * config.mesh->probe_interval);
    if (config.mesh) quic.limits.connections_max += node::kLeavesMax;
    if (config.mesh) quic.alpns.insert(quic.alpns.begin(), std::string(wire::kMeshAlpn));
    if (config.gossip) quic.alpns.insert(quic.alpns.begin(), std::string(wire::kGossipAlpn));
    return quic;
}

node::LinkEnd link_end(const quic::CloseReason& reason) {
    // A node that can no longer receive closes all its links. Such a close must not count as graceful, or the node's
    // failure would go unnoticed.
    if (reason.was_unacknowledged) return node::LinkEnd::lost;
    switch (reason.cause) {
        case quic::CloseCause::application_local:
        case quic::CloseCause::application_remote:
        case quic::CloseCause::endpoint_shutdown: return node::LinkEnd::closed;
        case quic::CloseCause::unreachable:
        case quic::CloseCause::handshake_timeout:
        case quic::CloseCause::wrong_peer:
        case quic::CloseCause::tls:
        case quic::CloseCause::version: return node::LinkEnd::dial_failed;
        case quic::CloseCause::transport_local:
        case quic::CloseCause::transport_remote:
        case quic::CloseCause::idle_timeout:
        case quic::CloseCause::stateless_reset: return node::LinkEnd::lost;
    }
    return node::LinkEnd::lost;
}

// Returns the addresses in `some` whose IP is not in `others`.
std::vector<base::SocketAddr> ips_missing(const std::vector<base::SocketAddr>& some,
                                          const std::vector<base::SocketAddr>& others) {
    std::vector<base::SocketAddr> missing;
    for (const auto& addr : some)
        if (std::none_of(others.begin(), others.end(),
                         [&](const auto& other) { return addr.family == other.family && addr.ip == other.ip; }))
            missing.push_back(addr);
    return missing;
}

std::string describe(const quic::CloseReason& reason) {
    std::string text(quic::name(reason.cause));
    if (!reason.text.empty()) text += ": " + reason.text;
    return text;
}

}  // namespace

Stack::Impl::Impl(const Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger)
    : wants_{decltype(wants_.node)([this](auto& e) { carry_out(e); }),
             decltype(wants_.links)([this](auto& e) { carry_out(e); }),
             decltype(wants_.sessions)([this](auto& e) { carry_out(e); }),
             decltype(wants_.paths)([this](auto& e) { carry_out(e); }),
             decltype(wants_.guesses)([this](auto& e) { carry_out(e); })},
      config_(config),
      ledger_(ledger),
      rng_(rng),
      incarnation_{rng.next()},
      endpoint_(quic_config(
                    config, [this](const auto& peer, const auto& addr) { return trust_in(peer, addr); },
                    [this](const auto& remote) { return source_of(remote); }),
                key, rng, ledger),
      node_(node::Config{
                config.mesh, config.recorder, [this](const auto& peer) { return rtt_of(peer); },
                [this](const auto& peer) { return links_.source_of(peer); },
                [this](const auto& peer) { return guessing_.offer(peer, node_.observed().mapping(), node_.now()); }},
            key, rng, ledger, wants_.node),
      connection_spans_(config.recorder, node_, endpoint_),
      mesh_spans_(config.recorder, node_, endpoint_, connection_spans_),
      peer_paths_(paths::PeerPathsConfig{.peers_max = paths::PeerPathsConfig{}.peers_max + node::kLeavesMax}, rng),
      guessing_(paths::BirthdayTraversalConfig{}, rng),
      links_(
          endpoint_, ledger, [this](const base::EndpointId& peer) { return paths_to(peer); },
          [this](const base::EndpointId& peer) { return node_.is_neighbor(peer); }),
      delivery_spans_(config.recorder, node_.tracer(), [this](const auto& peer) { return delivers_to(peer); }) {
    wants_.links.join(node_.work());
    wants_.sessions.join(node_.work());
    wants_.paths.join(node_.work());
    wants_.guesses.join(node_.work());
    wants_.node.join(node_.work());
    if (!config.mesh) return;
    sessions_.emplace(
        endpoint_, ledger, mesh_spans_,
        wire::Hello{1,
                    config.mesh->mesh,
                    config.mesh->type,
                    incarnation_.value,
                    {},
                    {},
                    {},
                    config.mesh->release,
                    config.mesh->is_leaf},
        [this](const base::EndpointId& peer) { return paths_to(peer); },
        transport::PeerPolicy{[this](const auto& peer, const auto& hello, node::Caller caller, base::TimePoint now) {
                                  if (caller == node::Caller::us && hello.mesh != config_.mesh->mesh)
                                      peer_history_.found_elsewhere(
                                          peer, hello.mesh + '.' + hello.type + '.' + peer.hex().substr(0, 6));
                                  return node_.greet(peer, hello, caller, now);
                              },
                              [this](const base::EndpointId& peer, wire::Hello& own) {
                                  own.type = node_.type();
                                  own.ticket = services_->admission.ticket_for(peer);
                              }});
    streams_.emplace(node_.context(), endpoint_, *sessions_, wants_.sessions);
    services_ = std::make_unique<Services>(node_, *streams_, delivery_spans_, incarnation_, config.topics,
                                           [this](Event event) { emit(std::move(event)); });
}

void Stack::Impl::send(node::SendMessage& message) {
    const auto frame = links_.frame_of(message.message);
    if (!frame) return;
    for (const base::EndpointId& peer : message.to) {
        auto span = transport::frame_sent(config_.recorder, peer, message.message);
        links_.send(peer, message.swarm, *frame, now_, wants_.links);
        note_gossip(peer, message.swarm, message.message);
        if (span) config_.recorder->end(std::move(span));
    }
}

void Stack::Impl::probe_session(const node::ProbeSession& probe) {
    if (probe.another_incarnation) links_.follow(probe.peer, now_);
    if (sessions_ && probe.another_incarnation) sessions_->on_restarted(probe.peer);
    if (sessions_) sessions_->probe(probe.peer, now_, wants_.sessions);
}

// When a dead peer's link is abandoned, its session is ended too. Otherwise the outbox, which has written that session
// off, would wait for ever for a new one to come up.
void Stack::Impl::carry_out(node::Effects& effects) {
    transport::SessionEffects& sessions = wants_.sessions;
    for (auto& effect : effects)
        std::visit(Overloaded{
                       [&](node::Event& e) { report(e); },
                       [&](node::SendMessage& e) { send(e); },
                       [&](node::FinishSwarm& e) { links_.finish_swarm(e.peer, e.swarm, now_); },
                       [&](node::DropPeer& e) { links_.drop(e.peer, now_); },
                       [&](node::AbandonPeer& e) {
                           links_.abandon(e.peer, e.why, now_);
                           if (sessions_ && e.why == node::Abandonment::gone)
                               sessions_->give_up(e.peer, now_, sessions);
                       },
                       [&](node::ProbePeer& e) { links_.probe(e.peer, node_.health().at(now_)); },
                       [&](node::ProbeSession& e) { probe_session(e); },
                       [&](node::CloseSessions& e) {
                           sessions_->close_sessions(e.peer, now_, sessions);
                           close_unadmitted(e.peer);
                       },
                       [&](node::BeginExchange& e) { sessions_->begin(std::move(e), now_, sessions); },
                       [&](node::SendFrame& e) { sessions_->send(e, now_, sessions); },
                       [&](node::EndExchange& e) { sessions_->end(e, now_, sessions); },
                       [&](node::OpenNats& e) { let_in(e); },
                       [&](node::HoldSession& e) { sessions_->want_session(e.peer, now_, sessions); },
                       [&](node::FreeSession& e) { sessions_->release_session(e.peer, now_); },
                       [&](auto& of_paths) { carry(of_paths); },
                   },
                   effect);
}

// Passes an event of the node on to the application.
void Stack::Impl::report(node::Event& event) {
    const auto* changed = std::get_if<DirectoryChanged>(&event);
    if (changed != nullptr && changed->change != EntryChange::updated) ++member_changes_;
    const bool is_known = changed != nullptr && changed->change <= EntryChange::updated;
    if (is_known && endpoint_.is_dialling(changed->id))
        endpoint_.add_candidates(changed->id, node_.candidates(changed->id, now_), now_);
    std::visit([&](auto& e) { emit(Event(std::move(e))); }, event);
}

void Stack::Impl::carry_out(transport::LinkEffects& effects) {
    for (auto& effect : effects)
        std::visit(Overloaded{
                       [&](transport::GossipReceived& e) {
                           note_gossip(e.from, e.swarm, e.message);
                           within(transport::frame_received(config_.recorder, e.from, e.message),
                                  [&] { node_.on_gossip(e.from, e.swarm, std::move(e.message), now_); });
                           links_.review(e.from);
                           note_link(e.from);
                       },
                       [&](transport::LinkDialled& e) {
                           note_dial(e.connection, e.peer, wire::kGossipAlpn, quic::TrafficClass::membership, now_);
                       },
                       [&](transport::LinkUp& e) {
                           note_link(e.peer);
                           const auto connection = links_.current(e.peer);
                           const auto stats = connection ? endpoint_.stats(*connection) : std::nullopt;
                           const bool dialled = stats && stats->origin == quic::Origin::outgoing;
                           node_.on_link_up(e.peer, dialled ? std::optional(stats->remote) : std::nullopt, now_);
                       },
                       [&](transport::PeerSendsElsewhere& e) { node_.on_peer_elsewhere(e.peer, now_); },
                       [&](transport::LinkWentBack& e) { node_.on_link_went_back(e.peer, now_); },
                       [&](transport::LinkLost& e) {
                           if (e.reason.cause == quic::CloseCause::application_remote &&
                               e.reason.code == transport::kCloseRefused)
                               node_.on_refused(e.peer, {wire::RefusalCode::not_admitted, e.reason.text}, now_);
                           node_.on_link_lost(e.peer, link_end(e.reason), describe(e.reason), now_);
                       },
                   },
                   effect);
}

void Stack::Impl::carry_out(transport::SessionEffects& effects) {
    for (auto& effect : effects)
        std::visit(
            Overloaded{
                [&](transport::FrameCame& e) { node_.on_frame(e.from, e.exchange, std::move(e.frame), now_); },
                [&](transport::ExchangeOver& e) { node_.on_exchange_over(e.peer, e.exchange, e.error, now_); },
                [&](transport::SessionDialled& e) { note_dial(e.connection, e.peer, wire::kMeshAlpn, e.use, now_); },
                [&](transport::SessionBegan& e) { node_.on_session_began(e.peer, now_); },
                [&](transport::SessionDenied& e) { services_->admission.on_denied(e.peer, e.why, now_); },
                [&](transport::RefusedByPeer& e) { node_.on_refused(e.peer, e.refusal, now_); },
                [&](transport::SessionUp& e) { streams_->on_session_up(e, now_); },
                [&](transport::SessionDown& e) {
                    peer_history_.no_session(e.peer, e.end, e.error, now_);
                    streams_->on_session_down(e, now_);
                },
                [&](transport::SessionParked& e) { streams_->on_session_parked(e.connection, now_); },
                [&](transport::SessionEnded& e) {
                    streams_->on_session_ended(e.connection, now_);
                    if (e.standing) node_.on_session_ended(e.peer, *e.standing, now_);
                },
            },
            effect);
}

// An outgoing connection migrates to a new local address by itself, but only when it has something to send. An incoming
// connection on a removed address is dead, and so is any connection whose remote end is a removed address.
void Stack::Impl::set_local_addrs(const std::vector<base::SocketAddr>& addrs, base::TimePoint now) {
    now_ = now;
    node_.set_local_addrs(addrs);
    const auto before = std::exchange(local_addrs_, addrs);
    const auto gone = ips_missing(before, addrs);
    const bool has_new = !before.empty() && !ips_missing(addrs, before).empty();
    if (has_new) node_.on_new_address(now);
    if (has_new || !gone.empty()) {
        node_.forget_observers();  // Peers report our new address when their paths are probed.
        peer_paths_.on_network_changed(now, wants_.paths);
        guessing_.on_network_changed();
        discovery_.rounds = 0;
    }
    if (gone.empty()) return run();
    for (const auto& peer : node_.monitored())
        if (const auto connection = links_.current(peer)) endpoint_.ping(*connection);
    for (const auto& peer : links_.peers_over(gone))
        links_.renew(peer, now, wants_.links);
    run();
}

void Stack::Impl::pump(base::TimePoint now) {
    now_ = now;
    limit_held_bytes();
    while (auto event = endpoint_.poll_event()) {
        on_event(*event);
        limit_held_bytes();
    }
    take_discovered();
    links_.release();
    while (auto flow = links_.poll_flow(now))
        emit(*flow);
    while (streams_ && streams_->write_more(now))
        run();
    for (const base::EndpointId& peer : endpoint_.take_relayed_users())
        peer_paths_.on_data(peer, now);
}

// The effects of a connection's opening or closing are traced within its span.
void Stack::Impl::on_event(quic::Event& event) {
    if (on_discovery_event(event)) return run();
    if (const auto* connected = std::get_if<quic::Connected>(&event))
        return within(connection_spans_.connected(*connected, cause_of(connected->alpn, connected->peer), now_),
                      [&] { drive(now_, [&] { on_connected(*connected); }); });
    if (const auto* closed = std::get_if<quic::Closed>(&event))
        return within(
            connection_spans_.closed(
                *closed, [&](std::string_view alpn, const base::EndpointId& peer) { return cause_of(alpn, peer); },
                now_),
            [&] { drive(now_, [&] { on_closed(*closed); }); });
    const node::Kernel::Input input(node_, now_);
    if (on_path_event(event) || (streams_ && streams_->on_event(event, now_))) return;
    const quic::ConnectionRef connection = std::visit([](const auto& e) { return e.connection; }, event);
    if (links_.owns(connection)) {
        std::visit(
            Overloaded{
                [&](quic::StreamOpened& e) { links_.on_stream_opened(e, now_); },
                [&](quic::StreamData& e) { links_.on_stream_data(e, now_, wants_.links); },
                [&](quic::StreamWritable& e) { links_.on_writable(e.connection, e.stream, now_); },
                [&](quic::StreamsAvailable& e) { links_.on_streams_available(e.connection, now_, wants_.links); },
                [&](quic::StreamReset& e) { links_.on_stream_ended(e.connection, e.stream, now_); },
                [&](quic::StreamStopped& e) {
                    endpoint_.reset_stream(e.connection, e.stream, e.code);
                    links_.on_stream_ended(e.connection, e.stream, now_);
                },
                [&](quic::StreamClosed& e) { links_.on_stream_ended(e.connection, e.stream, now_); },
                [](auto&) {},
            },
            event);
        return;
    }
    if (sessions_ && sessions_->owns(connection)) {
        const auto ended = [&](const auto& e) {
            sessions_->on_stream_ended(e.connection, e.stream, now_, wants_.sessions);
        };
        std::visit(
            Overloaded{
                [&](quic::StreamOpened& e) { sessions_->on_stream_opened(e, now_); },
                [&](quic::StreamData& e) { sessions_->on_stream_data(e, now_, wants_.sessions); },
                [&](quic::StreamWritable& e) { sessions_->on_writable(e.connection, e.stream, now_, wants_.sessions); },
                [&](quic::StreamReset& e) { ended(e); },
                [&](quic::StreamStopped& e) {
                    endpoint_.reset_stream(e.connection, e.stream, e.code);
                    ended(e);
                },
                [&](quic::StreamClosed& e) { ended(e); },
                [](auto&) {},
            },
            event);
        return;
    }
    if (!app_.contains(connection)) return;
    endpoint_.note_use(connection, quic::TrafficClass::data);
    events_.push_back(std::move(event));
}

void Stack::Impl::emit(Event event) {
    if (const auto* finished = report_in<delivery::Finished>(event)) peer_history_.on(*finished, node_.now());
    peer_history_.on(event, std::max(now_, node_.now().time()));
    events_.push_back(std::move(event));
}

void Stack::Impl::on_connected(const quic::Connected& event) {
    unanswered_.erase(event.peer);
    if (endpoint_.is_dialling(event.peer)) endpoint_.add_candidates(event.peer, {event.remote}, now_);
    follow_paths(event);
    peer_history_.on_connected(event, now_);
    if (event.alpn == wire::kGossipAlpn && node_.is_member(event.peer))
        endpoint_.note_use(event.connection, quic::TrafficClass::membership);
    if (event.alpn == wire::kGossipAlpn) return links_.on_connected(event, now_, wants_.links);
    if (event.alpn == wire::kMeshAlpn && sessions_) return sessions_->on_connected(event, now_, wants_.sessions);
    if (!app_.contains(event.connection)) {
        if (services_ && !services_->admission.admits_to_protocol(event.peer, event.alpn))
            return refuse_protocol(event);
        if (app_.size() >= kAppConnectionsMax) {
            ++app_dropped_;
            return endpoint_.close(event.connection, 0, "too many connections", now_);
        }
        app_.try_emplace(event.connection, ledger_, telemetry::Kind::app_connection);
    }
    endpoint_.prove(event.connection, quic::Proof::application);
    endpoint_.note_use(event.connection, quic::TrafficClass::data);
    events_.push_back(AppEvent{event});
}

void Stack::Impl::on_closed(const quic::Closed& event) {
    if (const auto gone = peer_paths_.on_closed(event.connection.value)) {
        node_.forget_observer(*gone);
        guessing_.on_closed(*gone);
        guessing_.review([this](const auto& peer, auto port) { return peer_paths_.uses_port(peer, port); }, now_);
    }
    peer_history_.on_closed(event, now_);
    links_.on_closed(event, now_, wants_.links);
    if (sessions_) sessions_->on_closed(event, now_, wants_.sessions);
    if (app_.erase(event.connection) > 0) events_.push_back(AppEvent{event});
}

const telemetry::OpenSpan* Stack::Impl::cause_of(std::string_view alpn, const base::EndpointId& peer) const {
    if (alpn == wire::kGossipAlpn) return node_.tracer().joining(peer);
    return alpn == wire::kMeshAlpn && config_.mesh ? node_.pings()->asking(peer) : nullptr;
}

std::optional<base::Duration> Stack::Impl::rtt_of(const base::EndpointId& peer) const {
    const auto connection = links_.current(peer);
    const auto stats = connection ? endpoint_.stats(*connection) : std::nullopt;
    return stats ? std::optional(stats->smoothed_rtt) : std::nullopt;
}

std::optional<base::SocketAddr> Stack::Impl::delivers_to(const base::EndpointId& peer) const {
    const auto connection = services_->streams.session_to(peer);
    const auto stats = connection ? endpoint_.stats(*connection) : std::nullopt;
    return stats ? std::optional(stats->remote) : std::nullopt;
}

void Stack::Impl::report_heard() {
    for (const auto& peer : node_.monitored())
        if (const auto at = links_.last_heard(peer)) node_.heard(peer, *at, now_);
}

// A node that yields to another with the same key goes silent (duplicate_key_silence.hpp). It sends the packets that
// close its connections, and after that none.
void Stack::Impl::flush(base::TimePoint now, const std::function<void(const quic::Transmit&)>& sink) {
    now_ = now;
    run();
    pump(now);
    if (silence_.begins(node_.duplicate_key(), now)) {
        for (const quic::ConnectionRef connection : endpoint_.connections())
            endpoint_.close(connection, 0, "another node has this key, too", now);
        endpoint_.flush(now, sink);
        pump(now);
    }
    const bool silent = silence_.holds(now);
    const std::function<void(const quic::Transmit&)> nowhere = [](const quic::Transmit&) {};
    send_probes(silent ? nowhere : sink);
    send_packets(silent ? nowhere : sink);
    pump(now);
}

void Stack::Impl::on_deadline(base::TimePoint now) {
    now_ = now;
    endpoint_.on_deadline(now);
    pump(now);
    if (const auto due = node_.next_deadline(); due && *due <= now) {
        report_heard();
        run();
        node_.on_deadline(now);
        run();
    }
    peer_paths_.on_deadline(now, wants_.paths);
    guessing_.on_deadline(now, wants_.guesses);
    help_unanswered();
    links_.on_deadline(now, wants_.links);
    if (sessions_) sessions_->on_deadline(now, wants_.sessions);
    run();
    finish_leaving(now);
}

std::optional<base::TimePoint> Stack::Impl::next_deadline() const {
    auto deadline = base::earliest(node_.next_deadline(), endpoint_.next_deadline());
    deadline = base::earliest(deadline, peer_paths_.next_deadline());
    deadline = base::earliest(deadline, guessing_.next_deadline());
    for (const auto& [peer, dial] : unanswered_)
        deadline = base::earliest(deadline, dial.timeout.due());
    deadline = base::earliest(deadline, links_.next_deadline());
    if (sessions_) deadline = base::earliest(deadline, sessions_->next_deadline());
    deadline = base::earliest(deadline, leak_limits_.next_deadline());
    return base::earliest(deadline, leave_deadline());
}

}  // namespace grapevine::stack
