#pragma once

// Keeps the roster of a closed mesh (services/admission/core/roster.hpp). On an issuer, it also creates and redeems
// invitations, renews tickets and signs records (services/admission/core/issuer.hpp). docs/design/0012-issuers.md gives
// the reasons.
//
// Rules
//  1. A node without a valid ticket gets no session. Its hello carries its application or its expired ticket, and the
//     refusal carries the answer. A member renews with RenewTicket.
//  2. The use of an invitation is saved before the ticket is sent. If saving fails, no ticket is issued.
//  3. A node that cannot renew a ticket itself refers the ticket's holder, and nobody else, to the issuers it knows.
//  4. A member that shows no ticket, because its file is damaged, gets the one from the roster. So does one whose
//     ticket was revoked with its issuer, if the revocation spares it with another ticket. That answer carries the
//     revocation, which proves to the member that it must give up its own.
//  5. For a token that makes an issuer, the authority's key is held in memory until the token is used, is withdrawn or
//     expires. It is never saved, so a restart makes that token useless.

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/admission/admission.hpp"
#include "services/admission/core/issuer.hpp"
#include "services/admission/record_exchange.hpp"
#include "services/admission/store.hpp"

namespace grapevine::services {

class Issuing final : public node::Service {
public:
    Issuing(const node::Context& context, Admission& admission, RecordExchange& exchange, ReportAdmission report);

    // Makes this node an issuer, or replaces its certificate. It then signs its own ticket. Fails if the certificate
    // is for another node or authority, is revoked or expired, or does not allow this node's type.
    base::Status set_certificate(const wire::SignedCertificate& certificate, base::TimePoint now);

    // The next five methods return `denied` if this node is not an issuer, and the errors of admission::Issuer. `key`
    // is the public half of wire::invitation_key(). `authority` is required if the terms make an issuer.
    base::Result<wire::SignedInvitation> invite(const base::EndpointId& key, const admission::InvitationTerms& terms,
                                                std::vector<wire::TransportAddr> addrs, base::TimePoint now,
                                                const base::SecretKey* authority = nullptr);
    // Withdraws an invitation. Nodes that already used it remain members.
    base::Status withdraw(const base::EndpointId& key, base::TimePoint now);
    base::Status remove(const base::EndpointId& node, base::TimePoint now);
    base::Status amend(const base::EndpointId& node, const admission::Amendment& amendment, base::TimePoint now);
    // Fails if the mesh has two authorities, and one of them has not removed the node.
    [[nodiscard]] base::Status check_removed(const base::EndpointId& node) const;
    // Fails if an authority that is trusted here has not revoked the issuer.
    [[nodiscard]] base::Status check_revoked(const base::EndpointId& issuer) const;
    // Signs and publishes a peering with another mesh. Overwrites its `changed_unix_ms`.
    base::Status peer(wire::Peering peering, base::TimePoint now);

    // Admits a program on this host with this node's rights. This node need not be an issuer.
    [[nodiscard]] base::Result<wire::SignedTicket> derive_ticket(const base::EndpointId& program) const;

    // `listener` is called at once when the roster gets another ticket for a member, except by take_shared().
    void on_new_ticket(std::function<void(const base::EndpointId&)> listener) { on_new_ticket_ = std::move(listener); }
    // Notes a ticket that another issuer has sent (roster_sharing.hpp), if it is valid.
    void take_shared(base::ByteView envelope);
    // `quiet_for` says how long a leaf that has just gone had not been heard. That time does not count as seen.
    void set_quiet_for(std::function<base::Duration(const base::EndpointId&)> quiet_for) {
        quiet_for_ = std::move(quiet_for);
    }

    // The other issuers, with their last addresses: those in the directory first, then the most recently seen.
    [[nodiscard]] std::vector<wire::EndpointAddr> issuers() const;
    // The issuers in the directory, including this node.
    [[nodiscard]] const std::set<base::EndpointId>& present_issuers() const { return present_issuers_; }

    // Returns null if this node is not an issuer.
    [[nodiscard]] const wire::SignedCertificate* certificate() const { return certificate_ ? &*certificate_ : nullptr; }
    [[nodiscard]] const admission::Invitations& invitations() const { return invitations_; }
    [[nodiscard]] const admission::Roster& roster() const { return roster_; }
    // Returns the node's name, or a prefix of its id if it is unknown.
    [[nodiscard]] std::string name_of(const base::EndpointId& node) const;

private:
    void on_start() override;
    void on_deadline(base::Now now, node::Work& work) override;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const override { return stored_roster_.due(); }
    void on_leave() override;
    void check_health(telemetry::HealthBoard& board, base::TimePoint now) const override;
    void add_counters(std::vector<node::NamedCounter>& counters) const override;
    [[nodiscard]] std::optional<node::Terms> terms(const wire::MeshFrame& frame) const override;
    void on_frame(const node::Peer& from, node::ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint now,
                  node::Work& work) override;
    void on_directory_changed(const directory::Effects& changes) override;
    void on_contact_changed(const node::ContactChanged& change) override;
    void on_peer_up(const node::Peer& peer, base::TimePoint now, node::Work& work) override;
    void on_peer_down(const base::EndpointId& peer, node::PeerRole standing) override;

    [[nodiscard]] admission::Gatekeeper& gatekeeper() const { return admission_.state().gatekeeper(); }
    [[nodiscard]] base::WallTime wall() const { return admission_.state().estimate(kernel_.now()); }
    [[nodiscard]] base::Status check_certificate(const wire::SignedCertificate& certificate) const;
    [[nodiscard]] base::Result<admission::Issuer> issuer() const;
    [[nodiscard]] base::Result<wire::SignedTicket> own_ticket_by(const wire::SignedCertificate& certificate) const;
    [[nodiscard]] std::optional<wire::TicketAnswer> on_refused_hello(const base::EndpointId& peer,
                                                                     base::ByteView shown);
    [[nodiscard]] wire::TicketAnswer redeem(const base::EndpointId& peer, base::ByteView application);
    [[nodiscard]] base::Result<std::string> host_for(const wire::Application& application,
                                                     const admission::InvitationTerms& terms) const;
    [[nodiscard]] wire::TicketAnswer with_certificate(wire::TicketAnswer answer, const base::EndpointId& key,
                                                      const base::EndpointId& peer);
    [[nodiscard]] std::optional<wire::TicketAnswer> renew(const base::EndpointId& peer, base::ByteView ticket);
    [[nodiscard]] wire::TicketAnswer with_issuers(wire::TicketAnswer answer) const;
    void withdraw_tokens_of_former_managers();
    base::Status change_invitations(const base::EndpointId& key,
                                    const std::optional<admission::InvitationState>& before);
    void note(const base::EndpointId& node);
    void note(const wire::SignedTicket& ticket, std::string_view type, const std::vector<wire::TransportAddr>& addrs);
    void note(admission::Roster::Change change);
    void put(const wire::SignedTicket& ticket, std::string_view type, const std::vector<wire::TransportAddr>& addrs);
    void note_gone(const base::EndpointId& node);
    [[nodiscard]] wire::AdmissionTicket with_amendments(const wire::SignedTicket& ticket) const;
    void merge_amendments(const wire::SignedTicket& ticket);
    void on_removal(const wire::SignedRecord& record, const wire::Removal& removal);
    void note_successor(const base::EndpointId& node);
    void on_record(const wire::SignedRecord& record);
    void prolong(const wire::SignedRecord& record);
    void repeat_removals();
    void load_certificate();
    void look_after_certificate();
    static std::string grants_text(const wire::Rights& rights);
    void audit(std::string action, const base::EndpointId& by, std::string text);

    node::Kernel& kernel_;
    const base::SecretKey& key_;
    const node::MeshConfig& config_;
    const directory::Directory& directory_;
    Admission& admission_;
    RecordExchange& exchange_;
    ReportAdmission report_;
    StoredValue stored_certificate_, stored_invitations_, stored_roster_;
    std::optional<wire::SignedCertificate> certificate_;
    admission::Invitations invitations_;
    std::map<base::EndpointId, base::SecretKey> authorities_;  // By the key of the invitation.
    wire::SignedCertificate delegated_;  // The last one signed with these, in case its answer was lost.
    admission::Roster& roster_;
    std::function<void(const base::EndpointId&)> on_new_ticket_;
    std::function<base::Duration(const base::EndpointId&)> quiet_for_;
    std::set<base::EndpointId> present_issuers_;
    base::TimePoint upkeep_at_{};  // Needs no timer, because the gatekeeper wakes the node every minute.
    bool has_warned_ = false;      // The certificate's expiry warning was given.
    std::uint64_t redeemed_ = 0, renewed_ = 0, refused_tokens_ = 0;
};

}  // namespace grapevine::services
