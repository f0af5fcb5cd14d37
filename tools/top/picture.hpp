#pragma once

// The data that `grapevine top` shows: a snapshot of the console's world, prepared for display. It adds message rates,
// which it computes from two digests of a node.
//
// Rules
//  1. It is updated incrementally. Between updates it is a consistent snapshot, so the view can be paused.
//  2. The status of nodes comes from tools/console/world/verdict.hpp.
//  3. It keeps the last kEventsMax events.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/console/world/verdict.hpp"
#include "tools/console/world/world.hpp"

namespace grapevine::apps {

using console::Overall;
using console::Trouble;

struct TopNode {
    base::EndpointId id;
    console::NodeRow row;
    Trouble trouble = Trouble::unknown;
    std::optional<double> sent_per_s, received_per_s;  // From its last two digests; absent until there are two.
};

struct TopAlert {
    std::string id;
    console::AlertRow row;
};

class TopPicture {
public:
    static constexpr std::size_t kEventsMax = 1000;

    struct Link {
        console::LinkId id;
        console::LinkRow row;
    };

    explicit TopPicture(std::string fabric) : fabric_(std::move(fabric)) {}

    void observe(const console::World& world, const console::Moment& at);

    [[nodiscard]] const std::string& fabric() const { return fabric_; }
    [[nodiscard]] const console::Moment& at() const { return at_; }
    [[nodiscard]] const std::map<base::EndpointId, TopNode>& nodes() const { return nodes_; }
    [[nodiscard]] const std::map<std::string, console::MeshRow>& meshes() const { return meshes_; }
    [[nodiscard]] const std::map<std::string, console::SourceRow>& sources() const { return sources_; }
    // Worst first, of the same severity the newest first.
    [[nodiscard]] const std::vector<TopAlert>& alerts() const { return alerts_; }
    // Newest first.
    [[nodiscard]] const std::deque<console::TimelineEvent>& events() const { return events_; }
    // Returns the overlay links that end at `id`.
    [[nodiscard]] std::vector<Link> links_of(const base::EndpointId& id) const;
    // Returns the node's name, or the first hex digits of its id if the name is unknown.
    [[nodiscard]] std::string name_of(const base::EndpointId& id) const;
    [[nodiscard]] const console::Assessment& verdict() const { return verdict_; }

private:
    void take_node(const base::EndpointId& id, const console::NodeRow& row);
    void take_alerts(const console::World& world);

    std::string fabric_;
    console::Moment at_{};
    std::optional<console::Version> seen_;
    std::uint64_t seen_event_ = 0;
    std::map<base::EndpointId, TopNode> nodes_;
    std::map<console::LinkId, console::LinkRow> links_;
    std::map<std::string, console::MeshRow> meshes_;
    std::map<std::string, console::SourceRow> sources_;
    std::vector<TopAlert> alerts_;
    console::Assessment verdict_;
    std::deque<console::TimelineEvent> events_;
};

}  // namespace grapevine::apps
