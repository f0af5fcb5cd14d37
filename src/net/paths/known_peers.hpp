#pragma once

// Chooses the peers that a node saves on disk, to find its mesh again after a restart.
//
// Rules
//  1. It keeps at most `max` peers: the current members, and then former ones, the most recently alive first.
//  2. If there are more members than that, it keeps those whose id hashes lowest together with its own (rendezvous
//     hashing). The choice is stable under churn, so the file is rarely written. It also differs between nodes, so a
//     large mesh reconnects even if a whole rack stays down.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::paths {

inline constexpr std::size_t kKnownPeersMax = 64;

enum class Parting : std::uint8_t { lost, left };  // `left`: the peer left on purpose.

struct KnownPeer {
    wire::EndpointAddr addr;
    base::Duration ago{};             // Since it was last known to be alive.
    Parting parting = Parting::lost;  // Also `lost` for a peer that is still alive.
    friend bool operator==(const KnownPeer&, const KnownPeer&) = default;
};

// `past` must be ordered most recently alive first, and must not overlap with `alive`.
std::vector<KnownPeer> choose_known(const base::EndpointId& self, std::vector<wire::EndpointAddr> alive,
                                    const std::vector<KnownPeer>& past, std::size_t max = kKnownPeersMax);

}  // namespace grapevine::paths
