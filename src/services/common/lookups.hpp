#pragma once

// What the lookup service offers to other services: where the nodes of other meshes are.

#include <functional>
#include <string_view>

#include "base/ids.hpp"
#include "services/common/locator.hpp"
#include "services/fabric/core/backbone.hpp"
#include "services/fabric/core/query.hpp"

namespace grapevine::services {

// The timeout of a lookup. It equals the time that the resolver waits for a gateway of this mesh.
inline constexpr base::Duration kLookupMax = std::chrono::seconds(5);

class Lookups {
public:
    using OnDone = std::function<void(const fabric::Outcome&)>;
    enum class Traced : std::uint8_t { no, yes };

    // `done` is called once, in a later step, within kLookupMax. The nodes found can then be dialled.
    virtual void find(std::string_view name, Traced traced, OnDone done) = 0;
    // Removes a peer from the cache because it does not respond at its cached address.
    virtual void forget(const base::EndpointId& peer) = 0;
    [[nodiscard]] virtual Locator& locator() = 0;
    [[nodiscard]] virtual const fabric::Backbone& backbone() const = 0;
    virtual void on_backbone_change(std::function<void(const fabric::Effects&)> listener) = 0;

protected:
    ~Lookups() = default;
};

}  // namespace grapevine::services
