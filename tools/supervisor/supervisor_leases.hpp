#pragma once

// Kills and pauses that last only while a client is connected ("while_connected"). When the client releases them or
// disconnects, killed nodes are restarted with their identity, and paused ones resume. A node that somebody else has
// restarted, stopped or resumed meanwhile is left alone.

#include <map>
#include <vector>

#include "host/control/control_server.hpp"
#include "tools/supervisor/requests/supervisor_request.hpp"
#include "tools/supervisor/supervisor.hpp"
#include "tools/supervisor/supervisor_jobs.hpp"

namespace grapevine::apps {

class SupervisorLeases {
public:
    // `nodes` outlives this.
    explicit SupervisorLeases(Supervisor& nodes) : nodes_(nodes) {}

    // Records that the child has just been killed or wedged (`action`) on behalf of the client.
    void add(host::ClientId client, const Child& child, Action action);
    // Releases the client's leases. Returns the nodes that come back, with the incarnations to wait for.
    std::vector<JobNode> end(host::ClientId client);

private:
    struct Lease {
        Action action = Action::kill;
        std::uint32_t restarts = 0;  // The incarnation that the lease applies to.
    };

    Supervisor& nodes_;
    std::map<host::ClientId, std::map<ChildId, Lease>> leases_;
};

}  // namespace grapevine::apps
