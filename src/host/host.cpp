#include "host/host.hpp"

#include <algorithm>
#include <utility>

#include "base/units.hpp"
#include "host/control/health_view.hpp"
#include "host/events/event_driver.hpp"
#include "host/forward_port.hpp"
#include "net/paths/relay_addrs.hpp"
#include "platform/files/fd.hpp"
#include "services/admission/health_codes.hpp"
#include "telemetry/catalogue.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::host {

namespace {

telemetry::OpenSpan begin_step(telemetry::Steps* steps, const telemetry::SpanSpec& spec) {
    return steps != nullptr ? steps->begin(spec) : telemetry::OpenSpan();
}

void end_step(telemetry::Steps* steps, telemetry::OpenSpan step) {
    if (steps != nullptr) steps->end(std::move(step));
}

// Relays learned from peers may have loopback addresses only if this node is bound to loopback alone.
RelayTrust::Loopback relays_on_loopback(const std::vector<base::SocketAddr>& sockets) {
    const bool all =
        std::all_of(sockets.begin(), sockets.end(), [](const base::SocketAddr& addr) { return addr.is_loopback(); });
    return all ? RelayTrust::Loopback::allowed : RelayTrust::Loopback::refused;
}

std::string flow_subject(const base::EndpointId& peer, const base::SwarmId& swarm) {
    return peer.hex() + '/' + swarm.hex();
}

// Reports a neighbour that misses messages as a health issue.
void note_flow(Host& host, const stack::Event& event) {
    const auto* flow = std::get_if<stack::SwarmFlow>(&event);
    if (flow == nullptr) return;
    if (const auto* behind = std::get_if<stack::SwarmPeerBehind>(flow)) {
        const std::string text = host.stack().node().name_of(behind->peer) +
                                 " reads gossip so slowly that the others no longer wait for it: it misses messages";
        host.health().raise(telemetry::kPeerBehind, flow_subject(behind->peer, behind->swarm), text, host.now());
    } else if (const auto* missed = std::get_if<stack::SwarmPeerMissed>(flow)) {
        host.health().clear(telemetry::kPeerBehind, flow_subject(missed->peer, missed->swarm));
        if (missed->messages == 0) return;
        host.runtime().log().write(io::LogLevel::warn, "gossip.peer_missed", "%s was behind and has lost %llu messages",
                                   host.stack().node().name_of(missed->peer).c_str(),
                                   static_cast<unsigned long long>(missed->messages));
    }
}

}  // namespace

base::Result<std::unique_ptr<Host>> Host::start(io::Runtime& runtime, const HostConfig& config,
                                                const base::SecretKey& key, HostListener& listener) {
    std::unique_ptr<Host> host(new Host(runtime, config, listener));
    if (auto created = host->create_endpoint(config, key); !created) return tl::unexpected(created.error());
    if (auto watched = host->watch_sockets(config.boot); !watched) return tl::unexpected(watched.error());
    host->begin(config);
    return host;
}

Host::Host(io::Runtime& runtime, const HostConfig& config, HostListener& listener)
    : runtime_(runtime),
      share_(LoopShare::of(runtime)),
      listener_(listener),
      telemetry_(config.telemetry),
      leak_watch_(runtime, ledger_, telemetry_ != nullptr ? &telemetry_->recorder() : nullptr, [this] { touch(); }),
      health_([this] { touch(); }),
      rng_(io::seeded_rng()),
      side_sockets_(runtime, [this](io::UdpSocket& socket) { on_readable(socket, SocketRole::side); }),
      advertise_(config.advertise),
      events_(std::make_unique<EventDriver>(*this, *share_, config.events_dir)),
      drain_(config.drain) {
    if (config.stack.mesh) {
        wire::Load budget;
        budget.cpu_budget_millicores = config.stack.mesh->cpu_budget_millicores;
        budget.memory_budget_kib = config.stack.mesh->memory_budget_kib;
        load_ = budget;
        // Sample slightly more often than the interval; otherwise an idle node would skip every other sample.
        load_interval_ = std::max(config.stack.mesh->gossip_interval, config.stack.mesh->probe_interval) * 9 / 10;
    }
}

Host::~Host() {
    in_turn_ = true;  // Makes touch() do nothing, in case the destructor of a member calls it.
}

base::Status Host::create_endpoint(const HostConfig& config, const base::SecretKey& key) {
    telemetry::OpenSpan span = begin_step(config.boot, telemetry::spans::kEndpointCreated);
    auto opened = config.bind.empty() ? open_default_sockets(config) : open_sockets(config);
    if (opened) {
        stack::Config stack = config.stack;
        if (telemetry_ != nullptr) stack.recorder = &telemetry_->recorder();
        if (config.serve_relay) stack.quic.alpns.emplace_back(quic::kAddressDiscoveryAlpn);
        if (stack.mesh) {
            stack.mesh->signed_messages = &share_->signed_messages();
            stack.mesh->verified = &share_->verified();
        }
        stack_ = std::make_unique<stack::Stack>(stack, key, rng_, ledger_);
        view_ = std::make_unique<stack::StackView>(*stack_, health_, mesh_health_, [this] { return now(); });
        if (stack.mesh) forwarding_ = std::make_unique<ForwardPort>(*this, config);
        RelayLinksConfig relay = config.relay;
        relay.health = &health_;
        relays_ = std::make_unique<NodeRelays>(
            runtime_, key, ledger_, *stack_, config.relays, std::move(relay), relays_on_loopback(bound()),
            NodeRelays::RelayedPath{[this](const auto& came) { take(came); }, [this] { touch(); }});
        if (config.serve_relay) serve_relay();
        span.set("bind_addr", sockets_.front().udp->local().text());
    }
    if (!opened) span.fail(opened.error().message);
    end_step(config.boot, std::move(span));
    return opened;
}

// Starts reading datagrams, and thus accepting connections.
base::Status Host::watch_sockets(telemetry::Steps* boot) {
    telemetry::OpenSpan span = begin_step(boot, telemetry::spans::kAcceptLoopStarted);
    for (Socket& entry : sockets_) {
        io::UdpSocket& socket = *entry.udp;
        auto watch = runtime_.watch(socket.fd(), [this, &socket] { on_readable(socket, SocketRole::own); });
        if (!watch) {
            span.fail(watch.error().message);
            end_step(boot, std::move(span));
            return tl::unexpected(watch.error());
        }
        entry.watch = std::move(*watch);
    }
    const bool any = std::any_of(sockets_.begin(), sockets_.end(),
                                 [](const Socket& socket) { return socket.udp->local().is_unspecified(); });
    if (any) interfaces_ = std::make_unique<io::InterfaceWatch>(runtime_, [this] { on_addrs_changed(); });
    end_step(boot, std::move(span));
    return {};
}

// The node runs without its relay while another program has the TCP port.
void Host::serve_relay() {
    const base::Status serving = relays_->serve(bound());
    if (serving) return void(health_.clear(telemetry::kRelayNotServed));
    health_.raise(telemetry::kRelayNotServed, "", serving.error().message + "; it is tried again", now());
    relay_retry_.after(runtime_, forward::Forwarder::kRetryEvery, {}, [this] {
        serve_relay();
        if (relays_->serves()) relays_->set_addrs(relay_addrs());
    });
}

void Host::begin(const HostConfig& config) {
    telemetry::Steps* boot = config.boot;
    telemetry::OpenSpan span = begin_step(boot, telemetry::spans::kGossipStarted);
    find_addrs();
    if (auto name = config.dns_name) {
        if (name->port == 0) name->port = bound().front().port;
        stack_->set_dns_name(*name, now());
    }
    stack_->start(announced_, now());
    open_event_logs();
    relays_->set_addrs(relay_addrs());
    if (load_) mesh_health_.check(*stack_, health_, now());
    touch();
    end_step(boot, std::move(span));
}

void Host::open_event_logs() {
    while (auto event = stack_->poll_event())
        if (const auto* op = stack::report_in<topics::DiskOp, stack::EventReport>(*event))
            events_->execute_now(*op);
        else
            early_events_.push_back(std::move(*event));
}

forward::Forwarder& Host::forwarder() const {
    return forwarding_->forwarder();
}

services::management::ControlTunnels& Host::control_tunnels() const {
    return forwarding_->control_tunnels();
}

void Host::touch() {
    if (!in_turn_ && !turn_task_.is_pending()) turn_task_.defer(runtime_, [this] { turn(); });
}

void Host::leave() {
    const auto leave_mesh = [this] {
        is_leaving_ = true;
        if (forwarding_) control_tunnels().close();
        if (port_mapping_) port_mapping_->end();
        stack_->leave(now());
        touch();
    };
    forwarding_ ? forwarder().drain(drain_, leave_mesh) : leave_mesh();
}

void Host::on_readable(io::UdpSocket& socket, SocketRole role) {
    const base::TimePoint at = now();
    const std::function<void(const quic::Transmit&)> answer = [this](const auto& batch) { transmit(batch); };
    socket.receive(
        runtime_.scratch(io::UdpSocket::kScratchBytes),
        [&](const quic::ReceivedDatagram& datagram) {
            if (paths::is_relayed(datagram.remote)) {  // Such addresses are internal and never real sources.
                ++relayed_sources_;
                return;
            }
            if (role == SocketRole::side && !stack_->side_ports().contains(datagram.local.port)) return;
            if (!faults_ && stack_->take_echo(datagram, at, answer)) return;
            take(datagram);
            touch();
        },
        [&](const base::SocketAddr& remote, quic::Unreachable what) {
            stack_->on_unreachable(remote, what, at);
            touch();
        });
    if (timer_.is_pending() && timer_when_ <= at) touch();
    if (!turn_task_.is_pending() && !finish_task_.is_pending()) arm();
}

void Host::take(const quic::ReceivedDatagram& datagram) {
    if (faults_) return faults_->receive(datagram);
    stack_->on_datagram(datagram, now());
}

// Forwards received data immediately. The rest of the turn is deferred until the loop is idle.
void Host::turn() {
    ++turns_;
    in_turn_ = true;
    open_side_sockets();
    const auto sink = [this](const quic::Transmit& batch) { send(batch); };
    int round = 0;
    do {
        stack_->flush_data(now(), sink);
    } while (report_events() && ++round < kRoundsMax);
    in_turn_ = false;
    if (!finish_task_.is_pending()) finish_task_.when_quiet(runtime_, [this] { finish_turn(); });
}

void Host::finish_turn() {
    in_turn_ = true;
    if (!timer_.is_pending() || timer_when_ <= now())  // Otherwise nothing is due, or arm() handles it.
        if (const auto due = stack_->next_deadline(); due && *due <= now()) stack_->on_deadline(now());
    sample_load();
    judge_lag();
    leak_watch_.check();
    if (load_) {  // Mesh nodes only.
        mesh_health_.check(*stack_, health_, now());
        for (const Socket& socket : sockets_)
            send_health_.add(*socket.udp);
        send_health_.judge(stack_->has_neighbor(), health_, now());
    }
    open_side_sockets();
    const auto sink = [this](const quic::Transmit& batch) { send(batch); };
    int round = 0;
    do {
        stack_->flush(now(), sink);
    } while (report_events() && ++round < kRoundsMax);
    in_turn_ = false;
    if (round == kRoundsMax) touch();
    if (telemetry_ != nullptr) telemetry_->poke();
    arm();
}

// The listener may exit the process on Left, so that event is held until the port mapping has been deleted.
std::optional<stack::Event> Host::next_event() {
    if (!early_events_.empty()) {
        stack::Event event = std::move(early_events_.front());
        early_events_.pop_front();
        return event;
    }
    if (auto event = leak_watch_.poll_event()) return event;
    while (auto event = stack_->poll_event()) {
        if (!std::holds_alternative<stack::Left>(*event)) return event;
        owes_left_ = true;
    }
    if (!owes_left_ || (port_mapping_ && port_mapping_->is_ending())) return std::nullopt;
    owes_left_ = false;
    return stack::Left{};
}

// Handling an event may produce another, so the number of events per round is limited.
bool Host::report_events() {
    std::size_t reported = 0;
    bool has_directory_changed = false;
    while (reported < kRoundEventsMax) {
        auto event = next_event();
        if (!event) break;
        ++reported;
        judge_leaks(health_, *event, now());
        has_directory_changed |= std::holds_alternative<stack::DirectoryChanged>(*event);
        note_flow(*this, *event);
        if (auto* report = std::get_if<stack::EventReport>(&*event))
            events_->on_report(*report);
        else if (!forwarding_ || !(forwarder().on_event(*event) || control_tunnels().on_event(*event)))
            listener_.on_event(*event);
    }
    if (has_directory_changed) relays_->on_directory_changed();
    return report_health() || reported > 0;
}

void Host::review_health() {
    if (load_) mesh_health_.check_now(*stack_, health_, now());
}

bool Host::report_health() {
    bool any = false;
    while (const auto news = health_.poll_news(now())) {
        any = true;
        log_health(runtime_.log(), *news);
        if (events_ && news->issue.code == services::kExpelled) events_->wake_readers();
        listener_.on_health(*news);
    }
    return any;
}

// Each packet postpones the deadline slightly, so the timer is kept while it is within kRearmSlack.
void Host::arm() {
    const auto next = stack_->next_deadline();
    if (timer_.is_pending() && next && *next >= timer_when_ && *next - timer_when_ <= io::Runtime::kRearmSlack) return;
    timer_.cancel();
    if (!next) return;
    if (*next <= now()) return touch();
    const base::Duration distance = *next - now();
    timer_when_ = *next;
    timer_.at(runtime_, *next, std::min(distance / 8, kTimerSlack), [this] { touch(); });
}

void Host::sample_load() {
    if (!load_ || now() < load_due_) return;
    load_due_ = now() + load_interval_;
    relays_->refresh();
    map_port();
    const io::ProcessLoad process = share_->load_of_node(now());
    load_->cpu_millicores = process.cpu_millicores;
    load_->memory_kib = process.memory_kib;
    stack_->set_load(*load_, now());
}

void Host::judge_lag() {
    const auto lateness = stack_->node().health().overload(now());
    if (lateness && !is_overloaded_) {
        health_.raise(telemetry::kOverloaded, "",
                      "its timers ran " + std::to_string(base::in_ms(*lateness)) +
                          " ms late; it waits longer before it declares a peer dead",
                      now());
    } else if (!lateness && is_overloaded_) {
        health_.clear(telemetry::kOverloaded);
    }
    is_overloaded_ = lateness.has_value();
    const auto& slow = runtime_.lag().slow_turns().harmful;
    if (slow && now() - slow->ended < kLagShown) {
        if (lagged_ != slow->ended) {
            lagged_ = slow->ended;
            health_.raise(telemetry::kLoopLag, "", runtime_.lag().describe_slow_turn(), now());
        }
    } else if (lagged_) {
        lagged_.reset();
        health_.clear(telemetry::kLoopLag);
    }
}

}  // namespace grapevine::host
