#pragma once

// What the authority of a closed mesh signs: admission tickets and revocation lists. These are pure functions; the
// caller provides the key and the time.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ed25519.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "wire/admission.hpp"

namespace grapevine::admission {

// A revoked ticket stays in the list for a day after its expiry: a node whose clock is behind by less still believes in
// the ticket. Our own choice.
inline constexpr std::uint64_t kRevokedKeptS = 86'400;

// Signs the ticket, its types sorted and each named once. Errors name the node and the rule: names, types, and an
// expiry that has passed already. A serial of 0 is replaced by one that says when the ticket was signed, as a ticket
// needs that is to admit a node again after it was revoked (wire/revoked_nodes.hpp).
base::Result<wire::SignedTicket> make_ticket(const base::SecretKey& authority, wire::AdmissionTicket ticket,
                                             base::WallTime wall);

// The list after `previous` (none: the first one): its version is higher by one, `added` are revoked as well, and what
// expired kRevokedKeptS ago has left. A serial that is there already keeps the later expiry. Errors: a previous list of
// another mesh or authority; a full list, which says when there will be room; an expiry that is none.
base::Result<wire::SignedRevocations> next_revocations(const base::SecretKey& authority, std::string_view mesh,
                                                       const std::optional<wire::SignedRevocations>& previous,
                                                       const std::vector<wire::RevokedTicket>& added,
                                                       base::WallTime wall);

// How to revoke a ticket,
[[nodiscard]] wire::RevokedTicket revocation_of(const wire::AdmissionTicket& ticket);
// and a node, with every ticket that it has got until now. A ticket signed in a later second admits it again.
[[nodiscard]] wire::RevokedTicket revocation_of(const base::EndpointId& node, base::WallTime wall);

// For people, one row a fact.
struct TextRow {
    std::string label;
    std::string value;
    friend bool operator==(const TextRow&, const TextRow&) = default;
};
std::vector<TextRow> describe(const wire::SignedTicket& ticket, base::WallTime wall);
std::vector<TextRow> describe(const wire::SignedRevocations& list, base::WallTime wall);

}  // namespace grapevine::admission
