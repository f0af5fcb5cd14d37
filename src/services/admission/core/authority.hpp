#pragma once

// Signs admission tickets and removals as the authority of a closed mesh. These are pure functions; the caller provides
// the key and the time.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ed25519.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "services/admission/wire/admission.hpp"

namespace grapevine::admission {

// Sets the time of signing, sorts the rights, and signs the ticket. Fails for an invalid name or type, a past expiry,
// or a lifetime above wire::kHandSignedLifeMaxS. Errors name the node and the rule.
base::Result<wire::SignedTicket> make_ticket(const base::SecretKey& authority, wire::AdmissionTicket ticket,
                                             base::WallTime wall);

// Returns the expiry time for a node's removal record, which must outlast every ticket that it voids. `ticket` is the
// node's newest, or null.
[[nodiscard]] std::uint64_t removal_expiry(const wire::AdmissionTicket* ticket, base::WallTime wall);

// One labelled line of human-readable output.
struct TextRow {
    std::string label;
    std::string value;
    friend bool operator==(const TextRow&, const TextRow&) = default;
};
std::vector<TextRow> describe(const wire::SignedTicket& ticket, base::WallTime wall);

}  // namespace grapevine::admission
