#pragma once

// What a service can learn about its whole node, to name peers and explain failures to users.

#include <string>
#include <string_view>
#include "kernel/node/node.hpp"
#include "services/common/caller.hpp"
#include "services/delivery/core/delivery_types.hpp"

namespace grapevine::services {

class NodeView {
public:
    [[nodiscard]] virtual base::TimePoint now() const = 0;
    // For own_name(), resolve() and the directory.
    [[nodiscard]] virtual const node::Node& node() const = 0;
    [[nodiscard]] virtual wire::EndpointAddr addr() const = 0;
    [[nodiscard]] virtual bool has_neighbor() const = 0;
    // Why this node's own mesh refuses it: it was removed, or its ticket is not accepted. Empty if it is admitted.
    [[nodiscard]] virtual std::string why_shut_out() const = 0;
    // Why this node has no neighbour. Empty if it has one, or expects none.
    [[nodiscard]] virtual std::string why_isolated() const = 0;

    // The name of a node of any mesh, or the beginning of its id if that is not known.
    [[nodiscard]] virtual std::string name_of(const base::EndpointId& id) const = 0;
    [[nodiscard]] virtual Caller caller_of(const base::EndpointId& peer) const = 0;
    [[nodiscard]] virtual bool is_keeper(const base::EndpointId& id) const = 0;
    [[nodiscard]] virtual bool was_member(std::string_view name) const = 0;
    // The address or relay by which a peer is reached now; empty if there is none.
    [[nodiscard]] virtual std::string path_to(const base::EndpointId& peer) const = 0;
    // Why a message has reached nobody. Empty if its outcome needs no explanation, or none is known.
    [[nodiscard]] virtual std::string why_not_delivered(const delivery::Finished& finished) const = 0;

protected:
    ~NodeView() = default;
};

}  // namespace grapevine::services
