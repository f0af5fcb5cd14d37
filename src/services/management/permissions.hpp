#pragma once

// Decides what another node may ask of this one (docs/guides/remote.md).
//
// A caller's level of control is the higher of what its ticket grants and what this node's settings give its id. In an
// open mesh there are no tickets, so only the settings count. A visitor's ticket grants at most observing: one that
// could manage could admit itself, and so outlast the peering.

#include <set>
#include <string>

#include "services/common/credentials.hpp"
#include "services/common/operation.hpp"

namespace grapevine::services::management {

struct Policy {
    std::set<base::EndpointId> observers{}, managers{};
    bool takes_remote_rules = false;  // Whether managers may change what this node exposes and forwards.
};

class Permissions {
public:
    // `credentials` must outlive this object.
    Permissions(const Credentials& credentials, Policy policy)
        : credentials_(credentials), policy_(std::move(policy)) {}

    // Both fail with `denied`, and say what would allow it. They use the caller's present ticket, so call them for
    // each request and each event.
    [[nodiscard]] base::Status check(const base::EndpointId& caller, wire::Control needed) const;
    [[nodiscard]] base::Status check(const base::EndpointId& caller, const Arguments& request) const;

private:
    const Credentials& credentials_;
    Policy policy_;
};

}  // namespace grapevine::services::management
