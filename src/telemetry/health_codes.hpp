#pragma once

// The kinds of issue (health.hpp) that belong to no service. docs/reference/health.md says what each means, and what to
// do about it.

#include "telemetry/health.hpp"

namespace grapevine::telemetry {

inline constexpr HealthCode kNoNeighbor{"no_neighbor", Severity::critical};
inline constexpr HealthCode kMeshLost{"mesh_lost"};
inline constexpr HealthCode kMeshCutOff{"mesh_cut_off"};
inline constexpr HealthCode kSeedSilent{"seed_silent"};       // Subject: the seed's id.
inline constexpr HealthCode kSeedWrongKey{"seed_wrong_key"};  // Subject: the seed's id.
inline constexpr HealthCode kSeedRefused{"seed_refused"};     // Subject: the seed's id.
inline constexpr HealthCode kNoRelay{"no_relay"};
inline constexpr HealthCode kNotReachable{"not_reachable"};
inline constexpr HealthCode kCannotSend{"cannot_send"};
inline constexpr HealthCode kDuplicateKey{"duplicate_key", Severity::critical};
inline constexpr HealthCode kInvariantBroken{"invariant_broken"};  // Subject: the ledger Kind.
inline constexpr HealthCode kPeerBehind{"peer_behind"};            // Subject: the neighbour's id, '/', and the swarm's.
inline constexpr HealthCode kNetworkFile{"network_file"};
inline constexpr HealthCode kStrangers{"strangers"};
inline constexpr HealthCode kUpkeepHigh{"upkeep_high"};
inline constexpr HealthCode kPeerDemanding{
    "peer_demanding"};  // Subject: the id of a peer that keeps asking for help with hole punching.
inline constexpr HealthCode kRelayUnreachable{"relay_unreachable"};  // Subject: the relay's URL.
inline constexpr HealthCode kCertificateExpiring{
    "certificate_expiring"};  // Subject: the relay's URL; empty for this server's own certificate.
inline constexpr HealthCode kRelayNotServed{"relay_not_served"};
inline constexpr HealthCode kOverloaded{"overloaded"};
inline constexpr HealthCode kLoopLag{"loop_lag"};
inline constexpr HealthCode kNotPublished{"not_published"};
inline constexpr HealthCode kDiskFull{"disk_full"};
inline constexpr HealthCode kFaultInjected{"fault_injected"};

inline constexpr HealthCode kNodeHealthCodes[] = {
    kNoNeighbor,  kMeshLost,     kMeshCutOff,   kSeedSilent,    kSeedWrongKey,     kSeedRefused,
    kNoRelay,     kNotReachable, kCannotSend,   kDuplicateKey,  kInvariantBroken,  kPeerBehind,
    kNetworkFile, kStrangers,    kUpkeepHigh,   kPeerDemanding, kRelayUnreachable, kCertificateExpiring,
    kOverloaded,  kLoopLag,      kNotPublished, kFaultInjected, kRelayNotServed,   kDiskFull};

}  // namespace grapevine::telemetry
