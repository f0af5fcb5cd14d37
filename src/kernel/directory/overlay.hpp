#pragma once

// The overlay as a graph. Each digest names its author's neighbours, so a directory holds the whole graph. That takes
// the place of a heartbeat, and costs no traffic.
//
// Two members have a *link* if each names the other. They probe each other, so one accuses the other if it dies. A
// member is *linked* if a chain of links leads to it from this node, or from a member that repeats its digest. Chains
// do not pass through suspected members. So if a linked member dies, an accusation will reach this node.
//
// All other members are *cut off*: they are behind a partition, they died together with their neighbours, or their
// links are not announced yet.
//
// A *mismatch* is a linked member that names somebody who is unknown here, or who does not name it. This node has then
// probably missed a digest.

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "kernel/directory/suspicion.hpp"
#include "kernel/directory/table.hpp"

namespace grapevine::directory {

struct Survey {
    struct Member {
        base::EndpointId id;
        Entry* entry = nullptr;
        bool is_linked = false;
        // Set if the only chain of links starts at a member that refreshes its digest: when that member was last heard.
        std::optional<base::TimePoint> vouched_at{};
    };
    std::vector<Member> members;  // All entries, in order of ids. Valid until the table gains or loses one.
    std::size_t self = 0;         // The index of this node.
    std::size_t linked = 0;
    std::size_t mismatches = 0;
    std::optional<base::TimePoint> again_at;  // When a recent mismatch will start to count, unless resolved.
};

// The age range in which a mismatch counts. A newer one may be a digest in transit; an older one is beyond repair by
// anti-entropy.
struct MismatchAge {
    base::Duration from;
    base::Duration lasting;
};

// `neighbors` are this node's neighbours. This node must have an entry in `table`. The running time is proportional to
// the number of links.
Survey survey_overlay(Table& table, const Suspicions& suspicions, const base::EndpointId& self,
                      std::span<const base::EndpointId> neighbors, MismatchAge age, base::TimePoint now);

}  // namespace grapevine::directory
