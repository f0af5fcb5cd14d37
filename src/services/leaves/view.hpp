#pragma once

// The *view* is the few full members that a parent's leaves have in their directories: the parent, the gateways on
// duty, and the *hubs*, which are members that serve a relay, keep events or issue tickets. Without another hub it has
// two spare members, so that a leaf knows where to go when its parent dies.
//
// A digest is sent again only if something has changed that a leaf uses. That excludes its neighbours and its load.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "kernel/directory/directory.hpp"
#include "services/leaves/frames.hpp"

namespace grapevine::services::leaves {

class View {
public:
    // `directory` must outlive this object.
    View(const directory::Directory& directory, std::string fabric);

    // Call for each member that has joined, changed or gone.
    void on_changed(const base::EndpointId& member);
    [[nodiscard]] bool is_outdated() const { return is_outdated_; }
    // Chooses the members again, and returns the frames that bring a leaf up to date.
    std::vector<wire::LeafFrame> update();
    [[nodiscard]] std::vector<base::Bytes> digests() const;

    // The members that serve a relay, and this node, from the best parent for this leaf to the worst. Equal hubs are
    // ordered by rendezvous hashing (Thaler and Ravishankar 1998), so each gets its share of the leaves.
    [[nodiscard]] std::vector<base::EndpointId> parents_for(const base::EndpointId& leaf) const;
    // Whether the member is a better parent than this node for every leaf.
    [[nodiscard]] bool is_outranked_by(const base::EndpointId& member) const;

private:
    [[nodiscard]] unsigned rank_of(const base::EndpointId& member) const;
    [[nodiscard]] std::set<base::EndpointId> choose() const;

    const directory::Directory& directory_;
    std::string fabric_;
    std::map<base::EndpointId, unsigned> hubs_;         // With their ranks.
    std::map<base::EndpointId, wire::Digest> members_;  // The view, with the digests that the leaves have.
    bool is_outdated_ = true;
};

}  // namespace grapevine::services::leaves
