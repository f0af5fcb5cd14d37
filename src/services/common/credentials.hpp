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
#include "base/result.hpp"
#include "kernel/wire/digest.hpp"
#include "services/admission/wire/mesh_record.hpp"
#include "services/fabric/core/fabric_types.hpp"

namespace grapevine::services {

class Credentials : public fabric::Admits {
public:
    // Returns nothing if the mesh is open. Everybody then counts as a member.
    [[nodiscard]] virtual std::optional<base::EndpointId> authority() const = 0;
    [[nodiscard]] virtual const base::Bytes& own_ticket() const = 0;
    // `listener` is called after the authority, this node's ticket, a peering or is_catching_up() changes.
    virtual void on_change(std::function<void()> listener) = 0;
    // `listener` is called for each node that this mesh or a peered one removes, even if that node is offline. A peered
    // mesh can name any id, so its removals must not affect members of this one.
    using RemovalListener = std::function<void(const base::EndpointId& node, bool by_this_mesh)>;
    virtual void on_removal(RemovalListener listener) = 0;

    // `listener` is called with the envelope of each new record (services/admission/wire/mesh_record.hpp).
    virtual void on_any_record(std::function<void(base::ByteView)> listener) = 0;

    [[nodiscard]] virtual bool is_member(const base::EndpointId& peer) const = 0;
    // Whether the peer is a member, or an admitted visitor from another mesh.
    [[nodiscard]] virtual bool is_guest(const base::EndpointId& peer) const = 0;
    // Returns the peer's member ticket, or else its visitor ticket. Empty if it is not admitted.
    [[nodiscard]] virtual base::ByteView ticket_of(const base::EndpointId& peer) const = 0;
    // The member on whose behalf the peer acts, if its ticket is derived (services/admission/wire/admission.hpp).
    [[nodiscard]] std::optional<wire::Principal> principal_of(const base::EndpointId& peer) const {
        const base::ByteView ticket = ticket_of(peer);
        const bool is_derived = !ticket.empty() && ticket.front() == wire::kDerivedTicketKind;
        return is_derived ? wire::read_ticket(ticket).value_or(wire::SignedTicket{}).value.principal : std::nullopt;
    }
    // What the peer's ticket lets it ask of this node; for a member of a peered mesh, no more than the peering allows.
    [[nodiscard]] virtual wire::Control control_of(const base::EndpointId& peer) const = 0;
    // Whether this node's mesh accepts tickets from `authority`.
    [[nodiscard]] virtual bool trusts(const base::EndpointId& authority) const = 0;

    // The member's host name; empty if it has none.
    [[nodiscard]] virtual std::string host_of(const base::EndpointId& member) const = 0;
    // The members that are known here by this host name.
    [[nodiscard]] virtual std::vector<base::EndpointId> hosts_called(const std::string& host) const = 0;
    // Which members the names in an access rule may mean. A joining node proposes its own host name and chooses its own
    // key, so a rule must not begin to match a node that was admitted after the rule was written.
    enum class Hosts : std::uint8_t {
        any,         // The rule is new. "mesh.word" means a type.
        any_dotted,  // The name is a destination. "mesh.word" means a host if there is no such type.
        older,       // Only those admitted before this node first was.
    };
    // Returns what an entry of an access rule stands for: an id in hex, "mesh.type" or "mesh". Fails if no member, type
    // or mesh is known by that name, or several are. The error suggests the nearest name.
    [[nodiscard]] virtual base::Result<std::string> meaning_of(const std::string& who, Hosts hosts) const = 0;
    // Whether the node is known to have been removed from this mesh.
    [[nodiscard]] virtual bool is_removed(const base::EndpointId& node) const = 0;
    // Whether this node was restored from a backup or has lost its records, and may not know who was removed.
    [[nodiscard]] virtual bool is_catching_up() const = 0;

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
