#pragma once

// HyParView (Leitão, Pereira, Rodrigues: "HyParView: a membership protocol for reliable gossip-based broadcast", DSN
// 2007), compatible with iroh-gossip 0.101. A node has a small, symmetric *active view* of neighbours, and a larger
// *passive view* of peers from which it replaces them.
//
// It is sans-IO: inputs take `now` and append effects. No input fails; a peer's fault is counted.
//
// Where iroh departs from the paper, we follow iroh:
// - A ForwardJoin that ends here sends Neighbor to the newcomer, which becomes active only when it answers. So an
//   unreachable newcomer never takes a slot.
// - Neighbor and Join are answered with Neighbor.
// - An evicted peer first gets a ShuffleReply, so that it does not run out of contacts.
// - A peer that is not active after any message but Disconnect is disconnected.
//
// Differences from iroh, all compatible on the wire:
// - Every request ends with an answer, a refusal, a lost connection or a timeout. iroh keeps some requests for ever,
//   and they then block rejoining and refilling.
// - A late answer lengthens the timeout, and prompt ones shorten it again. Otherwise a node on a slow link dials one
//   passive peer after another, and the handshakes make the link slower still.
// - A peer with a pending Neighbor request is not disconnected for its other messages.
// - While the view is not full, passive peers are retried with backoff, so an isolated node recovers by itself.
// - A high-priority Neighbor counts as low priority within parting_hold after a Disconnect to or from that peer. The
//   two have probably crossed, and obeying it would make evictions echo through the overlay for ever.
// - A neighbour is *settled* after settled_after. If we evict one, or it evicts us, we invite it back for a while with
//   low priority, and the view may grow to active_view_max for it. iroh detects a death only after 30 s, so ours may be
//   its only live link. Nobody is settled during a mass join.
// - The answer to our request is confirmed with another Neighbor. Until then iroh counts us as pending, and it refills
//   nothing while neighbours and pending peers reach its capacity.
// - A ShuffleReply triggers a request only if there is no neighbour, because every refusal brings one.
// - A node that has been in the swarm for walk_end_after, and has room up to active_view_max, ends a newcomer's random
//   walk, so that nobody is evicted. Where deaths are detected late, longer walks could evict the last live link. The
//   mass join of a new swarm spreads as in the paper.
// - A walk that cannot continue ends here instead of vanishing. Walks are cut to our own length. A message that names
//   this node as the newcomer or the origin is refused.
// - Eviction is not purely random (eviction.hpp). Each host has a budget of joins and forwarded walks
//   (base/strangers.hpp). A peer over it is sent other contacts and disconnected.
// - With Growth::by_owner, a contact with room up to active_view_max accepts a newcomer, names a few peers, and starts
//   no walk. A full one starts a single walk, because each walk in a full overlay ends with an eviction. The owner
//   knows all members, and fills the view with ask_for_room; the refill timer serves only a node without neighbours.
// - All tables and peer data are bounded; see the limits below and in views.hpp.

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <variant>
#include <vector>

#include "base/bounded.hpp"
#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/rng.hpp"
#include "base/strangers.hpp"
#include "base/timeout.hpp"
#include "kernel/membership/eviction.hpp"
#include "kernel/membership/views.hpp"
#include "kernel/wire/gossip.hpp"
#include "telemetry/counters.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::membership {

using base::Duration;
using base::TimePoint;
using namespace std::chrono_literals;

// Limit on unanswered Neighbor messages. At the limit, a request caused by a random walk is dropped and counted.
inline constexpr std::size_t kRequestsMax = 64;
// Limit on peers taken from a Shuffle or ShuffleReply (iroh sends 8), and sent in a reply. Any excess is counted.
inline constexpr std::size_t kShuffleTakenMax = 16;
// Limit on remembered peers with a recent Disconnect. The oldest is dropped first.
inline constexpr std::size_t kPartedMax = 32;
// Limit on former settled neighbours to invite back. The oldest is dropped first.
inline constexpr std::size_t kFormerMax = 16;
// Limit on timed-out requests kept in case of a late answer. The oldest is dropped first.
inline constexpr std::size_t kOverdueMax = 16;

// How a newcomer gets further neighbours.
enum class Growth : std::uint8_t { by_walks, by_owner };
// How a peer with a nearly full view should treat ask_for_room().
enum class Asking : std::uint8_t {
    polite,     // The peer refuses if it is above its capacity. An iroh peer passes the request on.
    insisting,  // The peer accepts until it has active_view_max neighbours.
};

struct Config {
    Growth growth = Growth::by_walks;
    std::size_t active_view_capacity = 5;        // Paper, section 5.1. Below it we look for neighbours.
    std::size_t active_view_max = 7;             // Ours: leaves room for former neighbours. At least the capacity.
    std::size_t passive_view_capacity = 30;      // Paper, section 5.1.
    wire::Ttl active_random_walk_length{6};      // Paper, section 5.1 (ARWL).
    wire::Ttl passive_random_walk_length{3};     // Paper, section 5.1 (PRWL).
    wire::Ttl shuffle_random_walk_length{6};     // iroh; the paper names none of its own.
    std::size_t shuffle_active_view_count = 3;   // Paper, section 5.1 (ka).
    std::size_t shuffle_passive_view_count = 4;  // Paper, section 5.1 (kp).
    Duration shuffle_interval = 60s;             // iroh, where it is a guess.
    double shuffle_jitter = 0.1;                 // Ours: nodes started together do not shuffle together.
    Duration neighbor_request_timeout = 500ms;   // iroh, where it is a guess.
    Duration request_timeout_max = 5s;           // Ours: late answers raise the timeout up to this.
    Duration answer_hold = 5s;  // Ours: at most one answer per peer in this time, to stop Neighbor ping-pong.
    // Ours: a live peer that dropped us is replaced at once only if we have fewer neighbours or passive peers than
    // these limits (a small swarm or a newcomer). Otherwise the refill timer does it. In a mass join, immediate
    // replacement doubles the evictions, and the overlay stays connected without it.
    std::size_t refill_at_once_below = 2;
    std::size_t refill_at_once_passive_below = 10;
    Duration refill_interval_min = 2s;   // Ours: the first retry interval while below capacity.
    Duration refill_interval_max = 60s;  // The interval doubles up to this, as each retry costs a handshake.
    Duration settled_after = 2s;         // Ours: neighbours of this age are invited back after an eviction.
    Duration take_back_after = 100ms;    // Delay before the first invitation: time to find another neighbour.
    Duration take_back_interval = 5s;    // Between invitations. Also before the first, if the peer dropped us.
    std::size_t take_back_tries = 20;    // Enough to outlast iroh's detection of dead neighbours.
    Duration walk_end_after = 30s;       // Ours: after this long in the swarm, a node with room ends join walks.
    Duration parting_hold = 1s;          // Ours: how long a Disconnect is remembered, a few round trips.
    // Returns a connected peer's source address. Peers without one are not rate-limited, and count as one network.
    std::function<std::optional<base::SocketAddr>(const EndpointId&)> source_of{};
};

GRAPEVINE_NAMED_ENUM(DownReason,
                     connection_closed,  // The connection ended or could not be made.
                     disconnected,       // The peer dropped us but lives.
                     left,               // The peer said that it quits.
                     evicted,            // We dropped it to make room.
                     quit);              // We quit.

struct SendMembership {
    EndpointId to;
    wire::MembershipMessage message;
    friend bool operator==(const SendMembership&, const SendMembership&) = default;
};
// This swarm no longer needs the connection.
struct DisconnectPeer {
    EndpointId peer;
    friend bool operator==(const DisconnectPeer&, const DisconnectPeer&) = default;
};
struct NeighborUp {
    EndpointId peer;
    wire::Priority priority;  // Low if the neighbour only fills up the view.
    friend bool operator==(const NeighborUp&, const NeighborUp&) = default;
};
struct NeighborDown {
    EndpointId peer;
    DownReason reason;
    friend bool operator==(const NeighborDown&, const NeighborDown&) = default;
};
// A peer's unverified addresses, from itself or a third party. At most kPeerDataBytesMax, never empty.
struct PeerDataLearned {
    EndpointId peer;
    wire::PeerData data;
    friend bool operator==(const PeerDataLearned&, const PeerDataLearned&) = default;
};
// The last neighbour is gone, so the owner should rejoin through its seeds. Not emitted at the start or on quit.
struct Isolated {
    friend bool operator==(const Isolated&, const Isolated&) = default;
};
// This node has gained its first neighbour, at the start or after Isolated.
struct Rejoined {
    friend bool operator==(const Rejoined&, const Rejoined&) = default;
};
using Effect =
    std::variant<SendMembership, DisconnectPeer, NeighborUp, NeighborDown, PeerDataLearned, Isolated, Rejoined>;
using Effects = std::vector<Effect>;

inline constexpr std::size_t kMessageKinds = std::variant_size_v<wire::MembershipMessage>;

struct Counters {
    GRAPEVINE_COUNTERS(refused_own_id,         // A message from us, or that names us as newcomer or origin.
                       refused_data_oversize,  // PeerData over kPeerDataBytesMax; the rest of the message is used.
                       refused_list_excess,    // Peers beyond kShuffleTakenMax in one message.
                       refused_rate,           // Joins and walks beyond the budget of their host.
                       request_timeouts,
                       evictions,  // Peers evicted from the active view.
                       isolations);
    std::array<std::uint64_t, kMessageKinds> received{};  // By wire::MembershipMessage index.
    std::array<std::uint64_t, kMessageKinds> sent{};
    std::uint64_t refused_requests_full = 0;  // Neighbor messages not sent: kRequestsMax.
    std::uint64_t refused_view_full = 0;      // Low-priority requests refused for lack of room.
    std::uint64_t passive_replaced = 0;       // Entries evicted from a full passive view.
    std::uint64_t take_backs = 0;             // Requests to former neighbours.
    std::uint64_t strangers_told = 0;         // Peers told that they are not our neighbours.
};

class HyParView {
public:
    HyParView(const EndpointId& self, const Config& config, base::Rng& rng, telemetry::Ledger& ledger);

    // Sets the peer data that later messages carry. Neighbours learn it with the next Neighbor or Shuffle.
    void set_own_data(wire::PeerData data) { own_data_ = std::move(data); }
    void join(const std::vector<EndpointId>& peers, TimePoint now, Effects& out);
    // Asks a peer to become a neighbour even if its view is at capacity; nobody is evicted. On the wire it is a
    // ForwardJoin that names this node: the peer's Neighbor is the answer.
    void ask_for_room(const EndpointId& peer, Asking asking, TimePoint now, Effects& out);
    void on_message(const EndpointId& from, const wire::MembershipMessage& message, TimePoint now, Effects& out);
    // The connection closed or a dial failed.
    void on_peer_disconnected(const EndpointId& peer, TimePoint now, Effects& out);
    // Handles a broadcast from a peer that wrongly considers us its neighbour, and occasionally tells it so.
    void on_stray_broadcast(const EndpointId& peer, TimePoint now, Effects& out);
    // Sends Disconnect to all neighbours, and clears all state except the counters.
    void quit(TimePoint now, Effects& out);

    void on_deadline(base::Now now, Effects& out);
    [[nodiscard]] std::optional<TimePoint> next_deadline() const;

    [[nodiscard]] const std::vector<EndpointId>& active() const { return views_.active().items(); }
    [[nodiscard]] const std::vector<EndpointId>& passive() const { return views_.passive().items(); }
    [[nodiscard]] bool is_active(const EndpointId& peer) const { return views_.is_active(peer); }
    // Whether this swarm needs a connection to the peer, because it is a neighbour or has been asked to become one.
    [[nodiscard]] bool wants(const EndpointId& peer) const;
    // Whether this node has been in the swarm for walk_end_after, so that any initial mass join is over.
    [[nodiscard]] bool is_established(TimePoint now) const;
    // Returns the network that is flooding this node with joins, if other networks hold fewer than half of the slots.
    [[nodiscard]] std::optional<base::SocketAddr> crowded_by(TimePoint now) const;
    [[nodiscard]] std::size_t requests() const { return requests_.size(); }
    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    // Why a Neighbor message was sent. An `answer` expects no reply, but is recorded so that we do not answer a reply.
    enum class RequestKind : std::uint8_t { ask, refill, answer };
    struct Request {
        EndpointId peer;
        base::Timeout timeout;
        RequestKind kind;
        TimePoint sent;
    };
    struct Parted {
        EndpointId peer;
        TimePoint until;
    };
    struct Former {
        EndpointId peer;
        TimePoint ask_at;
        std::size_t tries;
    };
    enum class Reply { yes, no };
    enum class Taken { yes, no };
    enum class Parting { alive, quitting };

    void on(const EndpointId& from, const wire::Join& message, TimePoint now, Effects& out);
    void on(const EndpointId& from, const wire::ForwardJoin& message, TimePoint now, Effects& out);
    void on(const EndpointId& from, const wire::Shuffle& message, TimePoint now, Effects& out);
    void on(const EndpointId& from, const wire::ShuffleReply& message, TimePoint now, Effects& out);
    void on(const EndpointId& from, const wire::Neighbor& message, TimePoint now, Effects& out);
    void on(const EndpointId& from, const wire::Disconnect& message, TimePoint now, Effects& out);

    void send(const EndpointId& to, wire::MembershipMessage message, Effects& out);
    // Returns false if a request to this peer is already pending, or too many requests are.
    bool add_request(const EndpointId& to, RequestKind kind, TimePoint now);
    void send_neighbor(const EndpointId& to, wire::Priority priority, RequestKind kind, TimePoint now, Effects& out);
    void send_disconnect(const EndpointId& to, Parting parting, TimePoint now, Effects& out);
    void send_shuffle_reply(const EndpointId& to, std::size_t count, Effects& out);
    void shuffle(Effects& out);
    void take_peers(const std::vector<wire::PeerInfo>& peers, Effects& out);
    void learn(const EndpointId& peer, const std::optional<wire::PeerData>& data, Effects& out);
    void count(PassiveAdd added);

    Taken add_active(const EndpointId& peer, const std::optional<wire::PeerData>& data, wire::Priority priority,
                     Reply reply, TimePoint now, Effects& out);
    [[nodiscard]] bool is_within_budget(const EndpointId& from, const wire::MembershipMessage& message, TimePoint now);
    [[nodiscard]] base::SocketAddr network_of(const EndpointId& peer) const;
    void evict_for(const base::SocketAddr& newcomers_network, TimePoint now, Effects& out);
    void remember_former(const EndpointId& peer, Duration ask_after, TimePoint now);
    void take_back(TimePoint now, Effects& out);
    [[nodiscard]] bool is_former(const EndpointId& peer) const;
    void lose_active(const EndpointId& peer, DownReason reason, TimePoint now, Effects& out);
    void report_if_isolated(Effects& out);
    void mark_closing(const EndpointId& peer);
    void mark_parted(const EndpointId& peer, TimePoint now);
    [[nodiscard]] bool parted_lately(const EndpointId& peer, TimePoint now) const;

    void refill(const EndpointId* skip, TimePoint now, Effects& out);
    void update_refill_timer(TimePoint now);
    void expire_requests(base::Now now, Effects& out);
    void time_answer(const EndpointId& from, TimePoint now);
    void start_shuffle_timer(TimePoint now);
    [[nodiscard]] bool below_capacity() const;
    [[nodiscard]] bool has_request(const EndpointId& peer) const;
    std::optional<RequestKind> take_request(const EndpointId& peer);
    [[nodiscard]] std::optional<EndpointId> next_hop(const EndpointId& a, const EndpointId& b);

    EndpointId self_;
    Config config_;
    base::Rng& rng_;
    Views views_;
    wire::PeerData own_data_;  // Empty until addresses are known, as iroh sends it.
    std::vector<Request> requests_;
    std::vector<Request> overdue_;  // Oldest first.
    Duration request_timeout_ = config_.neighbor_request_timeout;
    // Peers whose connection is expected to close after a Disconnect. That close does not count as a failure.
    base::IndexedSet<EndpointId> closing_;
    std::vector<Parted> parted_;           // Oldest first.
    std::optional<TimePoint> started_at_;  // The first input since joining; set with the shuffle timer.
    std::optional<TimePoint> shuffle_at_;
    std::optional<TimePoint> refill_at_;
    std::map<EndpointId, Tenure> tenures_;  // Of the active peers.
    std::vector<Former> former_;            // Oldest first. They are accepted beyond the capacity.
    EvictionPolicy evictions_;
    base::SourceBudget joins_{base::strangers::kJoins}, walks_{base::strangers::kWalks};
    Duration refill_backoff_;
    bool connected_ = false;
    Counters counters_;
};

}  // namespace grapevine::membership
