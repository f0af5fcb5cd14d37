#pragma once

// Every kind of issue that a node can have (health.hpp). docs/reference/health.md has a row for each: what it means,
// and what to do. A test compares both.
//
// To add one: a member here, its name and severity in health_codes.cpp, its row in docs/reference/health.md.

#include <cstdint>
#include <string_view>

#include "telemetry/health.hpp"

namespace grapevine::telemetry {

enum class HealthCode : std::uint8_t {
    no_neighbor,          // Other nodes are known or were named, and none of them is a
                          // neighbour.
    mesh_lost,            // No seeds were named, and all neighbours went without a goodbye.
    mesh_cut_off,         // It has neighbours, but they lead to less than half of the members.
    seed_silent,          // Subject: the seed's id.
    seed_wrong_key,       // Subject: the seed's id.
    seed_refused,         // Subject: the seed's id.
    no_relay,             // Members cannot be reached, for want of a relay.
    delivery_failing,     // Subject: the name that is addressed.
    not_reachable,        // Nobody outside reaches the node, or the relay that it serves.
    cannot_send,          // The kernel refuses all datagrams.
    fabric_cut_off,       // A gateway reaches no other mesh.
    duplicate_key,        // Another running node has this node's key.
    invariant_broken,     // Subject: the kind of the ledger.
    peer_behind,          // Subject: the neighbour's id, '/', and the topic's.
    network_file,         // The node cannot save its ports and known peers.
    admission_file,       // The node cannot save a ticket, list or authority that it received.
    event_log,            // An event log cannot be written or read. Subject: the log, or the tenant.
    events_at_risk,       // Events have too few copies, or were lost. Subject: what, and of which tenant.
    not_admitted,         // The node is not admitted to its closed mesh, so no peer accepts it.
    ticket_expires_soon,  // The node's own.
    ticket_expired,
    expelled,              // Its ticket is revoked.
    no_issuer,             // The closed mesh has no issuer, so tickets are not renewed.
    issuer_expires_soon,   // This node's certificate.
    strangers,             // The node is rejecting many non-members.
    upkeep_high,           // Membership and path upkeep costs far more than expected for this mesh.
    peer_demanding,        // Subject: the id of a peer that asks for help with hole punching without end.
    relay_unreachable,     // Subject: the relay's URL.
    certificate_expiring,  // Subject: the URL of the relay that shows it; none for a server's own.
    overloaded,            // Its probes go out late.
    loop_lag,              // A callback blocked the event loop.
    not_published,         // Commands on this machine may not find the node.
    fault_injected,        // On purpose, through the control socket.
    count_,
};

// The machine-readable name, such as "no_neighbor".
std::string_view name(HealthCode code);
Severity severity(HealthCode code);

}  // namespace grapevine::telemetry
