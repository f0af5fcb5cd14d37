#include "services/admission/core/gatekeeper.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "kernel/wire/digest.hpp"
#include "services/admission/core/calendar.hpp"

namespace grapevine::admission {

namespace {

base::Bytes kept_ticket(base::ByteView ticket) {
    if (ticket.size() > wire::kAdmissionTicketMax) return {};
    return {ticket.begin(), ticket.end()};
}

// Returns the Unix time at which to warn of the ticket's expiry.
std::uint64_t ends_from(const wire::AdmissionTicket& ticket) {
    const std::uint64_t begun = std::min(ticket.signed_unix_ms / 1000, ticket.expires_unix_s);
    return ticket.expires_unix_s - std::min((ticket.expires_unix_s - begun) / 3, kTicketEndsMaxS);
}

// Whether the ticket is void by a removal that would end with the revocation of its issuer.
bool may_be_restored(const wire::SignedTicket& ticket, const Records& records) {
    const wire::SignedRecord* record = records.voiding(ticket.authority, ticket.value);
    return record != nullptr && record->value.certificate && !wire::is_replacement(*record);
}

std::string subject_of(const Applicant& applicant) {
    return applicant.id.short_hex() + " as " + std::string(wire::name(applicant.wanted)) + ": ";
}

}  // namespace

Gatekeeper::Gatekeeper(const base::EndpointId& self, const Config& config)
    : self_(self), config_(config), memo_(config.verified_max), holders_(config) {}

base::Result<Gatekeeper> Gatekeeper::make(const base::EndpointId& self, Policy policy, const Config& config,
                                          base::TimePoint now, base::WallTime wall) {
    Gatekeeper keeper(self, config);
    const auto own = keeper.check_own(policy, wall);
    if (!own) return tl::unexpected(own.error());
    keeper.policy_ = std::move(policy);
    keeper.own_ = *own;
    keeper.schedule(now, wall);
    return keeper;
}

Gatekeeper Gatekeeper::make_without_ticket(const base::EndpointId& self, Policy policy, const Config& config) {
    Gatekeeper keeper(self, config);
    keeper.policy_ = std::move(policy);
    keeper.own_.lost = true;
    return keeper;
}

bool Gatekeeper::trusts(const Policy& policy, const base::EndpointId& authority) {
    return policy.authority && (authority == *policy.authority || authority == policy.second_authority);
}

Rules Gatekeeper::rules_for(const Policy& policy, base::ByteView ticket) const {
    base::EndpointId authority = policy.authority.value_or(base::EndpointId{});
    if (policy.second_authority) {
        const auto read = wire::read_ticket(ticket);
        if (read && read->authority == *policy.second_authority) authority = read->authority;
    }
    return {policy.mesh, authority, &records_};
}

base::Result<Gatekeeper::Own> Gatekeeper::check_own(const Policy& policy, base::WallTime wall) {
    if (const auto mesh = wire::parse_name("mesh", policy.mesh); !mesh) return tl::unexpected(mesh.error());
    if (const auto type = wire::parse_name("type", policy.type); !type) return tl::unexpected(type.error());
    if (policy.second_authority && (!policy.authority || *policy.authority == *policy.second_authority))
        return base::invalid("second authority: needs a closed mesh, and must differ from the first");
    if (!policy.authority) {
        if (policy.own_ticket.empty()) return Own{};
        return base::invalid("own ticket: mesh '" + policy.mesh +
                             "' has no authority that could have signed it; name the authority, or no ticket");
    }
    if (policy.own_ticket.empty())
        return base::invalid("own ticket: mesh '" + policy.mesh + "' is closed by authority " +
                             policy.authority->short_hex() + ", so this node needs a ticket");
    const Applicant self{self_, Use::member, policy.type, policy.own_ticket};
    Rules rules = rules_for(policy, policy.own_ticket);
    const auto read = wire::read_ticket(policy.own_ticket);
    if (read && read->value.issuance && may_be_restored(*read, records_)) rules.records = nullptr;
    const auto ticket =
        read && read->value.issuance ? examine_but_expiry(rules, self, memo()) : examine(rules, self, wall, memo());
    if (!ticket) return base::invalid("own ticket: " + ticket.error().message);
    if (former_.voiding(ticket->authority, ticket->value) != nullptr) return base::invalid("own ticket: is revoked");
    return Own{ticket->value.expires_unix_s, ends_from(ticket->value)};
}

Decision Gatekeeper::deny(const Applicant& applicant, Denial denial) {
    ++counters_.denied[static_cast<std::size_t>(denial.cause)];
    denial.message = subject_of(applicant) + std::move(denial.message);
    return denial;
}

Decision Gatekeeper::examine_for(const Applicant& applicant, base::WallTime wall) {
    if (!closed()) return Grant{applicant.wanted, {}, std::nullopt};
    if (const wire::Peering* with = applicant.wanted == Use::visitor ? peering(applicant.mesh) : nullptr)
        return examine_peered(*with, applicant, wall);
    auto ticket = examine(rules_for(policy_, applicant.ticket), applicant, wall, memo());
    if (!ticket) return std::move(ticket.error());
    return Grant{applicant.wanted, std::move(ticket->value.types), ticket->value.expires_unix_s,
                 ticket->value.is_for_leaf(), ticket->value.principal_id()};
}

Decision Gatekeeper::judge(const Applicant& applicant, base::TimePoint now, base::WallTime wall) {
    Decision verdict = examine_for(applicant, wall);
    if (auto* denial = std::get_if<Denial>(&verdict)) return deny(applicant, std::move(*denial));
    const Grant& grant = std::get<Grant>(verdict);
    for (const Use use : {Use::member, Use::visitor})
        if (const Grant* before = find({applicant.id, use}); before != nullptr && before->principal != grant.principal)
            return deny(applicant, {Cause::other_node, "ticket rests on another member than the one in use"});
    HolderEntry entry{grant, std::string(applicant.type), kept_ticket(applicant.ticket), std::string(applicant.mesh)};
    if (holders_.put({applicant.id, applicant.wanted}, std::move(entry)) == base::Admitted::no) {
        if (closed()) return deny(applicant, {Cause::holders_full, "too many peers are admitted already"});
        ++counters_.unrecorded;
    }
    ++counters_.granted;
    if (grant.expires_unix_s) check_at_ = base::earliest(check_at_, recheck_at(*grant.expires_unix_s, now, wall));
    return verdict;
}

std::string Gatekeeper::words_for(const Applicant& applicant, const Denial& denial) {
    std::string words(kDenialText);
    const bool could_be_told = denial.cause == Cause::wrong_use || denial.cause == Cause::wrong_type ||
                               denial.cause == Cause::expired || denial.cause == Cause::revoked ||
                               denial.cause == Cause::holders_full;
    const auto ticket =
        could_be_told ? wire::open_ticket(applicant.ticket, &memo()) : tl::unexpected(wire::AdmissionError{});
    const wire::Peering* with = peering(applicant.mesh);
    if (!ticket || !(trusts(ticket->authority) || (with != nullptr && with->authority == ticket->authority)))
        return words;
    const std::string subject = subject_of(applicant);  // Only denials from judge() start with this prefix.
    return words + ": " + denial.message.substr(denial.message.starts_with(subject) ? subject.size() : 0);
}

void Gatekeeper::lose_own(Cause cause, Effects& out) {
    if (own_.lost) return;
    own_.lost = true;
    out.emplace_back(OwnTicketLost{cause});
}

// Whether `policy` leaves the status of this node's ticket unchanged, be it valid or not.
bool Gatekeeper::keeps_own(const Policy& policy) const {
    if (!closed() || policy.authority == policy.second_authority || policy.type != policy_.type ||
        policy.own_ticket != policy_.own_ticket)
        return false;
    const auto ticket = wire::read_ticket(policy.own_ticket);
    return ticket && trusts(ticket->authority) && trusts(policy, ticket->authority);
}

base::Status Gatekeeper::set_policy(Policy policy, base::TimePoint now, base::WallTime wall, Effects& out) {
    if (policy.mesh != policy_.mesh)
        return base::invalid("policy: mesh '" + policy_.mesh + "' cannot be changed; start another node instead");
    const auto own = keeps_own(policy) ? base::Result<Own>(own_) : check_own(policy, wall);
    if (!own) return tl::unexpected(own.error());
    const bool still_count = closed() && trusts(policy, *policy_.authority) &&
                             (!policy_.second_authority || trusts(policy, *policy_.second_authority));
    const bool other_rules = !still_count && (closed() || policy.authority);
    const bool other_trust =
        policy.authority != policy_.authority || policy.second_authority != policy_.second_authority;
    policy_ = std::move(policy);
    own_ = *own;
    if (other_trust && closed()) sort_records(wall);
    if (other_rules) judge_again(wall, out);
    review_own(out);
    schedule(now, wall);
    return {};
}

void Gatekeeper::judge_again(base::WallTime wall, Effects& out) {
    const auto ended = holders_.remove_if([&](const Holder& holder, HolderEntry& entry) {
        Decision verdict = examine_for({holder.id, holder.use, entry.type, entry.ticket, entry.mesh}, wall);
        if (const auto* denial = std::get_if<Denial>(&verdict)) {
            out.emplace_back(GrantWithdrawn{holder, denial->cause});
            return true;
        }
        entry.grant = std::get<Grant>(std::move(verdict));
        return false;
    });
    counters_.withdrawn += ended.size();
}

void Gatekeeper::on_deadline(base::TimePoint now, base::WallTime wall, Effects& out) {
    if (!check_at_ || now < *check_at_) return;
    const auto ended = holders_.remove_if([&](const Holder&, const HolderEntry& entry) {
        return entry.grant.expires_unix_s && has_expired(*entry.grant.expires_unix_s, wall);
    });
    counters_.expired += ended.size();
    for (const Holder& holder : ended)
        out.emplace_back(GrantExpired{holder});
    check_own_expiry(wall, out);
    records_.expire(wall);
    former_.expire(wall);
    schedule(now, wall);
}

void Gatekeeper::check_own_expiry(base::WallTime wall, Effects& out) {
    if (!own_.expires_unix_s || own_.is_void) return;
    if (has_expired(*own_.expires_unix_s, wall)) return lose_own(Cause::expired, out);
    const bool ends = has_expired(own_.ends_unix_s, wall);
    if (own_.lost || (own_.ends_told && !ends)) {
        own_.lost = own_.ends_told = false;
        out.emplace_back(OwnTicketRestored{});
    }
    if (ends && !std::exchange(own_.ends_told, true)) out.emplace_back(OwnTicketEnds{*own_.expires_unix_s});
}

base::TimePoint Gatekeeper::recheck_at(std::uint64_t expires_unix_s, base::TimePoint now, base::WallTime wall) const {
    const std::uint64_t expires_ms = expires_unix_s * 1000;  // Cannot overflow, thanks to kExpiryMax.
    if (wall.unix_ms >= expires_ms) return now + config_.recheck_min;
    const auto most = static_cast<std::uint64_t>(config_.recheck_max / std::chrono::milliseconds(1));
    const base::Duration left = std::chrono::milliseconds(std::min(expires_ms - wall.unix_ms, most));
    return now + std::max(left, config_.recheck_min);
}

void Gatekeeper::schedule(base::TimePoint now, base::WallTime wall) {
    auto expires = holders_.earliest_expiry();
    if (own_.expires_unix_s && !own_.lost && (!expires || *own_.expires_unix_s < *expires))
        expires = own_.expires_unix_s;
    check_at_ = expires ? std::optional(recheck_at(*expires, now, wall)) : std::nullopt;
}

const Grant* Gatekeeper::find(const Holder& holder) const {
    const HolderEntry* entry = holders_.find(holder);
    return entry == nullptr ? nullptr : &entry->grant;
}

std::vector<Holder> Gatekeeper::admitted_by(const base::EndpointId& authority) const {
    std::vector<Holder> admitted;
    holders_.for_each([&](const Holder& holder, const HolderEntry& entry) {
        const auto ticket = wire::read_ticket(entry.ticket);
        if (ticket && ticket->authority == authority) admitted.push_back(holder);
    });
    return admitted;
}

}  // namespace grapevine::admission
