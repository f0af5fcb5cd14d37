#pragma once

// How a revocation list revokes a whole node, and how an admission ticket records when it was signed. Both formats are
// decoded strictly, so these facts are packed into existing fields.
//
// Rules
//  1. A *dated* serial holds the second of signing (34 bits, enough until 2514), and 30 bits of a hash of that second
//     and the ticket's other fields. The hash distinguishes it from a random serial, except for one in 2^30, and from
//     other tickets of the same second.
//  2. A list entry with an expiry of at least kRevokedNodeFrom, which no ticket reaches, revokes a node. Its serial is
//     the first eight bytes of the node's id. The expiry minus kRevokedNodeFrom is a time. The entry revokes all the
//     node's tickets that were signed until then, and all undated ones.
//  3. A ticket that is signed later admits the node again.
//  4. kExpiryMax is not such a time. It is the expiry of a revoked serial whose ticket is unknown.

#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.hpp"
#include "wire/admission.hpp"

namespace grapevine::wire {

inline constexpr std::uint64_t kRevokedNodeFrom = 200'000'000'000;  // In the year 8307.

// For a ticket that is whole but for its serial.
std::uint64_t dated_serial(const AdmissionTicket& ticket, std::uint64_t signed_unix_s);
// When the ticket was signed; nothing: it does not say.
std::optional<std::uint64_t> signed_at(const AdmissionTicket& ticket);
// When its node was admitted: the same, unless it is a renewed ticket. 0: it does not say.
std::uint64_t admitted_unix_ms(const AdmissionTicket& ticket);

std::uint64_t number_of(const base::EndpointId& node);
// `signed_until_unix_s`: at most 50 billion, the year 3554.
RevokedTicket revoked_node(const base::EndpointId& node, std::uint64_t signed_until_unix_s);
// The moment in an entry that revokes a node; nothing: the entry revokes a ticket.
std::optional<std::uint64_t> signed_until(const RevokedTicket& entry);

// How the id of the node begins that an entry revokes: 16 hex characters.
std::string node_digits(const RevokedTicket& entry);

// The same moment of the list's entry for this node; nothing: the node is not revoked.
std::optional<std::uint64_t> signed_until(const RevocationList& list, const base::EndpointId& node);
// Whether the list revokes this ticket: by its serial, or with its node.
bool revokes(const RevocationList& list, const AdmissionTicket& ticket);

}  // namespace grapevine::wire
