#pragma once

// Whether an answer can be true. A gateway is believed in nothing: each digest must be signed by its author, be of the
// mesh, type and digits asked for, be present, be young enough, and be of a member, where the mesh is closed. One bad
// digest condemns the answer. So a gateway can withhold, but not lie. What remains to it is to call an old digest
// young: whoever believes it dials an old address, where nobody can answer with the author's key. An older digest than
// the last one is no lie: gossip reaches one gateway before the other, and none that was cut off.

#include <vector>

#include <tl/expected.hpp>

#include "base/ids.hpp"
#include "fabric/query.hpp"
#include "fabric/routes.hpp"

namespace grapevine::fabric {

class AnswerCheck {
public:
    explicit AnswerCheck(const ResolverConfig& config) : config_(config) {}

    // The candidates of an answer from `via`; none unless it says found or ambiguous.
    tl::expected<std::vector<Candidate>, Lie> check(const wire::Resolved& resolved, const wire::NameParts& name,
                                                    const Authorities& authorities, const base::EndpointId& via);

private:
    [[nodiscard]] tl::expected<Candidate, Lie> candidate(const wire::AgedDigest& aged, const wire::NameParts& name,
                                                         const Authorities& authorities) const;

    const ResolverConfig& config_;
};

}  // namespace grapevine::fabric
