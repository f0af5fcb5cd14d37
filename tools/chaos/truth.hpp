#pragma once

// Checks that a cluster is consistent, by comparing what its nodes report with the ground truth.
//
//  1. Each directory holds exactly the running nodes of its mesh, and suspects none.
//  2. Each neighbour runs, and the overlay of each mesh is connected.
//  3. Each node gets an answer from the next one of its mesh, in a ring ordered by name. The first node of each mesh
//     also gets one from the first node of the next mesh.

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/chaos/cluster.hpp"

namespace grapevine::chaos {

// Keyed by name. Nodes that do not answer are left out.
using Views = std::map<std::string, View>;

// The nodes to which a chain of links leads from `first`, including `first`.
template <typename Id>
[[nodiscard]] std::set<Id> reachable(const std::map<Id, std::set<Id>>& links, const Id& first) {
    std::set<Id> seen;
    std::vector<Id> open{first};
    while (!open.empty()) {
        const Id next = std::move(open.back());
        open.pop_back();
        if (seen.insert(next).second && links.contains(next))
            open.insert(open.end(), links.at(next).begin(), links.at(next).end());
    }
    return seen;
}

// Queries all running nodes.
[[nodiscard]] Views ask_all(Cluster& cluster, const std::vector<Node>& nodes);

// Describes the first inconsistency, without a full stop; empty if there is none. Nodes in `nearby` are probed in both
// directions with every member of their mesh.
[[nodiscard]] std::string wrong_in(Cluster& cluster, const std::vector<std::string>& nearby);

// Like wrong_in(), but first waits up to `most` for consistency, unless cancelled.
[[nodiscard]] std::string wrong_after(Cluster& cluster, base::Duration most,
                                      base::Duration look_every = std::chrono::milliseconds(100),
                                      const std::function<bool()>& is_cancelled = {});

// Names a node that ran `before` and has since stopped or restarted, though none of `faults` explains that. Empty if
// there is none. The mesh heals around a crashed node, so no other check would notice.
[[nodiscard]] std::string crashed_since(Cluster& cluster, const std::vector<Node>& before,
                                        std::span<const Fault> faults);

}  // namespace grapevine::chaos
