#pragma once

// Translates a fault into requests to nodes (`fault` in docs/reference/control-socket.md) and to the supervisor
// (docs/reference/supervisor.md). These are pure functions.

#include <functional>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "tools/chaos/fault.hpp"

namespace grapevine::apps {

struct NodeRequest {
    std::string node;  // Name.
    std::string request;
    friend bool operator==(const NodeRequest&, const NodeRequest&) = default;
};

struct FaultRequests {
    std::vector<std::string> supervisor;  // Requests to the supervisor, sent in order.
    bool ends_at_once = false;            // The fault is reverted immediately, as in a restart.
    std::vector<NodeRequest> nodes;
};

struct Known {
    std::string name;
    std::string id;  // 64 digits.
    friend bool operator==(const Known&, const Known&) = default;
};

// `everybody` lists all running nodes, including the targets. `server_of` returns the node that serves a relay, if any.
[[nodiscard]] FaultRequests requests_for(const chaos::Fault& fault, const std::vector<Known>& everybody,
                                         const std::function<std::string(const std::string& relay)>& server_of);

}  // namespace grapevine::apps
