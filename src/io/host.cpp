#include "io/host.hpp"

#include <algorithm>
#include <utility>

#include "base/units.hpp"
#include "io/control/health_view.hpp"
#include "io/events/event_desk.hpp"
#include "io/files/fd.hpp"
#include "io/forward/forwarder.hpp"
#include "io/net/announced_addrs.hpp"
#include "paths/relay_addrs.hpp"
#include "telemetry/catalogue.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::io {

namespace {

constexpr int kPortTries = 32;

telemetry::OpenSpan begin_step(telemetry::Steps* steps, const telemetry::SpanSpec& spec) {
    return steps != nullptr ? steps->begin(spec) : telemetry::OpenSpan();
}

void end_step(telemetry::Steps* steps, telemetry::OpenSpan step) {
    if (steps != nullptr) steps->end(std::move(step));
}

bool serves(const base::SocketAddr& socket, const quic::Transmit& batch) {
    if (socket.family != batch.remote.family) return false;
    if (batch.local.port == 0 && batch.local.is_unspecified()) return true;
    const bool any_ip = socket.is_unspecified() || batch.local.is_unspecified();
    return socket.port == batch.local.port && (any_ip || socket.ip == batch.local.ip);
}

// Relays that others name may be on loopback where the node itself is.
RelayTrust::Loopback relays_on_loopback(const std::vector<base::SocketAddr>& sockets) {
    const bool all =
        std::all_of(sockets.begin(), sockets.end(), [](const base::SocketAddr& addr) { return addr.is_loopback(); });
    return all ? RelayTrust::Loopback::allowed : RelayTrust::Loopback::refused;
}

bool is_seen_behind_nat(const stack::Stack& stack) {
    const auto& observed = stack.node().observed();
    return !observed.all().empty() && observed.mapping() != paths::NatMapping::none;
}

std::string flow_subject(const base::EndpointId& peer, const base::TopicId& topic) {
    return peer.hex() + '/' + topic.hex();
}

// A neighbour that misses messages is somebody's trouble: the list of issues and the log say so.
void note_flow(Host& host, const stack::Event& event) {
    const auto* flow = std::get_if<stack::TopicFlow>(&event);
    if (flow == nullptr) return;
    if (const auto* behind = std::get_if<stack::TopicPeerBehind>(flow)) {
        const std::string text = host.stack().node().name_of(behind->peer) +
                                 " takes gossip so slowly that the others no longer wait for it: it misses messages";
        host.health().raise(telemetry::HealthCode::peer_behind, flow_subject(behind->peer, behind->topic), text,
                            host.now());
    } else if (const auto* missed = std::get_if<stack::TopicPeerMissed>(flow)) {
        host.health().clear(telemetry::HealthCode::peer_behind, flow_subject(missed->peer, missed->topic));
        if (missed->messages == 0) return;
        host.runtime().log().write(LogLevel::warn, "gossip.peer_missed", "%s was behind and has lost %llu messages",
                                   host.stack().node().name_of(missed->peer).c_str(),
                                   static_cast<unsigned long long>(missed->messages));
    }
}

}  // namespace

base::Result<std::unique_ptr<Host>> Host::start(Runtime& runtime, const HostConfig& config, const base::SecretKey& key,
                                                HostListener& listener) {
    std::unique_ptr<Host> host(new Host(runtime, config, listener));
    if (auto created = host->create_endpoint(config, key); !created) return tl::unexpected(created.error());
    if (auto watched = host->watch_sockets(config.boot); !watched) return tl::unexpected(watched.error());
    host->begin(config.boot);
    return host;
}

Host::Host(Runtime& runtime, const HostConfig& config, HostListener& listener)
    : runtime_(runtime),
      share_(LoopShare::of(runtime)),
      listener_(listener),
      telemetry_(config.telemetry),
      leak_watch_(runtime, ledger_, telemetry_ != nullptr ? &telemetry_->recorder() : nullptr, [this] { touch(); }),
      health_([this] { touch(); }),
      rng_(seeded_rng()),
      side_sockets_(runtime, [this](UdpSocket& socket) { on_readable(socket, SocketRole::side); }),
      advertise_(config.advertise),
      forwarder_(std::make_unique<Forwarder>(*this, config)),
      events_(std::make_unique<EventDesk>(*this, *share_, config.events_dir)) {
    if (config.stack.mesh) {
        wire::Load budget;
        budget.cpu_budget_millicores = config.stack.mesh->cpu_budget_millicores;
        budget.memory_budget_kib = config.stack.mesh->memory_budget_kib;
        load_ = budget;
        // A little less, or each other turn of an idle node would come too early.
        load_interval_ = std::max(config.stack.mesh->gossip_interval, config.stack.mesh->probe_interval) * 9 / 10;
    }
}

Host::~Host() {
    for (const Socket& socket : sockets_)
        runtime_.unwatch(socket.watch);
    for (const auto& task : {turn_task_, finish_task_})
        if (task) runtime_.cancel(*task);
    if (timer_) runtime_.cancel(*timer_);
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
        RelayLinksConfig relay = config.relay;
        relay.health = &health_;
        relays_ = std::make_unique<NodeRelays>(
            runtime_, key, ledger_, *stack_, config.relays, std::move(relay), relays_on_loopback(bound()),
            NodeRelays::RelayedPath{[this](const auto& came) { take(came); }, [this] { touch(); }});
        if (config.serve_relay) opened = relays_->serve(bound());
        span.set("bind_addr", sockets_.front().udp->local().text());
    }
    if (!opened) span.fail(opened.error().message);
    end_step(config.boot, std::move(span));
    return opened;
}

base::Status Host::open_sockets(const HostConfig& config) {
    if (config.bind.size() > kSocketsMax) {
        return base::invalid("bind: " + std::to_string(config.bind.size()) + " addresses, at most " +
                             std::to_string(kSocketsMax));
    }
    for (const base::SocketAddr& addr : config.bind)
        if (auto status = open_socket(addr, config); !status) return status;
    return {};
}

// IPv6 is optional, preferably at its former port, else at the port that IPv4 got.
base::Status Host::open_default_sockets(const HostConfig& config) {
    if (auto status = open_socket(base::SocketAddr::v4(0, 0, 0, 0, 0), config); !status) return status;
    const base::SocketAddr any = base::SocketAddr::v6({}, 0);
    const base::SocketAddr same = base::SocketAddr::v6({}, sockets_.front().udp->local().port);
    const bool had = std::any_of(config.former.begin(), config.former.end(),
                                 [](const auto& addr) { return addr.family == base::IpFamily::v6; });
    if (!(had && open_socket(any, config)) && !bind_socket(same) && !bind_socket(any))
        runtime_.log().write(LogLevel::debug, "host", "no IPv6 on this machine");
    return {};
}

base::Status Host::open_socket(const base::SocketAddr& addr, const HostConfig& config) {
    for (const base::SocketAddr& former : config.former) {
        const bool same_place = former.family == addr.family && former.ip == addr.ip;
        const auto ours = bound();
        if (addr.port != 0 || !same_place || std::find(ours.begin(), ours.end(), former) != ours.end()) continue;
        const base::Status bound_again = bind_socket(former);
        if (bound_again) return {};
        if (bound_again.error().code != base::ErrorCode::busy)
            continue;  // There is no such address, or no IPv6, any more.
        runtime_.log().write(LogLevel::warn, "host",
                             "%s, where this node listened before, is taken: it gets another port, which older tickets "
                             "do not name",
                             former.text().c_str());
    }
    // A relay listens at the same port of TCP, which the kernel does not look at when it chooses one of UDP.
    for (int tries = kPortTries; addr.port == 0 && config.serve_relay && tries > 1; --tries) {
        if (auto status = bind_socket(addr); !status || !is_taken_for_relay(bound().back())) return status;
        sockets_.pop_back();
    }
    return bind_socket(addr);
}

base::Status Host::bind_socket(const base::SocketAddr& addr) {
    auto udp = UdpSocket::bind(addr);
    if (!udp) return tl::unexpected(udp.error());
    sockets_.push_back(Socket{std::move(*udp), {}});
    return {};
}

// From here on datagrams are read, and so connections accepted.
base::Status Host::watch_sockets(telemetry::Steps* boot) {
    telemetry::OpenSpan span = begin_step(boot, telemetry::spans::kAcceptLoopStarted);
    for (Socket& entry : sockets_) {
        UdpSocket& socket = *entry.udp;
        const auto watch = runtime_.watch(socket.fd(), [this, &socket] { on_readable(socket, SocketRole::own); });
        if (!watch) {
            span.fail(watch.error().message);
            end_step(boot, std::move(span));
            return tl::unexpected(watch.error());
        }
        entry.watch = *watch;
    }
    const bool any = std::any_of(sockets_.begin(), sockets_.end(),
                                 [](const Socket& socket) { return socket.udp->local().is_unspecified(); });
    if (any) interfaces_ = std::make_unique<InterfaceWatch>(runtime_, [this] { on_addrs_changed(); });
    end_step(boot, std::move(span));
    return {};
}

void Host::begin(telemetry::Steps* boot) {
    telemetry::OpenSpan span = begin_step(boot, telemetry::spans::kGossipStarted);
    find_addrs();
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

std::vector<base::SocketAddr> Host::bound() const {
    std::vector<base::SocketAddr> all;
    for (const Socket& socket : sockets_)
        all.push_back(socket.udp->bound());
    return all;
}

void Host::find_addrs() {
    const auto interfaces = interfaces_ ? interface_addrs() : std::vector<InterfaceAddr>();
    announced_ = announced_addrs(bound(), advertise_, interfaces, announced_);
    sources_ = source_addrs(bound(), advertise_, interfaces);
    stack_->set_local_addrs(local_addrs(bound(), interfaces), now());
}

void Host::on_addrs_changed() {
    find_addrs();
    announce();
    relays_->set_addrs(relay_addrs());
    relays_->on_network_changed();
    if (port_mapping_) port_mapping_->network_changed();
    listener_.on_moved();
}

// The forwarded port first: it leads here from everywhere.
void Host::announce() {
    std::vector<base::SocketAddr> all = announced_;
    if (port_mapped()) all.insert(all.begin(), port_mapped()->external);
    stack_->set_addrs(all, now());
    touch();
}

// Where somebody says where this node is, nobody else is asked.
void Host::map_port() {
    if (port_mapping_ || is_leaving_ || !is_seen_behind_nat(*stack_) || !advertise_.empty()) return;
    for (const Socket& socket : sockets_) {
        if (!can_be_mapped(socket.udp->bound())) continue;
        port_mapping_ = std::make_unique<PortMapping>(runtime_, socket.udp->bound().port, [this] { announce(); });
        return;
    }
}

const std::optional<PortMapped>& Host::port_mapped() const {
    static const std::optional<PortMapped> kNone;
    return port_mapping_ ? port_mapping_->mapped() : kNone;
}

std::string Host::port_mapping_why_not() const {
    if (port_mapping_) return std::string(port_mapping_->why_not());
    if (!advertise_.empty()) return "not asked for: the node was told its address";
    if (!is_seen_behind_nat(*stack_)) return "not asked for: no peer sees this node behind a NAT";
    const bool can = std::any_of(sockets_.begin(), sockets_.end(),
                                 [](const Socket& socket) { return can_be_mapped(socket.udp->local()); });
    return can ? "not asked for yet" : "not asked for: the gateway does not lead to where this node listens";
}

void Host::touch() {
    if (!in_turn_ && !turn_task_) turn_task_ = runtime_.defer([this] { turn(); });
}

void Host::leave() {
    is_leaving_ = true;
    if (port_mapping_) port_mapping_->end();
    stack_->leave(now());
    touch();
}

void Host::on_readable(UdpSocket& socket, SocketRole role) {
    const base::TimePoint at = now();
    const std::function<void(const quic::Transmit&)> answer = [this](const auto& batch) { transmit(batch); };
    socket.receive(
        runtime_.scratch(UdpSocket::kScratchBytes),
        [&](const quic::ReceivedDatagram& datagram) {
            if (paths::is_relayed(datagram.remote)) {  // Nobody has such an address.
                ++relayed_sources_;
                return;
            }
            if (role == SocketRole::side && !stack_->side_ports().contains(datagram.local.port)) return;
            if (!faults_ && stack_->take_echo(datagram, at, answer)) return;
            take(datagram);
            touch();
        },
        [&](const base::SocketAddr& remote) {
            stack_->on_unreachable(remote, at);
            touch();
        });
    if (timer_ && timer_when_ <= at) touch();
    if (!turn_task_ && !finish_task_) arm();
}

void Host::take(const quic::ReceivedDatagram& datagram) {
    if (faults_) return faults_->receive(datagram);
    stack_->on_datagram(datagram, now());
}

// What came in goes on at once; the rest of the turn waits until the loop is quiet.
void Host::turn() {
    turn_task_.reset();
    ++turns_;
    in_turn_ = true;
    open_side_sockets();
    const auto sink = [this](const quic::Transmit& batch) { send(batch); };
    int round = 0;
    do {
        stack_->flush_data(now(), sink);
    } while (report_events() && ++round < kRoundsMax);
    in_turn_ = false;
    if (!finish_task_) finish_task_ = runtime_.when_quiet([this] { finish_turn(); });
}

void Host::finish_turn() {
    finish_task_.reset();
    in_turn_ = true;
    if (!timer_ || timer_when_ <= now())  // Else nothing is due, or arm() sees to it.
        if (const auto due = stack_->next_deadline(); due && *due <= now()) stack_->on_deadline(now());
    sample_load();
    judge_lag();
    leak_watch_.check();
    if (load_) {  // Of a mesh node.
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

// Whoever hears Left ends the process, so that waits until the router has taken its port back.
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

// A listener may cause another event by each that it hears, so a round is bounded, too.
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
        else if (!forwarder_->on_event(*event))
            listener_.on_event(*event);
    }
    if (has_directory_changed) relays_->on_directory_changed();
    return report_health() || reported > 0;
}

bool Host::report_health() {
    bool any = false;
    while (const auto news = health_.poll_news(now())) {
        any = true;
        log_health(runtime_.log(), *news);
        listener_.on_health(*news);
    }
    return any;
}

// Each packet moves the deadline a little further away: the timer may stay, as the kernel's does.
void Host::arm() {
    const auto next = stack_->next_deadline();
    if (timer_ && next && *next >= timer_when_ && *next - timer_when_ <= Runtime::kRearmSlack) return;
    if (timer_) {
        runtime_.cancel(*timer_);
        timer_.reset();
    }
    if (!next) return;
    if (*next <= now()) return touch();
    const base::Duration distance = *next - now();
    timer_when_ = *next;
    timer_ = runtime_.at(*next, std::min(distance / 8, kTimerSlack), [this] {
        timer_.reset();
        touch();
    });
}

void Host::sample_load() {
    if (!load_ || now() < load_due_) return;
    load_due_ = now() + load_interval_;
    relays_->refresh();
    map_port();
    const ProcessLoad process = share_->load_of_node(now());
    load_->cpu_millicores = process.cpu_millicores;
    load_->memory_kib = process.memory_kib;
    stack_->set_load(*load_, now());
}

void Host::judge_lag() {
    const auto lateness = stack_->node().health().overload(now());
    if (lateness && !is_overloaded_) {
        health_.raise(telemetry::HealthCode::overloaded, "",
                      "its timers ran " + std::to_string(base::in_ms(*lateness)) +
                          " ms late; it waits longer before it takes a peer for dead",
                      now());
    } else if (!lateness && is_overloaded_) {
        health_.clear(telemetry::HealthCode::overloaded);
    }
    is_overloaded_ = lateness.has_value();
    const auto& slow = runtime_.lag().slow_turns().harmful;
    if (slow && now() - slow->ended < kLagShown) {
        if (lagged_ != slow->ended) {
            lagged_ = slow->ended;
            health_.raise(telemetry::HealthCode::loop_lag, "", runtime_.lag().describe_slow_turn(), now());
        }
    } else if (lagged_) {
        lagged_.reset();
        health_.clear(telemetry::HealthCode::loop_lag);
    }
}

Host::Socket* Host::socket_for(const quic::Transmit& batch) {
    const auto it = std::find_if(sockets_.begin(), sockets_.end(),
                                 [&](const Socket& socket) { return serves(socket.udp->local(), batch); });
    return it == sockets_.end() ? nullptr : &*it;
}

void Host::send(const quic::Transmit& batch) {
    if (faults_) return faults_->send(batch);
    transmit(batch);
}

void Host::transmit(quic::Transmit batch) {
    if (paths::is_relayed(batch.remote)) return relays_->send(batch);
    for (const base::SocketAddr& source : sources_) {
        if (source.family != batch.remote.family || !batch.local.is_unspecified() || batch.remote.is_loopback())
            continue;
        batch.local = {source.family, source.ip, batch.local.port != 0 ? batch.local.port : source.port};
    }
    Socket* socket = socket_for(batch);
    if (socket == nullptr) {
        if (!side_sockets_.send(batch.local.port, batch)) ++unroutable_;
        return;
    }
    const bool was_blocked = socket->udp->blocked();
    socket->udp->send(batch);
    if (!was_blocked && socket->udp->blocked()) await_writable(*socket);
}

void Host::open_side_sockets() {
    const auto main = std::find_if(sockets_.begin(), sockets_.end(), [](const Socket& socket) {
        return socket.udp->local().family == base::IpFamily::v4;
    });
    if (main != sockets_.end()) side_sockets_.open_only(stack_->side_ports(), main->udp->local());
}

void Host::await_writable(Socket& socket) {
    const WatchId watch = socket.watch;
    runtime_.when_writable(watch, [this, watch] {
        const auto it = std::find_if(sockets_.begin(), sockets_.end(),
                                     [&](const Socket& candidate) { return candidate.watch == watch; });
        it->udp->on_writable();
        if (it->udp->blocked()) await_writable(*it);
        touch();
    });
}

}  // namespace grapevine::io
