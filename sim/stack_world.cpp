#include "sim/stack_world.hpp"

#include <algorithm>
#include <utility>

#include "base/overloaded.hpp"
#include "base/strangers.hpp"
#include "paths/relay_addrs.hpp"

namespace grapevine::sim {

void StackWorld::boot(std::size_t node) {
    if (stacks_.size() <= node) stacks_.resize(node + 1);
    Machine& m = machine(node);
    if (const auto one = hostiles_.find(node); one != hostiles_.end()) {
        one->second.process = std::make_unique<HostilePeer>(*one->second.campaign, m.key, m.addr, *m.ledger);
        return;
    }
    stack::Config config;
    config.mesh = mesh_config(node);
    config.recorder = recorder(node);
    if (configure_) configure_(node, config);
    stacks_[node] = std::make_unique<stack::Stack>(config, m.key, *m.rng, *m.ledger);
    stacks_[node]->set_local_addrs({m.addr}, now());
    stacks_[node]->start({m.addr}, now());
    if (middleboxes_.relays() > 0) choose_home(node);
    if (m.spec.topic) {
        const auto status = stacks_[node]->join_topic(*m.spec.topic, seed_addrs(node), now());
        if (!status) fault("node " + std::to_string(node) + " cannot join its topic: " + status.error().message);
    }
    settle(node);
}

void StackWorld::destroy(std::size_t node) {
    stacks_[node].reset();
    if (hostiles_.contains(node)) hostiles_[node].process.reset();
}

std::size_t StackWorld::add_hostile(Campaign& campaign, const base::SocketAddr& address) {
    NodeSpec spec;
    spec.address = address;
    const std::size_t node = add(std::move(spec));
    hostiles_[node].campaign = &campaign;
    third_parties_.insert(base::host_of(campaign.third_party));
    start(node);
    return node;
}

HostilePeer* StackWorld::hostile(std::size_t node) {
    const auto found = hostiles_.find(node);
    return found == hostiles_.end() ? nullptr : found->second.process.get();
}

bool StackWorld::is_hostile(const base::EndpointId& id) const {
    const auto node = hostiles_.empty() ? std::nullopt : find(id);
    return node && hostiles_.contains(*node);
}

std::uint64_t StackWorld::reflected(std::size_t node) const {
    const auto found = reflected_.find(node);
    return found == reflected_.end() ? 0 : found->second;
}

void StackWorld::say_goodbye(std::size_t node) {
    stacks_[node]->leave(now());
    settle(node);
}

void StackWorld::tell_address(std::size_t node) {
    stacks_[node]->set_local_addrs({machine(node).addr}, now());
    stacks_[node]->set_addrs({machine(node).addr}, now());
    settle(node);
}

base::Status StackWorld::broadcast(std::size_t node, const base::TopicId& topic, base::ByteView content) {
    auto status = stacks_[node]->broadcast(topic, content, now());
    settle(node);
    rearm(node);
    return status;
}

std::vector<node::DirectoryRow> StackWorld::directory(std::size_t node) const {
    return stacks_[node]->node().directory(now());
}

std::vector<node::NamedCounter> StackWorld::named_counters(std::size_t node) const {
    return stacks_[node]->named_counters();
}

std::optional<base::TimePoint> StackWorld::deadline(std::size_t node) const {
    return stacks_[node] ? stacks_[node]->next_deadline() : hostiles_.at(node).process->endpoint.next_deadline();
}

void StackWorld::take_deadline(std::size_t node) {
    if (HostilePeer* peer = hostile(node))
        peer->endpoint.on_deadline(now());
    else
        stacks_[node]->on_deadline(now());
    settle(node);
}

void StackWorld::take(std::size_t node, Packet& packet) {
    const auto& body = std::get<DatagramBody>(packet.body);
    // An address that the machine no longer has.
    if (!body.relay && listener_at(body.to) != node) return;
    if (HostilePeer* peer = hostile(node)) {
        if (!body.relay) peer->on_datagram(body.from, body.payload, now());
        return settle(node);
    }
    quic::ReceivedDatagram datagram;
    datagram.local = body.to;
    datagram.remote =
        body.relay ? stacks_[node]->relayed_addr(middleboxes_.relay_url(*body.relay), id(packet.from)) : body.from;
    datagram.ecn = body.ecn;
    datagram.payload = body.payload;
    if (stacks_[node]->take_echo(datagram, now(), [&](const quic::Transmit& batch) { send_batch(node, batch); }))
        return;
    stacks_[node]->on_datagram(datagram, now());
    settle(node);
}

void StackWorld::turn(std::size_t node) {
    settle(node);
    rearm(node);
}

void StackWorld::weigh(std::size_t node, std::size_t events, std::size_t datagrams) {
    if (efforts_.size() <= node) efforts_.resize(node + 1);
    Effort& effort = efforts_[node];
    if (effort.at != now()) effort = {now(), 0, 0, 0};
    ++effort.turns;
    effort.events += events;
    effort.datagrams += datagrams;
    hardest_.turns = std::max(hardest_.turns, effort.turns);
    hardest_.events = std::max(hardest_.events, effort.events);
    hardest_.datagrams = std::max(hardest_.datagrams, effort.datagrams);
    const auto passes = [&](std::size_t Effort::* what, std::size_t more) {
        return effort.*what > kEffortMax.*what && effort.*what - more <= kEffortMax.*what;
    };
    if (passes(&Effort::turns, 1) || passes(&Effort::events, events) || passes(&Effort::datagrams, datagrams))
        fault("node " + std::to_string(node) + " does unbounded work in one instant: " + std::to_string(effort.turns) +
              " turns, " + std::to_string(effort.events) + " events, " + std::to_string(effort.datagrams) +
              " datagrams");
}

void StackWorld::settle(std::size_t node) {
    if (HostilePeer* peer = hostile(node))
        return peer->flush(now(), [&](const quic::Transmit& batch) { send_batch(node, batch); });
    stack::Stack& stack = *stacks_[node];
    const std::uint64_t sent = machine(node).counters.sent;
    std::size_t events = 0;
    stack.flush(now(), [&](const quic::Transmit& batch) { send_batch(node, batch); });
    bool left = false;
    while (auto event = stack.poll_event()) {
        ++events;
        if (listen_) listen_(node, *event);
        std::visit(base::Overloaded{
                       [&](stack::Left&) { left = true; },
                       [](stack::PingDone&) {},
                       [](stack::DeliveryReport&) {},
                       [](stack::FabricReport&) {},
                       [](stack::EventReport&) {},
                       [](stack::TopicFlow&) {},
                       [](stack::WatchReport&) {},
                       [](stack::ByteStreamEvent&) {},
                       [](stack::AppEvent&) {},
                       [&](stack::LimitExceeded& e) {
                           const bool of_peers =
                               e.kind == telemetry::Kind::gossip_link || e.kind == telemetry::Kind::mesh_session;
                           if (of_peers && !hostiles_.empty()) return;
                           fault("node " + std::to_string(node) +
                                 " broke an invariant of its ledger: " + telemetry::describe(e));
                       },
                       [](stack::LimitKept&) {},
                       [&](auto& e) {  // What only a closed mesh says is for tests of stacks.
                           if constexpr (std::is_constructible_v<Report, decltype(std::move(e))>)
                               report(node, std::move(e));
                       },
                   },
                   *event);
    }
    weigh(node, events, static_cast<std::size_t>(machine(node).counters.sent - sent));
    if (left) machine(node).ends_at = now();
}

namespace {

// Calls `send(datagram)` for each one of a batch.
template <typename Send>
void for_each_datagram(const quic::Transmit& batch, Send send) {
    const std::size_t piece = batch.segment_bytes == 0 ? batch.payload.size() : batch.segment_bytes;
    for (std::size_t at = 0; at < batch.payload.size(); at += piece)
        send(batch.payload.subspan(at, std::min(piece, batch.payload.size() - at)));
}

}  // namespace

std::optional<std::size_t> StackWorld::listener_at(const base::SocketAddr& addr) const {
    if (const auto node = at_address(addr)) return node;
    const auto node = at_ip(addr);
    const bool is_open =
        node && *node < stacks_.size() && stacks_[*node] != nullptr && stacks_[*node]->side_ports().contains(addr.port);
    return is_open ? node : std::nullopt;
}

// The packet leaves, and arrives nowhere.
void StackWorld::lose(std::size_t node, std::size_t bytes) {
    ++machine(node).counters.sent;
    machine(node).counters.bytes_sent += bytes;
}

void StackWorld::send_batch(std::size_t node, const quic::Transmit& batch) {
    if (paths::is_relayed(batch.remote)) return send_relayed(node, batch);
    base::SocketAddr from = machine(node).addr;
    if (stacks_[node] && stacks_[node]->side_ports().contains(batch.local.port)) from.port = batch.local.port;
    if (third_parties_.contains(base::host_of(batch.remote))) reflected_[node] += batch.payload.size();
    const auto hop = middleboxes_.depart(node, from, batch.remote, now());
    for_each_datagram(batch, [&](base::ByteView bytes) {
        if (!hop) return lose(node, bytes.size());
        DatagramBody body{hop->from, batch.remote, batch.ecn, {bytes.begin(), bytes.end()}, hop->nat, std::nullopt};
        (void)transmit({node, hop->to, 0, std::move(body)}, bytes.size());
    });
}

void StackWorld::send_relayed(std::size_t node, const quic::Transmit& batch) {
    const paths::RelayedPeer* peer = stacks_[node]->relayed_peer(batch.remote);
    const auto relay = peer == nullptr ? std::nullopt : middleboxes_.find_relay(peer->relay);
    const auto to = peer == nullptr ? std::nullopt : find(peer->peer);
    for_each_datagram(batch, [&](base::ByteView bytes) {
        if (!relay || !to || !middleboxes_.relay_works(*relay)) return lose(node, bytes.size());
        DatagramBody body{{}, {}, batch.ecn, {bytes.begin(), bytes.end()}, std::nullopt, relay};
        const Fate fate = network().send_relayed(node, *relay, *to, bytes.size(), now());
        (void)transmit({node, *to, 0, std::move(body)}, bytes.size(), fate);
    });
}

bool StackWorld::let_in(Packet& packet) {
    auto& body = std::get<DatagramBody>(packet.body);
    if (body.relay) return middleboxes_.relay_works(*body.relay);
    if (body.nat) {
        const auto arrival = middleboxes_.arrive(*body.nat, body.to, body.from, now());
        if (!arrival) return false;
        // The path to another machine behind it was not yet judged by the network.
        if (arrival->node != packet.to && !network().is_open(packet.from, arrival->node)) return false;
        packet.to = arrival->node;
        body.to = arrival->at;
    }
    return middleboxes_.has_udp(packet.to);
}

wire::EndpointAddr StackWorld::addr(std::size_t node) const {
    wire::EndpointAddr addr = World::addr(node);
    if (middleboxes_.relays() > 0) addr.addrs.insert(addr.addrs.begin(), middleboxes_.relay_url(home_of(node)));
    return addr;
}

std::size_t StackWorld::home_of(std::size_t node) const {
    const auto other = homes_.find(node);
    return other == homes_.end() ? node % middleboxes_.relays() : other->second;
}

// The present one stays while it works, or if none does.
void StackWorld::choose_home(std::size_t node) {
    const std::size_t home = home_of(node);
    for (std::size_t i = 0; i < middleboxes_.relays(); ++i) {
        const std::size_t relay = (home + i) % middleboxes_.relays();
        if (!middleboxes_.relay_works(relay)) continue;
        homes_[node] = relay;
        break;
    }
    stacks_[node]->set_relays({middleboxes_.relay_url(home_of(node))}, now());
}

void StackWorld::set_relay(std::size_t relay, RelayState state) {
    note("relay " + std::to_string(relay) + (state == RelayState::working ? " works" : " is down"));
    middleboxes_.set_relay(relay, state);
    const base::Duration notice = state == RelayState::silent ? kRelaySilentNotice : kRelayClosedNotice;
    for (std::size_t node = 0; node < size(); ++node)
        if (power(node) != Power::off) schedule(now() + notice, {node, node, 0, RelayChanged{}});
}

void StackWorld::nobody_there(const Packet& packet) {
    const auto& body = std::get<DatagramBody>(packet.body);
    if (body.nat || body.relay) return;  // Such answers do not come through.
    if (!network().is_open(packet.to, packet.from) || power(packet.from) == Power::off) return;
    schedule(now() + network().latency(packet.from, packet.to), {packet.from, packet.to, 0, NobodyThere{0, body.to}});
}

void StackWorld::take_own(OwnEvent& event) {
    const bool is_relay = std::holds_alternative<RelayChanged>(event.what);
    if (is_relay && power(event.node) == Power::paused)
        return schedule(now() + kRelayClosedNotice, {event.node, event.node, 0, RelayChanged{}});
    if (power(event.node) != Power::running || hostiles_.contains(event.node)) return;
    if (is_relay)
        choose_home(event.node);
    else if (const auto* answer = std::get_if<NobodyThere>(&event.what))
        stacks_[event.node]->on_unreachable(answer->addr, now());
    settle(event.node);
    rearm(event.node);
}

}  // namespace grapevine::sim
