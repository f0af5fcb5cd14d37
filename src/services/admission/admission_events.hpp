#pragma once

// What the admission service reports to the application.

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"

namespace grapevine::services {

// How the mesh is closed at present.
struct AdmissionView {
    std::optional<base::EndpointId> authority;  // Absent: the mesh is open.
    std::optional<base::EndpointId> second_authority;
    base::Bytes ticket;                 // The own one, as signed.
    std::vector<base::Bytes> visits{};  // Tickets for other meshes.
};

// This node has another ticket, for its own mesh or for one to visit: to be kept over a restart.
struct TicketReplaced {
    base::Bytes envelope;
};
// The tickets of other authorities count from now on: to be kept over a restart.
struct AuthoritiesChanged {
    std::optional<base::EndpointId> authority;  // Absent: the mesh is open.
    std::optional<base::EndpointId> second_authority;
};
// What whoever runs the node of a closed mesh wants to read in its log.
enum class AdmissionEvent : std::uint8_t {
    denied,       // Somebody was not admitted. Not every one is told; all are counted.
    put_out,      // A peer is not admitted any more.
    refused,      // A peer of the own mesh does not admit this node; the text is the peer's.
    ticket_ends,  // The own ticket expires soon.
    own_expired,  // The own ticket has expired, or
    own_revoked,  // was revoked: others refuse this node from now on.
    decided,      // For the audit log: a token was made, used or withdrawn, or a record has come.
    no_issuer,    // None is in the directory; the text says how long that will do.
    issuer_back,
    certificate_ends,  // This issuer's. An empty text: not any more.
    not_kept,          // Something could not be written down. An empty text: now it is.
};
struct AdmissionNews {
    AdmissionEvent event = AdmissionEvent::denied;
    base::EndpointId peer;
    std::string text;
    std::string action{};  // Of `decided`: "invite". The peer is then who decided.
};

using AdmissionReport = std::variant<TicketReplaced, AuthoritiesChanged, AdmissionNews>;

}  // namespace grapevine::services
