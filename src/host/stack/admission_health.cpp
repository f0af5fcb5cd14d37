#include "host/stack/admission_health.hpp"

#include <string_view>

#include "base/encoding.hpp"
#include "host/stack/services.hpp"
#include "services/admission/core/admission_types.hpp"
#include "services/admission/core/calendar.hpp"
#include "services/admission/core/roster.hpp"
#include "services/admission/wire/admission.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::stack {

namespace {

using telemetry::HealthCode;

constexpr std::size_t kPeerTextMax = 200;
constexpr base::Duration kReasonWithin = std::chrono::seconds(10);

}  // namespace

void AdmissionHealth::on_event(const Event& event, base::TimePoint now) {
    now_ = now;
    if (const auto* news = std::get_if<AdmissionNews>(&event)) {
        on_news(*news);
    } else if (const auto* replaced = std::get_if<TicketReplaced>(&event)) {
        on_ticket(*replaced);
    } else if (const auto* neighbor = std::get_if<MeshNeighborChanged>(&event)) {
        if (neighbor->change == NeighborChange::up) {
            board_.clear(HealthCode::not_admitted);
            refused_at_.reset();
        }
    }
}

void AdmissionHealth::on_news(const AdmissionNews& news) {
    const std::string ticket = "this node's ticket for mesh " + mesh_;
    switch (news.event) {
        case AdmissionEvent::denied:
        case AdmissionEvent::decided:
        case AdmissionEvent::put_out: break;
        case AdmissionEvent::no_issuer:
        case AdmissionEvent::issuer_back:
        case AdmissionEvent::certificate_ends:
        case AdmissionEvent::not_kept: on_issuer_news(news); break;
        case AdmissionEvent::refused:
            // One member may have a wrong clock, so this is no issue of this node while it has neighbours.
            if (stack_.neighbors(now_).empty() && board_.find(HealthCode::expelled) == nullptr &&
                !may_read_why_soon(news))
                board_.raise(HealthCode::not_admitted, "", refusal_text(news), now_);
            break;
        case AdmissionEvent::ticket_ends:
            board_.raise(HealthCode::ticket_expires_soon, "", ticket + " expires soon: " + news.text + how_to_renew(),
                         now_);
            break;
        case AdmissionEvent::own_expired:
            board_.clear(HealthCode::ticket_expires_soon);
            board_.raise(HealthCode::ticket_expired, "",
                         ticket + " has expired, so that the others refuse it" + how_to_renew(), now_);
            break;
        case AdmissionEvent::own_revoked:
            board_.clear(HealthCode::not_admitted);
            board_.clear(HealthCode::ticket_expires_soon);
            board_.raise(HealthCode::expelled, "",
                         "this node was put out of mesh " + mesh_ + ": its ticket is revoked; if that is a mistake, " +
                             (is_renewable() ? "stop it, and give it a new token (grapevine invite, grapevine join)"
                                             : "have it admitted again (grapevine mesh admit)"),
                         now_);
            break;
    }
}

bool AdmissionHealth::is_renewable() const {
    const auto ticket = wire::read_ticket(stack_.services()->admission.own_ticket());
    return ticket && ticket->value.issuance;
}

std::string AdmissionHealth::how_to_renew() const {
    const auto ticket = wire::read_ticket(stack_.services()->admission.own_ticket());
    if (!is_renewable())
        return "; have another one signed (grapevine mesh admit), and give it to this node (grapevine mesh give)";
    return "; it is renewed as soon as an issuer answers. After " +
           admission::utc_text(admission::lapses_unix_s(ticket->value)) +
           " this node needs a new token (grapevine invite, grapevine join)";
}

void AdmissionHealth::on_issuer_news(const AdmissionNews& news) {
    const auto set = [&](HealthCode code, const std::string& subject, const std::string& text) {
        news.text.empty() ? void(board_.clear(code, subject)) : void(board_.raise(code, subject, text, now_));
    };
    if (news.event == AdmissionEvent::not_kept) return set(HealthCode::admission_file, news.action, news.text);
    if (news.event == AdmissionEvent::certificate_ends)
        return set(HealthCode::issuer_expires_soon, "",
                   "this node is an issuer of mesh " + mesh_ + " until " + news.text +
                       ", and its tickets end then; fetch the authority's file, and type 'grapevine mesh delegate'");
    set(HealthCode::no_issuer, "",
        "no issuer of mesh " + mesh_ +
            " is in reach, and without one nobody can join and no ticket is renewed; members stay admitted until " +
            news.text + ", when the first ticket expires. Start an issuer, or make another (grapevine mesh delegate)");
}

// Whether to wait for a detailed reason. A connection close carries only a generic denial, but a node that presents a
// ticket is told the reason in its next greeting.
bool AdmissionHealth::may_read_why_soon(const AdmissionNews& news) {
    if (news.text != admission::kDenialText || stack_.services()->admission.view().ticket.empty()) return false;
    if (!refused_at_) refused_at_ = now_;
    return now_ - *refused_at_ < kReasonWithin;
}

void AdmissionHealth::on_ticket(const TicketReplaced& replaced) {
    const auto ticket = wire::read_ticket(replaced.envelope);
    if (!ticket || ticket->value.mesh != mesh_) return;
    refused_at_.reset();  // Wait for a reason again if the new ticket is refused.
    for (const HealthCode code : {HealthCode::not_admitted, HealthCode::ticket_expires_soon, HealthCode::ticket_expired,
                                  HealthCode::expelled}) {
        board_.clear(code);
    }
}

std::string AdmissionHealth::refusal_text(const AdmissionNews& news) const {
    std::string text = news.peer.short_hex() + " refuses this node: " + base::printable(news.text, kPeerTextMax) + ". ";
    const services::AdmissionView own = stack_.services()->admission.view();
    const auto ticket = wire::read_ticket(own.ticket);
    if (!own.authority || !ticket) {
        return text + "Mesh " + mesh_ +
               " is closed, and this node has no ticket: ask whoever runs the mesh to sign one " +
               "for it (grapevine mesh admit --authority FILE --for 30d --id " + stack_.id().hex() + ")";
    }
    return text + "This node shows a ticket of authority " + ticket->authority.short_hex() + " until " +
           admission::utc_text(ticket->value.expires_unix_s) + ", and its own clock says " +
           admission::utc_text(stack_.services()->admission.state().wall(now_).unix_ms / 1000);
}

}  // namespace grapevine::stack
