#include "services/admission/mesh_admission.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "services/admission/core/calendar.hpp"
#include "services/admission/core/examination.hpp"
#include "services/admission/core/roster.hpp"
#include "services/admission/timekeeping.hpp"
#include "services/admission/wire/join_token.hpp"

namespace grapevine::services {

namespace {

std::optional<admission::Use> use_of(node::PeerRole standing) {
    switch (standing) {
        case node::PeerRole::member: return admission::Use::member;
        case node::PeerRole::visitor: return admission::Use::visitor;
        case node::PeerRole::host:
        case node::PeerRole::outsider: break;
    }
    return std::nullopt;
}

admission::Policy policy_of(const node::MeshConfig& config) {
    return {config.mesh, config.type, config.admission.authority, config.admission.ticket,
            config.admission.second_authority};
}

// The time by which this node's own ticket is judged before the node runs.
base::WallTime time_at_start(const node::MeshConfig& config) {
    admission::MeshClock clock;
    if (const auto known = known_time(config.admission)) clock.start(*known, {});
    return clock.earliest({{config.started_unix_ms}, {}});
}

}  // namespace

base::Status check_admission(const base::EndpointId& self, const node::MeshConfig& config) {
    const auto made = admission::Gatekeeper::make(self, policy_of(config), {}, {}, time_at_start(config));
    return made ? base::Status{} : base::Status(tl::unexpected(made.error()));
}

MeshAdmission::MeshAdmission(const base::EndpointId& self, const node::MeshConfig& config)
    : mesh_(config.mesh),
      open_(config.admission.open),
      application_(config.admission.application),
      wall_(config.admission.wall),
      started_wall_{config.started_unix_ms},
      known_time_(known_time(config.admission)),
      gatekeeper_(make_gatekeeper(self, config)),
      visits_(config.admission.visits.begin(), config.admission.visits.end()) {}

// Passes time zero, so the first deadline is already due and rechecks the wall clock.
admission::Gatekeeper MeshAdmission::make_gatekeeper(const base::EndpointId& self, const node::MeshConfig& config) {
    admission::Config limits;
    limits.verified = config.verified;
    auto made = admission::Gatekeeper::make(self, policy_of(config), limits, {}, time_at_start(config));
    if (made) return *std::move(made);
    return admission::Gatekeeper::make_without_ticket(self, policy_of(config), limits);
}

void MeshAdmission::start(base::TimePoint now) {
    started_ = now;
    if (known_time_) clock_.start(*known_time_, now);
}

admission::MeshClock::Reading MeshAdmission::reading(base::TimePoint now) const {
    if (wall_) return {wall_(now), now};
    const auto since = std::chrono::duration_cast<std::chrono::milliseconds>(now - started_.value_or(now)).count();
    return {{started_wall_.unix_ms + static_cast<std::uint64_t>(since > 0 ? since : 0)}, now};
}

base::WallTime MeshAdmission::wall(base::TimePoint now) const {
    return closed() ? clock_.earliest(reading(now)) : reading(now).system;
}

base::WallTime MeshAdmission::estimate(base::TimePoint now) const {
    return closed() ? clock_.estimate(reading(now)) : reading(now).system;
}

admission::Policy MeshAdmission::policy(std::optional<base::EndpointId> authority, base::Bytes ticket) const {
    return {mesh_, gatekeeper_.policy().type, authority, std::move(ticket), std::nullopt};
}

AdmissionView MeshAdmission::view() const {
    const admission::Policy& policy = gatekeeper_.policy();
    AdmissionView view{policy.authority, policy.second_authority, policy.own_ticket, {}};
    for (const auto& [mesh, ticket] : visits_)
        view.visits.push_back(ticket);
    return view;
}

base::Status MeshAdmission::set_visit(const wire::SignedTicket& ticket, base::TimePoint now) {
    const std::string& mesh = ticket.value.mesh;
    const admission::Applicant self{gatekeeper_.self(), admission::Use::visitor, "", ticket.envelope};
    const auto holds = admission::examine({mesh, ticket.authority}, self, wall(now), others_);
    if (!holds) return base::invalid(holds.error().message);
    if (visits_.size() >= kVisitsMax && !visits_.contains(mesh))
        return base::fail(base::ErrorCode::exhausted, "ticket: for mesh '" + mesh + "', and there are tickets for " +
                                                          std::to_string(kVisitsMax) + " others already");
    visits_[mesh] = ticket.envelope;
    return {};
}

void MeshAdmission::learn_mesh(const base::EndpointId& peer, std::string_view mesh) {
    if (mesh == mesh_) return static_cast<void>(hosts_.erase(peer));
    if (hosts_.size() >= kHostsMax && !hosts_.contains(peer)) hosts_.clear();
    hosts_[peer] = std::string(mesh);
}

const std::string* MeshAdmission::mesh_of(const base::EndpointId& peer) const {
    const auto host = hosts_.find(peer);
    return host == hosts_.end() ? nullptr : &host->second;
}

bool MeshAdmission::is_open(std::string_view name) const {
    return !closed() || std::ranges::find(open_, name) != open_.end();
}

// Verifies only the first ticket that is for this mesh.
base::Status MeshAdmission::examine_guest(const base::EndpointId& peer, const std::vector<base::Bytes>& tickets,
                                          base::TimePoint now) {
    if (is_guest(peer) || peer == gatekeeper_.self()) return {};
    for (const base::Bytes& bytes : tickets) {
        if (!bytes.empty() && bytes.front() == wire::kApplicationKind) return examine_applicant(peer, bytes, now);
        const auto ticket = wire::read_ticket(bytes);
        if (!ticket) continue;
        const std::string& mesh = ticket->value.mesh;
        const wire::Peering* peering = gatekeeper_.peering(mesh);
        if (peering != nullptr ? peering->authority != ticket->authority
                               : mesh != mesh_ || !gatekeeper_.trusts(ticket->authority))
            continue;
        const admission::Rules rules{mesh, ticket->authority, &gatekeeper_.records()};
        const admission::Applicant applicant{peer, admission::Use::visitor, "", bytes, mesh};
        const auto holds = admission::has_expired(admission::lapses_unix_s(ticket->value), wall(now))
                               ? admission::examine(rules, applicant, wall(now), others_)
                               : admission::examine_but_expiry(rules, applicant, others_);
        if (holds) return {};
        return base::fail(base::ErrorCode::denied, gatekeeper_.words_for(applicant, holds.error()));
    }
    return base::fail(base::ErrorCode::denied, std::string(admission::kDenialText));
}

base::Status MeshAdmission::examine_applicant(const base::EndpointId& peer, base::ByteView envelope,
                                              base::TimePoint now) {
    const auto application = wire::read_application(envelope);
    const base::EndpointId issuer = application ? application->invitation.issuer : base::EndpointId{};
    const auto ticket = wire::read_ticket(issuer == gatekeeper_.self() ? own_ticket() : ticket_of(issuer));
    const bool holds = application && application->node == peer && ticket && ticket->value.is_issuers_own() &&
                       ticket->value.mesh == mesh_ &&
                       !admission::has_expired(application->invitation.value.expires_unix_s, wall(now)) &&
                       wire::signature_holds(*application, envelope, &others_);
    return holds ? base::Status{} : base::fail(base::ErrorCode::denied, std::string(admission::kDenialText));
}

base::Bytes MeshAdmission::ticket_for(const base::EndpointId& peer, Entry entry) const {
    if (!application().empty()) return application_;
    if (entry == Entry::present) return own_ticket();
    const std::string* mesh = mesh_of(peer);
    if (mesh != nullptr && gatekeeper_.peering(*mesh) != nullptr) return own_ticket();
    if (const auto visit = mesh != nullptr ? visits_.find(*mesh) : visits_.end(); visit != visits_.end())
        return visit->second;
    return !closed() && visits_.size() == 1 ? visits_.begin()->second : own_ticket();
}

node::Judgement MeshAdmission::greet(const base::EndpointId& peer, const wire::Hello& hello, node::Caller caller,
                                     base::TimePoint now) {
    const bool same_mesh = hello.mesh == mesh_;
    if (!closed()) return {same_mesh ? node::PeerRole::member : node::PeerRole::visitor, {}};
    if (!same_mesh && caller == node::Caller::us) return {node::PeerRole::host, {}};
    const auto use = same_mesh ? admission::Use::member : admission::Use::visitor;
    const admission::Applicant applicant{peer, use, hello.type, hello.ticket,
                                         same_mesh ? std::string_view() : hello.mesh};
    auto verdict = gatekeeper_.judge(applicant, now, wall(now));
    if (auto* denial = std::get_if<admission::Denial>(&verdict)) {
        std::string words = gatekeeper_.words_for(applicant, *denial);
        return {node::PeerRole::outsider, std::move(denial->message), std::move(words)};
    }
    const admission::Grant& grant = std::get<admission::Grant>(verdict);
    const bool is_no_leaf = same_mesh && grant.is_leaf && !hello.is_leaf;
    if (is_no_leaf || (grant.principal && other_programs(*grant.principal, peer) >= kProgramsMax)) {
        if (!stands(peer, use, Entry::absent)) gatekeeper_.release({peer, use});
        const std::string why = is_no_leaf ? "its ticket admits only a leaf"
                                           : "its host has " + std::to_string(kProgramsMax) + " programs here already";
        return {node::PeerRole::outsider, peer.short_hex() + ": " + why,
                std::string(admission::kDenialText) + ": " + why};
    }
    return {same_mesh ? node::PeerRole::member : node::PeerRole::visitor, {}};
}

std::size_t MeshAdmission::other_programs(const base::EndpointId& principal, const base::EndpointId& besides) const {
    std::size_t count = 0;
    gatekeeper_.holders().for_each([&](const admission::Holder& holder, const admission::HolderEntry& entry) {
        if (entry.grant.principal == principal && holder.id != besides && sessions_.contains(holder)) ++count;
    });
    return count;
}

bool MeshAdmission::admits(const base::EndpointId& author, const wire::Digest& digest, base::TimePoint now) {
    if (!closed()) return true;
    const auto verdict =
        gatekeeper_.judge({author, admission::Use::member, digest.type, digest.ticket}, now, wall(now));
    const auto* grant = std::get_if<admission::Grant>(&verdict);
    return grant != nullptr && (digest.is_leaf || !grant->is_leaf);
}

fabric::Admission MeshAdmission::originator(const base::EndpointId& signer, std::string_view mesh,
                                            const base::EndpointId& authority, base::ByteView ticket) {
    if (mesh == mesh_ && !gatekeeper_.trusts(authority)) return fabric::Admission::refused;
    if (const auto shown = wire::read_ticket(ticket); shown && shown->value.is_for_leaf())
        return fabric::Admission::refused;
    return judge_foreign(mesh, authority, {signer, admission::Use::member, node::kGatewayType, ticket});
}

fabric::Admission MeshAdmission::member(const wire::SignedMessage& signed_message, const base::EndpointId& authority) {
    const auto* digest = std::get_if<wire::Digest>(&signed_message.claim);
    if (digest == nullptr) return fabric::Admission::refused;
    return admits_foreign(signed_message.signer, *digest, authority);
}

fabric::Admission MeshAdmission::admits_foreign(const base::EndpointId& author, const wire::Digest& digest,
                                                const base::EndpointId& authority) {
    return judge_foreign(digest.mesh, authority, {author, admission::Use::member, digest.type, digest.ticket});
}

std::optional<base::EndpointId> MeshAdmission::authority_of_visit(std::string_view mesh) const {
    const auto visit = visits_.find(mesh);
    if (visit == visits_.end()) return std::nullopt;
    const auto ticket = wire::read_ticket(visit->second);
    return ticket ? std::optional(ticket->authority) : std::nullopt;
}

fabric::Admission MeshAdmission::judge_foreign(std::string_view mesh, const base::EndpointId& authority,
                                               const admission::Applicant& applicant) {
    const admission::Rules rules{mesh, authority, &gatekeeper_.records()};
    const auto ticket = admission::examine(rules, applicant, wall(now_), others_);
    if (ticket) return fabric::Admission::admitted;
    const admission::Cause cause = ticket.error().cause;
    ++counters_.foreign_denied[static_cast<std::size_t>(cause)];
    const bool was_valid = (cause == admission::Cause::expired || cause == admission::Cause::revoked) &&
                           admission::examine_but_expiry({mesh, authority}, applicant, others_);
    return was_valid ? fabric::Admission::ended : fabric::Admission::refused;
}

base::ByteView MeshAdmission::ticket_of(const base::EndpointId& peer) const {
    for (const admission::Use use : {admission::Use::member, admission::Use::visitor})
        if (const admission::HolderEntry* entry = gatekeeper_.holders().find({peer, use})) return entry->ticket;
    return {};
}

std::vector<base::ByteView> MeshAdmission::visit_tickets() const {
    std::vector<base::ByteView> tickets;
    for (const auto& [mesh, ticket] : visits_)
        tickets.emplace_back(ticket);
    return tickets;
}

bool MeshAdmission::is_member(const base::EndpointId& peer) const {
    return !closed() || gatekeeper_.find({peer, admission::Use::member}) != nullptr;
}

bool MeshAdmission::is_full_member(const base::EndpointId& peer) const {
    const admission::Grant* grant = gatekeeper_.find({peer, admission::Use::member});
    return !closed() || (grant != nullptr && !grant->is_leaf);
}

bool MeshAdmission::is_guest(const base::EndpointId& peer) const {
    return is_member(peer) || gatekeeper_.find({peer, admission::Use::visitor}) != nullptr;
}

MeshAdmission::Hold MeshAdmission::hold(const base::EndpointId& peer, Held message) {
    const auto found = held_.find(peer);
    const bool full =
        found == held_.end() ? held_.size() >= kIntroductionsMax : found->second.size() >= kHeldMessagesMax;
    if (full) {
        ++counters_.held_dropped;
        return Hold::full;
    }
    held_[peer].push_back(std::move(message));
    if (found != held_.end()) return Hold::waits;
    ++counters_.introductions;
    return Hold::begins;
}

std::vector<MeshAdmission::Held> MeshAdmission::acquaint(const base::EndpointId& peer) {
    if (!acquaintances_.contains(peer)) {
        if (acquaintances_.size() >= kAcquaintancesMax) forget(base::EndpointId(by_age_.begin()->second));
        acquaintances_[peer] = next_age_;
        by_age_[next_age_++] = peer;
    }
    const auto held = held_.find(peer);
    if (held == held_.end()) return {};
    auto messages = std::move(held->second);
    held_.erase(held);
    return messages;
}

void MeshAdmission::forget(const base::EndpointId& peer) {
    const auto found = acquaintances_.find(peer);
    if (found == acquaintances_.end()) return;
    by_age_.erase(found->second);
    acquaintances_.erase(found);
}

std::vector<base::EndpointId> MeshAdmission::acquaintances() const {
    std::vector<base::EndpointId> peers;
    for (const auto& [peer, age] : acquaintances_)
        peers.push_back(peer);
    return peers;
}

void MeshAdmission::session_began(const base::EndpointId& peer, node::PeerRole standing) {
    if (const auto use = use_of(standing); use && closed()) ++sessions_[{peer, *use}];
}

// The session may be missing from sessions_, because sessions are not counted while the mesh is open.
void MeshAdmission::session_ended(const base::EndpointId& peer, node::PeerRole standing) {
    const auto use = use_of(standing);
    const auto found = use ? sessions_.find({peer, *use}) : sessions_.end();
    if (found != sessions_.end() && --found->second == 0) sessions_.erase(found);
}

bool MeshAdmission::stands(const base::EndpointId& peer, admission::Use use, Entry entry) const {
    if (sessions_.contains({peer, use})) return true;
    return use == admission::Use::member && (entry == Entry::present || is_acquainted(peer));
}

void MeshAdmission::release_unused(const base::EndpointId& peer, Entry entry) {
    for (const auto use : {admission::Use::member, admission::Use::visitor})
        if (!stands(peer, use, entry)) gatekeeper_.release({peer, use});
}

}  // namespace grapevine::services
