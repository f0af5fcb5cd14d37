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
    // `credentials` outlives this.
    Grants(const Credentials& credentials, const base::EndpointId& self) : credentials_(credentials), self_(self) {}

    // By the ticket with which the peer was admitted to this node's mesh, or by this node's own.
    [[nodiscard]] base::Status may(const base::EndpointId& peer, wire::TopicRight right, std::string_view pattern);
    // The same for this node, in its mesh or in any that it may visit.
    [[nodiscard]] base::Status may_anywhere(wire::TopicRight right, std::string_view pattern);
    // How much of the pattern the ticket gives its node this right to, whatever its dates say. It must be of an
    // authority that this node knows.
    [[nodiscard]] Cover cover(base::ByteView ticket, const base::EndpointId& node, wire::TopicRight right,
                              std::string_view pattern);
    // Whether it is this node's, and of such an authority.
    [[nodiscard]] bool is_known(base::ByteView ticket, const base::EndpointId& node);
    // Nothing: this node has no ticket for its closed mesh.
    [[nodiscard]] std::optional<wire::Patterns> own_publish_grants();

private:
    static constexpr std::size_t kTicketsMax = 4096;  // Remembered. Beyond it all are forgotten.

    // Null: it is none, or its signature is false. Valid until the next call.
    [[nodiscard]] const wire::SignedTicket* open(base::ByteView ticket);

    const Credentials& credentials_;
    base::EndpointId self_;
    std::map<std::string, std::optional<wire::SignedTicket>, std::less<>> tickets_;
};

}  // namespace grapevine::services::topics
