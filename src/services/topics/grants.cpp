#include "services/topics/grants.hpp"

#include <algorithm>

namespace grapevine::services::topics {

namespace {

bool has_right(const wire::SignedTicket* ticket, wire::TopicRight right, std::string_view pattern) {
    return ticket != nullptr && wire::grants(ticket->value.topics, right, pattern);
}

}  // namespace

const wire::SignedTicket* Grants::open(base::ByteView ticket) {
    auto known = tickets_.find(base::as_text(ticket));
    if (known == tickets_.end()) {
        if (tickets_.size() >= kTicketsMax) tickets_.clear();
        auto opened = wire::open_ticket(ticket);
        known = tickets_.emplace(base::as_text(ticket), opened ? std::optional(*opened) : std::nullopt).first;
    }
    return known->second ? &*known->second : nullptr;
}

base::Status Grants::may(const base::EndpointId& peer, wire::TopicRight right, std::string_view pattern) {
    if (!credentials_.authority()) return {};
    const wire::SignedTicket* ticket = open(peer == self_ ? credentials_.own_ticket() : credentials_.ticket_of(peer));
    const wire::Peering* peering = ticket != nullptr ? credentials_.peering(ticket->value.mesh) : nullptr;
    const std::string verb(wire::name(right));
    if (peering != nullptr && !wire::grants(peering->visitors.topics, right, pattern))
        return base::fail(base::ErrorCode::denied, "mesh " + peering->mesh + " has no --" + verb +
                                                       " here that covers '" + std::string(pattern) +
                                                       "' (grapevine peer)");
    if (has_right(ticket, right, pattern)) return {};
    return base::fail(
        base::ErrorCode::denied,
        "node " + peer.short_hex() + " has no admission ticket with a --" + verb + " that covers '" +
            std::string(pattern) +
            (ticket != nullptr && ticket->value.issuance ? "' (grapevine invite)" : "' (grapevine mesh admit)"));
}

base::Status Grants::may_anywhere(wire::TopicRight right, std::string_view pattern) {
    for (const base::ByteView ticket : credentials_.visit_tickets())
        if (has_right(open(ticket), right, pattern)) return {};
    return may(self_, right, pattern);
}

bool Grants::may_hold(base::ByteView ticket, const wire::Patterns& patterns) {
    const wire::SignedTicket* opened = open(ticket);
    return opened != nullptr && std::ranges::any_of(opened->value.topics, [&](const wire::TopicGrant& grant) {
               return grant.right != wire::TopicRight::subscribe && std::ranges::any_of(patterns, [&](const auto& one) {
                          return wire::overlaps(grant.pattern, one);
                      });
           });
}

bool Grants::grants(base::ByteView ticket, const wire::Batch& batch) {
    const wire::SignedTicket* opened = open(ticket);
    if (opened == nullptr || opened->value.node != batch.log.publisher) return false;
    if (opened->value.expires_unix_s <= batch.unix_ms / 1000) return false;
    const base::EndpointId authority = opened->authority;
    const auto is_granted_by = [&](const std::vector<wire::TopicGrant>& topics) {
        return std::ranges::all_of(batch.sections, [&](const wire::BatchSection& section) {
            return section.body.empty() || wire::grants(topics, wire::TopicRight::publish, section.topic);
        });
    };
    if (!is_granted_by(opened->value.topics)) return false;
    if (const wire::Peering* peering = credentials_.peering(opened->value.mesh))
        return peering->authority == authority && is_granted_by(peering->visitors.topics);
    return credentials_.trusts(authority) || std::ranges::any_of(credentials_.visit_tickets(), [&](base::ByteView own) {
               const wire::SignedTicket* visit = open(own);
               return visit != nullptr && visit->authority == authority;
           });
}

bool Grants::was_granted(const wire::Batch& batch, base::ByteView current) {
    return grants(batch.ticket, batch) || grants(current, batch);
}

}  // namespace grapevine::services::topics
