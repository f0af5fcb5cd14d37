#include "services/admission/core/authority.hpp"

#include <algorithm>
#include <utility>

#include "base/encoding.hpp"
#include "services/admission/core/calendar.hpp"
#include "services/admission/wire/mesh_record.hpp"

namespace grapevine::admission {

namespace {

base::Error said_of(const std::string& what, const base::Error& error) {
    return {error.code, what + ": " + error.message};
}

std::string expiry_text(std::uint64_t expires_unix_s, base::WallTime wall) {
    return utc_text(expires_unix_s) + (has_expired(expires_unix_s, wall) ? " (expired)" : "");
}

}  // namespace

base::Result<wire::SignedTicket> make_ticket(const base::SecretKey& authority, wire::AdmissionTicket ticket,
                                             base::WallTime wall) {
    wire::Rights rights = wire::normalized(ticket.rights());
    ticket.types = std::move(rights.types);
    ticket.topics = std::move(rights.topics);
    ticket.signed_unix_ms = wall.unix_ms;
    const std::string what = "ticket for node " + ticket.node.short_hex();
    if (const auto valid = wire::check(ticket); !valid) return tl::unexpected(said_of(what, valid.error()));
    if (has_expired(ticket.expires_unix_s, wall))
        return base::invalid(what + ": expiry: " + utc_text(ticket.expires_unix_s) + " has passed");
    if (!ticket.issuance && ticket.expires_unix_s > wall.unix_ms / 1000 + wire::kHandSignedLifeMaxS)
        return base::invalid(what + ": expiry: at most two years from now, or it could outlast a removal");
    return wire::sign_ticket(authority, std::move(ticket));
}

std::uint64_t removal_expiry(const wire::AdmissionTicket* ticket, base::WallTime wall) {
    const std::uint64_t now_s = wall.unix_ms / 1000;
    std::uint64_t last = ticket != nullptr ? ticket->expires_unix_s : 0;
    if (ticket != nullptr && ticket->issuance) {
        const wire::IssuerCertificate& limits = ticket->issuance->certificate.value;
        last = std::max(last, std::min(now_s + limits.ticket_life_s, limits.expires_unix_s)) + limits.grace_s;
    }
    return std::min(wire::kExpiryMax, std::max(last, now_s + wire::kHandSignedLifeMaxS) + 2 * wire::kClockSkewMaxS);
}

std::vector<TextRow> describe(const wire::SignedTicket& signed_ticket, base::WallTime wall) {
    const wire::AdmissionTicket& ticket = signed_ticket.value;
    std::vector<TextRow> rows{
        {"mesh", ticket.mesh}, {"node", ticket.node.hex()}, {"use", std::string(wire::name(ticket.use))}};
    if (ticket.use == wire::AdmissionUse::member)
        rows.push_back({"types", ticket.types.empty() ? "any" : base::joined(ticket.types)});
    if (ticket.is_for_leaf()) rows.push_back({"role", "leaf only"});
    if (!ticket.host().empty()) rows.push_back({"host name", ticket.host()});
    for (const wire::TopicGrant& grant : ticket.topics)
        rows.push_back({std::string(wire::name(grant.right)), grant.pattern});
    if (ticket.control != wire::Control::none) rows.push_back({"control", std::string(wire::name(ticket.control))});
    rows.push_back({"signed", utc_text(ticket.signed_unix_ms / 1000)});
    rows.push_back({"expires", expiry_text(ticket.expires_unix_s, wall)});
    if (ticket.issuance) rows.push_back({"issuer", ticket.issuer()->hex()});
    rows.push_back({"authority", signed_ticket.authority.hex()});
    return rows;
}

}  // namespace grapevine::admission
