#include "tools/supervisor/supervisor_leases.hpp"

#include <utility>

namespace grapevine::apps {

void SupervisorLeases::add(host::ClientId client, const Child& child, Action action) {
    leases_[client][child.id] = {action, child.restarts};
}

std::vector<JobNode> SupervisorLeases::end(host::ClientId client) {
    std::vector<JobNode> back;
    const auto held = leases_.extract(client);
    if (held.empty()) return back;
    for (const auto& [id, lease] : held.mapped()) {
        const Child* child = nodes_.find(id);
        if (child == nullptr || child->restarts != lease.restarts) continue;
        if (lease.action == Action::kill && child->intent == Intent::kill) {
            nodes_.restart(id);
            back.push_back({id, lease.restarts + 1});
        } else if (lease.action == Action::wedge && nodes_.resume(id)) {
            back.push_back({id, lease.restarts});
        }
    }
    return back;
}

}  // namespace grapevine::apps
