#include "services/admission/renewal.hpp"

#include <algorithm>

#include "net/paths/relay_addrs.hpp"
#include "services/admission/core/calendar.hpp"

namespace grapevine::services {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr base::Duration kRenewalBackoffMin = seconds(1);
constexpr base::Duration kRenewalBackoffMax = seconds(600);
constexpr base::Duration kKnockBackoffMax = seconds(30);  // The same backoff limit as for seeds.
constexpr base::Duration kLookAtClockEvery = seconds(60);
constexpr base::Duration kAfterRefusal = milliseconds(100);  // Time for a refused connection to close.

// Whether `next` is a true renewal of `own`. A compromised issuer must not be able to replace this node's admission, or
// demote an issuer to an ordinary member that it could then remove.
bool renews(const wire::AdmissionTicket& next, const wire::AdmissionTicket& own,
            const wire::SignedCertificate* certificate) {
    if (next.expires_unix_s <= own.expires_unix_s) return false;
    if (certificate != nullptr && certificate->value.expires_unix_s > own.expires_unix_s) return false;
    return wire::kept_as(next) == wire::kept_as(own);
}

// Whether `next` is a change of the same admission, as a record could have brought it.
bool amends(const wire::AdmissionTicket& next, const wire::AdmissionTicket& own) {
    return !own.is_issuers_own() && next.admitted_unix_ms() == own.admitted_unix_ms() &&
           next.issuance->flags() == own.issuance->flags() && wire::is_behind(own, next) && !wire::is_behind(next, own);
}

// Whether a revocation voids `own`, and keeps the node as `next` has it. That undoes what a thief has changed.
bool restores(const wire::AdmissionTicket& next, const wire::SignedTicket& own, const admission::Records& records) {
    const wire::SignedRecord* record = records.voiding(own.authority, own.value);
    const auto* revocation = record != nullptr ? std::get_if<wire::IssuerRevocation>(&record->value.content) : nullptr;
    return revocation != nullptr && std::ranges::binary_search(revocation->kept, wire::kept_as(next));
}

}  // namespace

Renewal::Renewal(const node::Context& context, node::Overlay& overlay, Admission& admission, Issuing& issuing,
                 ReportAdmission report)
    : kernel_(context.kernel),
      work_(context.work),
      rng_(context.rng),
      contacts_(context.contacts),
      is_leaf_(context.config.is_leaf),
      overlay_(overlay),
      admission_(admission),
      issuing_(issuing),
      report_(std::move(report)) {
    admission.on_change([this] { plan(), show_ticket(); });
}

// A leaf and its parent get each other's digests.
void Renewal::show_ticket() {
    const base::Bytes& own = admission_.own_ticket();
    if (std::exchange(shown_, own) == own) return;
    const std::vector<base::EndpointId> neighbors = kernel_.mesh_neighbors();
    for (const auto& [peer, sessions] : without_digest_) {
        const auto& [id, standing] = peer;
        const node::Contact* contact = contacts_.find(id);
        if ((contact != nullptr && contact->is_attached()) || std::ranges::count(neighbors, id) > 0) continue;
        work_.tell(node::BeginExchange{
            work_.next_exchange(), id, wire::admission_frame(wire::ShowTicket{own}), node::Last::yes,
            standing == node::PeerRole::host ? node::SessionChoice::dial : node::SessionChoice::existing});
    }
}

void Renewal::plan() {
    const base::Bytes& own = admission_.own_ticket();
    if (plan_ && plan_->ticket == own) return;
    const bool is_first = !plan_;
    plan_.reset();
    refusal_.reset();
    hints_.clear();
    if (const auto ticket = wire::read_ticket(own); ticket && ticket->value.issuance) {
        const std::uint64_t life_ms = ticket->value.issuance->certificate.value.ticket_life_s * 1000;
        const std::uint64_t expires_ms = ticket->value.expires_unix_s * 1000;
        const std::uint64_t left_ms = std::min(expires_ms, life_ms / 2 + rng_.below(life_ms / 6));
        plan_ = {own, expires_ms - left_ms, ticket->value.expires_unix_s,
                 std::clamp<base::Duration>(milliseconds(life_ms / 100), kRenewalBackoffMin, kRenewalBackoffMax)};
        // At startup, wait so that the seeds are tried first. A new ticket that is already due keeps the backoff, so
        // that it is not renewed in a loop.
        if (is_first || !is_due()) {
            backoff_ = {};
            look_after(is_first && !is_due() ? kRenewalBackoffMin : kAfterRefusal);
        }
    }
    watch_issuers();
}

std::optional<base::TimePoint> Renewal::next_deadline() const {
    return plan_ ? base::earliest(report_at_, look_at_) : std::nullopt;
}

void Renewal::look_after(base::Duration pause) {
    look_at_ = kernel_.now() + pause;
    look_at_wall_ = {wall().unix_ms + static_cast<std::uint64_t>(pause / milliseconds(1)) + 1};
}

void Renewal::on_deadline(base::Now now, node::Work&) {
    if (!plan_ || kernel_.has_left()) return;
    if (report_at_ && *report_at_ <= now) {
        const auto first = admission_.state().gatekeeper().holders().earliest_expiry();
        report_at_.reset();
        has_reported_ = true;
        report_(AdmissionNews{AdmissionEvent::no_issuer,
                              {},
                              admission::utc_text(std::min(plan_->expires_unix_s, first.value_or(UINT64_MAX)))});
    }
    if (now >= look_at_ || wall().unix_ms >= look_at_wall_.unix_ms) look();
}

void Renewal::look() {
    const base::WallTime now = wall();
    const bool is_due = now.unix_ms >= plan_->due_unix_ms;
    if (!kernel_.mesh_neighbors().empty())
        std::erase_if(hints_, [this](const auto& hint) { return kernel_.digest_of(hint.id) != nullptr; });
    const bool is_out =
        kernel_.mesh_neighbors().empty() || !hints_.empty() || admission::has_expired(plan_->expires_unix_s, now);
    const base::Duration until_due = milliseconds(
        is_due ? 0 : std::min<std::uint64_t>(plan_->due_unix_ms - now.unix_ms, kLookAtClockEvery / milliseconds(1)));
    if (!is_due && (!is_out || (hints_.empty() && issuing_.issuers().empty()))) {
        backoff_ = {};
        return look_after(until_due);
    }
    backoff_ = std::clamp(2 * backoff_, kRenewalBackoffMin, is_out ? kKnockBackoffMax : plan_->backoff_max);
    const base::Duration pause = rng_.between(backoff_ / 2, backoff_);
    look_after(is_due ? pause : std::min(pause, until_due));
    if (is_due) ask();
    if (is_out) knock();
}

void Renewal::ask() {
    std::vector<wire::EndpointAddr> issuers = issuing_.issuers();
    std::erase_if(issuers, [&](const auto& one) { return !issuing_.present_issuers().contains(one.id); });
    if (issuers.empty()) return;
    const wire::ServiceFrame frame = wire::admission_frame(wire::RenewTicket{plan_->ticket});
    work_.tell(node::BeginExchange{work_.next_exchange(), issuers[rng_.index(issuers.size())].id, frame,
                                   node::Last::yes, node::SessionChoice::dial_again, true});
}

// Tries to join through the next issuer. The join's hello serves as the ticket request.
void Renewal::knock() {
    const std::vector<wire::EndpointAddr> known = issuing_.issuers();
    if (hints_.empty() && known.empty()) return;
    const std::size_t turn = knocks_++ % (hints_.size() + known.size());
    if (turn < hints_.size())
        overlay_.join_via(overlay_.mesh_swarm(), hints_[turn], paths::AddressSource::peer_data);
    else
        overlay_.join_via(overlay_.mesh_swarm(), known[turn - hints_.size()], paths::AddressSource::remembered);
}

// The sender need not be trusted: tickets and records are verified, and a hint is only an address to try.
void Renewal::take(wire::TicketAnswer answer) {
    if (answer.verdict == wire::Verdict::granted) {
        const auto ticket = wire::read_ticket(answer.evidence);
        if (!ticket || !ticket->value.issuance || ticket->value.mesh != admission_.state().gatekeeper().policy().mesh)
            return;
        if (!answer.revocation.empty()) (void)admission_.take_record(answer.revocation);
        const auto own = wire::read_ticket(plan_ ? plan_->ticket : base::ByteView());
        if (own && !renews(ticket->value, own->value, issuing_.certificate()) && !amends(ticket->value, own->value) &&
            !restores(ticket->value, *own, admission_.state().gatekeeper().records()))
            return;
        base::Status taken = admission_.take_ticket(*ticket, kernel_.now());
        if (const auto certificate = wire::read_certificate(answer.certificate);
            taken && certificate && wire::signature_holds(*certificate))
            taken = issuing_.set_certificate(*certificate, kernel_.now());
        if (taken) return;
        answer = {wire::Verdict::failed, "the issuer's answer is invalid: " + taken.error().message};
        report_(AdmissionNews{AdmissionEvent::refused, *ticket->value.issuer(), answer.text});
    }
    if (answer.verdict == wire::Verdict::removed) (void)admission_.take_record(answer.evidence);
    if (!answer.issuers.empty() && std::exchange(hints_, answer.issuers).empty()) {
        knocks_ = 0;
        backoff_ = kRenewalBackoffMin / 2;
        look_after(kAfterRefusal);
    }
    refusal_ = std::move(answer);
}

void Renewal::on_refused(const base::EndpointId& peer, const wire::Refused& refusal) {
    if (!admission_.authority()) return;
    auto detail = wire::decode_admission_message(refusal.detail);
    auto* answer = detail ? std::get_if<wire::TicketAnswer>(&*detail) : nullptr;
    if (!plan_ && !admission_.own_ticket().empty()) {  // No issuer renews this ticket, but it can be removed.
        if (answer != nullptr && answer->verdict == wire::Verdict::removed)
            (void)admission_.take_record(answer->evidence);
        return;
    }
    if (answer != nullptr) {
        const base::Bytes before = plan_ ? plan_->ticket : base::Bytes();
        take(std::move(*answer));
        if (before.empty() || before == admission_.own_ticket()) return;
        hints_ = {{peer, {}}};  // It accepts the new ticket, and this node may not know it as an issuer yet.
        knocks_ = 0;
        return;
    }
    // A closed gossip link carries no reason. If it was the last, only a hello can fetch a ticket that was missed.
    const bool is_knocking = backoff_ != base::Duration();
    if (plan_ && !is_knocking && look_at_ > kernel_.now() + kAfterRefusal) look_after(kAfterRefusal);
}

std::optional<node::Terms> Renewal::terms(const wire::MeshFrame& frame) const {
    const auto* own = wire::service_frame(frame, wire::kAdmissionKind);
    return own != nullptr ? std::optional(node::Terms{node::FrameClass::ticket}) : std::nullopt;
}

// This is the last service to be offered the frame, so unknown messages from later releases arrive here.
void Renewal::on_frame(const node::Peer& from, node::ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint,
                       node::Work& work) {
    auto message = wire::decode_admission_message(std::get<wire::ServiceFrame>(frame).message);
    if (auto* answer = message ? std::get_if<wire::TicketAnswer>(&*message) : nullptr;
        answer != nullptr && exchange.is_ours())
        return plan_ ? take(std::move(*answer)) : void();
    const auto* shown = message ? std::get_if<wire::ShowTicket>(&*message) : nullptr;
    if (shown != nullptr) admission_.take_shown_ticket(from, shown->ticket);
    work.tell(node::EndExchange{exchange, shown != nullptr ? node::EndCause::finished : node::EndCause::refused});
}

void Renewal::on_peer_up(const node::Peer& peer, base::TimePoint, node::Work&) {
    if (peer.standing == node::PeerRole::host ||
        (peer.standing == node::PeerRole::member && (is_leaf_ || peer.is_leaf)))
        ++without_digest_[{peer.id, peer.standing}];
    if (peer.standing != node::PeerRole::member) return;
    hints_.clear();  // The member has accepted our ticket.
    // A member that has dialled this node may yet refuse it, and gives tickets and hints only to those who dial it.
    if (!plan_ || kernel_.digest_of(peer.id) != nullptr || peer.is_leaf || paths::is_relayed(peer.remote)) return;
    if (std::ranges::count(issuing_.issuers(), peer.id, &wire::EndpointAddr::id) > 0) return;
    const auto ticket = wire::read_ticket(admission_.ticket_of(peer.id));
    if (ticket && (kernel_.mesh_neighbors().empty() || ticket->value.is_issuers_own()))
        hints_.push_back({peer.id, {peer.remote}});
}

void Renewal::on_peer_down(const base::EndpointId& peer, node::PeerRole standing) {
    const auto found = without_digest_.find({peer, standing});
    if (found != without_digest_.end() && --found->second == 0) without_digest_.erase(found);
}

void Renewal::watch_issuers() {
    if (plan_ && issuing_.present_issuers().empty()) {
        if (!report_at_ && !has_reported_) report_at_ = kernel_.now() + kIssuerMissedAfter;
        return;
    }
    report_at_.reset();
    if (!std::exchange(has_reported_, false)) return;
    report_(AdmissionNews{AdmissionEvent::issuer_back, {}, {}});
}

}  // namespace grapevine::services
