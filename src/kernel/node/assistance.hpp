#pragma once

// Limits what a peer can make this node do for it in hole punching: locate, introduce and dial. Such work involves a
// third node, so the asker does not bear its cost.
//
// Rules
//  1. Each asker has a budget of kAssistanceBudget. Passing on an introduction costs less than asking for it, so no
//     asker can use up the budget of its introducer.
//  2. An asker that is refused kRefusalsToBlame times before its budget has refilled is an *offender*, which the node's
//     health names. It gets nothing until it has not asked for kOffenderPause. A busy member that exceeds its budget
//     once is only refused.
//  3. Beyond kAskersMax, the asker with the fullest budget is forgotten. Dials share kDialsForOthers, however many keys
//     ask for them, except those for which a neighbour has passed on the request.
//  4. A node also tracks its own requests to each helper, and stays below that helper's budget. So neither its own load
//     nor a third node can make it an offender.
//
// The values are our own choice. A member that dials all others of a large mesh asks each helper a few times.

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"

namespace grapevine::node {

inline constexpr base::RateLimit kAssistanceBudget{2, 512};
inline constexpr std::uint32_t kPassedOnCost = 1;
inline constexpr std::uint32_t kRequestCost = 2;
inline constexpr std::uint32_t kDialCost = 20;
inline constexpr base::RateLimit kDialsForOthers{2, 32};
inline constexpr std::uint32_t kRefusalsToBlame = 128;
inline constexpr base::Duration kOffenderPause = std::chrono::minutes(1);
inline constexpr std::size_t kAskersMax = 1024;

class AssistanceLimits {
public:
    // Charges the asker `id`. Returns false if its request must be refused.
    [[nodiscard]] bool grant(const base::EndpointId& id, std::uint32_t cost, base::TimePoint now);
    [[nodiscard]] bool grant_dial(const base::EndpointId& asker, base::TimePoint now);

    // Charges our own budget at `helper`. Returns false if this node must not make the request now.
    [[nodiscard]] bool may_ask(const base::EndpointId& helper, std::uint32_t cost, base::TimePoint now);

    [[nodiscard]] std::vector<base::EndpointId> offenders(base::TimePoint now) const;
    [[nodiscard]] std::uint64_t refused() const { return refused_; }

private:
    struct Asker {
        base::TokenBucket budget;
        std::uint32_t refusals = 0;
        base::TimePoint asked_at;

        [[nodiscard]] bool is_offender(base::TimePoint now) const {
            return refusals >= kRefusalsToBlame && now - asked_at < kOffenderPause;
        }
    };

    std::map<base::EndpointId, Asker> askers_;
    std::map<base::EndpointId, base::TokenBucket> helpers_;  // At most kAskersMax.
    base::TokenBucket dials_;
    std::uint64_t refused_ = 0;
};

}  // namespace grapevine::node
