#pragma once

// What the digests say about the overlay. Each names its author's neighbours, so that a directory holds the whole
// graph. This takes the place of a heartbeat, and costs no traffic.
//
// Rules, with their reasons:
//  1. Two members have a *link* if each names the other. They probe each other, so one accuses the other if it dies.
//  2. A member is *linked* if a chain of links leads to it from this node, or from a member that repeats its digest. No
//     chain goes on from a suspected member. If a linked member dies, somebody whom this node can hear will say so.
//  3. All other members are *cut off*: they are behind a partition, or they died together with their neighbours, or
//     their neighbours have not said yet that they are neighbours.
//  4. A *flaw* is a linked member that names somebody who is unknown here, or who does not name it. If both had time to
//     speak, this node has probably missed a digest.

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "directory/suspicion.hpp"
#include "directory/table.hpp"

namespace grapevine::directory {

struct Survey {
    struct Member {
        base::EndpointId id;
        Entry* entry = nullptr;
        bool is_linked = false;
        // Linked only with a member that repeats its digest: when that one was heard.
        std::optional<base::TimePoint> vouched_at{};
    };
    std::vector<Member> members;  // All entries, in order of ids. Valid until the table gains or loses one.
    std::size_t self = 0;         // The index of this node.
    std::size_t linked = 0;
    std::size_t flaws = 0;
    std::optional<base::TimePoint> again_at;  // When a young flaw will count, unless a digest mends it.
};

// `neighbors`: those of this node, which has an entry. `patience`: how long a member may take to say a change.
// Takes time in proportion to the number of links.
Survey survey_overlay(Table& table, const Suspicions& suspicions, const base::EndpointId& self,
                      std::span<const base::EndpointId> neighbors, base::Duration patience, base::TimePoint now);

}  // namespace grapevine::directory
