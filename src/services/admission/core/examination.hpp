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
    const Records* records = nullptr;  // May be null.
};

// Checks, in order: size and format, mesh, id, use, type, expiry, revocation, authority, signature. Each failure has
// its own cause. The signature is last because it costs more than all the rest. A member's ticket is also valid for
// visiting. A ticket's types restrict members only.
tl::expected<wire::SignedTicket, Denial> examine(const Rules& rules, const Applicant& applicant, base::WallTime wall,
                                                 base::VerificationMemo& memo);
// Like examine(), but accepts an expired ticket.
tl::expected<wire::SignedTicket, Denial> examine_but_expiry(const Rules& rules, const Applicant& applicant,
                                                            base::VerificationMemo& memo);

}  // namespace grapevine::admission
