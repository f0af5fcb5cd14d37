#pragma once

// How a list of revocations names a whole node, and how a ticket says when it was signed.
//
// Tickets and lists are decoded strictly, so both facts have their place in the fields that exist.
//
// Rules, with their reasons:
//  1. A dated serial holds the second in which the ticket was signed (34 bits, until the year 2514), and 30 bits of a
//     hash of that second and the ticket's other fields. The hash tells a dated serial from a random one,
//     of which one in 2^30 is taken for dated, and keeps apart the tickets of one second.
//  2. An entry of a list whose expiry is at least kRevokedNodeFrom, which no ticket reaches, revokes a node. Its serial
//     is the node's number: the first eight bytes of its id. What the expiry has above kRevokedNodeFrom is a moment:
//     the entry revokes every ticket of the node that was signed until then, and those that do not say when.
//  3. A ticket that is signed later admits the node again: to revoke a node is not for ever, and needs no undoing.
//  4. kExpiryMax itself is no such moment: it is the expiry of a revoked serial whose ticket is not known.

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
