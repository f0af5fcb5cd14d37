#pragma once

// Chooses the path for the datagrams to each connected peer. A peer can have several paths: direct addresses, and
// relays (relay_addrs.hpp). QUIC is unaware of them; the owner tells its connections where to send.
//
// A path is validated by a *probe* (net/wire/path_probe.hpp), a challenge that the peer answers. Probes are
// authenticated with keys from a connection with the peer, and a nonce ties each answer to its path.
//
// Rules
//  1. Each side chooses the path on which it sends. One path is active, and the others are spare. After the first
//     probe, all connections with the peer accept packets from any of its paths.
//  2. No probes are sent while all is well. Traffic measures the active path, and a relay's own connection keeps it
//     open.
//  3. When the transport misses an acknowledgement or finds the path slow (on_quiet), all paths are probed, the active
//     one first. If that does not answer within 1.5 round trips (between patience_min and patience_max), the best one
//     that has answered replaces it.
//  4. A challenge on another path suggests that the peer has a problem, so we probe our own path too. Otherwise only
//     one direction of a broken path would heal at once.
//  5. A direct path is preferred to a relay. To replace one of its own kind, a path must be faster by a fifth and by
//     rtt_gain_min. A direct path that fails within steady_after is probably poor under load, which probes do not show.
//     The relay then stays active for the time seek_first, and four times as long after each further failure, as in
//     route flap damping (RFC 2439). It also stays active while the direct path is slower by patience_max.
//  6. A direct path to a relayed peer is sought only if its traffic is worth it (path_search.hpp). Our NAT's public
//     address may change without notice, so each search also asks two directly reached peers where they see us. They
//     are also asked when a direct path fails and no other one answers.
//  7. An address that has never answered is unverified, and may belong to a third party. It gets kUnverifiedChallenges
//     each time a peer offers it. config.unverified limits these per IP address or IPv6 /64, and
//     config.unverified_of_peer per offering peer. Two suffice for hole punching: our first challenge opens our NAT,
//     and the peer's challenge then gets in.
//  8. A direct path carries only packets of a size that was validated (RFC 8899). The size is measured before the first
//     use, and after each failure at most once in seek_first. A large challenge is followed by a small one. If only the
//     small one is answered, the next smaller size is tried, so no timeout is needed. A path that cannot carry
//     kPacketMin is *narrow*, and is the last resort.
//  9. A peer that has never sent or answered a probe is taken for another implementation. Probing stops after
//     kDeafChallenges.
// 10. An *open* challenge is sent to many addresses at once (birthday_traversal.hpp). Whichever answers becomes a path.
// 11. Beyond peers_max, a peer just uses the path by which it came. Beyond paths_max, a peer's oldest unvalidated path
//     is dropped.
// 12. A *knock* is a challenge with a public, fixed key, whose answer is shorter and carries no information. A peer
//     that answers a knock but no handshake is probably behind a narrow path. kKnocksAnswered limits the answers.

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <variant>
#include <vector>

#include "base/bounded.hpp"
#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "net/paths/path_search.hpp"
#include "net/wire/path_probe.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::paths {

inline constexpr std::size_t kPacketMin = 1200;  // What QUIC demands of every path (RFC 9000 section 14).
inline constexpr std::size_t kPacketMax = wire::kProbeBytesMax;
inline constexpr std::uint8_t kUnverifiedChallenges = 2;
inline constexpr std::uint32_t kDeafChallenges = 48;
// Copies of a challenge sent on a suspect path. At 20 % loss, one working path in sixty is wrongly abandoned.
inline constexpr std::size_t kDoubtCopies = 4;
inline constexpr std::size_t kObserversAsked = 2;
inline constexpr base::RateLimit kKnocksAnswered{20, 20};
// A packet with this time to live passes the first router, and ends at the next one.
inline constexpr std::uint8_t kFirstRouterOnly = 2;

// The purpose of the UDP port on which a datagram arrived.
enum class PortUse : std::uint8_t {
    own,   // This node listens there.
    side,  // Opened for one peer: it is part of the path.
    lent,  // Opened for a peer to classify its NAT. It only answers challenges.
};
// The purpose of an open challenge.
enum class OpenUse : std::uint8_t {
    path,  // To find a path to the peer.
    view,  // To learn our address as the peer sees it, mainly from a port that is not on one of its paths.
};

struct PeerPathsConfig {
    std::size_t peers_max = 4096;
    std::size_t paths_max = 24;
    base::RateLimit unverified{10, 40};
    // Per-peer limit: a burst of two hole punches with paths_max / 2 addresses each, then one every few seconds.
    base::RateLimit unverified_of_peer{10, 60};
    std::size_t unverified_ips_max = 1024;  // IP addresses tracked. The fullest token bucket is evicted first.
    base::Duration again = std::chrono::milliseconds(150);  // Minimum wait before a challenge is repeated.
    base::Duration patience_min = std::chrono::milliseconds(20);
    base::Duration patience_max = std::chrono::milliseconds(300);
    base::Duration rtt_gain_min = std::chrono::milliseconds(5);  // Minimum RTT gain for switching paths, as in iroh.
    base::Duration seek_first = kSearchPauseMin;
    base::Duration seek_max = kSearchPauseMax;
    base::Duration steady_after = std::chrono::minutes(1);
};

struct Route {
    base::SocketAddr local;  // Unspecified: the kernel chooses.
    base::SocketAddr remote;
    friend bool operator==(const Route&, const Route&) = default;
};

struct SendProbe {
    Route route;
    base::Bytes datagram;
    std::uint8_t hop_limit = 0;  // 0 means the default.
    friend bool operator==(const SendProbe&, const SendProbe&) = default;
};
// Steer all connections with the peer to `route`, with packets of at most `packet_max` bytes.
struct UsePath {
    base::EndpointId peer;
    Route route;
    std::size_t packet_max = kPacketMin;
    friend bool operator==(const UsePath&, const UsePath&) = default;
};
// Pass the peer's known addresses to suggest(), and search with the given effort.
struct SeekPaths {
    base::EndpointId peer;
    SearchEffort effort = SearchEffort::none;
    bool is_repeated = false;  // An earlier search failed: no direct path has answered.
    friend bool operator==(const SeekPaths&, const SeekPaths&) = default;
};
enum class PathCause : std::uint8_t { better, lost, narrow };
struct PathChanged {
    base::EndpointId peer;
    base::SocketAddr from, to;
    PathCause cause = PathCause::better;
    base::Duration silence{};  // How long the lost path had been in doubt.
    friend bool operator==(const PathChanged&, const PathChanged&) = default;
};
// Our address as the peer sees it, on the active path or in answer to OpenUse::view. Other paths are not reported:
// their NAT mappings may differ, and each change of the announced address would start another search.
struct SeenAt {
    base::EndpointId by;
    base::SocketAddr address;
    OpenUse asked = OpenUse::path;
    friend bool operator==(const SeenAt&, const SeenAt&) = default;
};
struct KnockAnswered {
    base::SocketAddr remote;
    friend bool operator==(const KnockAnswered&, const KnockAnswered&) = default;
};
using PathEffect = std::variant<SendProbe, UsePath, SeekPaths, PathChanged, SeenAt, KnockAnswered>;
using PathEffects = std::vector<PathEffect>;

struct PathRow {
    base::SocketAddr remote;
    bool is_active = false;
    bool is_doubted = false;
    std::optional<base::TimePoint> answered_at;
    std::optional<base::TimePoint> asked_at;
    base::Duration rtt{};  // Zero: not measured by probes.
    bool is_narrow = false;
};

struct PeerPathsCounters {
    GRAPEVINE_COUNTERS(challenges_sent, challenges_received, answers_received, moved, lost, refused_full,
                       refused_unverified, dropped_stranger, dropped_forged, dropped_late);
    friend bool operator==(const PeerPathsCounters&, const PeerPathsCounters&) = default;
};

class PeerPaths {
public:
    using Session = std::uint64_t;  // Identifies a connection; never reused.

    PeerPaths(const PeerPathsConfig& config, base::Rng& rng)
        : config_(config), rng_(rng), peers_(config.peers_max), unverified_(config.unverified_ips_max) {}

    // A handshake over `route` is complete, so that path is proven.
    void on_connected(Session session, const base::EndpointId& peer, const wire::ProbeKeys& keys, const Route& route,
                      base::TimePoint now, PathEffects& out);
    // Returns the peer's id if this was its last connection.
    std::optional<base::EndpointId> on_closed(Session session);
    // Called when QUIC has migrated to a new address of a peer that does not support probes.
    void on_moved(const base::EndpointId& peer, const Route& route);
    // Called when an acknowledgement from the peer is overdue.
    void on_quiet(const base::EndpointId& peer, base::TimePoint now, PathEffects& out);
    // Marks the peer as supporting probes, even if none has been exchanged yet.
    void expect_probes(const base::EndpointId& peer, PathEffects& out);
    // Opens our NATs for a peer that is not yet connected, by sending an empty datagram to each address. The budget for
    // unverified addresses applies.
    void open_nats(std::span<const base::SocketAddr> addrs, base::TimePoint now, PathEffects& out);
    // Like open_nats(), but from a given local port and with a TTL that passes only the first router.
    void open_first_router(const Route& route, base::TimePoint now, PathEffects& out);
    // Sends a knock to `remote`, within the budget for unverified addresses. KnockAnswered may follow.
    void knock(const base::SocketAddr& remote, base::TimePoint now, PathEffects& out);
    // Our observed address has changed. A change of port alone affects only paths in doubt, because behind a symmetric
    // NAT each new peer sees a new port.
    enum class AddressChange : std::uint8_t { port, ip };
    void on_own_address(AddressChange change, base::TimePoint now);
    // on_linked(): the peer is a neighbour, and so is probed constantly. on_data(): application data was sent or
    // received.
    void on_linked(const base::EndpointId& peer, base::TimePoint now);
    void on_data(const base::EndpointId& peer, base::TimePoint now);
    // Records what the last hole punch revealed about the two NATs.
    void on_routers(const base::EndpointId& peer, RouterPair routers);
    [[nodiscard]] const PathSearch* search(const base::EndpointId& peer) const;
    // Suggests candidate addresses for a connected peer. Synthetic relay addresses must be locally generated.
    void suggest(const base::EndpointId& peer, std::span<const base::SocketAddr> addrs, base::TimePoint now,
                 PathEffects& out);
    void suggest(const base::EndpointId& peer, const Route& route, base::TimePoint now, PathEffects& out);
    // ask_active() probes only the active path. proven_at() returns the send time of its last answered challenge.
    void ask_active(const base::EndpointId& peer, base::TimePoint now, PathEffects& out);
    [[nodiscard]] base::TimePoint proven_at(const base::EndpointId& peer) const;
    // Creates an open challenge, replacing the previous one. Returns nullopt if the peer is not connected.
    [[nodiscard]] std::optional<base::Bytes> open_challenge(const base::EndpointId& peer, OpenUse use);
    // Whether a path through this local port works, or worked when it was last used.
    [[nodiscard]] bool uses_port(const base::EndpointId& peer, std::uint16_t port) const;
    void on_port_closed(const base::EndpointId& peer, std::uint16_t port);
    // Called when this machine's addresses change. Puts every path in doubt.
    void on_network_changed(base::TimePoint now, PathEffects& out);
    // Handles a datagram for which is_path_probe() is true. Returns the sender if it is authentic.
    std::optional<base::EndpointId> on_datagram(const Route& from, base::ByteView datagram, base::TimePoint now,
                                                PathEffects& out, PortUse port = PortUse::own);

    void on_deadline(base::TimePoint now, PathEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // Returns the active path's address, or nullopt if the peer is not connected.
    [[nodiscard]] std::optional<base::SocketAddr> active(const base::EndpointId& peer) const;
    [[nodiscard]] std::vector<PathRow> rows(const base::EndpointId& peer) const;
    // The relay is kept because a direct path has failed repeatedly.
    [[nodiscard]] bool is_damped(const base::EndpointId& peer, base::TimePoint now) const;
    // Whether the peer is known to support probes.
    [[nodiscard]] bool speaks(const base::EndpointId& peer) const;
    [[nodiscard]] std::size_t size() const { return peers_.size(); }
    [[nodiscard]] const PeerPathsCounters& counters() const { return counters_; }

private:
    // A retransmission adds the time since `at` to the nonce. So an answer is valid however long it was queued on a
    // slow link, and gives an unambiguous RTT sample.
    struct Challenge {
        std::uint64_t nonce = 0;
        base::TimePoint at;
    };
    // The nonce of a large challenge is `nonce` plus its size, so that even a late answer identifies the size.
    struct Measurement {
        std::uint64_t nonce = 0;
        std::optional<std::size_t> step;  // Index of the size being tried.
        base::TimePoint at;               // When its challenge was sent.
    };
    struct OpenChallenge {
        std::uint64_t nonce = 0;
        OpenUse use = OpenUse::path;
    };
    struct Path {
        Route route;
        std::size_t packet_max = 0;  // The largest validated packet size.
        std::optional<Measurement> measurement;
        bool is_narrow = false;
        base::Duration rtt{};
        std::optional<base::TimePoint> answered_at;
        base::TimePoint proven_at;           // Send time of the last answered challenge.
        std::optional<Challenge> challenge;  // Set while it is unanswered.
        std::optional<base::TimePoint> asked_at;
        std::optional<base::TimePoint> again_at;
        std::uint8_t unanswered = 0;
    };
    struct Keys {
        Session session = 0;
        wire::ProbeKeys keys;
    };
    struct Peer {
        std::vector<Keys> sessions;  // Newest last.
        std::vector<Path> paths;
        base::SocketAddr active;
        std::optional<base::TimePoint> doubted_at;  // When the active path became suspect.
        std::optional<base::TimePoint> decide_at;
        PathSearch search;
        base::TimePoint moved_at;
        base::Duration damping{};  // How long after moved_at the relay is kept despite a better path.
        std::optional<OpenChallenge> open;
        base::TokenBucket unverified;
        std::uint32_t deaf = 0;              // Challenges sent before the peer's first probe.
        bool speaks = false;                 // The peer supports probes.
        std::optional<base::TimePoint> due;  // Its entry in due_.
    };
    struct Owner {
        base::EndpointId peer;
        Session session = 0;
    };

    Path* find(Peer& peer, const base::SocketAddr& remote);
    Path* add(Peer& peer, const Route& route);
    void ask(Peer& peer, Path& path, base::TimePoint now, PathEffects& out);
    [[nodiscard]] bool may_send_unverified(base::SocketAddr to, base::TimePoint now);
    void ask_again(Peer& peer, Path& path, base::TimePoint now, PathEffects& out);
    void doubt(Peer& peer, base::TimePoint now, PathEffects& out);
    void on_challenge(Peer& peer, const Keys& keys, const Route& from, const wire::PathProbe& probe, std::size_t bytes,
                      PortUse port, base::TimePoint now, PathEffects& out);
    void on_open_answer(const base::EndpointId& id, Peer& peer, const Route& from, const wire::PathProbe& probe,
                        base::TimePoint now, PathEffects& out);
    void on_answer(const base::EndpointId& id, Peer& peer, const Route& from, const wire::PathProbe& probe,
                   PortUse port, base::TimePoint now, PathEffects& out);
    // peer_paths_sizes.cpp
    void measure(Peer& peer, Path& path, base::TimePoint now, PathEffects& out);
    void try_size(Peer& peer, Path& path, std::size_t step, base::TimePoint now, PathEffects& out);
    void on_too_large(const base::EndpointId& id, Peer& peer, Path& path, base::TimePoint now, PathEffects& out);
    [[nodiscard]] bool take_size(const base::EndpointId& id, Peer& peer, Path& path, std::uint64_t nonce,
                                 base::TimePoint now, PathEffects& out);
    void on_knock(const Route& from, base::ByteView datagram, base::TimePoint now, PathEffects& out);

    [[nodiscard]] static UsePath use(const base::EndpointId& id, const Path& path);
    void consider(const base::EndpointId& id, Peer& peer, Path& path, base::TimePoint now, PathEffects& out);
    void decide(const base::EndpointId& id, Peer& peer, base::TimePoint now, PathEffects& out);
    void move(const base::EndpointId& id, Peer& peer, Path& to, PathCause cause, base::TimePoint now, PathEffects& out);
    [[nodiscard]] bool is_better(const Path& path, const Path& than) const;
    [[nodiscard]] bool replaces(const Peer& peer, const Path& path, const Path& active, base::TimePoint now) const;
    [[nodiscard]] base::Duration patience(Peer& peer) const;
    // peer_paths_search.cpp
    void seek(const base::EndpointId& id, Peer& peer, base::TimePoint now, PathEffects& out);
    void ask_observers(base::TimePoint now, PathEffects& out);

    void schedule(const base::EndpointId& id, Peer& peer);

    PeerPathsConfig config_;
    base::Rng& rng_;
    base::BoundedMap<base::EndpointId, Peer> peers_;
    std::map<Session, base::EndpointId> sessions_;
    std::map<wire::ProbeTag, Owner> tags_;
    std::set<std::pair<base::TimePoint, base::EndpointId>> due_;
    base::BoundedMap<base::SocketAddr, base::TokenBucket> unverified_;  // By IP address or /64.
    std::optional<std::uint64_t> knock_nonce_;
    base::TokenBucket knocks_answered_;
    PeerPathsCounters counters_;
};

}  // namespace grapevine::paths
