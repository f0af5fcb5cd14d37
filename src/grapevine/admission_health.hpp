#pragma once

// Raises the health issues of admission: peers refuse this node, or its admission ticket expires soon, has expired or
// was revoked; no issuer is there, or its certificate ends. The text combines the peer's reason with this node's own
// settings.

#include <optional>
#include <string>

#include "io/host.hpp"
#include "stack/stack_types.hpp"

namespace grapevine {

class AdmissionHealth {
public:
    // `host` outlives this.
    AdmissionHealth(io::Host& host, std::string mesh) : host_(host), mesh_(std::move(mesh)) {}

    void on_event(const stack::Event& event);

private:
    void on_news(const stack::AdmissionNews& news);
    void on_ticket(const stack::TicketReplaced& replaced);
    void on_issuer_news(const stack::AdmissionNews& news);
    [[nodiscard]] bool is_renewable() const;
    [[nodiscard]] std::string how_to_renew() const;
    [[nodiscard]] bool may_read_why_soon(const stack::AdmissionNews& news);
    [[nodiscard]] std::string refusal_text(const stack::AdmissionNews& news) const;

    io::Host& host_;
    std::string mesh_;
    std::optional<base::TimePoint> refused_at_;  // Without a reason, for the first time.
};

}  // namespace grapevine
