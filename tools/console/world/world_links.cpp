// Overlay links: which ends report them, which ends are eager, and which path they take.

#include <algorithm>

#include "tools/console/world/world.hpp"

namespace grapevine::console {
namespace {

// Prepares a row for the history. Rates and round trips change constantly, so it keeps only whether a flow failed.
LinkRow without_figures(LinkRow row) {
    row.rate = row.rate_from_a = 0;
    row.failed_from_a = row.failed_from_a > 0 ? 1 : 0;
    row.failed_from_b = row.failed_from_b > 0 ? 1 : 0;
    if (row.path) row.path->rtt_us = 0;
    return row;
}

}  // namespace

bool World::drawn(const Id& id) const {
    const NodeRow* row = nodes_.find(id);
    if (row == nullptr) return false;
    return row->state == NodeState::member || row->state == NodeState::suspected ||
           (row->state == NodeState::unknown && !mesh_known(row->digest.mesh));
}

bool World::says(const Id& id, const Id& other) const {
    const auto it = infos_.find(id);
    return it != infos_.end() && std::binary_search(it->second.said.begin(), it->second.said.end(), other);
}

// Updates a node's links by comparing its current and previous neighbour lists.
void World::relink(const Id& id, const Moment& at) {
    const NodeRow* row = nodes_.find(id);
    if (row == nullptr) return;
    std::vector<Id> says_now;
    const auto report = reports_.find(id);
    if (report != reports_.end() && report->second.neighbors)
        for (const auto& [other, fact] : *report->second.neighbors)
            says_now.push_back(other);
    else if (row->digest.sequence > infos_[id].ended_with)
        says_now = row->digest.neighbors;
    std::erase(says_now, id);
    std::sort(says_now.begin(), says_now.end());
    says_now.erase(std::unique(says_now.begin(), says_now.end()), says_now.end());
    const std::vector<Id> before = set_said(id, says_now);
    std::vector<Id> touched;
    std::set_union(before.begin(), before.end(), says_now.begin(), says_now.end(), std::back_inserter(touched));
    for (const Id& other : touched)
        update_link(id, other, at);
}

// Returns the previous neighbour list.
std::vector<base::EndpointId> World::set_said(const Id& id, const std::vector<Id>& neighbors) {
    std::vector<Id> before = std::exchange(infos_[id].said, neighbors);
    if (before == neighbors) return before;
    for (const Id& other : before)
        named_.erase({other, id});
    for (const Id& other : neighbors)
        named_.emplace(other, id);
    return before;
}

// Updates the links of nodes that became visible or hidden, including links that only the other end reports.
void World::settle_links(const Moment& at) {
    for (const Id& id : std::exchange(redrawn_, {})) {
        for (auto it = named_.lower_bound({id, Id{}}); it != named_.end() && it->first == id; ++it)
            update_link(id, it->second, at);
        if (const auto info = infos_.find(id); info != infos_.end())
            for (const Id& other : info->second.said)
                update_link(id, other, at);
    }
}

void World::update_link(const Id& one, const Id& other, const Moment& at) {
    const LinkId id = link_of(one, other, LinkKind::overlay);
    const bool a = says(id.a, id.b);
    const bool b = says(id.b, id.a);
    if ((!a && !b) || !drawn(id.a) || !drawn(id.b)) {
        put_link(id, std::nullopt, at);
        return;
    }
    LinkRow row;
    row.mesh = nodes_.find(id.a)->digest.mesh;
    row.said_by = a && b ? Ends::both : a ? Ends::a : Ends::b;
    row.eager = eager_of(id);
    row.path = path_of(id);
    const LinkRow* known = links_.find(id);
    if (known != nullptr && known->path && row.path && known->path->relay != row.path->relay) tell_path(id, row, at);
    put_link(id, row, at);
}

Eager World::eager_of(const LinkId& link) const {
    const auto a = reports_.find(link.a);
    const auto b = reports_.find(link.b);
    if (a == reports_.end() || b == reports_.end() || !a->second.neighbors || !b->second.neighbors)
        return Eager::unknown;
    const auto eager = [](const std::map<Id, NeighborFact>& neighbors, const Id& id) {
        const auto it = neighbors.find(id);
        return it != neighbors.end() && it->second.eager;
    };
    const bool of_a = eager(*a->second.neighbors, link.b);
    const bool of_b = eager(*b->second.neighbors, link.a);
    return of_a && of_b ? Eager::both : of_a ? Eager::a : of_b ? Eager::b : Eager::neither;
}

// If both ends report the same kind of path, uses the longer round trip: a fault may delay only one direction.
std::optional<LinkPath> World::path_of(const LinkId& link) const {
    const auto rank = [](const LinkPath& path) { return std::pair(!path.relay.empty(), path.rtt_us); };
    std::optional<LinkPath> out;
    for (const auto& [end, other] : {std::pair(link.a, link.b), std::pair(link.b, link.a)}) {
        const auto report = reports_.find(end);
        if (report == reports_.end() || !report->second.neighbors) continue;
        const auto fact = report->second.neighbors->find(other);
        if (fact == report->second.neighbors->end() || !fact->second.path) continue;
        if (out && !out->relay.empty() && !fact->second.path->relay.empty()) continue;  // Each may use another relay.
        if (!out || rank(*out) < rank(*fact->second.path)) out = fact->second.path;
    }
    return out;
}

void World::tell_path(const LinkId& link, const LinkRow& row, const Moment& at) {
    const std::string path = row.path->relay.empty() ? "directly" : "through the relay " + row.path->relay;
    const std::string ends = nodes_.find(link.a)->digest.name + " and " + nodes_.find(link.b)->digest.name;
    timeline_.add({0, 0, "path", link.a.hex(), row.mesh, ends + " now talk " + path, {link.b.hex()}}, at);
}

void World::put_link(const LinkId& id, const std::optional<LinkRow>& row, const Moment& at) {
    const LinkRow* known = links_.find(id);
    if (!row) {
        if (known != nullptr) {
            past_.replaced(id, *known, at.wall);
            ++counters_.changes;
            links_.erase(id, next());
        }
        return;
    }
    if (known != nullptr && *known == *row) return;
    if (known == nullptr || without_figures(*known) != without_figures(*row))
        past_.replaced(id, known != nullptr ? std::optional(*known) : std::nullopt, at.wall);
    ++counters_.changes;
    links_.change(id, next()) = *row;
}

void World::on_neighbors(base::EndpointId viewer, std::span<const NeighborFact> neighbors, const Moment& at) {
    const auto it = reports_.find(viewer);
    if (it == reports_.end()) return;
    std::map<Id, NeighborFact> all;
    for (const NeighborFact& neighbor : neighbors.first(std::min(neighbors.size(), kNeighborsMax)))
        all.emplace(neighbor.id, neighbor);
    if (it->second.neighbors == all) return;
    it->second.neighbors = std::move(all);
    refresh(viewer, at);
    relink(viewer, at);
    settle_links(at);
}

}  // namespace grapevine::console
