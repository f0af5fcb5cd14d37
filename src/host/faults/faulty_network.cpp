#include "host/faults/faulty_network.hpp"

#include <algorithm>
#include <set>
#include <span>
#include <utility>
#include <variant>

#include "net/paths/relay_addrs.hpp"

namespace grapevine::host {

std::vector<base::SocketAddr> paths_to(const stack::Stack& stack, const base::EndpointId& peer, base::TimePoint now) {
    std::vector<base::SocketAddr> all;
    for (const paths::Candidate& known : stack.node().addresses(peer, now))
        if (const auto* direct = std::get_if<base::SocketAddr>(&known.addr)) all.push_back(*direct);
    for (const stack::NeighborRow& neighbor : stack.neighbors(now))
        if (neighbor.id == peer && !paths::is_relayed(neighbor.remote)) all.push_back(neighbor.remote);
    std::sort(all.begin(), all.end());
    all.erase(std::unique(all.begin(), all.end()), all.end());
    return all;
}

FaultyNetwork::FaultyNetwork(io::Runtime& runtime, stack::Stack& stack, PacketFaultCounters& counters,
                             PacketFaults::ReceiveSink received, PacketFaults::SendSink sent)
    : runtime_(runtime), stack_(stack), faults_(counters), received_(std::move(received)), sent_(std::move(sent)) {}

void FaultyNetwork::add(PacketFaults::Id id, const PacketRule& rule) {
    faults_.add(id, rule, runtime_.now());
    look();
}

void FaultyNetwork::remove(PacketFaults::Id id) {
    faults_.remove(id);
    release();
}

void FaultyNetwork::look() {
    looked_at_ = runtime_.now();
    const std::set<base::EndpointId> named = faults_.named_peers();
    if (named.empty()) return;
    for (const base::EndpointId& peer : named)
        faults_.learn(peer, paths_to(stack_, peer, looked_at_));
    // A dead peer's address may have been reused, so the neighbour now connected there takes precedence.
    for (const stack::NeighborRow& neighbor : stack_.neighbors(looked_at_))
        if (!paths::is_relayed(neighbor.remote)) faults_.learn(neighbor.id, std::span(&neighbor.remote, 1));
}

const base::EndpointId* FaultyNetwork::relayed(const base::SocketAddr& addr) const {
    const paths::RelayedPeer* peer = paths::is_relayed(addr) ? stack_.relayed_peer(addr) : nullptr;
    return peer != nullptr ? &peer->peer : nullptr;
}

void FaultyNetwork::receive(const quic::ReceivedDatagram& batch) {
    if (runtime_.now() - looked_at_ >= kLookEvery) look();
    faults_.receive(batch, relayed(batch.remote), runtime_.now(), received_);
    arm();
}

void FaultyNetwork::send(const quic::Transmit& batch) {
    if (runtime_.now() - looked_at_ >= kLookEvery) look();
    faults_.send(batch, relayed(batch.remote), runtime_.now(), sent_);
    arm();
}

void FaultyNetwork::release() {
    faults_.release(runtime_.now(), received_, sent_);
    arm();
}

void FaultyNetwork::arm() {
    const auto next = faults_.next_deadline();
    if (!next || (timer_.is_pending() && timer_when_ <= *next)) return;  // An early timer just re-arms.
    timer_when_ = *next;
    timer_.at(runtime_, *next, {}, [this] { release(); });
}

}  // namespace grapevine::host
