#pragma once

// Raises the health issues of admission: peers refuse this node, or its admission ticket expires soon, has expired or
// was revoked; no issuer is there, or its certificate ends. The text combines the peer's reason with this node's own
// settings.

#include <optional>
#include <string>

#include "host/stack/stack.hpp"
#include "host/stack/stack_types.hpp"
#include "telemetry/health.hpp"

namespace grapevine::stack {

class AdmissionHealth {
public:
    // The stack and the board outlive this.
    AdmissionHealth(const Stack& stack, telemetry::HealthBoard& board, std::string mesh)
        : stack_(stack), board_(board), mesh_(std::move(mesh)) {}

    void on_event(const Event& event, base::TimePoint now);

private:
    void on_news(const AdmissionNews& news);
    void on_ticket(const TicketReplaced& replaced);
    void on_issuer_news(const AdmissionNews& news);
    [[nodiscard]] bool is_renewable() const;
    [[nodiscard]] std::string how_to_renew() const;
    [[nodiscard]] bool may_read_why_soon(const AdmissionNews& news);
    [[nodiscard]] std::string refusal_text(const AdmissionNews& news) const;

    const Stack& stack_;
    telemetry::HealthBoard& board_;
    base::TimePoint now_;  // The time of the current event.
    std::string mesh_;
    std::optional<base::TimePoint> refused_at_;  // The first refusal that gave no reason.
};

}  // namespace grapevine::stack
