#pragma once

// Who may do what with which topics. In an open mesh everybody may do everything. In a closed one the admission tickets
// say it (wire::TopicGrant), and what they do not grant is denied. A member of a peered mesh needs a grant of its own
// ticket, and one of the peering.

#include <map>
#include <string_view>
#include <vector>

#include "services/admission/wire/admission.hpp"
#include "services/common/credentials.hpp"
#include "services/topics/port.hpp"

namespace grapevine::services::topics {

class Grants {
public:
    // `credentials` must outlive this object.
    Grants(const Credentials& credentials, const base::EndpointId& self) : credentials_(credentials), self_(self) {}

    // Checks the right against the peer's ticket for this node's mesh. `peer` may be this node.
    [[nodiscard]] base::Status may(const base::EndpointId& peer, wire::TopicRight right, std::string_view pattern);
    // Checks the right against the peering with the ticket's mesh, if there is one.
    [[nodiscard]] base::Status check_peering(base::ByteView ticket, wire::TopicRight right, std::string_view pattern);
    // As Port::peered_mesh_of().
    [[nodiscard]] std::string peered_mesh_of(const base::EndpointId& peer);
    // Checks whether this node has the right in its own mesh, or in any that it may visit.
    [[nodiscard]] base::Status may_anywhere(wire::TopicRight right, std::string_view pattern);
    // Returns for how much of `pattern` the ticket grants `right`, ignoring its validity period. The ticket must come
    // from a known authority.
    [[nodiscard]] Cover cover(base::ByteView ticket, const base::EndpointId& node, wire::TopicRight right,
                              std::string_view pattern);
    // Whether the ticket was issued to `node` by a known authority.
    [[nodiscard]] bool is_known(base::ByteView ticket, const base::EndpointId& node);
    // Returns nullopt if this node has no ticket for its closed mesh.
    [[nodiscard]] std::optional<wire::Patterns> own_publish_grants();

private:
    static constexpr std::size_t kTicketsMax = 4096;  // The cache is cleared when it is full.

    // Returns null if the ticket is malformed or its signature is invalid. Valid until the next call.
    [[nodiscard]] const wire::SignedTicket* open(base::ByteView ticket);

    const Credentials& credentials_;
    base::EndpointId self_;
    std::map<std::string, std::optional<wire::SignedTicket>, std::less<>> tickets_;
};

}  // namespace grapevine::services::topics
