#include "tools/sim/stack_world.hpp"

#include <algorithm>
#include <utility>

#include "base/overloaded.hpp"
#include "base/strangers.hpp"
#include "net/paths/relay_addrs.hpp"

namespace grapevine::sim {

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

base::Status StackWorld::broadcast(std::size_t node, const base::SwarmId& swarm, base::ByteView content) {
    auto status = processes_[node]->stack.broadcast(swarm, content, now());
    settle(node);
    rearm(node);
    return status;
}

std::vector<node::DirectoryRow> StackWorld::directory(std::size_t node) const {
    return processes_[node]->stack.node().directory(now());
}

std::vector<node::NamedCounter> StackWorld::named_counters(std::size_t node) const {
    return processes_[node]->stack.named_counters();
}

std::optional<base::TimePoint> StackWorld::deadline(std::size_t node) const {
    const HostProcess* process = processes_[node].get();
    if (process == nullptr) return hostiles_.at(node).process->endpoint.next_deadline();
    return base::earliest(process->stack.next_deadline(),
                          process->state ? process->state->next_deadline() : std::nullopt);
}

void StackWorld::take_deadline(std::size_t node) {
    if (HostilePeer* peer = hostile(node))
        peer->endpoint.on_deadline(now());
    else
        processes_[node]->stack.on_deadline(now());
    settle(node);
}

void StackWorld::take(std::size_t node, Packet& packet) {
    const auto& body = std::get<DatagramBody>(packet.body);
    // Drop packets for an address that the machine no longer has.
    if (!body.relay && listener_at(body.to) != node) return;
    if (HostilePeer* peer = hostile(node)) {
        if (!body.relay) peer->on_datagram(body.from, body.payload, now());
        return settle(node);
    }
    quic::ReceivedDatagram datagram;
    datagram.local = body.to;
    const auto remote = body.relay ? relayed_source(node, packet) : body.from;
    if (!remote) return;
    datagram.remote = *remote;
    datagram.ecn = body.ecn;
    datagram.payload = body.payload;
    if (processes_[node]->stack.take_echo(datagram, now(),
                                          [&](const quic::Transmit& batch) { send_batch(node, batch); }))
        return;
    processes_[node]->stack.on_datagram(datagram, now());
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
    const bool is_open = node && *node < processes_.size() && processes_[*node] != nullptr &&
                         processes_[*node]->stack.side_ports().contains(addr.port);
    return is_open ? node : std::nullopt;
}

// Sends a packet that never arrives.
void StackWorld::lose(std::size_t node, std::size_t bytes) {
    ++machine(node).counters.sent;
    machine(node).counters.bytes_sent += bytes;
}

void StackWorld::send_batch(std::size_t node, const quic::Transmit& batch) {
    if (paths::is_relayed(batch.remote)) {
        const paths::RelayedPeer* to = stack(node).relayed_peer(batch.remote);
        return for_each_datagram(batch, [&](base::ByteView bytes) {
            if (to == nullptr || !processes_[node]->plan.may_use(to->relay, to->peer)) return lose(node, bytes.size());
            send_relayed(node, processes_[node]->plan.link_of(to->relay), to->peer, {bytes.begin(), bytes.end()});
        });
    }
    base::SocketAddr from = machine(node).addr;
    if (from.family != batch.remote.family) from = spec(node).second_address.value_or(from);
    if (from.family != batch.remote.family) return;
    if (processes_[node] && processes_[node]->stack.side_ports().contains(batch.local.port))
        from.port = batch.local.port;
    if (third_parties_.contains(base::host_of(batch.remote))) reflected_[node] += batch.payload.size();
    const auto hop = middleboxes_.depart(node, from, batch.remote, now());
    for_each_datagram(batch, [&](base::ByteView bytes) {
        if (!hop || batch.hop_limit != 0) return lose(node, bytes.size());
        DatagramBody body{hop->from, batch.remote, batch.ecn, {bytes.begin(), bytes.end()}, hop->nat, std::nullopt};
        (void)transmit({node, hop->to, 0, std::move(body)}, bytes.size());
    });
}

bool StackWorld::let_in(Packet& packet) {
    auto& body = std::get<DatagramBody>(packet.body);
    if (body.relay) return true;
    if (body.nat) {
        const auto arrival = middleboxes_.arrive(*body.nat, body.to, body.from, now());
        if (!arrival) return false;
        // The NAT chose a different machine, and the path to that one has not been checked yet.
        if (arrival->node != packet.to && !network().is_open(packet.from, arrival->node)) return false;
        packet.to = arrival->node;
        body.to = arrival->at;
    }
    return middleboxes_.passes(packet.from, packet.to, packet.bytes);
}

void StackWorld::later(base::Duration delay, std::size_t node, HostTask task) {
    schedule(now() + delay, {node, node, 0, std::move(task)});
}

void StackWorld::nobody_there(const Packet& packet) {
    const auto& body = std::get<DatagramBody>(packet.body);
    if (body.nat || body.relay) return;  // ICMP errors do not pass through NATs or relays.
    if (!network().is_open(packet.to, packet.from) || power(packet.from) == Power::off) return;
    schedule(now() + network().latency(packet.from, packet.to), {packet.from, packet.to, 0, NobodyThere{0, body.to}});
}

void StackWorld::take_own(OwnEvent& event) {
    auto* task = std::get_if<HostTask>(&event.what);
    if (task != nullptr && power(event.node) == Power::paused)
        return later(kRelayClosedNotice, event.node, std::move(*task));
    if (power(event.node) != Power::running || hostiles_.contains(event.node)) return;
    if (task != nullptr)
        (*task)();
    else if (const auto* answer = std::get_if<NobodyThere>(&event.what))
        processes_[event.node]->stack.on_unreachable(answer->addr, quic::Unreachable::port, now());
    settle(event.node);
    rearm(event.node);
}

}  // namespace grapevine::sim
