#pragma once

// The interface through which a resolver learns the gateways and authorities of other meshes. Backbone implements it.

#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "net/wire/addr.hpp"
#include "services/fabric/core/fabric_types.hpp"

namespace grapevine::fabric {

// By whom a mesh is closed: nobody if it is open or not known, and two while it changes from one to the other.
using Authorities = std::vector<base::EndpointId>;

class Routes {
public:
    virtual ~Routes() = default;
    // Whether this node hears the backbone, so that a mesh unknown to it is unknown.
    [[nodiscard]] virtual bool on_duty() const = 0;
    // The gateways on duty of the own mesh, without this node.
    [[nodiscard]] virtual std::vector<wire::EndpointAddr> fellows() const = 0;
    // The gateways of another mesh, by sides; none if it is unknown. Somebody wants to ask them.
    virtual std::vector<Side> route(std::string_view mesh, base::TimePoint now) = 0;
    [[nodiscard]] virtual Authorities authorities(std::string_view mesh) const = 0;
};

}  // namespace grapevine::fabric
