#pragma once

// Simulates one gossip swarm. Each node runs a real node::Swarm, driven by a SwarmOwner, and the bytes on the wire are
// counted. It is a discrete-event simulation, determined by its seed.
//
// The model:
//  1. Latency is constant for each pair (tools/sim/network.hpp). Streams are reliable and ordered; data is lost only
//     when a process ends.
//  2. The first message between two nodes opens a connection, which takes `handshake_trips`. When one side closes it,
//     the other learns that one latency later.
//  3. A stopped process sends no goodbye. Its peers notice after `death_noticed`, or by a reset at their next message
//     if it has restarted. A dial to a stopped node fails after a round trip, and one to an unknown id after
//     `dial_fails`.
//  4. If a node has not joined the swarm, its messages go to its owner, which usually ignores them.
//
// The byte counts are those of kernel/wire/gossip.hpp: each encoded message with its length prefix, and each stream's
// header. They exclude QUIC, UDP and IP. `datagrams` assumes that simultaneous messages to one peer share datagrams of
// kDatagramPayload, as they do in the stack.

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <unordered_map>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "kernel/node/swarm.hpp"
#include "telemetry/ledger.hpp"
#include "tools/sim/event_queue.hpp"
#include "tools/sim/network.hpp"

namespace grapevine::sim {

inline constexpr std::size_t kDatagramPayload = 1200;  // Stream bytes per datagram; RFC 9000's minimum size.

struct SwarmNetworkConfig {
    NetworkConfig network;  // Its latencies.
    node::SwarmConfig swarm;
    int handshake_trips = 1;
    // Time to notice a death; net/paths/link_monitor.hpp takes 1.7 to 2.7 s.
    base::Duration death_noticed = std::chrono::seconds(2);
    base::Duration dial_fails = std::chrono::seconds(10);  // As MessageWorld's kDialTimeout.
};

// What was sent. Bytes and datagrams count once, at their sender.
struct WireCost {
    std::uint64_t messages = 0;
    std::uint64_t bytes = 0;
    std::uint64_t payloads = 0;  // Messages that carry a broadcast.
    std::uint64_t payload_bytes = 0;
    std::uint64_t datagrams = 0;
    std::uint64_t connections = 0;

    WireCost operator-(const WireCost& other) const;
    WireCost& operator+=(const WireCost& other);
    friend bool operator==(const WireCost&, const WireCost&) = default;
};

class SwarmOwner {
public:
    virtual ~SwarmOwner() = default;
    virtual void on_delivered(std::size_t node, const broadcast::Deliver& message) = 0;
    virtual void on_neighbor_up(std::size_t /*node*/, const base::EndpointId& /*peer*/) {}
    virtual void on_neighbor_down(std::size_t /*node*/, const base::EndpointId& /*peer*/) {}
    virtual void on_message(std::size_t /*node*/, std::size_t /*from*/, const wire::SwarmMessage& /*message*/) {}
    // The owner's own deadline for this node. After on_deadline(), it must be in the future.
    [[nodiscard]] virtual std::optional<base::TimePoint> deadline(std::size_t /*node*/) const { return std::nullopt; }
    virtual void on_deadline(std::size_t /*node*/) {}
};

class SwarmNetwork {
public:
    // The owner outlives the network.
    SwarmNetwork(const SwarmNetworkConfig& config, std::uint64_t seed, SwarmOwner& owner);

    // Adds a node without starting it. Nodes are numbered from 0.
    std::size_t add(const base::EndpointId& id, wire::PeerData own);
    void start(std::size_t node);
    // Kills the node's process immediately.
    void stop(std::size_t node);

    // Enters the swarm if need be, and joins through the peers.
    void join(std::size_t node, const std::vector<base::EndpointId>& peers);
    void leave(std::size_t node);
    // The node must be in the swarm.
    base::Result<broadcast::Receipt> broadcast(std::size_t node, base::Bytes content);
    // Lets the owner send for a node that is running but has not joined the swarm.
    void send(std::size_t from, const base::EndpointId& peer, const wire::SwarmMessage& message);
    // Call when the owner's deadline may have changed.
    void reschedule(std::size_t node);

    void at(base::TimePoint when, std::function<void()> action);
    // Schedules `action`. It runs only if the node is still in the same incarnation.
    void at(std::size_t node, base::TimePoint when, std::function<void()> action);
    // Runs until `end`, or until `is_done` returns true.
    void run_until(base::TimePoint end, const std::function<bool()>& is_done = {});
    void run_for(base::Duration time) { run_until(now_ + time); }

    [[nodiscard]] base::TimePoint now() const { return now_; }
    [[nodiscard]] base::Rng& rng() { return rng_; }
    [[nodiscard]] std::size_t size() const { return nodes_.size(); }
    [[nodiscard]] const base::EndpointId& id(std::size_t node) const { return nodes_[node].id; }
    [[nodiscard]] bool runs(std::size_t node) const { return nodes_[node].runs; }
    // Null when the node is not in the swarm.
    [[nodiscard]] const node::Swarm* swarm(std::size_t node) const { return nodes_[node].swarm.get(); }
    [[nodiscard]] node::Swarm* swarm(std::size_t node) { return nodes_[node].swarm.get(); }
    [[nodiscard]] std::optional<std::size_t> find(const base::EndpointId& id) const;
    [[nodiscard]] const WireCost& cost() const { return cost_; }
    [[nodiscard]] std::uint64_t bytes_sent(std::size_t node) const { return nodes_[node].bytes_sent; }
    // The bytes that were sent to this node.
    [[nodiscard]] std::uint64_t bytes_received(std::size_t node) const { return nodes_[node].bytes_received; }
    [[nodiscard]] std::uint64_t events() const { return events_; }
    [[nodiscard]] std::uint64_t trace_hash() const { return hash_; }

private:
    struct Node {
        base::EndpointId id;
        wire::PeerData own;
        bool runs = false;
        std::uint64_t life = 0;
        base::TimePoint started;
        std::unique_ptr<base::Rng> rng;
        std::unique_ptr<node::Swarm> swarm;
        std::optional<base::TimePoint> wake_at;  // The current wake-up; others are stale.
        std::set<std::size_t> connected;
        std::uint64_t bytes_sent = 0;
        std::uint64_t bytes_received = 0;
    };
    struct Direction {
        bool has_stream = false;
        base::TimePoint sent_at;
        std::size_t room = 0;  // Bytes left in the current datagram.
    };
    struct Link {
        bool open = false;
        std::uint64_t generation = 0;
        base::TimePoint ready_at;
        base::TimePoint broken_at;    // When one end's process stopped.
        base::TimePoint believed_to;  // When the survivor notices.
        std::array<Direction, 2> directions;
    };
    struct Wake {};
    struct Lost {
        base::EndpointId peer;
        std::uint64_t generation = 0;
        std::uint64_t life = 0;
    };
    struct Arrival {
        std::size_t from = 0;
        std::uint64_t life = 0;  // The receiver's incarnation.
        wire::SwarmMessage message;
    };
    using Action = std::function<void()>;
    struct Event {
        std::size_t node = 0;
        std::variant<Wake, Lost, Arrival, Action> what;
    };

    void step();
    void take(std::size_t node, Lost& lost);
    void take(std::size_t node, Arrival& arrival);
    void wake(std::size_t node, base::TimePoint when);
    // Executes the swarm's effects and queues its events for notify().
    void apply(std::size_t node, node::SwarmEffects& effects);
    void notify();
    void charge(std::size_t from, std::size_t to, Link& link, const wire::SwarmMessage& message);
    void disconnect(std::size_t from, const base::EndpointId& peer);
    void fail(std::size_t from, const base::EndpointId& peer, std::uint64_t generation, base::Duration after);
    void note(std::uint64_t word);
    [[nodiscard]] Link& link(std::size_t a, std::size_t b);

    SwarmNetworkConfig config_;
    Network network_;
    base::Rng rng_;
    SwarmOwner& owner_;
    telemetry::Ledger ledger_;
    base::TimePoint now_{};
    EventQueue<Event> queue_;
    std::unordered_map<std::uint64_t, Link> links_;                          // By pair; never iterated.
    std::unordered_map<base::EndpointId, std::size_t, base::IdHash> index_;  // Never iterated.
    struct Notice {
        std::size_t node;
        std::uint64_t life;
        node::SwarmEffect effect;
    };
    std::deque<Notice> notices_;
    std::vector<Node> nodes_;
    WireCost cost_;
    std::uint64_t events_ = 0;
    std::uint64_t hash_ = 0x9ae16a3b2f90404fULL;
};

}  // namespace grapevine::sim
