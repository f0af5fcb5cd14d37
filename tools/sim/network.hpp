#pragma once

// The network between simulated nodes. It decides for each packet whether and when it arrives.
//
// Rules, applied in this order:
//  1. A partition separates nodes of different groups; a blocked pair loses packets in one direction only.
//  2. A packet larger than the MTU vanishes, as with the don't-fragment bit.
//  3. Loss: independent, with the given probability. Duplication: a second copy with a delay of its own.
//  4. A pair's latency is constant, and uniform in [latency_min, latency_max). It depends only on the seed and the
//     pair, not on earlier traffic.
//  5. Jitter: uniform in [0, jitter) on top of it, so packets overtake each other. Reordering: with the given
//     probability a packet is held back by another reorder_delay.
//  6. A slow node delays each packet in and out, and receives at a limited rate. A packet that would wait longer than
//     kSlowQueueMax is dropped, as in a router's queue.
//  7. A relayed packet takes the latency of both legs. Relays use TCP, so of the rules above only partitions and slow
//     nodes apply. A standalone relay is reachable from every side of a partition.
//  8. A link fault adds delay and loss between two nodes, in both directions and on every path, including relays.
//  9. A thin uplink serialises what a node sends. It drops datagrams beyond kThinQueueBytes.
// Nodes are numbered from 0 in the order in which they were added. The network does not know whether a node is up.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/rng.hpp"
#include "base/time.hpp"

namespace grapevine::sim {

inline constexpr base::Duration kSlowQueueMax = std::chrono::seconds(2);

inline constexpr int kThinQueueBytes = 65536;
// Standalone relays have host numbers from this one up.
inline constexpr std::size_t kFirstRelay = std::size_t{1} << 31U;

struct NetworkConfig {
    base::Duration latency_min = std::chrono::milliseconds(1);
    base::Duration latency_max = std::chrono::milliseconds(20);
    base::Duration jitter{};
    double loss = 0.0;
    double duplicate = 0.0;
    double reorder = 0.0;
    base::Duration reorder_delay = std::chrono::milliseconds(20);
    std::size_t mtu = 1500;  // Bytes of UDP payload.
    friend bool operator==(const NetworkConfig&, const NetworkConfig&) = default;
};

// Why a packet was lost.
enum class Drop : std::uint8_t { none, partition, blocked, mtu, loss, slow_queue };

// The result for one packet: the reason it was dropped, or the delays of its one or two arrivals.
struct Fate {
    Drop drop = Drop::none;
    std::optional<base::Duration> arrival;
    std::optional<base::Duration> copy;
};

// A loss of 1 cuts the link.
struct LinkFault {
    base::Duration delay{};
    double loss = 0.0;
};

struct NetworkCounters {
    std::uint64_t packets = 0, bytes = 0, copies = 0;
    std::uint64_t relayed = 0;  // Packets that were relayed.
    std::uint64_t lost_partition = 0, lost_blocked = 0, lost_mtu = 0, lost_random = 0, lost_slow_queue = 0;
    friend bool operator==(const NetworkCounters&, const NetworkCounters&) = default;
};

class Network {
public:
    // Latencies are computed from `seed`. All other randomness comes from a generator seeded from it.
    Network(const NetworkConfig& config, std::uint64_t seed);

    Fate send(std::size_t from, std::size_t to, std::size_t bytes, base::TimePoint now);
    // `relay` is the number of a host.
    Fate send_relayed(std::size_t from, std::size_t relay, std::size_t to, std::size_t bytes, base::TimePoint now);

    // Returns the fixed latency between two nodes, including any delay from slow().
    [[nodiscard]] base::Duration latency(std::size_t a, std::size_t b) const;
    // False while a partition or a block keeps all packets from `from` to `to`.
    [[nodiscard]] bool is_open(std::size_t from, std::size_t to) const;

    // Nodes that are in no group form one more group. Replaces any earlier partition.
    void partition(const std::vector<std::vector<std::size_t>>& groups);
    void unite() { groups_.clear(); }
    void heal();  // Removes partitions, blocks and link faults.
    void block(std::size_t from, std::size_t to) { blocked_.insert({from, to}); }
    void unblock(std::size_t from, std::size_t to) { blocked_.erase({from, to}); }
    // Slows a node down. `rate_bytes` 0 means no rate limit. A delay and rate of zero restore normal speed.
    void slow(std::size_t node, base::Duration delay, std::uint64_t rate_bytes);
    void set_thin_uplink(std::size_t node, base::Duration byte_time) { thin_[node].byte_time = byte_time; }
    // The node has no network at all, until plug_in() or heal().
    void unplug(std::size_t node) { unplugged_.insert(node); }
    void plug_in(std::size_t node) { unplugged_.erase(node); }
    [[nodiscard]] bool is_unplugged(std::size_t node) const { return unplugged_.contains(node); }
    // Whether TCP gets from a node to the host of a relay.
    [[nodiscard]] bool reaches_relay(std::size_t node, std::size_t relay) const {
        return relay >= kFirstRelay ? !is_unplugged(node) : group_of(node) == group_of(relay);
    }
    void set_mtu(std::size_t mtu) { config_.mtu = mtu; }
    void set_loss(double loss) { config_.loss = loss; }
    void hurt_link(std::size_t a, std::size_t b, const LinkFault& fault) { hurt_[std::minmax(a, b)] = fault; }
    void heal_link(std::size_t a, std::size_t b) { hurt_.erase(std::minmax(a, b)); }

    [[nodiscard]] std::size_t group_of(std::size_t node) const {
        if (is_unplugged(node)) return ~node;
        return node < groups_.size() ? groups_[node] : 0;
    }
    [[nodiscard]] const NetworkConfig& config() const { return config_; }
    [[nodiscard]] const NetworkCounters& counters() const { return counters_; }

private:
    struct Slow {
        base::Duration delay{};
        std::uint64_t rate_bytes = 0;
        base::TimePoint busy_until;
    };

    struct ThinUplink {
        base::Duration byte_time{};
        base::TimePoint busy_until;
    };
    [[nodiscard]] bool is_uplink_full(std::size_t from, base::TimePoint now) const;
    base::Duration uplink_wait(std::size_t from, std::size_t bytes, base::TimePoint now);
    Fate lose(Drop drop, std::uint64_t& counter);
    [[nodiscard]] const LinkFault* hurt(std::size_t a, std::size_t b) const;
    bool link_loses(std::size_t from, std::size_t to);
    [[nodiscard]] const Slow* slowness(std::size_t node) const;
    base::Duration delay(std::size_t from, std::size_t to);
    // Returns how long a packet waits in a slow receiver's queue, or nullopt if the queue is full.
    std::optional<base::Duration> queue_wait(std::size_t to, std::size_t bytes, base::TimePoint arrival);

    NetworkConfig config_;
    std::uint64_t seed_;
    base::Rng rng_;
    std::vector<std::size_t> groups_;  // By node; empty: no partition.
    std::set<std::pair<std::size_t, std::size_t>> blocked_;
    std::vector<Slow> slow_;
    std::map<std::size_t, ThinUplink> thin_;
    std::set<std::size_t> unplugged_;
    std::map<std::pair<std::size_t, std::size_t>, LinkFault> hurt_;  // By both ends, the smaller one first.
    NetworkCounters counters_;
};

}  // namespace grapevine::sim
