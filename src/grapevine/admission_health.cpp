#include "grapevine/admission_health.hpp"

#include <string_view>

#include "admission/admission_types.hpp"
#include "admission/calendar.hpp"
#include "admission/roster.hpp"
#include "base/encoding.hpp"
#include "stack/services.hpp"
#include "telemetry/health_codes.hpp"
#include "wire/admission.hpp"

namespace grapevine {

namespace {

using telemetry::HealthCode;

constexpr std::size_t kPeerTextMax = 200;
constexpr base::Duration kReasonWithin = std::chrono::seconds(10);

}  // namespace

void AdmissionHealth::on_event(const stack::Event& event) {
    if (const auto* news = std::get_if<stack::AdmissionNews>(&event)) {
        on_news(*news);
    } else if (const auto* replaced = std::get_if<stack::TicketReplaced>(&event)) {
        on_ticket(*replaced);
    } else if (const auto* neighbor = std::get_if<stack::MeshNeighborChanged>(&event)) {
        if (neighbor->change == stack::NeighborChange::up) {
            host_.health().clear(HealthCode::not_admitted);
            refused_at_.reset();
        }
    }
}

void AdmissionHealth::on_news(const stack::AdmissionNews& news) {
    telemetry::HealthBoard& board = host_.health();
    const std::string ticket = "this node's ticket for mesh " + mesh_;
    switch (news.event) {
        case stack::AdmissionEvent::denied:
        case stack::AdmissionEvent::decided:
        case stack::AdmissionEvent::put_out: break;
        case stack::AdmissionEvent::no_issuer:
        case stack::AdmissionEvent::issuer_back:
        case stack::AdmissionEvent::certificate_ends:
        case stack::AdmissionEvent::not_kept: on_issuer_news(news); break;
        case stack::AdmissionEvent::refused:
            // One member may have a wrong clock, or an old list: while others are neighbours, it is no issue of this
            // node.
            if (host_.stack().neighbors(host_.now()).empty() && board.find(HealthCode::expelled) == nullptr &&
                !may_read_why_soon(news))
                board.raise(HealthCode::not_admitted, "", refusal_text(news), host_.now());
            break;
        case stack::AdmissionEvent::ticket_ends:
            board.raise(HealthCode::ticket_expires_soon, "", ticket + " expires soon: " + news.text + how_to_renew(),
                        host_.now());
            break;
        case stack::AdmissionEvent::own_expired:
            board.clear(HealthCode::ticket_expires_soon);
            board.raise(HealthCode::ticket_expired, "",
                        ticket + " has expired, so that the others refuse it" + how_to_renew(), host_.now());
            break;
        case stack::AdmissionEvent::own_revoked:
            board.clear(HealthCode::not_admitted);
            board.clear(HealthCode::ticket_expires_soon);
            board.raise(HealthCode::expelled, "",
                        "this node was put out of mesh " + mesh_ + ": its ticket is revoked; if that is a mistake, " +
                            (is_renewable() ? "stop it, and give it a new token (grapevine invite, grapevine join)"
                                            : "have it admitted again (grapevine mesh admit)"),
                        host_.now());
            break;
    }
}

bool AdmissionHealth::is_renewable() const {
    const auto ticket = wire::read_ticket(host_.stack().services()->admission.own_ticket());
    return ticket && ticket->value.issuance;
}

std::string AdmissionHealth::how_to_renew() const {
    const auto ticket = wire::read_ticket(host_.stack().services()->admission.own_ticket());
    if (!is_renewable())
        return "; have another one signed (grapevine mesh admit), and give it to this node (grapevine mesh give)";
    return "; it is renewed as soon as an issuer answers. After " +
           admission::utc_text(admission::lapses_unix_s(ticket->value)) +
           " this node needs a new token (grapevine invite, grapevine join)";
}

void AdmissionHealth::on_issuer_news(const stack::AdmissionNews& news) {
    const auto set = [&](HealthCode code, const std::string& subject, const std::string& text) {
        news.text.empty() ? void(host_.health().clear(code, subject))
                          : void(host_.health().raise(code, subject, text, host_.now()));
    };
    if (news.event == stack::AdmissionEvent::not_kept) return set(HealthCode::admission_file, news.action, news.text);
    if (news.event == stack::AdmissionEvent::certificate_ends)
        return set(HealthCode::issuer_expires_soon, "",
                   "this node is an issuer of mesh " + mesh_ + " until " + news.text +
                       ", and its tickets end then; fetch the authority's file, and type 'grapevine mesh delegate'");
    set(HealthCode::no_issuer, "",
        "no issuer of mesh " + mesh_ +
            " is there, so nobody can join and no ticket is renewed; the mesh runs on until " + news.text +
            ", when the first ticket expires. Start an issuer, or make another (grapevine mesh delegate)");
}

// Who closes a connection says only that; whoever is greeted next says why, to a node that shows a ticket.
bool AdmissionHealth::may_read_why_soon(const stack::AdmissionNews& news) {
    if (news.text != admission::kDenialText || host_.stack().services()->admission.view().ticket.empty()) return false;
    if (!refused_at_) refused_at_ = host_.now();
    return host_.now() - *refused_at_ < kReasonWithin;
}

void AdmissionHealth::on_ticket(const stack::TicketReplaced& replaced) {
    const auto ticket = wire::read_ticket(replaced.envelope);
    if (!ticket || ticket->value.mesh != mesh_) return;
    refused_at_.reset();  // Whoever refuses the new one says why anew.
    for (const HealthCode code : {HealthCode::not_admitted, HealthCode::ticket_expires_soon, HealthCode::ticket_expired,
                                  HealthCode::expelled}) {
        host_.health().clear(code);
    }
}

std::string AdmissionHealth::refusal_text(const stack::AdmissionNews& news) const {
    std::string text = news.peer.short_hex() + " refuses this node: " + base::printable(news.text, kPeerTextMax) + ". ";
    const services::AdmissionView own = host_.stack().services()->admission.view();
    const auto ticket = wire::read_ticket(own.ticket);
    if (!own.authority || !ticket) {
        return text + "Mesh " + mesh_ +
               " is closed, and this node has no ticket: ask whoever runs the mesh to sign one " +
               "for it (grapevine mesh admit --authority FILE --for 30d --id " + host_.stack().id().hex() + ")";
    }
    return text + "This node shows a ticket of authority " + ticket->authority.short_hex() + " until " +
           admission::utc_text(ticket->value.expires_unix_s) + ", and its own clock says " +
           admission::utc_text(host_.runtime().wall_now().unix_ms / 1000);
}

}  // namespace grapevine
