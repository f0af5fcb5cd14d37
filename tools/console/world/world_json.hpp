#pragma once

// Encodes the world as the JSON of docs/design/0003-console.md ("The API"). All text from nodes is made valid UTF-8.

#include <cstdint>
#include <string>
#include <vector>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "tools/console/world/world.hpp"

namespace grapevine::console {

// Console state that is sent along with the world.
struct ConsoleFacts {
    std::string fabric;
    std::string self;  // The console's own id; empty without a node of its own.
    bool supervisor_present = false;
    bool can_spawn = false;
    std::string why_not;
    bool read_only = false;
    std::string jaeger{};
    std::string seat{};  // The id of the local node through which the others are asked; may be empty.
};

// Whether to include overlay links; a large fabric has three per node. Links between meshes are always sent.
enum class Overlay : std::uint8_t { told, left_out };

boost::json::object node_json(const base::EndpointId& id, const NodeRow& row, const Moment& at,
                              boost::json::storage_ptr storage = {});
boost::json::object link_json(const LinkId& id, const LinkRow& row);
boost::json::object event_json(const TimelineEvent& event);
boost::json::object sample_json(const MessageSample& sample);

boost::json::object world_json(const World& world, const ConsoleFacts& facts, const Moment& at,
                               Overlay overlay = Overlay::told);
// The changes after `since`. Requires world.reaches(since).
boost::json::object delta_json(const World& world, Version since, const Moment& at, Overlay overlay = Overlay::told);
boost::json::object supervisor_json(const ConsoleFacts& facts);
boost::json::object past_json(const PastWorld& past, std::uint64_t unix_ms);
// The load history keeps the newest points of all nodes, up to this number.
inline constexpr std::size_t kHistoryPointsMax = 60'000;
boost::json::object history_json(const World& world);
boost::json::object timeline_json(const std::vector<TimelineEvent>& events);
// Wraps the supervisor's experiment events, unchanged, for browsers.
boost::json::object experiment_news_json(const std::vector<std::string>& news);
// Newest first, at most `limit`.
boost::json::object messages_json(const World& world, std::size_t limit);

}  // namespace grapevine::console
