// Issuing: the removal of members, also while the mesh has two authorities.

#include <algorithm>

#include "services/admission/issuing.hpp"

namespace grapevine::services {

base::Status Issuing::remove(const base::EndpointId& node, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    const auto self = issuer();
    if (!self) return tl::unexpected(self.error());
    const admission::RosterEntry* member = roster_.find(node);
    const auto ticket = wire::read_ticket(member != nullptr ? member->ticket : base::ByteView());
    const auto record = self->remove(node, ticket ? &ticket->value : nullptr, wall());
    if (!record) return base::fail(record.error().code, name_of(node) + ": " + record.error().message);
    const base::Status told = exchange_.publish(record->envelope, now);
    withdraw_tokens_of_former_managers();
    return told ? check_removed(node) : told;
}

base::Status Issuing::check_removed(const base::EndpointId& node) const {
    const admission::Policy& policy = gatekeeper().policy();
    if (!policy.second_authority) return {};
    const admission::RosterEntry* member = roster_.find(node);
    const auto newest = wire::read_ticket(member != nullptr ? member->ticket : base::ByteView());
    for (const base::EndpointId& authority : {*policy.authority, *policy.second_authority}) {
        const auto removes = [&](const admission::KeptRecord* kept) {
            const auto& removal = std::get<wire::Removal>(kept->record.value.content);
            return kept->record.authority == authority && !removal.is_replacement &&
                   (!newest || newest->value.admitted_unix_ms() <= removal.admitted_until_unix_ms);
        };
        if (std::ranges::none_of(gatekeeper().records().removals_of(node), removes))
            return base::fail(base::ErrorCode::denied,
                              name_of(node) + ": is still admitted by any ticket from authority " +
                                  authority.short_hex() +
                                  "; remove it again, with --authority and that authority's file");
    }
    return {};
}

base::Status Issuing::check_revoked(const base::EndpointId& issuer) const {
    const admission::Policy& policy = gatekeeper().policy();
    for (const auto& authority : {policy.authority, policy.second_authority})
        if (authority && !gatekeeper().records().is_revoked(*authority, issuer))
            return base::fail(base::ErrorCode::denied,
                              name_of(issuer) + ": is not yet removed under authority " + authority->short_hex() +
                                  "; remove it again, with --authority and that authority's file");
    return {};
}

// Issuers renew the former authority's tickets under the new one, and one of them may have missed a removal.
void Issuing::repeat_removals() {
    const admission::Issuer self(key_, *certificate_);
    const admission::Records& records = gatekeeper().records();
    std::vector<wire::SignedRecord> repeated;
    for (const auto& [id, member] : roster_.members())
        if (auto ticket = wire::read_ticket(member.ticket);
            ticket && records.needs_token(ticket->authority, ticket->value) &&
            !records.needs_token(certificate_->authority, ticket->value))
            if (auto record =
                    self.repeat_removal(*records.voiding(ticket->authority, ticket->value), ticket->value, wall()))
                repeated.push_back(std::move(*record));
    for (const wire::SignedRecord& record : repeated)
        (void)exchange_.spread(record.envelope, kernel_.now());
}

}  // namespace grapevine::services
