#pragma once

// Random admission tickets for property tests.

#include "kernel/wire/generators_testing.hpp"
#include "services/admission/wire/admission.hpp"

namespace grapevine::wire::testing {

inline AdmissionTicket any_ticket(base::Rng& rng) {
    AdmissionTicket ticket;
    ticket.mesh = any_name(rng);
    ticket.node = any_id<base::EndpointId>(rng);
    ticket.use = rng.chance(0.5) ? AdmissionUse::member : AdmissionUse::visitor;
    if (ticket.use == AdmissionUse::member) ticket.types = any_list<std::string>(rng, kTicketTypesMax, any_name);
    std::sort(ticket.types.begin(), ticket.types.end());
    ticket.types.erase(std::unique(ticket.types.begin(), ticket.types.end()), ticket.types.end());
    ticket.expires_unix_s = 1 + any_integer<std::uint64_t>(rng) % kExpiryMax;
    ticket.signed_unix_ms = any_integer<std::uint64_t>(rng) % kExpiryMax;
    return ticket;
}

}  // namespace grapevine::wire::testing
