#include "services/fabric/core/answer_check.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "kernel/wire/peek.hpp"

namespace grapevine::fabric {

namespace {

tl::unexpected<Lie> lie(Lie what) {
    return tl::unexpected<Lie>(what);
}

}  // namespace

tl::expected<std::vector<Candidate>, Lie> AnswerCheck::check(const wire::Resolved& resolved,
                                                             const wire::NameParts& name,
                                                             const Authorities& authorities,
                                                             const base::EndpointId& via) {
    std::vector<Candidate> candidates;
    const bool found = resolved.code == wire::ResolveCode::found;
    if (!found && resolved.code != wire::ResolveCode::ambiguous) return candidates;
    if (found && resolved.digests.empty()) return lie(Lie::nothing_found);
    for (const auto& aged : resolved.digests) {
        auto one = candidate(aged, name, authorities);
        // A gateway that has lost its own ticket still lists itself.
        const auto header = one ? std::nullopt : wire::peek_header(aged.envelope);
        if (header && header->signer == via && one.error() == Lie::not_admitted) continue;
        if (!one) return lie(one.error());
        if (!*one) continue;
        Candidate& found_one = **one;
        found_one.via = via;
        const auto same = std::find_if(candidates.begin(), candidates.end(),
                                       [&](const Candidate& other) { return other.id == found_one.id; });
        if (same == candidates.end()) candidates.push_back(std::move(found_one));
    }
    return candidates;
}

tl::expected<std::optional<Candidate>, Lie> AnswerCheck::candidate(const wire::AgedDigest& aged,
                                                                   const wire::NameParts& name,
                                                                   const Authorities& authorities) const {
    const base::Duration age = std::chrono::milliseconds(aged.age_ms);
    if (age > config_.digest_age_max) return lie(Lie::too_old);
    auto signed_message = wire::open_signed_message(aged.envelope, config_.verified);
    if (!signed_message) {
        const bool unsigned_one = signed_message.error().fault == wire::SignedMessageFault::bad_signature;
        return lie(unsigned_one ? Lie::bad_signature : Lie::bad_signed_message);
    }
    auto* digest = std::get_if<wire::Digest>(&signed_message->claim);
    if (digest == nullptr) return lie(Lie::bad_signed_message);
    if (digest->mesh != name.mesh) return lie(Lie::other_mesh);
    if (digest->type != name.type) return lie(Lie::other_type);
    if (!wire::begins_with(signed_message->signer, name.digits)) return lie(Lie::other_digits);
    if (digest->presence != wire::Presence::present) return lie(Lie::left);
    const auto is_judged = [&](Admission verdict) {
        return config_.admits != nullptr && std::ranges::any_of(authorities, [&](const base::EndpointId& authority) {
                   return config_.admits->member(*signed_message, authority) == verdict;
               });
    };
    if (!authorities.empty() && !is_judged(Admission::admitted)) {
        if (is_judged(Admission::ended)) return std::nullopt;
        return lie(Lie::not_admitted);
    }
    return Candidate{signed_message->signer, std::move(*digest), std::move(signed_message->envelope), age, {}};
}

}  // namespace grapevine::fabric
