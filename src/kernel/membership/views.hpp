#pragma once

// Stores the active and passive views of HyParView, and each peer's data. hyparview.hpp has the protocol.
//
// Invariants
// - A peer is in at most one view, and this node is in none.
// - Neither view exceeds its capacity. A full passive view drops a random entry for a new one (paper, section 4.4).
// - Data is kept only for peers in a view, and at most kPeerDataBytesMax for each.

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "base/bounded.hpp"
#include "base/ids.hpp"
#include "base/rng.hpp"
#include "kernel/wire/gossip.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::membership {

using base::EndpointId;

// Largest PeerData that is kept and passed on; an AddrInfo with a relay and a dozen addresses has about 200 bytes.
inline constexpr std::size_t kPeerDataBytesMax = 1024;

enum class PassiveAdd { added, known, replaced };
enum class DataNews { none, learned, oversize };

class Views {
public:
    Views(const EndpointId& self, std::size_t active_capacity, std::size_t passive_capacity, base::Rng& rng,
          telemetry::Ledger& ledger);
    ~Views() = default;
    Views(const Views&) = delete;
    Views& operator=(const Views&) = delete;

    [[nodiscard]] const base::IndexedSet<EndpointId>& active() const { return active_; }
    [[nodiscard]] const base::IndexedSet<EndpointId>& passive() const { return passive_; }
    [[nodiscard]] bool is_active(const EndpointId& peer) const { return active_.contains(peer); }
    [[nodiscard]] bool is_passive(const EndpointId& peer) const { return passive_.contains(peer); }
    [[nodiscard]] bool active_full() const { return active_.size() >= active_capacity_; }

    // Adds the peer to the active view, and removes it from the passive view. The caller must have made room. The peer
    // must not be active already, or be this node.
    void add_active(const EndpointId& peer);
    // Forgets the peer entirely, its data included.
    void remove_active(const EndpointId& peer);
    // Moves an active peer to the passive view, keeping its data.
    PassiveAdd demote(const EndpointId& peer);
    // Does nothing for this node or a peer already in a view. Returns `replaced` if a random entry was evicted.
    PassiveAdd add_passive(const EndpointId& peer);
    void remove_passive(const EndpointId& peer);
    void clear();

    // Stores a peer's data, and returns `learned` if it is new and not empty. Data for a peer in neither view is not
    // stored, so it counts as new each time.
    DataNews learn(const EndpointId& peer, const std::optional<wire::PeerData>& data);
    [[nodiscard]] wire::PeerInfo info(const EndpointId& peer) const;

private:
    EndpointId self_;
    std::size_t active_capacity_;
    std::size_t passive_capacity_;
    base::Rng& rng_;
    telemetry::Ledger& ledger_;
    base::IndexedSet<EndpointId> active_;
    base::IndexedSet<EndpointId> passive_;
    std::map<EndpointId, telemetry::LedgerEntry> ledger_entries_;  // One for each peer in either view.
    std::map<EndpointId, wire::PeerData> data_;
};

}  // namespace grapevine::membership
