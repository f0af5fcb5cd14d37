#include "services/admission/admission_health.hpp"

#include "base/encoding.hpp"
#include "services/admission/core/admission_types.hpp"
#include "services/admission/core/calendar.hpp"
#include "services/admission/core/roster.hpp"
#include "services/admission/health_codes.hpp"
#include "services/admission/wire/admission.hpp"

namespace grapevine::services {

namespace {

using telemetry::HealthCode;

constexpr std::size_t kPeerTextMax = 200;
// A node that is still refused hears so at least every 30 s, when it retries a seed.
constexpr base::Duration kRefusalShown = std::chrono::minutes(2);
constexpr base::Duration kReasonWithin = std::chrono::seconds(10);

}  // namespace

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
            // One member's clock may be wrong, so ignore a refusal while this node has neighbours.
            if (view_.has_neighbor() || board_.find(kExpelled) != nullptr || may_read_why_soon(news)) break;
            board_.raise(kNotAdmitted, "", refusal_text(news), view_.now());
            last_refusal_ = view_.now();
            break;
        case AdmissionEvent::ticket_ends:
            board_.raise(kTicketExpiresSoon, "", ticket + " expires soon: " + news.text + how_to_renew(), view_.now());
            break;
        case AdmissionEvent::own_expired:
            board_.clear(kTicketExpiresSoon);
            board_.raise(kTicketExpired, "", ticket + " has expired, so that the others refuse it" + how_to_renew(),
                         view_.now());
            break;
        case AdmissionEvent::own_revoked:
            for (const HealthCode code : {kNotAdmitted, kNoIssuer, kTicketExpiresSoon, kTicketExpired})
                board_.clear(code);
            board_.raise(kExpelled, "",
                         "this node was expelled from mesh " + mesh_ + ": its ticket is revoked; " + how_to_return(),
                         view_.now());
            break;
    }
}

std::string AdmissionHealth::how_to_return() const {
    const auto ticket = wire::read_ticket(admission_.own_ticket());
    if (ticket && ticket->value.principal) return "it returns as soon as this host's node has a valid one";
    if (ticket && ticket->value.is_issuers_own())
        return "a removed issuer can join again only with a new token and an empty data directory";
    return ticket && ticket->value.issuance
               ? "if that is a mistake, give it a new token (grapevine invite, grapevine join)"
               : "if that is a mistake, have it admitted again (grapevine mesh admit)";
}

std::string AdmissionHealth::how_to_renew() const {
    const auto ticket = wire::read_ticket(admission_.own_ticket());
    if (ticket && ticket->value.principal) return "; it is renewed as soon as this host's node has a later one";
    if (!ticket || !ticket->value.issuance)
        return "; have another one signed (grapevine mesh admit), and give it to this node (grapevine mesh give)";
    return "; it is renewed as soon as an issuer answers. After " +
           admission::utc_text(admission::lapses_unix_s(ticket->value)) +
           " this node needs a new token (grapevine invite, grapevine join)";
}

void AdmissionHealth::on_issuer_news(const AdmissionNews& news) {
    const auto set = [&](HealthCode code, const std::string& subject, const std::string& text) {
        news.text.empty() ? void(board_.clear(code, subject)) : void(board_.raise(code, subject, text, view_.now()));
    };
    if (news.event == AdmissionEvent::not_kept) return set(kAdmissionFile, news.action, news.text);
    if (news.event == AdmissionEvent::certificate_ends)
        return set(kIssuerExpiresSoon, "",
                   "this node is an issuer of mesh " + mesh_ + " until " + news.text +
                       ", and its tickets end then; fetch the authority's file, and type 'grapevine mesh delegate'");
    if (board_.find(kExpelled) != nullptr) return;  // It sees no member at all.
    set(kNoIssuer, "",
        "this node sees no issuer of mesh " + mesh_ +
            ", and without one nobody can join and no ticket is renewed; members stay admitted until their "
            "tickets expire, the first at " +
            news.text + ". If none is running, start one, or make another (grapevine mesh delegate)");
}

// Whether to wait for a detailed reason. A connection close carries only a generic denial, but a node that presents a
// ticket is told the reason in its next greeting.
bool AdmissionHealth::may_read_why_soon(const AdmissionNews& news) {
    if (news.text != admission::kDenialText || admission_.view().ticket.empty()) return false;
    if (!refused_at_) refused_at_ = view_.now();
    return view_.now() - *refused_at_ < kReasonWithin;
}

void AdmissionHealth::on_ticket(const TicketReplaced& replaced) {
    const auto ticket = wire::read_ticket(replaced.envelope);
    if (!ticket || ticket->value.mesh != mesh_) return;
    refused_at_.reset();  // Wait for a reason again if the new ticket is refused.
    for (const HealthCode code : {kNotAdmitted, kTicketExpiresSoon, kTicketExpired, kExpelled})
        board_.clear(code);
}

std::string AdmissionHealth::refusal_text(const AdmissionNews& news) const {
    std::string text = news.peer.short_hex() + " refuses this node: " + base::printable(news.text, kPeerTextMax) + ". ";
    const AdmissionView own = admission_.view();
    const auto ticket = wire::read_ticket(own.ticket);
    if (!own.authority || !ticket) {
        return text + "Mesh " + mesh_ +
               " is closed, and this node has no ticket: ask whoever runs the mesh to sign one " +
               "for it (grapevine mesh admit --authority FILE --for 30d --id " + view_.addr().id.hex() + ")";
    }
    if (ticket->value.is_for_leaf() && !view_.node().is_leaf())
        return text + "This node got that ticket while it ran as a full member. Restart it, and it will be a leaf";
    return text + "This node shows a ticket of authority " + ticket->authority.short_hex() + " until " +
           admission::utc_text(ticket->value.expires_unix_s) + ", and its own clock says " +
           admission::utc_text(admission_.state().reading(view_.now()).system.unix_ms / 1000);
}

void AdmissionHealth::forget_old_refusal() {
    if (!last_refusal_ || view_.now() - *last_refusal_ < kRefusalShown) return;
    last_refusal_.reset();
    board_.clear(kNotAdmitted);
}

void AdmissionHealth::on_neighbor_up() {
    board_.clear(kNotAdmitted);
    refused_at_.reset();
}

}  // namespace grapevine::services
