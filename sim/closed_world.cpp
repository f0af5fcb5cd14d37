#include "sim/closed_world.hpp"

#include "admission/authority.hpp"
#include "base/units.hpp"

namespace grapevine::sim {

ClosedWorld::ClosedWorld(std::uint64_t seed, std::uint64_t pace) : pace_(pace), rng_(seed), world_({}, seed) {
    world_.on_configure([this](std::size_t node, stack::Config& config) { configure(node, config); });
    world_.on_event([this](std::size_t node, const stack::Event& event) {
        if (const auto* replaced = std::get_if<stack::TicketReplaced>(&event))
            machine(node).ticket = replaced->envelope;
        if (listener) listener(node, event);
    });
}

base::WallTime ClosedWorld::wall_at(base::TimePoint now, std::int64_t ahead_s) const {
    const auto passed_ms = static_cast<std::uint64_t>(base::in_ms(now.time_since_epoch()));
    return {kWallClockStart + skipped_ms_ + passed_ms * pace_ + static_cast<std::uint64_t>(ahead_s * 1000)};
}

void ClosedWorld::configure(std::size_t node, stack::Config& config) {
    if (!machines_.contains(node)) return;
    Machine& own = machine(node);
    config.mesh->seeds = own.seeds;
    config.mesh->fabric_seeds = own.fabric_seeds;
    config.mesh->known = own.known;
    node::AdmissionConfig& admission = config.mesh->admission;
    admission = {own.authority, {}, own.ticket};
    admission.application = own.application;
    admission.kept = own.files;
    admission.wall = [this, &own](base::TimePoint now) { return wall_at(now, own.clock_ahead_s); };
    admission.keep = [&own](std::string_view name, base::ByteView value) -> base::Status {
        if (own.is_disk_full) return base::fail(base::ErrorCode::exhausted, "no space left on device");
        own.files[std::string(name)].assign(value.begin(), value.end());
        return {};
    };
}

wire::IssuerCertificate ClosedWorld::usual_limits() const {
    constexpr std::uint64_t kDayS = 86'400;
    const std::uint64_t now_s = wall().unix_ms / 1000;
    return {{}, {}, {{}, wire::all_topics()}, now_s, now_s + wire::kIssuerPeriodMaxS, kDayS, 7 * kDayS};
}

std::size_t ClosedWorld::init(const std::string& mesh, const std::string& type, const wire::IssuerCertificate& limits) {
    base::Bytes seed(base::kIdBytes);
    rng_.fill(seed);
    const base::SecretKey authority = *base::SecretKey::from_seed(seed);
    authorities_.emplace(authority.id(), authority);
    const std::size_t node = world_.add({mesh, type, {}, {}, {}, {}});
    const wire::AdmissionTicket first{1, mesh, world_.id(node), {}, {}, limits.expires_unix_s, 0, wire::all_topics()};
    machines_[node] = {authority.id(), admission::make_ticket(authority, first, wall())->envelope};
    world_.start(node);
    delegate(node, limits);
    return node;
}

const base::SecretKey& ClosedWorld::authority_of(std::size_t node) const {
    return authorities_.at(machines_.at(node).authority);
}

void ClosedWorld::delegate(std::size_t node, wire::IssuerCertificate limits) {
    limits.mesh = *world_.spec(node).mesh;
    limits.issuer = world_.id(node);
    const auto certificate = wire::sign_certificate(authority_of(node), limits);
    const auto set = on(node, [&](auto& all, auto now) { return all.issuing.set_certificate(*certificate, now); });
    GRAPEVINE_ASSERT(set.has_value(), "a member takes a certificate of its authority");
}

wire::JoinToken ClosedWorld::invite(std::size_t issuer, const admission::InvitationTerms& terms) {
    wire::JoinToken token;
    rng_.fill(token.secret);
    auto invitation = on(issuer, [&](auto& all, auto now) {
        return all.issuing.invite(wire::invitation_key(token.secret).id(), terms, world_.addr(issuer).addrs, now);
    });
    GRAPEVINE_ASSERT(invitation.has_value(), "the terms are within the issuer's certificate");
    token.invitation = std::move(*invitation);
    return token;
}

std::size_t ClosedWorld::add(const wire::JoinToken& token) {
    const wire::Invitation& invitation = token.invitation.value;
    const std::size_t node = world_.add({invitation.mesh, invitation.type, {}, {}, {}, {}});
    machines_[node] = {invitation.authority,
                       {},
                       wire::sign_application(token, world_.id(node), wire::Lifetime::lasting),
                       {{token.invitation.issuer, invitation.addrs}}};
    return node;
}

std::size_t ClosedWorld::join(const wire::JoinToken& token) {
    const std::size_t node = add(token);
    world_.start(node);
    return node;
}

void ClosedWorld::crash(std::size_t node) {
    machine(node).known = world_.stack(node).known_peers(world_.now());
    world_.crash(node, Host::silent);
}

bool ClosedWorld::run_until(const std::function<bool()>& condition, base::Duration limit) {
    const base::TimePoint end = world_.now() + limit;
    while (!condition()) {
        if (world_.now() >= end) return false;
        run_for(std::chrono::milliseconds(100));
    }
    return true;
}

}  // namespace grapevine::sim
