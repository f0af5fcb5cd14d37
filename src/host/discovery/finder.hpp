#pragma once

// The interface of a discovery mechanism. docs/reference/finding.md explains how to add one.

#include <functional>
#include <vector>

#include "base/ids.hpp"
#include "base/socket_addr.hpp"
#include "net/paths/address_lookup.hpp"

namespace grapevine::host {

class Finder {
public:
    // Called on the loop for each result, including unsolicited ones.
    using Found = std::function<void(const paths::Hint&)>;

    virtual ~Finder() = default;
    // Looks up `id` once. The caller repeats the lookup at growing intervals while it needs that node.
    virtual void look_up(const base::EndpointId& id) = 0;
    // Publishes this node's addresses. Called at startup and after each change. Lookup-only mechanisms ignore it.
    virtual void publish(const std::vector<base::SocketAddr>& /*addrs*/) {}
    // Reports whether this node has neighbours in its mesh. Initially it has none.
    virtual void on_connectivity(paths::Connectivity /*connectivity*/) {}
};

}  // namespace grapevine::host
