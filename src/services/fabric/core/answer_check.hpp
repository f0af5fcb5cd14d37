#pragma once

// Validates a gateway's answer to a lookup. Each digest in it must be signed by its author, match the mesh, type and
// digits that were asked for, not be a goodbye, and be young enough. In a closed mesh its author must be a member. One
// bad digest invalidates the whole answer.
//
// So a gateway can withhold nodes, but not invent them. It can understate a digest's age, but that only leads to an old
// address, where nobody else can prove the key. An older digest than the last one is accepted, because gossip reaches
// gateways at different times.

#include <vector>

#include <tl/expected.hpp>

#include "base/ids.hpp"
#include "services/fabric/core/query.hpp"
#include "services/fabric/core/routes.hpp"

namespace grapevine::fabric {

class AnswerCheck {
public:
    explicit AnswerCheck(const ResolverConfig& config) : config_(config) {}

    // Returns the candidates in the answer from gateway `via`. There are none unless it is `found` or `ambiguous`.
    tl::expected<std::vector<Candidate>, Lie> check(const wire::Resolved& resolved, const wire::NameParts& name,
                                                    const Authorities& authorities, const base::EndpointId& via);

private:
    // Returns nothing for a node whose admission has ended, which an honest gateway may still list.
    [[nodiscard]] tl::expected<std::optional<Candidate>, Lie> candidate(const wire::AgedDigest& aged,
                                                                        const wire::NameParts& name,
                                                                        const Authorities& authorities) const;

    const ResolverConfig& config_;
};

}  // namespace grapevine::fabric
