#pragma once

// Redials former members of the mesh. Gossip alone cannot reconnect a node in three situations:
//
// - a partition has ended, and each side considers the other dead;
// - this node has restarted, and knows only the peers that it saved (known_peers.hpp);
// - all others left or died, and some may be back at their old addresses.
//
// One success is enough, because anti-entropy then merges the directories.
//
// Rules
//  1. There is one attempt at a time. A node with neighbours tries lost and saved peers for `sought_for`. The interval
//     starts at 2 s, and grows to half the time since the loss, up to 30 s. So a short partition heals quickly, and a
//     long one costs little.
//  2. A node without neighbours tries everybody. After a start or a change of address, it tries each peer once, 200 ms
//     apart. Then the interval starts at 2 s, and grows to a tenth of the time alone, up to 30 s.
//  3. A peer that left on purpose is tried only by a node without neighbours.
//  4. Among the peers with the fewest attempts, the next is a random one of the `choice` most recently alive. So every
//     peer gets a turn, and a thousand nodes do not all dial the same one.
//  5. Peers do not expire, because a mesh may be off for weeks. Beyond peers_max, the least recently alive is dropped.
//  6. Nodes with neighbours share the search, as in Serf: each skips so many turns that about `seekers` members try a
//     lost peer in each interval. An overloaded node skips more. Otherwise all would join a member that only seemed
//     lost, and the neighbours that it evicts would seem lost in turn.

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/timeout.hpp"
#include "net/paths/known_peers.hpp"
#include "net/paths/seeds.hpp"
#include "net/wire/addr.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::paths {

struct RememberedConfig {
    std::size_t peers_max = 256;
    base::Duration sought_for = std::chrono::hours(24);
    base::Duration period_first = std::chrono::milliseconds(200);
    base::Duration period_min = std::chrono::seconds(2);
    base::Duration period_max = std::chrono::seconds(30);
    double jitter = 0.25;          // Fraction of the period, plus or minus.
    double growth = 0.5;           // The period as a fraction of the time since the last loss.
    double growth_isolated = 0.1;  // The period as a fraction of the time without a neighbour.
    std::size_t choice = 8;
    // About how many members search for each lost peer. Serf uses one, but not every member can reach a peer behind a
    // NAT.
    std::size_t seekers = 8;
};

// Dial this peer; if it answers, treat it as a seed that answered.
struct TryRemembered {
    wire::EndpointAddr peer;
    friend bool operator==(const TryRemembered&, const TryRemembered&) = default;
};

struct RememberedCounters {
    std::uint64_t tried = 0;
    std::uint64_t displaced = 0;  // Evicted because of peers_max.
    friend bool operator==(const RememberedCounters&, const RememberedCounters&) = default;
};

class RememberedPeers {
public:
    RememberedPeers(const RememberedConfig& config, base::Rng& rng, telemetry::Ledger& ledger);

    // Ignores a peer that has no addresses.
    void remember(const wire::EndpointAddr& peer, base::TimePoint now, Parting parting = Parting::lost);
    // Restores, at startup, the peers that a previous incarnation saved.
    void restore(std::span<const KnownPeer> peers, base::TimePoint now);
    // Call when the peer is alive again, or may no longer be in the mesh.
    void forget(const base::EndpointId& id);
    void set_connectivity(Connectivity connectivity, base::TimePoint now);
    // Called when this machine's address changes. An isolated node then retries all peers, as after a restart.
    void on_new_address(base::TimePoint now);

    void set_members(std::size_t members) { members_ = members; }
    void on_deadline(base::Now now, std::vector<TryRemembered>& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // Returns all peers, most recently alive first.
    [[nodiscard]] std::vector<KnownPeer> peers(base::TimePoint now) const;
    [[nodiscard]] std::size_t size() const { return peers_.size(); }
    // Returns the number of peers that were lost or restored within the last `sought_for`.
    [[nodiscard]] std::size_t missed(base::TimePoint now) const;
    [[nodiscard]] bool contains(const base::EndpointId& id) const { return peers_.contains(id); }
    [[nodiscard]] const RememberedCounters& counters() const { return counters_; }

private:
    struct Peer {
        wire::EndpointAddr addr;
        base::TimePoint since;         // Last known alive.
        base::TimePoint sought_until;  // At or before `since` if the peer left on purpose.
        bool hurried = false;          // Its first attempt is made without delay.
        std::uint32_t tries = 0;
        telemetry::LedgerEntry ledger_entry;
    };

    void put(Peer peer);
    void displace_oldest();
    [[nodiscard]] bool is_wanted(const Peer& peer, base::TimePoint now) const;
    [[nodiscard]] bool takes_turn(base::Now now);
    [[nodiscard]] Peer* choose(base::TimePoint now);
    [[nodiscard]] base::Duration period(base::TimePoint now) const;
    [[nodiscard]] base::TimePoint next_try(base::TimePoint now);

    RememberedConfig config_;
    base::Rng& rng_;
    telemetry::Ledger& ledger_;
    Connectivity connectivity_ = Connectivity::isolated;
    std::size_t members_ = 1;  // The size of the mesh.
    std::map<base::EndpointId, Peer> peers_;
    base::TimePoint lost_at_;       // When a peer was last lost, or the start time.
    base::TimePoint isolated_at_;   // When the last neighbour was lost.
    base::TimePoint sought_until_;  // Upper bound on every Peer::sought_until.
    base::TimePoint due_;
    RememberedCounters counters_;
};

}  // namespace grapevine::paths
