#pragma once

// Signs invitations, tickets and records within the limits of an issuer's certificate
// (services/admission/wire/issuer_certificate.hpp). The caller provides the time, and stores the invitations.
//
// Rules
//  1. A ticket has the lifetime that the certificate specifies, but never outlasts the certificate. The issuer's own
//     ticket lasts as long as the certificate, because the issuer could sign another at any time.
//  2. Only issuer-signed tickets are renewed, with the same rights. Tickets signed by the authority are not extended.
//  3. A node that was removed needs an invitation that was made after its removal.
//  4. A removal lasts until every ticket that it voids has lapsed. An issuer that learns of a removal late may have
//     renewed the ticket meanwhile, so it signs a longer removal (prolonged()).
//  5. An amendment dates only the fields that it changes. Two that were made without knowledge of each other void each
//     other's successor, and any issuer that knows both signs their merge (reissue()). So no right comes back.

#include <optional>
#include <vector>

#include "services/admission/core/invitations.hpp"
#include "services/admission/core/records.hpp"
#include "services/admission/core/roster.hpp"
#include "services/admission/wire/admission_messages.hpp"

namespace grapevine::admission {

// How long before expiry an issuer is warned about its certificate, and peering records are signed again.
inline constexpr std::uint64_t kCertificateEndsS = 60 * 86'400;

// The changes to a member. What is absent stays.
struct Amendment {
    std::optional<std::string> host{}, type{};
    std::optional<std::vector<wire::TopicGrant>> topics{};
    std::optional<wire::Control> control{};
};

class Issuer {
public:
    // `key` belongs to the issuer that the certificate names. Both must outlive this object.
    Issuer(const base::SecretKey& key, const wire::SignedCertificate& certificate)
        : key_(key), certificate_(certificate) {}

    // Fails if the certificate has expired. Every function below makes this check.
    [[nodiscard]] base::Status check_valid(base::WallTime wall) const;

    // The issuer's own ticket.
    [[nodiscard]] base::Result<wire::SignedTicket> admit_self(wire::Rights rights, base::WallTime wall,
                                                              std::string host = {}) const;
    // `addrs` are the issuer's addresses, best first. Errors name the term that exceeds the certificate or a limit.
    base::Result<wire::SignedInvitation> invite(Invitations& invitations, const base::EndpointId& key,
                                                InvitationTerms terms, std::vector<wire::TransportAddr> addrs,
                                                base::WallTime wall) const;
    // `peer` must be authenticated. An unknown invitation is rejected before any signature check, so guesses are cheap.
    // `host` becomes the node's host name.
    wire::TicketAnswer redeem(Invitations& invitations, const base::EndpointId& peer, base::ByteView application,
                              const Records& records, base::WallTime wall, std::string host = {}) const;
    // The ticket must have passed Gatekeeper::examine_renewable().
    [[nodiscard]] wire::TicketAnswer renew(wire::AdmissionTicket ticket, base::WallTime wall) const;

    // Gives a member other rights, or another host name. The record voids `ticket`, and carries its successor. Fails if
    // the node is an issuer, or if its old or new rights exceed the certificate.
    [[nodiscard]] base::Result<wire::SignedRecord> amend(wire::AdmissionTicket ticket, const Amendment& amendment,
                                                         const Records& records, base::WallTime wall) const;
    // Signs `ticket` as it is, usually the result of wire::merged(), and returns a record that carries it.
    [[nodiscard]] base::Result<wire::SignedRecord> reissue(const wire::AdmissionTicket& ticket,
                                                           base::WallTime wall) const;
    // Fails if a successor would expire before this ticket was signed. It would void the ticket for good, and might
    // have lapsed already.
    [[nodiscard]] base::Status check_clock(const wire::AdmissionTicket& ticket, base::WallTime wall) const;
    // Revokes a ticket that a narrower one has replaced. Returns nullopt if this issuer is not allowed to.
    [[nodiscard]] std::optional<wire::SignedRecord> supersede(const wire::AdmissionTicket& older,
                                                              const wire::SignedTicket& newer,
                                                              base::WallTime wall) const;
    // `ticket` is the node's newest one, or null. Fails if the node is an issuer, or has a type that we may not grant.
    [[nodiscard]] base::Result<wire::SignedRecord> remove(const base::EndpointId& node,
                                                          const wire::AdmissionTicket* ticket,
                                                          base::WallTime wall) const;
    // Like remove(), but spares any admission of the node that is later than that of `ticket`. If an issuer has
    // signed `original`, its revocation voids the result too.
    [[nodiscard]] base::Result<wire::SignedRecord> repeat_removal(const wire::SignedRecord& original,
                                                                  const wire::AdmissionTicket& ticket,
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
    // Returns when a ticket signed now would stop being renewable.
    [[nodiscard]] std::uint64_t lapse_of_new(base::WallTime wall) const;
    [[nodiscard]] base::Result<wire::SignedRecord> sign(wire::MeshRecord record, base::WallTime wall) const;

    const base::SecretKey& key_;
    const wire::SignedCertificate& certificate_;
};

// Signs, as the authority, the records that revoke a compromised issuer. The nodes in `kept` remain members, with the
// rights in those tickets. `trusted` holds the issuer's records from before the theft. They are signed again and come
// first in the result, so that none lapses in between.
base::Result<std::vector<wire::SignedRecord>> revoke_issuer(const base::SecretKey& authority,
                                                            const wire::IssuerCertificate& stolen,
                                                            const std::vector<wire::AdmissionTicket>& kept,
                                                            std::vector<wire::MeshRecord> trusted, base::WallTime wall);

}  // namespace grapevine::admission
