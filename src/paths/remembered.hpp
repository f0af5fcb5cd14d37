#pragma once

// Remembered peers: members of the mesh that this node knew and that are not there now. They lead back into the mesh in
// three situations, in which nothing in gossip does:
//
// - a split ended: its halves saw each other die, and each node now and then tries one of the dead;
// - this node restarted: it begins with the peers that its former incarnation knew (known_peers.hpp);
// - this node is alone, because all others left or died, and some of them may be back at their old addresses.
//
// One success is enough: the directories reconcile over that link.
//
// Rules, with their reasons:
//  1. One attempt at a time. While this node has neighbours, it looks for whom it lost or knew before its start, for
//     `sought_for`: every 2 s at first, then as long as half of the time since, at most 30 s. So a split of seconds
//     heals within seconds, and one of hours costs next to nothing.
//  2. While it has none, it tries everybody: after a start, and when this machine gets another address, one every 200
//     ms until each had one attempt; then every 2 s, growing with a tenth of the time alone to 30 s.
//  3. Who left on purpose is tried by a node without neighbours only: it may be back, but it is not missed.
//  4. Next is who was tried least; of those, one at random of the `choice` that were alive last. So nobody is left out,
//     the likeliest come first, and a thousand nodes that lost the same peers do not all dial the same one.
//  5. Nobody is forgotten for his age, since a mesh may be off for weeks. At most peers_max are remembered; whoever was
//     alive longest ago goes first.

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "paths/known_peers.hpp"
#include "paths/seeds.hpp"
#include "telemetry/ledger.hpp"
#include "wire/addr.hpp"

namespace grapevine::paths {

struct RememberedConfig {
    std::size_t peers_max = 256;
    base::Duration sought_for = std::chrono::hours(24);
    base::Duration period_first = std::chrono::milliseconds(200);
    base::Duration period_min = std::chrono::seconds(2);
    base::Duration period_max = std::chrono::seconds(30);
    double jitter = 0.25;          // Of the period, either way.
    double growth = 0.5;           // Of the time since the last loss.
    double growth_isolated = 0.1;  // Of the time without a neighbour.
    std::size_t choice = 8;
};

// Dial this peer; if it answers, treat it as a seed that answered.
struct TryRemembered {
    wire::EndpointAddr peer;
    friend bool operator==(const TryRemembered&, const TryRemembered&) = default;
};

struct RememberedCounters {
    std::uint64_t tried = 0;
    std::uint64_t displaced = 0;  // Gone because peers_max was reached.
    friend bool operator==(const RememberedCounters&, const RememberedCounters&) = default;
};

class RememberedPeers {
public:
    RememberedPeers(const RememberedConfig& config, base::Rng& rng, telemetry::Ledger& ledger);

    // Without addresses there is nothing to try, and the peer is not taken.
    void remember(const wire::EndpointAddr& peer, base::TimePoint now, Parting parting = Parting::lost);
    // At the start: whom a former incarnation of this node knew.
    void restore(std::span<const KnownPeer> peers, base::TimePoint now);
    // The peer is alive again, or must not be in the mesh any more.
    void forget(const base::EndpointId& id);
    void set_connectivity(Connectivity connectivity, base::TimePoint now);
    // This machine has another address: a node without neighbours tries everybody anew, as after a restart.
    void on_new_address(base::TimePoint now);

    void on_deadline(base::TimePoint now, std::vector<TryRemembered>& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // Everybody, who was alive last first.
    [[nodiscard]] std::vector<KnownPeer> peers(base::TimePoint now) const;
    [[nodiscard]] std::size_t size() const { return peers_.size(); }
    // How many of them this node misses: they were lost, or known before its start, within `sought_for`.
    [[nodiscard]] std::size_t missed(base::TimePoint now) const;
    [[nodiscard]] bool contains(const base::EndpointId& id) const { return peers_.contains(id); }
    [[nodiscard]] const RememberedCounters& counters() const { return counters_; }

private:
    struct Peer {
        wire::EndpointAddr addr;
        base::TimePoint since;         // Last known alive.
        base::TimePoint sought_until;  // Not later than `since`: it left on purpose.
        bool hurried = false;          // Tried at once.
        std::uint32_t tries = 0;
        telemetry::Life life;
    };

    void put(Peer peer);
    void displace_oldest();
    [[nodiscard]] bool is_wanted(const Peer& peer, base::TimePoint now) const;
    [[nodiscard]] Peer* choose(base::TimePoint now);
    [[nodiscard]] base::Duration period(base::TimePoint now) const;
    [[nodiscard]] base::TimePoint next_try(base::TimePoint now);

    RememberedConfig config_;
    base::Rng& rng_;
    telemetry::Ledger& ledger_;
    Connectivity connectivity_ = Connectivity::isolated;
    std::map<base::EndpointId, Peer> peers_;
    base::TimePoint lost_at_;       // The last time that somebody was lost, or the start.
    base::TimePoint isolated_at_;   // Since when there is no neighbour.
    base::TimePoint sought_until_;  // At least the latest of all peers.
    base::TimePoint due_;
    RememberedCounters counters_;
};

}  // namespace grapevine::paths
