#pragma once

// Follows one node's view of its mesh through its control socket (host/control/node_follower.hpp). After an event about
// a member, it fetches the directory with `ls`, and after one about a neighbour, the neighbours with `status`. Events
// and answers come on different connections, so an answer can be older than an event that arrived before it.

#include <filesystem>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "base/result.hpp"
#include "host/control/node_follower.hpp"
#include "platform/loop/runtime.hpp"

namespace grapevine::apps {

using IdSet = std::set<std::string>;
inline constexpr std::string_view kObserverType = "console";  // The type of observer-only nodes.

// Returns the ids in an answer to {"op":"ls"} (`list` is "nodes") or {"op":"status"} ("neighbors"). Consoles are
// omitted if the answer includes types.
base::Result<IdSet> decode_ids(std::string_view line, std::string_view list);

class NodeView {
public:
    // `changed` is called after each answer; it must not destroy the view.
    NodeView(io::Runtime& runtime, std::filesystem::path data_dir, std::function<void()> changed);

    // The ids in the node's directory, including its own but excluding consoles. Empty until the first answer.
    [[nodiscard]] const std::optional<IdSet>& directory() const { return directory_; }
    [[nodiscard]] const IdSet& neighbors() const { return neighbors_; }

private:
    using Query = host::NodeFollower::Query;

    void on_event(const boost::json::object& event);
    void on_answer(Query question, std::string_view line);

    std::function<void()> changed_;
    std::optional<IdSet> directory_;
    IdSet neighbors_;
    host::NodeFollower follower_;  // Declared last: its callbacks use the members above.
};

}  // namespace grapevine::apps
