#pragma once

// Who may do what with which topics. In an open mesh everybody may do everything. In a closed one the admission tickets
// say it (wire::TopicGrant), and what they do not grant is denied. A member of a peered mesh needs a grant of its own
// ticket, and one of the peering.

#include <map>
#include <string_view>
#include <vector>

#include "services/common/credentials.hpp"
#include "wire/admission.hpp"
#include "wire/event_batch.hpp"

namespace grapevine::services::topics {

class Grants {
public:
    // `credentials` outlives this.
    Grants(const Credentials& credentials, const base::EndpointId& self) : credentials_(credentials), self_(self) {}

    // By the ticket with which the peer was admitted to this node's mesh, or by this node's own.
    [[nodiscard]] base::Status may(const base::EndpointId& peer, wire::TopicRight right, std::string_view pattern);
    // The same for this node, in its mesh or in any that it may visit.
    [[nodiscard]] base::Status may_anywhere(wire::TopicRight right, std::string_view pattern);
    // Whether the bearer of a ticket may hold any of these topics. Others are not told of them.
    [[nodiscard]] bool may_hold(base::ByteView ticket, const wire::Patterns& patterns);
    // By the ticket in the batch, or else by `current`. It must be of an authority that this node knows, and must not
    // have expired when the batch was made.
    [[nodiscard]] bool was_granted(const wire::Batch& batch, base::ByteView current);

private:
    static constexpr std::size_t kTicketsMax = 4096;  // Remembered. Beyond it all are forgotten.

    // Null: it is none, or its signature is false. Valid until the next call.
    [[nodiscard]] const wire::SignedTicket* open(base::ByteView ticket);
    [[nodiscard]] bool grants(base::ByteView ticket, const wire::Batch& batch);

    const Credentials& credentials_;
    base::EndpointId self_;
    std::map<std::string, std::optional<wire::SignedTicket>, std::less<>> tickets_;
};

}  // namespace grapevine::services::topics
