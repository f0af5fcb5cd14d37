#pragma once

// Raises the health issues of admission: peers refuse this node; its admission ticket expires soon, has expired or was
// revoked; the mesh has no issuer; or this issuer's certificate expires. The text combines the peer's reason with this
// node's own settings.

#include <optional>
#include <string>

#include "services/admission/admission.hpp"
#include "services/common/node_view.hpp"
#include "telemetry/health.hpp"

namespace grapevine::services {

class AdmissionHealth {
public:
    // Arguments passed by reference must outlive this object.
    AdmissionHealth(const Admission& admission, const NodeView& view, telemetry::HealthBoard& board, std::string mesh)
        : admission_(admission), view_(view), board_(board), mesh_(std::move(mesh)) {}

    // `event` is the variant of all node events.
    template <typename Event>
    void on_event(const Event& event) {
        forget_old_refusal();
        if (const auto* news = std::get_if<AdmissionNews>(&event)) on_news(*news);
        if (const auto* replaced = std::get_if<TicketReplaced>(&event)) on_ticket(*replaced);
        const auto* neighbor = std::get_if<node::MeshNeighborChanged>(&event);
        if (neighbor != nullptr && neighbor->change == node::NeighborChange::up) on_neighbor_up();
    }

    // Call regularly, for a node without events. Ends the report of a refusal that has not been repeated.
    void forget_old_refusal();

private:
    void on_neighbor_up();
    void on_news(const AdmissionNews& news);
    void on_ticket(const TicketReplaced& replaced);
    void on_issuer_news(const AdmissionNews& news);
    [[nodiscard]] std::string how_to_return() const;
    [[nodiscard]] std::string how_to_renew() const;
    [[nodiscard]] bool may_read_why_soon(const AdmissionNews& news);
    [[nodiscard]] std::string refusal_text(const AdmissionNews& news) const;

    const Admission& admission_;
    const NodeView& view_;
    telemetry::HealthBoard& board_;
    std::string mesh_;
    std::optional<base::TimePoint> refused_at_;  // The first refusal that gave no reason.
    std::optional<base::TimePoint> last_refusal_;
};

}  // namespace grapevine::services
