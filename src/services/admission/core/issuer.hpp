#pragma once

// What an issuer signs, within its certificate (services/admission/wire/issuer_certificate.hpp): invitations, tickets
// and records. These are pure functions; the caller provides the time, and keeps the invitations.
//
// Rules
//  1. A ticket lasts for the certificate's ticket life, and ends with the certificate at the latest.
//  2. Only a ticket of an issuer is renewed, with the same rights. The authority's own tickets end when it said.
//  3. A node that was removed needs an invitation that was made after its removal.
//  4. A removal lasts until every ticket that it voids has lapsed. An issuer that hears of one late may have renewed
//     the ticket meanwhile, so it signs a longer one (prolonged()).
//  5. Nothing is signed while the clock is before the certificate's date, as on a machine that has just booted without
//     a clock.

#include <optional>
#include <vector>

#include "services/admission/core/invitations.hpp"
#include "services/admission/core/records.hpp"
#include "services/admission/core/roster.hpp"
#include "services/admission/wire/admission_messages.hpp"

namespace grapevine::admission {

// How long before expiry an issuer is warned about its certificate, and peering records are signed again.
inline constexpr std::uint64_t kCertificateEndsS = 60 * 86'400;

class Issuer {
public:
    // `key` belongs to the issuer that the certificate names. Both outlive this object.
    Issuer(const base::SecretKey& key, const wire::SignedCertificate& certificate)
        : key_(key), certificate_(certificate) {}

    // Errors: the certificate has expired, or the clock is wrong. Every function below checks that.
    [[nodiscard]] base::Status check_valid(base::WallTime wall) const;

    // The issuer's own ticket.
    [[nodiscard]] base::Result<wire::SignedTicket> admit_self(wire::Rights rights, base::WallTime wall) const;
    // `addrs` are the issuer's addresses, best first. Errors name the term that exceeds the certificate or a limit.
    base::Result<wire::SignedInvitation> invite(Invitations& invitations, const base::EndpointId& key,
                                                InvitationTerms terms, std::vector<wire::TransportAddr> addrs,
                                                base::WallTime wall) const;
    // `peer` must be authenticated. An unknown invitation is rejected before any signature check, so guesses are cheap.
    wire::TicketAnswer redeem(Invitations& invitations, const base::EndpointId& peer, base::ByteView application,
                              const Records& records, base::WallTime wall) const;
    // The ticket has passed Gatekeeper::examine_renewable().
    [[nodiscard]] wire::TicketAnswer renew(wire::AdmissionTicket ticket, base::WallTime wall) const;

    // Revokes a ticket that a narrower one has replaced. Nothing: this issuer may not.
    [[nodiscard]] std::optional<wire::SignedRecord> supersede(const wire::AdmissionTicket& older,
                                                              base::WallTime wall) const;
    // `ticket` is the node's newest one, or null. Fails if the node is an issuer, or has a type that we may not grant.
    [[nodiscard]] base::Result<wire::SignedRecord> remove(const base::EndpointId& node,
                                                          const wire::AdmissionTicket* ticket,
                                                          base::WallTime wall) const;
    [[nodiscard]] base::Result<wire::SignedRecord> peer(wire::Peering peering, base::WallTime wall) const;
    // Signs the record again with a later expiry, or returns nothing if it lasts long enough. Call it for each new
    // removal, and periodically for each peering.
    [[nodiscard]] std::optional<wire::SignedRecord> prolonged(const wire::SignedRecord& record,
                                                              base::WallTime wall) const;

private:
    [[nodiscard]] const wire::IssuerCertificate& limits() const { return certificate_.value; }
    [[nodiscard]] base::Result<wire::SignedTicket> issue(const base::EndpointId& node, wire::Rights rights,
                                                         wire::Issuance issuance, base::WallTime wall) const;
    // When a ticket that this issuer signs now lapses.
    [[nodiscard]] std::uint64_t lapse_of_new(base::WallTime wall) const;
    [[nodiscard]] base::Result<wire::SignedRecord> sign(wire::MeshRecord record, base::WallTime wall) const;

    const base::SecretKey& key_;
    const wire::SignedCertificate& certificate_;
};

// What the authority signs to revoke a stolen issuer. The nodes of the tickets in `kept` stay, with the rights that
// these give. `trusted` are the issuer's records from before the theft, which the authority signs again. They come
// first, so that none lapses in between.
base::Result<std::vector<wire::SignedRecord>> revoke_issuer(const base::SecretKey& authority,
                                                            const wire::IssuerCertificate& stolen,
                                                            const std::vector<wire::AdmissionTicket>& kept,
                                                            std::vector<wire::MeshRecord> trusted, base::WallTime wall);

}  // namespace grapevine::admission
