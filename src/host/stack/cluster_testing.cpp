#include "host/stack/cluster_testing.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::stack {

std::size_t TestCluster::add(const std::optional<std::string>& mesh, const std::string& type,
                             std::vector<std::size_t> seeds, const std::function<void(Config&)>& configure) {
    const std::size_t index = size();
    const auto once = [&](Config& config, const base::EndpointId&) {
        if (configure) configure(config);
    };
    add(mesh, type, std::move(seeds), Configure(once));
    lasting_.erase(index);
    return index;
}

std::size_t TestCluster::add(const std::optional<std::string>& mesh, const std::string& type,
                             std::vector<std::size_t> seeds, const Configure& configure) {
    const std::size_t index = members_.size();
    base::Bytes seed(32);
    rng_.fill(seed);
    Member member;
    member.key = std::make_unique<base::SecretKey>(*base::SecretKey::from_seed(seed));
    member.addr = base::SocketAddr::v4(10, 0, static_cast<std::uint8_t>(index / 200),
                                       static_cast<std::uint8_t>(index % 200 + 1), 4000);
    by_addr_[member.addr] = index;
    members_.push_back(std::move(member));
    kinds_[index] = {mesh.value_or(""), type};
    lasting_[index] = configure;
    start(index, std::move(seeds), configure, mesh, type);
    return index;
}

std::size_t TestCluster::add_copy(std::size_t of, std::vector<std::size_t> seeds) {
    const std::size_t index = members_.size();
    Member member;
    member.key = std::make_unique<base::SecretKey>(*members_[of].key);
    member.addr = base::SocketAddr::v4(10, 1, 0, static_cast<std::uint8_t>(index + 1), 4000);
    by_addr_[member.addr] = index;
    members_.push_back(std::move(member));
    kinds_[index] = kinds_[of];
    start(index, std::move(seeds), {}, kinds_[index].first, kinds_[index].second);
    return index;
}

void TestCluster::restart(std::size_t index, std::vector<std::size_t> seeds) {
    members_[index].stack.reset();
    members_[index].events.clear();
    silent_.erase(index);
    const auto lasting = lasting_.find(index);
    const Configure configure = lasting == lasting_.end() ? Configure{} : lasting->second;
    start(index, std::move(seeds), configure, kinds_[index].first, kinds_[index].second);
}

void TestCluster::restart_elsewhere(std::size_t index, std::vector<std::size_t> seeds) {
    by_addr_.erase(members_[index].addr);
    ++members_[index].addr.port;
    by_addr_[members_[index].addr] = index;
    restart(index, std::move(seeds));
}

void TestCluster::start(std::size_t index, std::vector<std::size_t> seeds, const Configure& configure,
                        const std::optional<std::string>& mesh, const std::string& type) {
    Member& member = members_[index];
    Config config;
    if (mesh) {
        config.mesh.emplace();
        config.mesh->mesh = *mesh;
        config.mesh->type = type;
        config.mesh->started_unix_ms = static_cast<std::uint64_t>(
            std::chrono::duration_cast<std::chrono::milliseconds>(now_.time_since_epoch()).count());
        for (const std::size_t other : seeds)
            config.mesh->seeds.push_back(members_[other].stack->addr());
    }
    if (configure) configure(config, member.key->id());
    member.ledger = std::make_unique<telemetry::Ledger>();
    member.rng = std::make_unique<base::Rng>(rng_.fork());
    member.stack = std::make_unique<Stack>(config, *member.key, *member.rng, *member.ledger);
    member.stack->start({member.addr}, now_);
    turn(index);
}

void TestCluster::put_behind(std::size_t index, const paths::NatBehavior& behavior) {
    const auto outer = base::SocketAddr::v4(203, 0, 113, static_cast<std::uint8_t>(index + 1), 0);
    nats_.try_emplace(index, behavior, outer, rng_);
}

void TestCluster::use_relays(std::size_t index, const std::vector<std::string>& urls) {
    std::vector<wire::RelayUrl> relays;
    for (const std::string& url : urls) {
        relay_clients_.insert({url, index});
        relays.push_back(wire::RelayUrl{url});
    }
    members_[index].stack->set_relays(std::move(relays), now_);
    turn(index);
}

void TestCluster::send_relayed(std::size_t from, const quic::Transmit& transmit) {
    const paths::RelayedPeer* target = members_[from].stack->relayed_peer(transmit.remote);
    if (target == nullptr || dead_relays.contains(target->relay.text)) return;
    relay_clients_.insert({target->relay.text, from});
    for (std::size_t to = 0; to < members_.size(); ++to) {
        if (members_[to].key->id() != target->peer || !relay_clients_.contains({target->relay.text, to})) continue;
        ++relayed;
        const auto from_addr = members_[to].stack->relayed_addr(target->relay, members_[from].key->id());
        wire_.push({now_ + 2 * latency,
                    order_++,
                    from,
                    to,
                    from_addr,
                    {},
                    base::Bytes(transmit.payload.begin(), transmit.payload.end()),
                    transmit.segment_bytes});
    }
}

void TestCluster::send(std::size_t from, const quic::Transmit& transmit) {
    ++datagrams;
    if (silent_.contains(from)) return;
    if (paths::is_relayed(transmit.remote)) return send_relayed(from, transmit);
    const auto known = listener_at(transmit.remote);
    const bool is_direct = known && !nats_.contains(*known);
    if (nats_.empty() && !is_direct) return;
    if (is_direct && apart.contains(from) != apart.contains(*known)) return;
    base::SocketAddr own = members_[from].addr;
    if (members_[from].stack->side_ports().contains(transmit.local.port)) own.port = transmit.local.port;
    const auto nat = nats_.find(from);
    const auto seen = nat == nats_.end() ? own : nat->second.leave(own, transmit.remote, now_);
    for (int copies = duplication > 0 && rng_.chance(duplication) ? 2 : 1; copies > 0; --copies) {
        if (rng_.chance(loss)) continue;
        const base::Duration more = jitter.count() == 0 ? base::Duration{} : rng_.between({}, jitter);
        wire_.push({now_ + latency + more, order_++, from, is_direct ? known : std::nullopt, seen, transmit.remote,
                    base::Bytes(transmit.payload.begin(), transmit.payload.end()), transmit.segment_bytes});
    }
}

std::optional<std::size_t> TestCluster::listener_at(const base::SocketAddr& addr) {
    const auto known = by_addr_.find(addr);
    if (known != by_addr_.end()) return known->second;
    for (std::size_t i = 0; i < members_.size(); ++i)
        if (members_[i].addr.ip == addr.ip && members_[i].stack && members_[i].stack->side_ports().contains(addr.port))
            return i;
    return std::nullopt;
}

std::optional<std::size_t> TestCluster::receiver(InFlight& packet) {
    for (auto& [index, nat] : nats_) {
        if (packet.to || nat.outer().ip != packet.to_addr.ip || packet.from == index) continue;
        const auto inner = nat.enter(packet.to_addr, packet.from_addr, now_);
        if (!inner || listener_at(*inner) != index) return std::nullopt;
        packet.to_addr = *inner;
        packet.to = index;
    }
    if (!packet.to || silent_.contains(*packet.to) || deaf.contains(*packet.to)) return std::nullopt;
    const bool is_relayed = paths::is_relayed(packet.from_addr);
    if (!is_relayed && cut.contains(std::minmax(packet.from, *packet.to))) return std::nullopt;
    return packet.to;
}

void TestCluster::turn(std::size_t index) {
    Member& member = members_[index];
    ++member.turns;
    member.stack->flush(now_, [&](const quic::Transmit& transmit) { send(index, transmit); });
    while (auto event = member.stack->poll_event())
        member.events.push_back(std::move(*event));
}

bool TestCluster::step(base::TimePoint limit) {
    std::optional<base::TimePoint> next;
    if (!wire_.empty()) next = wire_.top().at;
    for (std::size_t i = 0; i < members_.size(); ++i)
        if (!silent_.contains(i)) next = base::earliest(next, members_[i].stack->next_deadline());
    if (!next || *next > limit) {
        now_ = limit;
        return false;
    }
    now_ = std::max(now_, *next);
    std::set<std::size_t> touched;
    while (!wire_.empty() && wire_.top().at <= now_) {
        InFlight packet = wire_.top();
        wire_.pop();
        const auto to = receiver(packet);
        if (!to) continue;
        members_[*to].stack->on_datagram(
            {packet.to_addr, packet.from_addr, quic::Ecn::not_ect, packet.payload, packet.segment_bytes}, now_);
        touched.insert(*to);
    }
    for (std::size_t i = 0; i < members_.size(); ++i) {
        const auto due = members_[i].stack->next_deadline();
        if (silent_.contains(i) || !due || *due > now_) continue;
        members_[i].stack->on_deadline(now_);
        touched.insert(i);
    }
    for (const std::size_t i : touched)
        turn(i);
    return true;
}

void TestCluster::run_for(base::Duration duration) {
    const base::TimePoint limit = now_ + duration;
    while (step(limit)) {
    }
}

bool TestCluster::run_until(const std::function<bool()>& condition, base::Duration limit) {
    const base::TimePoint end = now_ + limit;
    while (!condition())
        if (!step(end)) return condition();
    return true;
}

bool TestCluster::converged(const std::vector<std::size_t>& indices) {
    return std::all_of(indices.begin(), indices.end(), [&](std::size_t i) {
        const auto rows = stack(i).node().directory(now_);
        if (rows.size() != indices.size()) return false;
        return std::all_of(indices.begin(), indices.end(), [&](std::size_t j) {
            return std::any_of(rows.begin(), rows.end(), [&](const auto& row) { return row.id == stack(j).id(); });
        });
    });
}

}  // namespace grapevine::stack
