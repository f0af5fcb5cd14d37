#include "services/topics/grants.hpp"

#include <algorithm>

namespace grapevine::services::topics {

namespace {

bool has_right(const wire::SignedTicket* ticket, wire::TopicRight right, std::string_view pattern) {
    return ticket != nullptr && wire::grants(ticket->value.topics, right, pattern);
}

Cover cover_by(const std::vector<wire::TopicGrant>& grants, wire::TopicRight right, std::string_view pattern) {
    if (wire::grants(grants, right, pattern)) return Cover::all;
    const auto overlaps = [&](const wire::TopicGrant& one) {
        return one.right == right && wire::overlaps(one.pattern, pattern);
    };
    return std::ranges::any_of(grants, overlaps) ? Cover::part : Cover::none;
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

base::Status Grants::check_peering(base::ByteView ticket, wire::TopicRight right, std::string_view pattern) {
    const wire::SignedTicket* opened = open(ticket);
    const wire::Peering* peering = opened != nullptr ? credentials_.peering(opened->value.mesh) : nullptr;
    if (peering == nullptr || wire::grants(peering->visitors.topics, right, pattern)) return {};
    return base::fail(base::ErrorCode::denied, "mesh " + peering->mesh + " has no --" + std::string(wire::name(right)) +
                                                   " here that covers '" + std::string(pattern) + "' (grapevine peer)");
}

base::Status Grants::may(const base::EndpointId& peer, wire::TopicRight right, std::string_view pattern) {
    if (!credentials_.authority()) return {};
    const base::ByteView bytes = peer == self_ ? credentials_.own_ticket() : credentials_.ticket_of(peer);
    if (auto peered = check_peering(bytes, right, pattern); !peered) return peered;
    const wire::SignedTicket* ticket = open(bytes);
    if (has_right(ticket, right, pattern)) return {};
    const std::string verb(wire::name(right));
    return base::fail(base::ErrorCode::denied,
                      "node " + peer.short_hex() + " has no admission ticket with a --" + verb + " that covers '" +
                          std::string(pattern) +
                          (ticket != nullptr && ticket->value.principal  ? "' (grapevine set, for its host's node)"
                           : ticket != nullptr && ticket->value.issuance ? "' (grapevine set)"
                                                                         : "' (grapevine mesh admit)"));
}

std::string Grants::peered_mesh_of(const base::EndpointId& peer) {
    const wire::SignedTicket* ticket = peer != self_ ? open(credentials_.ticket_of(peer)) : nullptr;
    return ticket != nullptr && credentials_.peering(ticket->value.mesh) != nullptr ? ticket->value.mesh : "";
}

base::Status Grants::may_anywhere(wire::TopicRight right, std::string_view pattern) {
    for (const base::ByteView ticket : credentials_.visit_tickets())
        if (has_right(open(ticket), right, pattern)) return {};
    return may(self_, right, pattern);
}

std::optional<wire::Patterns> Grants::own_publish_grants() {
    if (!credentials_.authority()) return wire::Patterns{"**"};
    const wire::SignedTicket* ticket = open(credentials_.own_ticket());
    if (ticket == nullptr) return std::nullopt;
    wire::Patterns patterns;
    for (const wire::TopicGrant& grant : ticket->value.topics)
        if (grant.right == wire::TopicRight::publish) patterns.push_back(grant.pattern);
    return patterns;
}

bool Grants::is_known(base::ByteView ticket, const base::EndpointId& node) {
    const wire::SignedTicket* opened = open(ticket);
    if (opened == nullptr || opened->value.node != node) return false;
    const base::EndpointId authority = opened->authority;
    if (const wire::Peering* peering = credentials_.peering(opened->value.mesh)) return peering->authority == authority;
    return credentials_.trusts(authority) || std::ranges::any_of(credentials_.visit_tickets(), [&](base::ByteView own) {
               const wire::SignedTicket* visit = open(own);
               return visit != nullptr && visit->authority == authority;
           });
}

// A peering limits what the other mesh may publish here, but not which of its members may keep those events.
Cover Grants::cover(base::ByteView ticket, const base::EndpointId& node, wire::TopicRight right,
                    std::string_view pattern) {
    if (!is_known(ticket, node)) return Cover::none;
    const wire::AdmissionTicket& value = open(ticket)->value;
    const wire::Peering* peering = right == wire::TopicRight::publish ? credentials_.peering(value.mesh) : nullptr;
    const Cover own = cover_by(value.topics, right, pattern);
    return peering == nullptr ? own : std::min(own, cover_by(peering->visitors.topics, right, pattern));
}

}  // namespace grapevine::services::topics
