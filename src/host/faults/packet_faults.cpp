#include "host/faults/packet_faults.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::host {

namespace {

bool is_in_force(const PacketRule& rule, base::Duration age) {
    if (!rule.flapping) return true;
    const Flapping& flapping = *rule.flapping;
    const base::Duration cycle = flapping.down + flapping.up;
    return age / cycle < flapping.cycles && age % cycle < flapping.down;
}

bool has_firewall(const PacketRule& rule) {
    return rule.firewall == Firewall::stateful;
}

template <typename Rules, typename What>
bool any_firewall(const Rules& rules, What what_of) {
    return std::any_of(rules.begin(), rules.end(), [&](const auto& rule) { return has_firewall(what_of(rule)); });
}

}  // namespace

void PacketFaults::add(Id id, PacketRule rule, base::TimePoint now) {
    const base::Rng rng(rule.seed);
    rules_.emplace(id, Rule{std::move(rule), now, rng});
}

void PacketFaults::remove(Id id) {
    rules_.erase(id);
    const std::set<base::EndpointId> named = named_peers();
    for (auto it = owners_.begin(); it != owners_.end();)
        it = named.contains(it->second) ? std::next(it) : owners_.erase(it);
    if (!any_firewall(rules_, [](const auto& rule) -> const auto& { return rule.second.what; }))
        flows_ = base::BoundedMap<base::SocketAddr, base::TimePoint>(kFlowsMax);
}

std::set<base::EndpointId> PacketFaults::named_peers() const {
    std::set<base::EndpointId> named;
    for (const auto& [id, rule] : rules_)
        named.insert(rule.what.peers.begin(), rule.what.peers.end());
    return named;
}

void PacketFaults::learn(const base::EndpointId& peer, std::span<const base::SocketAddr> addrs) {
    for (const base::SocketAddr& addr : addrs)
        if (base::EndpointId* owner = owners_.find_or_insert(addr))
            *owner = peer;
        else
            ++counters_.dropped_places;
}

std::vector<PacketFaults::Rule*> PacketFaults::rules_for(Direction direction, const Place& place, base::TimePoint now) {
    const base::EndpointId* peer = place.relayed != nullptr ? place.relayed : owners_.find(place.addr);
    const FaultDirection other = direction == Direction::in ? FaultDirection::out : FaultDirection::in;
    std::vector<Rule*> found;
    for (auto& [id, rule] : rules_) {
        const std::vector<base::EndpointId>& peers = rule.what.peers;
        const bool is_meant =
            peers.empty() || (peer != nullptr && std::find(peers.begin(), peers.end(), *peer) != peers.end());
        // A firewall must see both directions.
        const bool acts = rule.what.direction != other || has_firewall(rule.what);
        if (is_meant && acts && is_in_force(rule.what, now - rule.since)) found.push_back(&rule);
    }
    return found;
}

std::optional<base::Duration> PacketFaults::judge(const std::vector<Rule*>& rules, Direction direction,
                                                  const Place& place, base::TimePoint now) {
    const FaultDirection own = direction == Direction::in ? FaultDirection::in : FaultDirection::out;
    base::Duration delay{};
    for (Rule* rule : rules) {
        const PacketRule& what = rule->what;
        const bool is_stranger = direction == Direction::in && place.relayed == nullptr && !has_flow(place.addr, now);
        if (has_firewall(what) && is_stranger) return std::nullopt;
        if (what.direction != own && what.direction != FaultDirection::both) continue;
        if (what.loss > 0 && rule->rng.chance(what.loss)) return std::nullopt;
        delay += what.delay;
    }
    return delay;
}

template <typename Batch, typename Sink>
void PacketFaults::pass(Direction direction, const Batch& batch, const base::EndpointId* relayed, base::TimePoint now,
                        const Sink& sink) {
    const Place place{batch.remote, relayed};
    const std::vector<Rule*> rules = rules_for(direction, place, now);
    if (rules.empty()) return sink(batch);
    const bool opens = direction == Direction::out && relayed == nullptr &&
                       any_firewall(rules, [](const Rule* rule) -> const auto& { return rule->what; });
    const std::size_t segment = batch.segment_bytes == 0 ? batch.payload.size() : batch.segment_bytes;
    base::ByteView rest = batch.payload;
    do {  // An empty datagram must be processed too.
        Batch piece = batch;
        piece.payload = rest.first(std::min(segment, rest.size()));
        piece.segment_bytes = 0;
        rest = rest.subspan(piece.payload.size());
        const auto delay = judge(rules, direction, place, now);
        if (!delay) {
            ++(direction == Direction::in ? counters_.dropped_in : counters_.dropped_out);
            continue;
        }
        if (opens) note_flow(batch.remote, now);
        if (*delay == base::Duration::zero())
            sink(piece);
        else
            keep({direction, piece.local, piece.remote, piece.ecn, {piece.payload.begin(), piece.payload.end()}},
                 now + *delay);
    } while (!rest.empty());
}

void PacketFaults::receive(const quic::ReceivedDatagram& batch, const base::EndpointId* relayed, base::TimePoint now,
                           const ReceiveSink& sink) {
    pass(Direction::in, batch, relayed, now, sink);
}

void PacketFaults::send(const quic::Transmit& batch, const base::EndpointId* relayed, base::TimePoint now,
                        const SendSink& sink) {
    pass(Direction::out, batch, relayed, now, sink);
}

void PacketFaults::keep(Late late, base::TimePoint until) {
    if (waiting_bytes_ + late.payload.size() > kWaitingBytesMax) {
        ++counters_.dropped_waiting;
        return;
    }
    ++counters_.delayed;
    waiting_bytes_ += late.payload.size();
    waiting_.emplace(until, std::move(late));
}

void PacketFaults::release(base::TimePoint now, const ReceiveSink& received, const SendSink& sent) {
    const auto end = has_rules() ? waiting_.upper_bound(now) : waiting_.end();
    std::multimap<base::TimePoint, Late> due;
    for (auto it = waiting_.begin(); it != end;)
        due.insert(due.end(), waiting_.extract(it++));
    for (const auto& [until, late] : due) {
        waiting_bytes_ -= late.payload.size();
        if (late.direction == Direction::in)
            received({late.local, late.remote, late.ecn, late.payload, 0});
        else
            sent({late.local, late.remote, late.ecn, late.payload, 0});
    }
}

std::optional<base::TimePoint> PacketFaults::next_deadline() const {
    return waiting_.empty() ? std::nullopt : std::optional(waiting_.begin()->first);
}

void PacketFaults::note_flow(const base::SocketAddr& to, base::TimePoint now) {
    if (flows_.full() && flows_.find(to) == nullptr) {
        ++counters_.dropped_places;
        flows_.erase(std::min_element(flows_.begin(), flows_.end(),
                                      [](const auto& a, const auto& b) { return a.second < b.second; }));
    }
    if (base::TimePoint* last = flows_.find_or_insert(to)) *last = now;
}

bool PacketFaults::has_flow(const base::SocketAddr& from, base::TimePoint now) const {
    const base::TimePoint* last = flows_.find(from);
    return last != nullptr && now - *last <= kFlowLifetime;
}

}  // namespace grapevine::host
