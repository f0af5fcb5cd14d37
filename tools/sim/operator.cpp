#include "tools/sim/operator.hpp"

#include <utility>

#include "base/assert.hpp"
#include "tools/sim/sites.hpp"

namespace grapevine::sim {

wire::IssuerCertificate Operator::usual_limits(std::chrono::seconds ticket_life, std::chrono::seconds grace) const {
    const std::uint64_t now_s = world_.wall().unix_ms / 1000;
    return {{},
            {},
            {{}, wire::all_topics(), wire::Control::manage},
            now_s,
            now_s + wire::kIssuerPeriodMaxS,
            static_cast<std::uint64_t>(ticket_life.count()),
            static_cast<std::uint64_t>(grace.count())};
}

const base::SecretKey& Operator::authority_of(std::size_t node) const {
    return authorities_.at(world_.installed(node).admission.authority);
}

wire::SignedCertificate Operator::certify(std::size_t node, wire::IssuerCertificate limits) const {
    limits.mesh = *world_.spec(node).mesh;
    limits.issuer = world_.id(node);
    return *wire::sign_certificate(authority_of(node), std::move(limits));
}

void Operator::install_first(std::size_t node, const base::SecretKey& authority, wire::IssuerCertificate limits) {
    Installation& own = world_.installed(node);
    own.admission.authority = authority.id().hex();
    authorities_.emplace(own.admission.authority, authority);
    const auto saved = stack::save_first_issuer(own.disk.emplace(), world_.key(node), certify(node, std::move(limits)),
                                                world_.spec(node).type, world_.wall());
    GRAPEVINE_ASSERT(saved.has_value(), "a new certificate admits its issuer");
}

void Operator::install(std::size_t node, const wire::JoinToken& token) {
    Installation& own = world_.installed(node);
    if (!own.disk) own.disk.emplace();
    own.admission.authority = token.invitation.value.authority.hex();
    own.application = wire::sign_application(token, world_.id(node));
    own.seeds = {{token.invitation.issuer, token.invitation.value.addrs}};
}

base::Result<wire::JoinToken> Operator::try_invite(std::size_t issuer, const admission::InvitationTerms& terms) {
    wire::JoinToken token;
    world_.rng().fill(token.secret);
    auto invitation = on(issuer, [&](auto& all, auto now) {
        return all.issuing.invite(wire::invitation_key(token.secret).id(), terms, world_.stack(issuer).addr().addrs,
                                  now);
    });
    if (!invitation) return tl::unexpected(invitation.error());
    token.invitation = std::move(*invitation);
    return token;
}

base::Status Operator::try_delegate(std::size_t node, wire::IssuerCertificate limits) {
    return on(node, [&](auto& all, auto now) { return all.issuing.set_certificate(certify(node, limits), now); });
}

std::size_t Operator::init(const std::string& mesh, const std::string& type, const wire::IssuerCertificate& limits) {
    const std::size_t node = world_.add({mesh, type, {}, {}, {}, {}});
    install_first(node, key_of(node, world_.rng()), limits);
    world_.start(node);
    return node;
}

wire::JoinToken Operator::invite(std::size_t issuer, const admission::InvitationTerms& terms) {
    auto token = try_invite(issuer, terms);
    GRAPEVINE_ASSERT(token.has_value(), "the terms are within the issuer's certificate");
    return *std::move(token);
}

void Operator::delegate(std::size_t node, const wire::IssuerCertificate& limits) {
    const auto set = try_delegate(node, limits);
    GRAPEVINE_ASSERT(set.has_value(), "a member takes a certificate of its authority");
}

std::size_t Operator::add(const wire::JoinToken& token) {
    const std::size_t node = world_.add({token.invitation.value.mesh, token.invitation.value.type, {}, {}, {}, {}});
    install(node, token);
    return node;
}

std::size_t Operator::join(const wire::JoinToken& token) {
    const std::size_t node = add(token);
    world_.start(node);
    return node;
}

base::Bytes Operator::saved_ticket(std::size_t node) {
    const auto ticket = stack::read_saved_ticket(disk(node));
    return ticket ? ticket->envelope : base::Bytes();
}

bool Operator::run_until(const std::function<bool()>& condition, base::Duration limit) {
    const base::TimePoint end = world_.now() + limit;
    while (!condition()) {
        if (world_.now() >= end) return false;
        run_for(std::chrono::milliseconds(100));
    }
    return true;
}

}  // namespace grapevine::sim
