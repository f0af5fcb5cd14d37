#pragma once

// Decodes the answers and events of control sockets (docs/reference/control-socket.md) for the world. Unknown members
// are ignored. A row without an id, a name or a mesh is an error.

#include <optional>
#include <string_view>
#include <vector>

#include <boost/json/object.hpp>

#include "base/result.hpp"
#include "tools/console/world/world_input.hpp"

namespace grapevine::console {

inline constexpr std::size_t kRowsOfAnswerMax = 16'384;
inline constexpr std::size_t kIssuesOfAnswerMax = 80;
inline constexpr std::size_t kIssueTextMax = 2048;
inline constexpr std::size_t kIdsOfRowMax = 64;  // Neighbours, accusers or addresses per row; the rest are dropped.

// Decodes the answer to {"op":"ls"} or {"op":"watched"}. The ages in it are relative to `now`.
base::Result<std::vector<DirectoryRow>> decode_directory(std::string_view line, base::TimePoint now);
// Decodes the answer to {"op":"members"}.
base::Result<std::vector<RosterRow>> decode_roster(std::string_view line);
// The profile in the answer to {"op":"status"}, whose neighbours are given.
Profile decode_profile(std::string_view line, std::span<const NeighborFact> neighbors);
// The neighbours in the answer to {"op":"status"}.
base::Result<std::vector<NeighborFact>> decode_neighbors(std::string_view line);
// The issues in a `status` answer. Empty for older nodes that report no health.
base::Result<std::vector<IssueFact>> decode_issues(std::string_view line);
// The load in a `status` answer, or nullopt if the node reports none.
std::optional<LoadFact> decode_load(std::string_view line);
// Decodes a line of `watch`. Returns nullopt if it does not affect the world.
std::optional<MeshEvent> decode_event(const boost::json::object& object);

}  // namespace grapevine::console
