#pragma once

// Obtains this node's first ticket from an issuer, and renews it. Does nothing if the authority signed the ticket.
//
// Rules
//  1. A ticket is renewed at a random time between a third and half of its lifetime, as DHCP renews a lease at half
//     (RFC 2131, section 4.4.5). So all issuers may be down for half a lifetime, minus the clock error.
//  2. A node asks a random issuer in the directory, with a backoff from 1 s to a hundredth of the lifetime, at most 10
//     minutes. An issuer's own ticket needs no renewal.
//  3. A node that has no neighbours, or whose ticket has expired, dials the issuers that it knows or was referred to,
//     one at a time, at least every 30 s. So does a removed node, because a thief may have removed it.
//  4. Any new ticket, also a program's, is sent to members in a digest. It is shown on the open sessions to other
//     meshes, and on those between a leaf and others than its parent, which get no digests. No connection is closed.
//  5. The node reports it when its directory has had no issuer for kIssuerMissedAfter.
//  6. The node takes only a ticket that renews or amends its own, or the one with which a revocation keeps it.
//  7. It also dials whoever has given it a ticket, a new issuer that has dialled it, and any member that does so while
//     the node has no neighbours. It may have forgotten their addresses.

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "services/admission/admission.hpp"
#include "services/admission/issuing.hpp"

namespace grapevine::services {

class Renewal final : public node::Service {
public:
    static constexpr base::Duration kIssuerMissedAfter = std::chrono::seconds(10);  // Longer than a restart.

    Renewal(const node::Context& context, node::Overlay& overlay, Admission& admission, Issuing& issuing,
            ReportAdmission report);

    // The last answer, if it contained no usable ticket.
    [[nodiscard]] const std::optional<wire::TicketAnswer>& refusal() const { return refusal_; }
    [[nodiscard]] bool is_due() const { return plan_ && wall().unix_ms >= plan_->due_unix_ms; }

private:
    // The renewal schedule for this node's ticket, if an issuer signed it.
    struct Plan {
        base::Bytes ticket;
        std::uint64_t due_unix_ms = 0;
        std::uint64_t expires_unix_s = 0;
        base::Duration backoff_max{};
    };

    void on_start() override { plan(), show_ticket(); }
    void on_deadline(base::Now now, node::Work& work) override;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const override;
    void on_peer_up(const node::Peer& peer, base::TimePoint now, node::Work& work) override;
    void on_peer_down(const base::EndpointId& peer, node::PeerRole standing) override;
    void on_refused(const base::EndpointId& peer, const wire::Refused& refusal) override;
    [[nodiscard]] std::optional<node::Terms> terms(const wire::MeshFrame& frame) const override;
    void on_frame(const node::Peer& from, node::ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint now,
                  node::Work& work) override;
    void on_directory_changed(const directory::Effects&) override { watch_issuers(); }

    [[nodiscard]] base::WallTime wall() const { return admission_.state().estimate(kernel_.now()); }
    void plan();
    void show_ticket();
    void look_after(base::Duration pause);
    void look();
    void ask();
    void knock();
    void take(wire::TicketAnswer answer);
    void watch_issuers();

    node::Kernel& kernel_;
    node::Work& work_;
    base::Rng& rng_;
    const node::Contacts& contacts_;
    bool is_leaf_;
    node::Overlay& overlay_;
    Admission& admission_;
    Issuing& issuing_;
    ReportAdmission report_;
    std::optional<Plan> plan_;
    // The next check is due when either clock reaches its time, because the monotonic clock may stop during suspend.
    base::TimePoint look_at_{};
    base::WallTime look_at_wall_{};
    base::Duration backoff_{};
    std::size_t knocks_ = 0;
    std::vector<wire::EndpointAddr> hints_;  // Whom to ask for a ticket, besides the known issuers.
    std::optional<wire::TicketAnswer> refusal_;
    // How many sessions there are with each peer of rule 4, and with a leaf's parent or a parent's leaves.
    std::map<std::pair<base::EndpointId, node::PeerRole>, std::size_t> without_digest_;
    base::Bytes shown_;
    std::optional<base::TimePoint> report_at_;  // When to report that no issuer is present.
    bool has_reported_ = false;
};

}  // namespace grapevine::services
