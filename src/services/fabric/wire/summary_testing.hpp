#pragma once

// Random summaries, as sign() would return them, for property tests.

#include <map>

#include "kernel/wire/generators_testing.hpp"
#include "services/fabric/wire/summary.hpp"

namespace grapevine::wire::testing {

inline Summary any_summary(base::Rng& rng) {
    Summary summary;
    summary.fabric = any_name(rng);
    summary.mesh = any_name(rng);
    summary.sequence = Sequence{any_integer<std::uint64_t>(rng)};
    summary.gateways = any_list<EndpointAddr>(rng, kSummaryGatewaysMax, [](base::Rng& r) {
        return EndpointAddr{any_id<base::EndpointId>(r), any_transport_addrs(r, kSummaryAddrsMax)};
    });
    if (rng.chance(0.5)) {
        summary.authority = any_id<base::EndpointId>(rng);
        summary.ticket = any_bytes(rng, kAdmissionTicketMax);
    } else {
        std::map<std::string, std::uint32_t> members;
        for (std::size_t i = rng.index(kSummaryTypesMax + 1); i > 0; --i)
            members[any_name(rng)] = any_integer<std::uint32_t>(rng);
        for (const auto& [type, count] : members)
            summary.members.push_back({type, count});
    }
    summary.context = any_context(rng);
    return summary;
}

}  // namespace grapevine::wire::testing
