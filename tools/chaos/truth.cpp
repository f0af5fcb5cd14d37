#include "tools/chaos/truth.hpp"

#include <algorithm>
#include <set>

namespace grapevine::chaos {

namespace {

using Names = std::set<std::string>;

std::map<std::string, Names> by_mesh(const std::vector<Node>& nodes) {
    std::map<std::string, Names> meshes;
    for (const Node& node : nodes)
        if (node.is_running) meshes[node.mesh].insert(node.name);
    return meshes;
}

std::string wrong_in_directory(const std::string& observer, const View& view, const Names& mesh) {
    Names known;
    for (const Member& member : view.members) {
        if (member.is_suspected) return observer + " suspects " + member.name;
        if (!mesh.contains(member.name)) return observer + " still lists " + member.name;
        known.insert(member.name);
    }
    for (const std::string& name : mesh)
        if (!known.contains(name)) return observer + " does not list " + name;
    return "";
}

std::string wrong_in_overlay(const std::string& name, const Views& views, const Names& mesh) {
    std::map<std::string, Names> links;
    for (const std::string& node : mesh)
        for (const auto& [other, address] : views.at(node).neighbors) {
            if (!mesh.contains(other)) return node + " has the neighbour " + other + ", which does not run";
            links[node].insert(other);
            links[other].insert(node);
        }
    const Names seen = reachable(links, *mesh.begin());
    if (seen == mesh) return "";
    return "the overlay of " + name + " is split; one part has " + std::to_string(seen.size()) + " of " +
           std::to_string(mesh.size()) + " nodes";
}

std::vector<Pair> pairs_to_try(const std::map<std::string, Names>& meshes, const std::vector<std::string>& nearby) {
    std::set<Pair> pairs;
    for (auto mesh = meshes.begin(); mesh != meshes.end(); ++mesh) {
        const Names& names = mesh->second;
        for (auto node = names.begin(); node != names.end(); ++node) {
            const auto next = std::next(node) == names.end() ? names.begin() : std::next(node);
            pairs.emplace(*node, *next);
            for (const std::string& target : nearby) {
                if (!names.contains(target)) continue;
                pairs.emplace(*node, target);
                pairs.emplace(target, *node);
            }
        }
        const auto next = std::next(mesh) == meshes.end() ? meshes.begin() : std::next(mesh);
        pairs.emplace(*names.begin(), *next->second.begin());
    }
    std::erase_if(pairs, [](const Pair& pair) { return pair.first == pair.second; });
    return {pairs.begin(), pairs.end()};
}

std::string wrong_in_delivery(Cluster& cluster, const std::vector<Pair>& pairs) {
    const std::vector<Contact> contacts = cluster.contact(pairs);
    for (std::size_t i = 0; i < pairs.size(); ++i)
        if (i >= contacts.size() || !contacts[i].is_answered)
            return pairs[i].second + " does not answer " + pairs[i].first;
    return "";
}

}  // namespace

Views ask_all(Cluster& cluster, const std::vector<Node>& nodes) {
    Views views;
    for (const Node& node : nodes) {
        if (!node.is_running) continue;
        if (auto view = cluster.ask(node.name)) views.emplace(node.name, std::move(*view));
    }
    return views;
}

std::string wrong_in(Cluster& cluster, const std::vector<std::string>& nearby) {
    const std::vector<Node> nodes = cluster.nodes();
    const auto meshes = by_mesh(nodes);
    if (meshes.empty()) return "no node runs";
    const Views views = ask_all(cluster, nodes);
    for (const auto& [name, mesh] : meshes) {
        for (const std::string& node : mesh)
            if (!views.contains(node)) return node + " does not report its view of the mesh";
        for (const std::string& node : mesh)
            if (std::string wrong = wrong_in_directory(node, views.at(node), mesh); !wrong.empty()) return wrong;
        if (std::string wrong = wrong_in_overlay(name, views, mesh); !wrong.empty()) return wrong;
    }
    return wrong_in_delivery(cluster, pairs_to_try(meshes, nearby));
}

std::string crashed_since(Cluster& cluster, const std::vector<Node>& before, std::span<const Fault> faults) {
    const std::vector<Node> nodes = cluster.nodes();
    if (std::ranges::none_of(nodes, &Node::is_running)) return "no node runs any more";
    for (const Node& node : before) {
        if (!node.is_running) continue;
        const auto now = std::ranges::find(nodes, node.name, &Node::name);
        if (now == nodes.end() || !now->is_running) return node.name + " has stopped running";
        const auto ends_it = [&](const Fault& fault) {
            using enum Primitive;
            return (fault.primitive == kill_node || fault.primitive == restart_node || fault.primitive == burst_kill) &&
                   std::ranges::count(fault.targets, node.name) > 0;
        };
        if (now->process != node.process && std::ranges::none_of(faults, ends_it))
            return node.name + " has ended and was restarted, but not by a fault";
    }
    return "";
}

std::string wrong_after(Cluster& cluster, base::Duration most, base::Duration look_every,
                        const std::function<bool()>& is_cancelled) {
    const base::TimePoint end = cluster.now() + most;
    std::string wrong = wrong_in(cluster, {});
    while (!wrong.empty() && cluster.now() < end && !(is_cancelled && is_cancelled())) {
        cluster.wait(look_every);
        wrong = wrong_in(cluster, {});
    }
    return wrong;
}

}  // namespace grapevine::chaos
