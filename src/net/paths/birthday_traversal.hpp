#pragma once

// Birthday-paradox NAT traversal, for a symmetric NAT with random ports (the *hard* side) and a port-restricted cone
// NAT (the *easy* side). Ordinary hole punching fails there, because nobody knows which port the hard side will use.
//
// So the hard side sends from many sockets, and its NAT opens a port for each. The easy side probes random ports until
// it hits an open one. With ports_open of 64,512 ports open, ports_guessed probes succeed with a probability of
// 1-(1-256/64512)^1024, or 98 %. It does not matter who sends first, because each probe also opens the sender's own
// NAT.
//
// Rules
//  1. It starts only if the peer is relayed, hole punching has failed for punch_time, this side knows its NAT's type
//     (observed_addresses.hpp), and the peer reports that it is ready and has the other type (wire::PunchMe). Both
//     sides start within a round trip.
//  2. The peer's IP address comes from a *witness*, a member that this node chose (Node::locate) and that is directly
//     connected to the peer. The peer itself could otherwise aim a thousand datagrams at a third party. If witnesses
//     disagree, nothing is sent. Queries to witnesses use the backoff of path_search.hpp, which is kept even after the
//     connection closes.
//  3. `batch` probes of 56 bytes are sent each `tick`: 400 a second, or 34 kB/s with headers. After each `window`, the
//     peer must answer through the relay, so that a slow link is not flooded. There is one attempt at a time, and
//     hourly_max an hour, however many keys an attacker has. A peer is retried after missed_wait, or at once after a
//     success or a change of network on either side.
//  4. The hard side's sockets are *side ports*, opened in addition to the listening one. After a hit the others are
//     closed, and after attempt_max all are. The port that was hit stays open while it is used, and for kept_unused
//     afterwards, which is RFC 4787's minimum lifetime of a mapping.
//  5. A few side ports are also opened for some seconds for peers that want to classify their NAT (wire::Located).
//  6. A node that reaches all its peers directly has no state here, and no deadline.
//  7. A Linux router without a firewall tracks an incoming datagram that precedes the first outgoing one, and then maps
//     that flow to another port. So hole punching between two such routers fails, and keeps failing. They do preserve a
//     *fresh* port, though. So after a failed punch, the node with the smaller id names a fresh port. The other opens
//     its own NAT from a fresh port, with a datagram whose TTL ends at the next router, and names that port. Then the
//     first probes it. Fresh ports share the limits of the side ports above.

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bounded.hpp"
#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/rng.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "net/paths/observed_addresses.hpp"
#include "net/paths/peer_paths.hpp"
#include "net/wire/outer_ports.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::paths {

struct BirthdayTraversalConfig {
    std::size_t ports_open = 256;
    std::size_t ports_guessed = 1024;
    std::size_t batch = 8;
    std::size_t window = 64;  // Probes before the peer must answer (rule 3); 2/3 s at 64 kbit/s.
    base::Duration tick = std::chrono::milliseconds(20);
    // Time allowed for ordinary hole punching: a few round trips.
    base::Duration punch_time = std::chrono::milliseconds(500);
    base::Duration attempt_max = std::chrono::seconds(6);  // Limit per attempt. All guesses take 2.6 s.
    base::Duration missed_wait = std::chrono::hours(2);
    std::size_t hourly_max = 12;                              // Attempts per hour; 1 MB if all miss.
    std::size_t peers_max = 256;                              // Peers tracked. The least recently used is evicted.
    base::Duration witness_wait = std::chrono::seconds(5);    // Least time between two queries to witnesses for a peer.
    base::Duration witnessed_for = std::chrono::seconds(10);  // How long a witness's report is valid.
    std::size_t kept_max = 16;                                // Paths that use side ports.
    base::Duration kept_unused = std::chrono::minutes(2);
    std::size_t lent_max = 8;                           // Ports opened briefly for relayed peers.
    base::Duration lent_for = std::chrono::seconds(5);  // How long a lent port stays open: a few round trips.
};

// Ask members that this node chooses for the peer's public address. Also determine our NAT type if it is unknown.
struct FindWitness {
    base::EndpointId peer;
    friend bool operator==(const FindWitness&, const FindWitness&) = default;
};
// Tell the peer that this side is ready.
struct OfferGuessing {
    base::EndpointId peer;
    friend bool operator==(const OfferGuessing&, const OfferGuessing&) = default;
};
// A side port was closed, and no path may use it any more.
struct SidePortClosed {
    base::EndpointId peer;
    std::uint16_t port = 0;
    friend bool operator==(const SidePortClosed&, const SidePortClosed&) = default;
};
// Probe the peer on the active path, and call on_answered() when it answers.
struct AskPeer {
    base::EndpointId peer;
    friend bool operator==(const AskPeer&, const AskPeer&) = default;
};
using GuessEffect = std::variant<SendProbe, AskPeer, FindWitness, OfferGuessing, SidePortClosed>;
using GuessEffects = std::vector<GuessEffect>;

GRAPEVINE_NAMED_ENUM(GuessState, running, hit, missed, hopeless);  // hopeless: both NATs use random ports.

struct GuessRow {
    base::SocketAddr peer_at;  // The peer's address, as reported by a witness.
    GuessState state = GuessState::running;
    base::TimePoint begun_at;
    std::size_t sent = 0;
    bool from_side_ports = false;  // This node is the hard side.
    friend bool operator==(const GuessRow&, const GuessRow&) = default;
};

struct BirthdayTraversalCounters {
    GRAPEVINE_COUNTERS(begun, hit, missed, challenges, ports_opened, ports_lent,
                       refused_full,       // Refusals and evictions at the limits on peers, paths and lent ports.
                       refused_disputed);  // Witnesses disagreed.
    friend bool operator==(const BirthdayTraversalCounters&, const BirthdayTraversalCounters&) = default;
};

class BirthdayTraversal {
public:
    BirthdayTraversal(const BirthdayTraversalConfig& config, base::Rng& rng)
        : config_(config), rng_(rng), peers_(config.peers_max) {}

    // Called when a thorough search begins for a relayed peer.
    void on_punch(const base::EndpointId& peer, base::TimePoint now);
    // A witness reports the peer's address. Here and below, `own` is this node's NAT type.
    void on_witnessed(const base::EndpointId& peer, const base::SocketAddr& at, NatMapping own, base::TimePoint now,
                      GuessEffects& out);
    // Called when this node's NAT type has been determined.
    void on_mapping(NatMapping own, base::TimePoint now, GuessEffects& out);
    // Returns the NAT behaviour to report to the peer.
    [[nodiscard]] wire::OuterPorts offer(const base::EndpointId& peer, NatMapping own, base::TimePoint now) const;
    // Handles the peer's offer. Returns true if the caller should call begin().
    [[nodiscard]] bool on_offer(const base::EndpointId& peer, wire::OuterPorts theirs, NatMapping own,
                                base::TimePoint now);
    // Starts an attempt. `challenge` must be valid on any path (PeerPaths::open_challenge).
    void begin(const base::EndpointId& peer, NatMapping own, base::Bytes challenge, base::TimePoint now,
               GuessEffects& out);
    // The peer has answered a challenge that was sent at `asked_at`.
    void on_answered(const base::EndpointId& peer, base::TimePoint asked_at, base::TimePoint now);
    // A direct path is in use.
    void on_direct(const base::EndpointId& peer);
    void on_closed(const base::EndpointId& peer);  // The last connection to the peer has closed.
    // Past attempts do not apply after a network change. A new public IP address also indicates such a change.
    void on_network_changed();
    void on_outer_ip(const std::optional<base::SocketAddr>& ip);

    // The UDP ports to keep open besides the node's own. Failure to open one is not an error.
    [[nodiscard]] const std::set<std::uint16_t>& side_ports() const { return side_ports_; }
    // What the port is for, if it is a side port.
    [[nodiscard]] PortUse use_of(std::uint16_t port) const;
    // Called when a challenge or answer from the peer arrives on `port`.
    void on_hit(const base::EndpointId& peer, std::uint16_t port, const base::SocketAddr& remote, GuessEffects& out);
    // Returns the side-port path that last reached the peer, for use when it is disconnected or relayed.
    [[nodiscard]] std::optional<Route> kept_path(const base::EndpointId& peer) const;
    // Schedules unused side ports to be closed after kept_unused.
    void review(const std::function<bool(const base::EndpointId&, std::uint16_t)>& is_used, base::TimePoint now);
    // fresh_port() returns the port opened for the peer after a failed hole punch (rule 7). It stays open for lent_for.
    // open_fresh_port() replaces it.
    [[nodiscard]] std::optional<std::uint16_t> fresh_port(const base::EndpointId& peer) const;
    std::optional<std::uint16_t> open_fresh_port(const base::EndpointId& peer, base::TimePoint now);
    [[nodiscard]] std::optional<std::uint16_t> lend_port(base::TimePoint now);

    void on_deadline(base::TimePoint now, GuessEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    [[nodiscard]] std::optional<GuessRow> row(const base::EndpointId& peer) const;
    [[nodiscard]] const BirthdayTraversalCounters& counters() const { return counters_; }

private:
    struct Peer {
        base::TimePoint used_at;  // When the last hole punch began.
        std::optional<base::TimePoint> prepare_at;
        std::optional<base::TimePoint> asked_at;  // When witnesses were last asked.
        std::optional<base::SocketAddr> seen;     // The address that they reported.
        base::TimePoint seen_at;
        bool is_disputed = false;
        std::uint32_t rounds = 0;  // Witness queries since the last direct path or network change.
        std::optional<GuessRow> last;
    };
    struct Attempt {
        base::EndpointId peer;
        base::SocketAddr target;
        bool from_side_ports = false;  // This is the hard side.
        base::Bytes challenge;
        std::vector<std::uint16_t> ports;  // In order: source ports (hard side) or destination ports (easy side).
        std::size_t sent = 0;
        base::TimePoint next_at;
        base::TimePoint ends_at;
        std::optional<base::TimePoint> asked_at;  // Set while waiting for the peer's answer.
    };
    struct Kept {
        base::EndpointId peer;
        base::SocketAddr remote;
        std::optional<base::TimePoint> close_at;
    };

    struct Lent {
        base::TimePoint until;
        std::optional<base::EndpointId> fresh_for;
    };

    void keep(const base::EndpointId& peer, std::uint16_t port, const base::SocketAddr& remote, GuessEffects& out);
    Peer* entry_of(const base::EndpointId& peer, base::TimePoint now);
    [[nodiscard]] bool may_begin(const Peer& peer, base::TimePoint now) const;
    [[nodiscard]] bool is_witnessed(const Peer& peer, base::TimePoint now) const;
    [[nodiscard]] std::vector<std::uint16_t> draw(std::size_t count, std::uint16_t lowest) const;
    void send_batch(base::TimePoint now, GuessEffects& out);
    void end(GuessState state, const std::optional<std::uint16_t>& kept = std::nullopt);

    BirthdayTraversalConfig config_;
    base::Rng& rng_;
    base::BoundedMap<base::EndpointId, Peer> peers_;
    std::optional<Attempt> running_;
    std::optional<base::SocketAddr> outer_ip_;
    std::deque<base::TimePoint> begun_;  // Start times of the last hour's attempts.
    std::set<std::uint16_t> side_ports_;
    std::map<std::uint16_t, Kept> kept_;
    std::map<std::uint16_t, Lent> lent_;
    BirthdayTraversalCounters counters_;
};

}  // namespace grapevine::paths
