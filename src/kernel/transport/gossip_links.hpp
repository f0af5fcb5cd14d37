#pragma once

// The connections of the protocol /iroh-gossip/1. A *link* is one peer with its connections, and has one unidirectional
// stream per swarm and direction.
//
// Rules
//  1. The first message to a peer without a connection starts a dial. Messages wait in a bounded queue.
//  2. Both sides may dial at once. We receive on all connections, and send on the *current* one, which is the newest,
//     as in iroh-gossip. If two were made in opposite directions within kSimultaneousDial, both sides keep the one that
//     the smaller id dialled.
//  3. When a connection stops being current, our streams on it get FIN. If it was superseded, it is closed with code 0
//     once the peer has finished its streams too. If the peer still prefers it after kDrainMax, we return to it,
//     because our current one may lead to an earlier incarnation. If the link was dropped, it is closed when both sides
//     have finished, or after kDrainMax. Its pending dial is then cancelled at once, because the peer's next
//     incarnation would take it for our newest connection.
//  4. Up to kPendingBytesMax per stream wait for a slow peer. Beyond that, whole messages are dropped and counted.
//     Before that happens, the senders of the swarm get back-pressure for a while (swarm_pacing.hpp).
//  5. A bad frame ends its stream (STOP_SENDING), and a bad header ends the connection. Both are counted.
//  6. A link is *proven* when its peer is a neighbour in some swarm. An unproven link is dropped after kProofWithin
//     (for incoming ones, by net/quic/unproven.hpp), or when it has sent more than kWindowBytes. If the table is full,
//     the oldest peer that is not a neighbour is evicted.
//
// Source: iroh-gossip 0.101 src/net.rs and src/net/util.rs, as described in docs/design/0001-contracts.md.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "base/bounded.hpp"
#include "base/ids.hpp"
#include "base/strangers.hpp"
#include "base/time.hpp"
#include "kernel/node/node_types.hpp"
#include "kernel/transport/held_bytes.hpp"
#include "kernel/transport/swarm_pacing.hpp"
#include "kernel/wire/gossip.hpp"
#include "net/quic/endpoint.hpp"
#include "telemetry/counters.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::transport {

inline constexpr std::size_t kGossipPeersMax = 512;        // Peers with a link or a dial.
inline constexpr std::size_t kQueueWhileDialingMax = 256;  // Messages that wait for a connection.
// Per-stream limit on bytes waiting for QUIC. It covers the 1.25 MB that each of four other neighbours may still send
// after back-pressure starts, plus a burst of our own and a margin.
inline constexpr std::size_t kPendingBytesMax = 8 * 1024 * 1024;
inline constexpr std::size_t kSwarmStreamsMax = 64;  // Receive streams per connection.
inline constexpr base::Duration kSimultaneousDial = std::chrono::seconds(2);
inline constexpr base::Duration kDrainMax = std::chrono::seconds(5);
// Connections per peer: enough for two simultaneous dials from both sides. Beyond it the oldest draining one is closed,
// so that a crash-looping peer does not exhaust quic::Limits::connections_per_peer_max.
inline constexpr std::size_t kLinkConnectionsMax = 4;

// Gossip that a peer sent.
struct GossipReceived {
    base::EndpointId from;
    base::SwarmId swarm;
    wire::SwarmMessage message;
};
struct LinkUp {
    base::EndpointId peer;
};
// The last connection to the peer is gone, or a dial failed.
struct LinkLost {
    base::EndpointId peer;
    quic::CloseReason reason;
};
// The peer keeps our only connection open but has stopped sending on it. Peers send on their newest connection, so
// another node with our key may have connected to it.
struct PeerSendsElsewhere {
    base::EndpointId peer;
};
// The link has returned to an older connection. If two nodes share the peer's key, that connection leads to the other
// one, which has not seen its duplicate's digests.
struct LinkWentBack {
    base::EndpointId peer;
};
// A dial began.
struct LinkDialled {
    quic::ConnectionRef connection;
    base::EndpointId peer;
};
using LinkEffect = std::variant<GossipReceived, LinkUp, LinkLost, PeerSendsElsewhere, LinkWentBack, LinkDialled>;
using LinkEffects = std::vector<LinkEffect>;

struct LinkCounters {
    GRAPEVINE_COUNTERS(messages_sent, messages_received, bytes_sent, bytes_received, dropped_queue_full,
                       dropped_pending_full, dropped_no_address, dropped_peer_limit, dropped_oversize, bad_frames,
                       bad_headers, dials, dial_failures, superseded);
};

class GossipLinks {
public:
    using Candidates = std::function<std::vector<base::SocketAddr>(const base::EndpointId&)>;
    using IsNeighbor = std::function<bool(const base::EndpointId&)>;

    GossipLinks(quic::Endpoint& endpoint, telemetry::Ledger& ledger, Candidates candidates, IsNeighbor is_neighbor);

    // Encodes a message for send(). If it is too large for peers to accept, counts it and returns nothing.
    std::optional<base::Bytes> frame_of(const wire::SwarmMessage& message);
    void send(const base::EndpointId& peer, const base::SwarmId& swarm, const base::Bytes& frame, base::TimePoint now,
              LinkEffects& out);
    // Ends our stream of one swarm to the peer (after a Disconnect).
    void finish_swarm(const base::EndpointId& peer, const base::SwarmId& swarm, base::TimePoint now);
    // No swarm needs the peer: finish the streams, then close.
    void drop(const base::EndpointId& peer, base::TimePoint now);
    // Dials a new connection and switches to it at once, queueing messages until it is up. Used when the path may be
    // gone, for example because this machine lost an address.
    void renew(const base::EndpointId& peer, base::TimePoint now, LinkEffects& out);
    // Switches to the connection on which another incarnation of the peer was heard, usually the current one already.
    // If two running nodes share a key, this lets each learn of the other.
    void follow(const base::EndpointId& peer, base::TimePoint now);
    // Closes the link to a dead or unadmitted peer at once.
    void abandon(const base::EndpointId& peer, node::Abandonment why, base::TimePoint now);

    // Marks the peer's connections as proven if it is now a neighbour. Call whenever it may have become one.
    void review(const base::EndpointId& peer);

    // Sends a packet that the peer must acknowledge.
    void probe(const base::EndpointId& peer, base::Now now);

    void on_connected(const quic::Connected& event, base::TimePoint now, LinkEffects& out);
    void on_stream_opened(const quic::StreamOpened& event, base::TimePoint now);
    void on_stream_data(const quic::StreamData& event, base::TimePoint now, LinkEffects& out);
    void on_stream_ended(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now);
    void on_writable(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now);
    void on_streams_available(quic::ConnectionRef connection, base::TimePoint now, LinkEffects& out);
    void on_closed(const quic::Closed& event, base::TimePoint now, LinkEffects& out);
    void on_deadline(base::TimePoint now, LinkEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // Whether the swarm has room for a message of this size. If not, SwarmRoom is reported once it has.
    [[nodiscard]] bool take_room(const base::SwarmId& swarm, std::size_t bytes, base::TimePoint now);
    // After a batch of inputs, call release() to return held flow-control credit, then poll_flow() until it is empty.
    void release();
    std::optional<SwarmFlow> poll_flow(base::TimePoint now);

    [[nodiscard]] bool owns(quic::ConnectionRef connection) const { return by_connection_.contains(connection); }
    [[nodiscard]] bool is_linked(const base::EndpointId& peer) const;
    // The connection that we send on.
    [[nodiscard]] std::optional<quic::ConnectionRef> current(const base::EndpointId& peer) const;
    // The initial remote address of the newest connection with the peer, if there is one.
    [[nodiscard]] std::optional<base::SocketAddr> source_of(const base::EndpointId& peer) const;
    // When the last authenticated packet from the peer arrived.
    [[nodiscard]] std::optional<base::TimePoint> last_heard(const base::EndpointId& peer) const;
    [[nodiscard]] std::vector<base::EndpointId> peers_at(const base::SocketAddr& remote) const;
    // The peers whose current connection uses one of these IP addresses, at either end.
    [[nodiscard]] std::vector<base::EndpointId> peers_over(const std::vector<base::SocketAddr>& ips) const;
    void count_held(HeldBytes& out) const;
    [[nodiscard]] const LinkCounters& counters() const { return counters_; }
    // True while bytes wait to be sent or streams wait to be finished.
    [[nodiscard]] bool is_draining() const;
    // Counts for the leak limits: streams in both directions, and connections to peers for which `wanted` is true.
    [[nodiscard]] std::size_t streams() const;
    [[nodiscard]] std::size_t links_to(const std::function<bool(const base::EndpointId&)>& wanted) const;
    // Connections that nobody needs any more, and that end within kDrainMax.
    [[nodiscard]] std::size_t retiring() const { return close_by_.size(); }
    [[nodiscard]] std::size_t peers() const { return peers_.size(); }
    // Messages that wait for a connection or a stream.
    [[nodiscard]] std::size_t queued() const;

private:
    struct Outgoing {  // Our stream for a swarm.
        quic::StreamRef stream;
        base::Bytes pending;    // Accepted from the core; QUIC has taken the first `taken` bytes of it.
        std::size_t taken = 0;  // Kept below half of pending.size() by compaction.
        bool fin = false;       // Finish the stream once `pending` has been written.
        bool fin_sent = false;
        [[nodiscard]] base::ByteView waiting() const { return base::ByteView(pending).subspan(taken); }
    };
    struct Incoming {  // The peer's stream.
        std::optional<base::SwarmId> swarm;
        wire::FrameReader reader;
    };
    enum class Retirement { none, superseded, dropped };
    struct Link {  // One connection.
        base::EndpointId peer;
        quic::Origin origin = quic::Origin::outgoing;
        base::TimePoint made;
        base::SocketAddr source;
        std::size_t unproven_bytes = 0;  // Bytes received before the peer became a neighbour.
        bool connected = false;
        Retirement retirement = Retirement::none;
        std::map<base::SwarmId, Outgoing> outgoing;
        std::map<quic::StreamRef, Incoming> incoming;
        telemetry::LedgerEntry ledger_entry;
    };
    struct Queued {
        base::SwarmId swarm;
        base::Bytes frame;
    };
    struct Peer {
        Peer(telemetry::Ledger& ledger)
            : queue(kQueueWhileDialingMax), ledger_entry(ledger, telemetry::Kind::send_queue) {}
        std::vector<quic::ConnectionRef> connections;  // Oldest first, retiring ones included.
        std::optional<quic::ConnectionRef> current;
        base::BoundedQueue<Queued> queue;  // Messages that wait for a connection or a stream.
        telemetry::LedgerEntry ledger_entry;
    };

    Peer* find_or_dial(const base::EndpointId& id, base::TimePoint now, LinkEffects& out);
    void drop_unproven(base::TimePoint now);
    bool make_room(base::TimePoint now, LinkEffects& out);
    bool dial(const base::EndpointId& id, Peer& peer, base::TimePoint now, LinkEffects& out);
    bool try_send(Peer& peer, const base::SwarmId& swarm, const base::Bytes& frame, base::TimePoint now);
    Outgoing* outgoing_for(Peer& peer, const base::SwarmId& swarm);
    void push(const SwarmStream& stream, Outgoing& outgoing, base::TimePoint now);
    void drain_queue(Peer& peer, base::TimePoint now);
    [[nodiscard]] bool has_room(const base::SwarmId& swarm, base::TimePoint now) const;
    // Whether any peer's queue is at least half full.
    [[nodiscard]] bool is_crowded() const;
    [[nodiscard]] static bool are_crossed(const Link& one, const Link& other);
    void choose_current(Peer& peer, quic::ConnectionRef fresh, base::TimePoint now);
    void retire(quic::ConnectionRef connection, Retirement retirement, base::TimePoint now);
    void retire_renewed(const Peer& peer, base::TimePoint now);
    void close_if_drained(quic::ConnectionRef connection, base::TimePoint now);
    void end_drain(quic::ConnectionRef connection, base::TimePoint now, LinkEffects& out);
    [[nodiscard]] static bool is_young(const Link& link, base::TimePoint now);
    void close(quic::ConnectionRef connection, std::string_view why, base::TimePoint now);
    [[nodiscard]] bool is_forsaken(const Link& link) const;
    // Switches back to a superseded connection if the peer used it more recently. Returns true if it switched.
    bool go_back_to(quic::ConnectionRef connection, Link& link, base::TimePoint now);
    void credit(const quic::StreamData& event, const base::EndpointId& from, const Incoming* incoming);
    void take_frames(quic::ConnectionRef connection, quic::StreamRef stream, Link& link, Incoming& incoming,
                     base::TimePoint now, LinkEffects& out);
    bool take_frame(quic::ConnectionRef connection, Link& link, Incoming& incoming, const base::Bytes& body,
                    base::TimePoint now, LinkEffects& out);
    Link* find_link(quic::ConnectionRef connection);
    void erase_link(quic::ConnectionRef connection);
    void forget(const base::EndpointId& peer);

    quic::Endpoint& endpoint_;
    telemetry::Ledger& ledger_;
    Candidates candidates_;
    IsNeighbor is_neighbor_;
    std::map<base::EndpointId, base::TimePoint> prove_by_;  // Peers are dropped unless they are neighbours by then.
    std::map<quic::ConnectionRef, Link> by_connection_;
    std::map<quic::ConnectionRef, base::TimePoint> close_by_;  // Deadlines of retiring connections; usually empty.
    std::map<base::EndpointId, Peer> peers_;
    SwarmPacing pacing_;
    std::set<base::SwarmId> refused_;  // Joined swarms whose application waits for room.
    LinkCounters counters_;
};

}  // namespace grapevine::transport
