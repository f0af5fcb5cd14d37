#pragma once

// Checks one admission ticket against the policy of a closed mesh. Its only state is the cache of verified signatures.

#include <string_view>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "base/verification_memo.hpp"
#include "services/admission/core/admission_types.hpp"
#include "services/admission/core/records.hpp"
#include "services/admission/wire/admission.hpp"

namespace grapevine::admission {

struct Rules {
    std::string_view mesh;
    base::EndpointId authority;
    const Records* records = nullptr;  // Null: none.
};

// In this order, each failure with a cause of its own: size and form, mesh, id, use, type, expiry, revocation,
// authority, signature. What is cheap comes first; the signature comes last, since it costs more than all the others
// together and only a ticket that would be good with it is worth that.
//
// A member's ticket also lets its holder visit: whoever may be in the mesh may ask it for a name. The types of a ticket
// bind members only.
tl::expected<wire::SignedTicket, Denial> examine(const Rules& rules, const Applicant& applicant, base::WallTime wall,
                                                 base::VerificationMemo& memo);
// The same, but a ticket that has expired passes.
tl::expected<wire::SignedTicket, Denial> examine_but_expiry(const Rules& rules, const Applicant& applicant,
                                                            base::VerificationMemo& memo);

}  // namespace grapevine::admission
