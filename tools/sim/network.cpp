#include "tools/sim/network.hpp"

#include <algorithm>

namespace grapevine::sim {

namespace {

constexpr std::uint64_t kPairStride = 0x9e3779b97f4a7c15ULL;
constexpr std::size_t kUdpHeaders = 28, kRelayHeaders = 90;  // A relay adds IP, TCP, WebSocket and its frame.

}  // namespace

Network::Network(const NetworkConfig& config, std::uint64_t seed)
    : config_(config), seed_(seed), rng_(seed ^ 0x6e6574776f726bULL) {}

Fate Network::lose(Drop drop, std::uint64_t& counter) {
    ++counter;
    return {drop, std::nullopt, std::nullopt};
}

Fate Network::send(std::size_t from, std::size_t to, std::size_t bytes, base::TimePoint now) {
    ++counters_.packets;
    counters_.bytes += bytes;
    if (group_of(from) != group_of(to)) return lose(Drop::partition, counters_.lost_partition);
    if (!is_open(from, to)) return lose(Drop::blocked, counters_.lost_blocked);
    if (bytes > config_.mtu) return lose(Drop::mtu, counters_.lost_mtu);
    if (config_.loss > 0.0 && rng_.chance(config_.loss)) return lose(Drop::loss, counters_.lost_random);
    if (link_loses(from, to)) return lose(Drop::loss, counters_.lost_random);
    if (is_uplink_full(from, now)) return lose(Drop::slow_queue, counters_.lost_slow_queue);
    Fate fate;
    fate.arrival = delay(from, to) + uplink_wait(from, bytes + kUdpHeaders, now);
    const auto wait = queue_wait(to, bytes, now + *fate.arrival);
    if (!wait) return lose(Drop::slow_queue, counters_.lost_slow_queue);
    *fate.arrival += *wait;
    if (config_.duplicate > 0.0 && rng_.chance(config_.duplicate)) {
        ++counters_.copies;
        fate.copy = delay(from, to);
    }
    return fate;
}

Fate Network::send_relayed(std::size_t from, std::size_t relay, std::size_t to, std::size_t bytes,
                           base::TimePoint now) {
    ++counters_.packets;
    ++counters_.relayed;
    counters_.bytes += bytes;
    if (group_of(from) != group_of(to)) return lose(Drop::partition, counters_.lost_partition);
    if (link_loses(from, to)) return lose(Drop::loss, counters_.lost_random);
    base::Duration legs = uplink_wait(from, bytes + kRelayHeaders, now);
    for (const std::size_t end : {from, to})
        if (end != relay) legs += latency(end, relay);
    if (const LinkFault* link = hurt(from, to)) legs += link->delay;
    const auto wait = queue_wait(to, bytes, now + legs);
    if (!wait) return lose(Drop::slow_queue, counters_.lost_slow_queue);
    return {Drop::none, legs + *wait, std::nullopt};
}

bool Network::is_uplink_full(std::size_t from, base::TimePoint now) const {
    const auto thin = thin_.find(from);
    return thin != thin_.end() && thin->second.busy_until - now > kThinQueueBytes * thin->second.byte_time;
}

base::Duration Network::uplink_wait(std::size_t from, std::size_t bytes, base::TimePoint now) {
    const auto thin = thin_.find(from);
    if (thin == thin_.end()) return {};
    ThinUplink& uplink = thin->second;
    uplink.busy_until = std::max(uplink.busy_until, now) + static_cast<int>(bytes) * uplink.byte_time;
    return uplink.busy_until - now;
}

base::Duration Network::delay(std::size_t from, std::size_t to) {
    base::Duration delay = latency(from, to);
    if (config_.jitter > base::Duration::zero()) delay += rng_.between(base::Duration::zero(), config_.jitter);
    if (config_.reorder > 0.0 && rng_.chance(config_.reorder)) delay += config_.reorder_delay;
    return delay;
}

std::optional<base::Duration> Network::queue_wait(std::size_t to, std::size_t bytes, base::TimePoint arrival) {
    if (to >= slow_.size() || slow_[to].rate_bytes == 0) return base::Duration::zero();
    Slow& slow = slow_[to];
    const base::TimePoint begins = std::max(slow.busy_until, arrival);
    if (begins - arrival > kSlowQueueMax) return std::nullopt;
    const double seconds = static_cast<double>(bytes) / static_cast<double>(slow.rate_bytes);
    slow.busy_until = begins + base::Duration(static_cast<std::int64_t>(seconds * 1e9));
    return slow.busy_until - arrival;
}

base::Duration Network::latency(std::size_t a, std::size_t b) const {
    const auto [low, high] = std::minmax(a, b);
    base::Duration latency = config_.latency_min;
    if (config_.latency_max > config_.latency_min) {
        base::Rng pair(seed_ ^ ((static_cast<std::uint64_t>(high) << 32U | low) * kPairStride));
        latency = pair.between(config_.latency_min, config_.latency_max);
    }
    for (const std::size_t node : {a, b})
        if (const Slow* slow = slowness(node)) latency += slow->delay;
    if (const LinkFault* link = hurt(a, b)) latency += link->delay;
    return latency;
}

const LinkFault* Network::hurt(std::size_t a, std::size_t b) const {
    if (hurt_.empty()) return nullptr;
    const auto it = hurt_.find(std::minmax(a, b));
    return it == hurt_.end() ? nullptr : &it->second;
}

// Healthy links draw no random number, so runs without link faults are unaffected.
bool Network::link_loses(std::size_t from, std::size_t to) {
    const LinkFault* link = hurt(from, to);
    return link != nullptr && link->loss > 0.0 && rng_.chance(link->loss);
}

const Network::Slow* Network::slowness(std::size_t node) const {
    return node < slow_.size() ? &slow_[node] : nullptr;
}

bool Network::is_open(std::size_t from, std::size_t to) const {
    const LinkFault* link = hurt(from, to);
    return group_of(from) == group_of(to) && (blocked_.empty() || !blocked_.contains({from, to})) &&
           (link == nullptr || link->loss < 1.0);
}

void Network::partition(const std::vector<std::vector<std::size_t>>& groups) {
    groups_.clear();
    std::size_t number = 0;
    for (const auto& group : groups) {
        ++number;
        for (const std::size_t node : group) {
            if (node >= groups_.size()) groups_.resize(node + 1, 0);
            groups_[node] = number;
        }
    }
}

void Network::heal() {
    groups_.clear();
    blocked_.clear();
    unplugged_.clear();
    hurt_.clear();
}

void Network::slow(std::size_t node, base::Duration delay, std::uint64_t rate_bytes) {
    if (node >= slow_.size()) slow_.resize(node + 1);
    slow_[node].delay = delay;
    slow_[node].rate_bytes = rate_bytes;
}

}  // namespace grapevine::sim
