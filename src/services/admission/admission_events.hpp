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

// The mesh's current authorities and this node's tickets.
struct AdmissionView {
    std::optional<base::EndpointId> authority;  // Absent: the mesh is open.
    std::optional<base::EndpointId> second_authority;
    base::Bytes ticket;                 // This node's signed ticket.
    std::vector<base::Bytes> visits{};  // Tickets for other meshes.
};

// This node has a new member or visitor ticket. The application should persist it.
struct TicketReplaced {
    base::Bytes envelope;
};
// The trusted authorities changed. The application should persist them.
struct AuthoritiesChanged {
    std::optional<base::EndpointId> authority;  // Absent: the mesh is open.
    std::optional<base::EndpointId> second_authority;
};
// Events for the operator's log in a closed mesh.
enum class AdmissionEvent : std::uint8_t {
    denied,       // A peer was not admitted. Reports are rate-limited, but every denial is counted.
    put_out,      // A peer is not admitted any more.
    refused,      // A peer in this mesh refused this node; the text is the peer's.
    ticket_ends,  // This node's ticket expires soon.
    own_expired,  // This node's ticket expired, so peers refuse it.
    own_revoked,  // This node's ticket was revoked, so peers refuse it.
    decided,      // For the audit log: a token was made, used or withdrawn, or a record arrived.
    no_issuer,    // No issuer is in the directory; the text is the time of the first ticket expiry.
    issuer_back,
    certificate_ends,  // This issuer's certificate expires soon. An empty text clears the warning.
    not_kept,          // State could not be saved. An empty text clears the warning.
};
struct AdmissionNews {
    AdmissionEvent event = AdmissionEvent::denied;
    base::EndpointId peer;
    std::string text;
    std::string action{};  // For `decided`, such as "invite". `peer` is then the node that decided.
};

using AdmissionReport = std::variant<TicketReplaced, AuthoritiesChanged, AdmissionNews>;

}  // namespace grapevine::services
