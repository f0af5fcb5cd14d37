#pragma once

// Lets issuers tell each other of the members that no directory shows: leaves, and those that are away. When an issuer
// is removed, only the members that another one knows stay admitted (docs/design/0012-issuers.md).
//
// Rules
//  1. An issuer that appears, or has restarted, is sent all such tickets. After that it is sent each new one. So a
//     leaf's coming and going costs nothing, and its admission and each renewal cost one ticket.
//  2. Pages are sent one at a time. After a failure, all tickets are sent again, kRetryAfter later.
//  3. The receiver verifies each ticket, and counts its member as first seen now, by its own clock.

#include <map>
#include <optional>
#include <set>

#include "services/admission/admission.hpp"
#include "services/admission/issuing.hpp"

namespace grapevine::services {

class RosterSharing final : public node::Service {
public:
    static constexpr base::Duration kGatherFor = std::chrono::milliseconds(200);  // So that a mass join fills pages.
    static constexpr base::Duration kRetryAfter = std::chrono::seconds(15);

    RosterSharing(const node::Context& context, Admission& admission, Issuing& issuing);

private:
    struct Receiver {
        std::uint64_t started_unix_ms = 0;
        std::set<base::EndpointId> unsent{};  // Bounded by the roster.
        std::optional<node::ExchangeId> sending{};
        base::TimePoint send_at{};
    };

    void on_directory_changed(const directory::Effects& /*changes*/) override { find_receivers(); }
    void on_deadline(base::Now now, node::Work& work) override;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const override;
    [[nodiscard]] std::optional<node::Terms> terms(const wire::MeshFrame& frame) const override;
    void on_frame(const node::Peer& from, node::ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint now,
                  node::Work& work) override;
    void on_exchange_over(const base::EndpointId& peer, node::ExchangeId exchange, std::string_view error,
                          base::TimePoint now, node::Work& work) override;

    [[nodiscard]] bool is_shared(const base::EndpointId& member) const;
    void find_receivers();
    void queue(Receiver& receiver, const base::EndpointId& member);
    void queue_all(Receiver& receiver);
    void send_page(const base::EndpointId& to, Receiver& receiver);

    node::Context context_;
    Issuing& issuing_;
    std::map<base::EndpointId, Receiver> receivers_;  // The other issuers in the directory, if this node is one.
};

}  // namespace grapevine::services
