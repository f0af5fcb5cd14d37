#pragma once

// Identifies the sender of a message or stream to its receiver.

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.hpp"

namespace grapevine::services {

// The entry of an access rule that matches all who can reach this node: in a closed mesh, its members and visitors.
inline constexpr std::string_view kAnybody = "*";

struct Caller {
    base::EndpointId id;         // Proven by the handshake.
    std::string mesh{}, type{};  // Empty if its session has ended since.
    // True if this closed mesh, or one that it has peered with, has admitted the caller as a member of that type.
    // Otherwise `mesh` and `type` are unverified claims.
    bool is_vouched = false;
    bool is_in_closed_mesh = false;  // The receiver's mesh is closed, so rules ignore unverified claims.
    // For a program that its host's node has admitted: that node. Rules then see its id and type, not the program's.
    std::optional<std::pair<base::EndpointId, std::string>> principal{};
    // "mesh.type.239dc9", or the beginning of the id.
    [[nodiscard]] std::string name() const;
    // Whether the caller matches an entry of an access rule: an id in hex, "mesh.type", "mesh" or kAnybody.
    [[nodiscard]] bool is_among(const std::vector<std::string>& allowed) const;
};

}  // namespace grapevine::services
