#include "services/admission/core/examination.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/encoding.hpp"
#include "services/admission/core/calendar.hpp"

namespace grapevine::admission {

namespace {

std::string quote(std::string_view text) {
    return "'" + base::printable(text) + "'";
}

bool admits(const wire::AdmissionTicket& ticket, Use wanted) {
    return ticket.use == wanted || ticket.use == Use::member;
}

bool admits(const wire::AdmissionTicket& ticket, const Applicant& applicant) {
    return applicant.wanted == Use::visitor || ticket.types.empty() ||
           std::find(ticket.types.begin(), ticket.types.end(), applicant.type) != ticket.types.end();
}

std::string removal_text(const wire::SignedRecord& record) {
    if (const auto* revocation = std::get_if<wire::IssuerRevocation>(&record.value.content))
        return "is revoked together with its issuer " + revocation->issuer.short_hex();
    if (std::get<wire::Removal>(record.value.content).is_replacement) return "is revoked: a later one has replaced it";
    return "is revoked: its node was removed by " + wire::signer_of(record).short_hex();
}

// Checks the ticket's fields and returns the first reason to deny it.
std::optional<Denial> objection(const Rules& rules, const Applicant& applicant, const wire::AdmissionTicket& ticket,
                                bool by_authority, base::WallTime wall) {
    const auto deny = [&](Cause cause, const std::string& why) { return Denial{cause, "ticket " + why}; };
    if (ticket.mesh != rules.mesh)
        return deny(Cause::other_mesh, "is for mesh " + quote(ticket.mesh) + ", not " + quote(rules.mesh));
    if (ticket.node != applicant.id)
        return deny(Cause::other_node, "is for node " + ticket.node.short_hex() + ", not " + applicant.id.short_hex());
    if (!admits(ticket, applicant.wanted)) return deny(Cause::wrong_use, "is a visitor's, not a member's");
    if (!admits(ticket, applicant)) return deny(Cause::wrong_type, "is not for type " + quote(applicant.type));
    if (has_expired(ticket.expires_unix_s, wall))
        return deny(Cause::expired, "expired " + utc_text(ticket.expires_unix_s) +
                                        " by this node's clock, which says " + utc_text(wall.unix_ms / 1000));
    if (const auto* record =
            by_authority && rules.records != nullptr ? rules.records->voiding(rules.authority, ticket) : nullptr)
        return deny(Cause::revoked, removal_text(*record));
    return std::nullopt;
}

}  // namespace

tl::expected<wire::SignedTicket, Denial> examine(const Rules& rules, const Applicant& applicant, base::WallTime wall,
                                                 base::VerificationMemo& memo) {
    const auto refuse = [](Denial denial) { return tl::unexpected<Denial>(std::move(denial)); };
    if (applicant.ticket.empty()) return refuse({Cause::no_ticket, "no ticket"});
    auto ticket = wire::read_ticket(applicant.ticket);
    if (!ticket) return refuse({static_cast<Cause>(ticket.error().fault), ticket.error().message});
    const bool by_authority = ticket->authority == rules.authority;  // An authority revokes only its own tickets.
    if (auto denial = objection(rules, applicant, ticket->value, by_authority, wall)) return refuse(*std::move(denial));
    if (!by_authority)
        return refuse({Cause::foreign_authority, "ticket is of authority " + ticket->authority.short_hex() + ", not " +
                                                     rules.authority.short_hex()});
    if (!wire::signature_holds(*ticket, &memo))
        return refuse({Cause::bad_signature, "ticket is not signed by authority " + rules.authority.short_hex()});
    return *std::move(ticket);
}

tl::expected<wire::SignedTicket, Denial> examine_but_expiry(const Rules& rules, const Applicant& applicant,
                                                            base::VerificationMemo& memo) {
    const auto ticket = wire::read_ticket(applicant.ticket);
    return examine(rules, applicant, {ticket ? (ticket->value.expires_unix_s - 1) * 1000 : 0}, memo);
}

}  // namespace grapevine::admission
