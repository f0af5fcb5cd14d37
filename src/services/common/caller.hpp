#pragma once

// Identifies the sender of a message or stream to its receiver.

#include <string>
#include <vector>

#include "base/ids.hpp"

namespace grapevine::services {

struct Caller {
    base::EndpointId id;         // Proven by the handshake.
    std::string mesh{}, type{};  // Empty if its session has ended since.
    // True if the mesh is closed and its authority has admitted the caller as a member of that type. Otherwise `mesh`
    // and `type` are unverified claims. That includes a visitor, whose admission ticket names neither.
    bool is_vouched = false;
    // "mesh.type.239dc9", or the beginning of the id.
    [[nodiscard]] std::string name() const;
    // Whether the caller matches an entry of an access rule: an id in hex, "mesh.type" or "mesh".
    [[nodiscard]] bool is_among(const std::vector<std::string>& allowed) const;
};

}  // namespace grapevine::services
