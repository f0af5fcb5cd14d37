#pragma once

// The interface through which a resolver learns the gateways and authorities of other meshes. Backbone implements it.

#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "net/wire/addr.hpp"
#include "services/fabric/core/fabric_types.hpp"

namespace grapevine::fabric {

// The authorities of a mesh: none if it is open or unknown, two during a change of authority.
using Authorities = std::vector<base::EndpointId>;

class Routes {
public:
    virtual ~Routes() = default;
    // Whether this node is on the backbone, and so has the full list of meshes.
    [[nodiscard]] virtual bool on_duty() const = 0;
    // Returns the on-duty gateways of this node's mesh, excluding this node.
    [[nodiscard]] virtual std::vector<wire::EndpointAddr> siblings() const = 0;
    // Returns another mesh's gateways by partition, or none if it is unknown. Marks the mesh as in use.
    virtual std::vector<Side> route(std::string_view mesh, base::TimePoint now) = 0;
    [[nodiscard]] virtual Authorities authorities(std::string_view mesh) const = 0;
};

}  // namespace grapevine::fabric
