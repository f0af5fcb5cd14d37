#pragma once

// Plumtree (Leitão, Pereira, Rodrigues: "Epidemic broadcast trees", SRDS 2007), compatible with iroh-gossip 0.101.
// Messages are pushed over *eager* links, which come to form a spanning tree. Over *lazy* links only their ids are
// announced, which repairs the tree.
//
// It is sans-IO: inputs take `now` and append effects. There is no deadline while nothing is stored.
//
// The id of a message is the BLAKE3 hash of its content, so equal contents count as one message while the id is stored.
//
// From section 3 of the paper:
// - A new neighbour is eager. A duplicate makes its sender lazy and is answered with Prune. Prune makes its sender
//   lazy.
// - If an announced message does not arrive within graft_timeout_1, its announcers are asked with Graft,
//   graft_timeout_2 apart. A Graft makes the link eager at both ends.
// - Optimisation: if a message took at least optimization_threshold more hops than an announcement of it, the announcer
//   becomes eager and the sender lazy.
//
// From iroh: a message with the scope `neighbors` goes over eager links only, and is neither stored nor forwarded.
//
// Differences from iroh, all compatible on the wire:
// - Only neighbours have a link. A late Prune or Graft from a former neighbour creates none, and its announcements are
//   ignored. Its Graft is still answered.
// - A spare neighbour starts lazy if this node has eager_enough eager links, or has some and received messages lately.
//   An eager start would only cause duplicates.
// - Optimisation is skipped for a message that follows another within optimization_quiet. With many authors at once,
//   each would bend the tree towards itself, and all paths would get longer.
// - A message is not sent or announced to a peer that announced it with at most as many hops as our copy. A peer that
//   is further away gets it as usual, so that its Prune settles the link.
// - A new neighbour is sent the ids of the messages of the last catch_up_age, so a node that was briefly cut off gets
//   what it missed. A newcomer whose first neighbour announces more than newcomer_fetches_max asks for none.
// - Grafts and batches of announcements wait longer while this node is short of CPU time (base/timeout.hpp).
// - A message whose id does not match its content is dropped and counted. The link does not change.
// - Hop counts saturate. A message that no longer fits a frame with its new count is counted and not forwarded.
// - All tables are bounded; see the limits here, in message_store.hpp and in missing_messages.hpp.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/timeout.hpp"
#include "kernel/broadcast/message_store.hpp"
#include "kernel/broadcast/missing_messages.hpp"
#include "kernel/wire/gossip.hpp"
#include "telemetry/counters.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::broadcast {

using base::EndpointId;
using namespace std::chrono_literals;

// Limit on announcements queued for one lazy peer. At the limit, the oldest is dropped and counted.
inline constexpr std::size_t kLazyQueueMax = 1024;
// Limit on the recent messages announced to a new neighbour. This many fit in one IHave.
inline constexpr std::size_t kCatchUpMax = 116;
inline constexpr Duration kDispatchPerMessage = 5ms;  // See Config::dispatch_timeout_max. Our own choice.

struct Config {
    // How long to wait for an announced message before requesting it. iroh's timeouts (80 ms and 40 ms) request
    // messages that are still in transit on links of 10 to 50 ms. In iroh's own scenarios with changing senders, our
    // values halve the redundancy at the same hop counts.
    Duration graft_timeout_1 = 120ms;
    Duration graft_timeout_2 = 110ms;  // Paper: smaller than the first, about a round trip.
    Duration dispatch_timeout = 5ms;   // iroh: announcements are batched for this long.
    // Our addition. A batch costs a packet on every lazy link, so it is delayed by kDispatchPerMessage for each message
    // seen within id_retention, up to this limit. Tree repair is delayed by the same amount.
    Duration dispatch_timeout_max = 5ms;
    // The saving in hops that justifies changing the tree. The paper (section 4.1) and iroh use 7. With
    // optimization_quiet to prevent flapping, 2 gave the fewest hops in measurements.
    wire::Round optimization_threshold{2};
    Duration optimization_quiet = 100ms;  // Ours: about a round trip, in which a change of the tree takes effect.
    std::size_t eager_enough = 4;         // Ours: out of at most 6 links. Fewer means fewer duplicates but more hops.
    Duration catch_up_age = 5s;           // Ours: the maximum age of messages announced to a new neighbour.
    std::size_t newcomer_fetches_max = kCatchUpMax;
    Duration message_retention = 30s;                         // iroh.
    Duration id_retention = 90s;                              // iroh.
    std::size_t message_bytes_max = wire::kGossipMessageMax;  // Bodies that we send must be smaller, as in iroh.
    std::size_t lazy_queue_max = kLazyQueueMax;
    StoreLimits store;
    MissingLimits missing;
};

enum class LinkState : std::uint8_t { eager, lazy };

// A spare neighbour only fills the active view.
enum class NeighborRole : std::uint8_t { essential, spare };

// Send one message to several peers, so that it is encoded only once.
struct SendBroadcast {
    std::vector<EndpointId> to;
    wire::BroadcastMessage message;
    friend bool operator==(const SendBroadcast&, const SendBroadcast&) = default;
};
// Delivers a message to the application; emitted once per message. `from` is the previous hop, not the author.
struct Deliver {
    base::Bytes content;
    MessageId id;
    EndpointId from;
    wire::Scope scope;  // As received: a swarm message of round 0 comes straight from its author.
    friend bool operator==(const Deliver&, const Deliver&) = default;
};
struct LinkStateChanged {
    EndpointId peer;
    LinkState state;
    friend bool operator==(const LinkStateChanged&, const LinkStateChanged&) = default;
};
using Effect = std::variant<SendBroadcast, Deliver, LinkStateChanged>;
using Effects = std::vector<Effect>;

// The measures of the papers, seen from this node.
// - Relative message redundancy over a swarm of n nodes is m / (n - 1) - 1, m being the payload messages that were
//   received in all. One node's share of it is duplicates() / deliveries().
// - Last delivery hop is the round of the last copy to arrive in the swarm. A node knows the round of its own first
//   copy; the largest over all nodes is the swarm's.
struct Quality {
    std::uint64_t payload_received = 0;  // Gossip messages of either scope, duplicates and spoofed ones included.
    std::uint64_t duplicates = 0;
    std::uint64_t deliveries = 0;           // Swarm messages delivered.
    std::uint64_t neighbor_deliveries = 0;  // Messages of scope `neighbors` delivered.
    std::uint64_t control_received = 0;     // Prune, Graft and IHave.
    std::uint64_t control_sent = 0;
    std::uint16_t delivery_hop = 0;      // Round of the latest delivery.
    std::uint16_t delivery_hop_max = 0;  // iroh's max_last_delivery_hop.
    double delivery_hop_moving = 0.0;    // Exponential moving average of the hop, weight 1/16.

    // 0 before the first delivery.
    [[nodiscard]] double redundancy() const {
        return deliveries == 0 ? 0.0 : static_cast<double>(duplicates) / static_cast<double>(deliveries);
    }
};

struct Counters {
    GRAPEVINE_COUNTERS(payload_sent, prunes_sent, grafts_sent, optimizations,
                       spoofed,                // The id is not the hash of the content.
                       strangers,              // Messages from peers that are not neighbours.
                       announcements_refused,  // The missing-message table hit its total or per-peer limit.
                       lazy_queue_dropped);
    std::uint64_t prunes_received = 0;
    std::uint64_t grafts_received = 0;
    std::uint64_t announcements_received = 0;  // Ids in IHave messages.
    std::uint64_t announcements_sent = 0;
    std::uint64_t grafts_unanswered = 0;  // Grafts for messages that are no longer cached.
    std::uint64_t oversize_forwards = 0;
    std::uint64_t broadcasts_refused = 0;   // Own messages over the size limit.
    std::uint64_t broadcasts_repeated = 0;  // Own messages that the swarm had already.
};

// `duplicate`: the same content was sent or received within the id retention; nothing was sent again.
enum class Novelty : std::uint8_t { fresh, duplicate };
struct Receipt {
    MessageId id;
    Novelty novelty;
    friend bool operator==(const Receipt&, const Receipt&) = default;
};

class Plumtree {
public:
    Plumtree(const EndpointId& self, const Config& config, telemetry::Ledger& ledger);

    // Refused with ErrorCode::invalid when the content is larger than content_max().
    base::Result<Receipt> broadcast(base::Bytes content, wire::ScopeKind scope, base::Now now, Effects& out);
    void on_message(const EndpointId& from, wire::BroadcastMessage message, base::Now now, Effects& out);
    // Call instead of on_message() for a message that nobody needs any more. It is not delivered, forwarded or
    // requested again, like a message that a gossipsub validator ignores.
    void ignore(const wire::Gossip& message, TimePoint now);
    void on_neighbor_up(const EndpointId& peer, NeighborRole role, base::Now now, Effects& out);
    void on_neighbor_down(const EndpointId& peer);

    void on_deadline(base::Now now, Effects& out);
    [[nodiscard]] std::optional<TimePoint> next_deadline() const;

    // The size of the largest content that fits in a frame at round 0.
    [[nodiscard]] std::size_t content_max() const;
    [[nodiscard]] bool is_neighbor(const EndpointId& peer) const;
    // Returns nothing if the peer is not a neighbour.
    [[nodiscard]] std::optional<LinkState> link(const EndpointId& peer) const;
    [[nodiscard]] std::vector<EndpointId> peers(LinkState state) const;
    [[nodiscard]] const Quality& quality() const { return quality_; }
    void reset_quality() { quality_ = {}; }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] const MessageStore& store() const { return store_; }
    [[nodiscard]] const MissingMessages& missing() const { return missing_; }

private:
    struct Link {
        EndpointId peer;
        LinkState state = LinkState::eager;
        std::vector<wire::Announcement> queue;  // Waits for dispatch_at_.
    };

    void on(const EndpointId& from, wire::Gossip&& message, base::Now now, Effects& out);
    void on(const EndpointId& from, wire::Prune&& message, base::Now now, Effects& out);
    void on(const EndpointId& from, wire::Graft&& message, base::Now now, Effects& out);
    void on(const EndpointId& from, wire::IHave&& message, base::Now now, Effects& out);

    void on_duplicate(const EndpointId& from, Effects& out);
    void accept(const EndpointId& from, wire::Gossip message, base::Now now, Effects& out);
    [[nodiscard]] bool quiet_before(base::Now now) const;
    [[nodiscard]] bool has_enough_eager() const;
    void optimize(const EndpointId& sender, wire::Round round, const MissingMessages::Taken& taken, Effects& out);
    void push(const wire::Gossip& message, const std::vector<EndpointId>& holders, base::Now now, Effects& out);
    void announce(Link& link, const wire::Announcement& announcement, base::Now now);
    void graft_due(base::Now now, Effects& out);
    void prune(const EndpointId& peer, Effects& out);
    void dispatch(Effects& out);
    void deliver(const EndpointId& from, const wire::Gossip& message, wire::Scope scope, Effects& out);
    void send(const EndpointId& to, wire::BroadcastMessage message, Effects& out);
    void set_link(const EndpointId& peer, LinkState state, Effects& out);
    [[nodiscard]] Link* find(const EndpointId& peer);
    [[nodiscard]] const Link* find(const EndpointId& peer) const;

    EndpointId self_;
    Config config_;
    std::vector<Link> links_;  // In order of arrival; as many as the active view holds.
    MessageStore store_;
    MissingMessages missing_;
    std::optional<TimePoint> newcomer_until_;  // Until then, catch-up announcements are expected.
    std::optional<TimePoint> dispatch_at_;
    std::optional<TimePoint> accepted_at_;  // When the last new swarm message arrived.
    Quality quality_;
    Counters counters_;
};

}  // namespace grapevine::broadcast
