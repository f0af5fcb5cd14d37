#include "cli/shared/node_choice.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/encoding.hpp"
#include "cli/shared/node_view.hpp"

namespace grapevine::apps {
namespace {

using Records = std::vector<host::NodeRecord>;

constexpr std::size_t kNamesShown = 4;
constexpr const char* kHowToStart =
    "`grapevine node` starts the one that has joined here, unless that is a service, and `grapevine init` or `join` "
    "creates a new one. A node embedded in a program is found only if it has a data directory";

bool is_observer(const host::NodeRecord& node) {
    return node.type == kObserverType;
}

// An unambiguous selector for the node: its name, or its data directory if two nodes share a key and thus a name.
const std::string& word_for(const host::NodeRecord& node, const Records& nodes) {
    const auto same = [&](const host::NodeRecord& other) { return other.name == node.name; };
    return std::count_if(nodes.begin(), nodes.end(), same) > 1 ? node.data_dir : node.name;
}

// "a, b, c, d and 14 more"
std::string names_of(const Records& nodes) {
    std::string text;
    for (std::size_t i = 0; i < std::min(nodes.size(), kNamesShown); ++i)
        text += (i == 0 ? "" : ", ") + word_for(nodes[i], nodes);
    return nodes.size() > kNamesShown ? text + " and " + std::to_string(nodes.size() - kNamesShown) + " more" : text;
}

std::set<std::string> meshes_of(const Records& nodes) {
    std::set<std::string> meshes;
    for (const host::NodeRecord& node : nodes)
        meshes.insert(node.mesh);
    return meshes;
}

base::Error say_which(const Records& fitting, const NodeSelector& selector) {
    const std::string who = selector.node.empty()
                                ? std::to_string(fitting.size()) + " nodes run here"
                                : "'" + base::printable(selector.node) + "' matches several running nodes";
    const bool mesh_is_enough = selector.of == NodeSelector::Of::any_node;
    const host::NodeRecord& first = fitting.front();
    return {base::ErrorCode::invalid,
            who + ": say which one, as in `" + (selector.command.empty() ? "" : "grapevine " + selector.command + ' ') +
                selector.flag + ' ' + (mesh_is_enough ? first.mesh : word_for(first, fitting)) + "`; there are " +
                names_of(fitting)};
}

// The best nodes to query about `about`: preferably other members of its mesh.
Records nearest(Records fitting, const std::string& about) {
    const std::string mesh = about.substr(0, about.find('.'));
    const auto rank = [&](const host::NodeRecord& node) {
        return (node.name == about || node.id == about ? 4 : 0) + (node.mesh == mesh ? 0 : 2) +
               (is_observer(node) ? 1 : 0);
    };
    const int best = rank(*std::min_element(fitting.begin(), fitting.end(),
                                            [&](const auto& a, const auto& b) { return rank(a) < rank(b); }));
    std::erase_if(fitting, [&](const host::NodeRecord& node) { return rank(node) != best; });
    return fitting;
}

}  // namespace

base::Result<Records> nodes_named(Records running, const std::string& name) {
    if (running.empty()) {
        return base::fail(base::ErrorCode::not_found,
                          std::string("no node of yours runs on this machine: ") + kHowToStart);
    }
    Records fitting = running;
    std::erase_if(fitting, [&](const host::NodeRecord& node) {
        return name.empty() ? is_observer(node)
                            : node.name != name && node.id != name && node.data_dir != name && node.mesh != name &&
                                  node.mesh + '.' + node.type != name;
    });
    if (!fitting.empty()) return fitting;
    if (name.empty()) return running;
    return base::fail(
        base::ErrorCode::not_found,
        "no node '" + base::printable(name) + "' of yours runs on this machine; there are " + names_of(running));
}

base::Result<Records> choose_nodes(Records running, const NodeSelector& selector) {
    auto fitting = nodes_named(std::move(running), selector.node);
    if (!fitting || fitting->size() == 1) return fitting;
    // A mesh-wide command must not pick one of several meshes arbitrarily.
    const bool any =
        selector.of == NodeSelector::Of::any_node && (!selector.about.empty() || meshes_of(*fitting).size() == 1);
    return any ? base::Result<Records>(nearest(std::move(*fitting), selector.about))
               : tl::unexpected(say_which(*fitting, selector));
}

base::Result<host::NodeRecord> choose_node(Records running, const NodeSelector& selector) {
    const auto chosen = choose_nodes(std::move(running), selector);
    return chosen ? base::Result<host::NodeRecord>(chosen->front()) : tl::unexpected(chosen.error());
}

}  // namespace grapevine::apps
