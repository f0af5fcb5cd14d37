#pragma once

// The interface that the admission service offers to other services: who is admitted, and this node's own admission
// tickets.

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "kernel/wire/digest.hpp"
#include "services/admission/wire/mesh_record.hpp"
#include "services/fabric/core/fabric_types.hpp"

namespace grapevine::services {

class Credentials : public fabric::Admits {
public:
    // Returns nothing if the mesh is open. Everybody then counts as a member.
    [[nodiscard]] virtual std::optional<base::EndpointId> authority() const = 0;
    [[nodiscard]] virtual const base::Bytes& own_ticket() const = 0;
    // `listener` is called after the authority, this node's ticket or a peering changes.
    virtual void on_change(std::function<void()> listener) = 0;
    // `listener` is called for each member that an issuer removes, even if that member is offline.
    virtual void on_removal(std::function<void(const base::EndpointId&)> listener) = 0;

    [[nodiscard]] virtual bool is_member(const base::EndpointId& peer) const = 0;
    // Whether the peer is a member, or an admitted visitor from another mesh.
    [[nodiscard]] virtual bool is_guest(const base::EndpointId& peer) const = 0;
    // Returns the peer's member ticket, or else its visitor ticket. Empty if it is not admitted.
    [[nodiscard]] virtual base::ByteView ticket_of(const base::EndpointId& peer) const = 0;
    // Whether this node's mesh accepts tickets from `authority`.
    [[nodiscard]] virtual bool trusts(const base::EndpointId& authority) const = 0;

    // Whether `authority`, of another mesh, has admitted the digest's author. The signature must be verified already.
    [[nodiscard]] virtual fabric::Admission admits_foreign(const base::EndpointId& author, const wire::Digest& digest,
                                                           const base::EndpointId& authority) = 0;
    // Returns the authority behind this node's ticket for `mesh`, if it has one.
    [[nodiscard]] virtual std::optional<base::EndpointId> authority_of_visit(std::string_view mesh) const = 0;
    // Returns the peering with `mesh`, or null. Valid until the end of the current step.
    [[nodiscard]] virtual const wire::Peering* peering(std::string_view mesh) const = 0;
    [[nodiscard]] virtual std::vector<fabric::Pin> pins() const = 0;
    // This node's tickets for other meshes.
    [[nodiscard]] virtual std::vector<base::ByteView> visit_tickets() const = 0;
    // Records the peer's mesh, which determines the ticket that we present to it.
    virtual void learn_mesh(const base::EndpointId& peer, std::string_view mesh) = 0;
};

}  // namespace grapevine::services
