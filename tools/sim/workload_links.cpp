// Operations of a workload: swarms and connections of the application.

#include <algorithm>

#include "tools/sim/workload_operations_impl.hpp"

namespace grapevine::sim::operation {

std::string join_swarm(Workload& w, std::size_t node, base::Rng& rng) {
    const base::SwarmId swarm = w.random_swarm(rng);
    std::vector<wire::EndpointAddr> peers;
    for (std::size_t other = 0; other < w.size(); ++other)
        if (other != node && rng.chance(0.3)) peers.push_back(w.world().addr(other));
    const auto status = w.stack(node).join_swarm(swarm, peers, w.now());
    if (!status) w.judge().find(to_text(w.life(node)) + " cannot join a swarm: " + status.error().message);
    w.app(node).swarms.try_emplace(swarm);
    return "by " + std::to_string(peers.size());
}

std::string leave_swarm(Workload& w, std::size_t node, base::Rng& rng) {
    auto& swarms = w.app(node).swarms;
    const auto swarm = swarms.find(w.random_swarm(rng));
    if (swarm == swarms.end()) return "";
    w.stack(node).leave_swarm(swarm->first, w.now());
    swarms.erase(swarm);
    return "one of " + std::to_string(swarms.size() + 1);
}

std::string broadcast(Workload& w, std::size_t node, base::Rng& rng) {
    auto& swarms = w.app(node).swarms;
    const auto swarm = swarms.find(w.random_swarm(rng));
    if (swarm == swarms.end()) return "";
    const std::uint64_t number = w.new_content();
    base::Bytes content;
    for (unsigned shift = 64; shift > 0; shift -= 8)
        content.push_back(static_cast<std::uint8_t>(number >> (shift - 8U)));
    const base::Bytes rest = pattern_bytes(number, rng.index(4000));
    content.insert(content.end(), rest.begin(), rest.end());
    const auto status = w.stack(node).broadcast(swarm->first, content, w.now());
    if (!status && status.error().code == base::ErrorCode::exhausted) return "is refused: " + status.error().message;
    if (!status) w.judge().find(to_text(w.life(node)) + " cannot broadcast: " + status.error().message);
    return std::to_string(content.size()) + " bytes";
}

std::string connect(Workload& w, std::size_t node, base::Rng& rng) {
    const std::size_t other = rng.index(w.size());
    const auto connection = w.stack(node).connect(w.world().addr(other), kWorkloadAlpn, w.now());
    if (connection)
        w.judge().begin(Promise::connection, w.life(node), connection->value, base::TimePoint::max(),
                        "to node " + std::to_string(other));
    else if (other != node)
        w.judge().find(to_text(w.life(node)) + " cannot dial: " + connection.error().message);
    return "to node " + std::to_string(other);
}

namespace {

template <typename Items>
auto any_of(Items& items, base::Rng& rng) {
    return items.empty() ? items.end() : std::next(items.begin(), static_cast<std::ptrdiff_t>(rng.index(items.size())));
}

}  // namespace

std::string send_datagram(Workload& w, std::size_t node, base::Rng& rng) {
    const auto chosen = any_of(w.app(node).connections, rng);
    if (chosen == w.app(node).connections.end()) return "";
    const auto status = w.stack(node).send_datagram(chosen->first, pattern_bytes(1, rng.index(1000)));
    const bool lives = w.stack(node).connection_stats(chosen->first).has_value();
    return status ? "sent" : lives ? "refused" : "too late";
}

std::string reset_flow(Workload& w, std::size_t node, base::Rng& rng) {
    const auto chosen = any_of(w.app(node).flows, rng);
    if (chosen == w.app(node).flows.end()) return "";
    chosen->second.cut = true;
    w.stack(node).reset_stream(chosen->first.first, chosen->first.second, 5);
    return "stream " + std::to_string(chosen->first.second.value);
}

std::string stop_flow(Workload& w, std::size_t node, base::Rng& rng) {
    const auto chosen = any_of(w.app(node).flows, rng);
    if (chosen == w.app(node).flows.end()) return "";
    w.stack(node).stop_sending(chosen->first.first, chosen->first.second, 6);
    return "stream " + std::to_string(chosen->first.second.value);
}

std::string close_connection(Workload& w, std::size_t node, base::Rng& rng) {
    const auto chosen = any_of(w.app(node).connections, rng);
    if (chosen == w.app(node).connections.end()) return "";
    w.stack(node).close(chosen->first, 8, "enough", w.now());
    return std::to_string(chosen->first.value);
}

}  // namespace grapevine::sim::operation
