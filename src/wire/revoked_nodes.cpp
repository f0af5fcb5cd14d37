#include "wire/revoked_nodes.hpp"

#include <algorithm>

#include "base/assert.hpp"
#include "base/blake3.hpp"
#include "base/encoding.hpp"
#include "wire/postcard.hpp"

namespace grapevine::wire {

namespace {

constexpr unsigned kHashBits = 30;
constexpr std::uint64_t kHashMask = (std::uint64_t{1} << kHashBits) - 1;
constexpr std::uint64_t kSecondMax = ~std::uint64_t{0} >> kHashBits;
constexpr std::uint64_t kMomentMax = 50'000'000'000;

std::uint64_t hash_of(const AdmissionTicket& ticket, std::uint64_t second) {
    Writer out(128);
    out.text("grapevine dated serial 1");
    out.varint(second);
    write_grant(out, ticket);
    return first_eight(base::blake3(out.take())) & kHashMask;
}

}  // namespace

std::uint64_t dated_serial(const AdmissionTicket& ticket, std::uint64_t signed_unix_s) {
    const std::uint64_t second = std::min(signed_unix_s, kSecondMax);
    return second << kHashBits | hash_of(ticket, second);
}

std::optional<std::uint64_t> signed_at(const AdmissionTicket& ticket) {
    const std::uint64_t second = ticket.serial >> kHashBits;
    if ((ticket.serial & kHashMask) != hash_of(ticket, second)) return std::nullopt;
    return second;
}

std::uint64_t admitted_unix_ms(const AdmissionTicket& ticket) {
    return ticket.issuance ? ticket.issuance->admitted_unix_ms : signed_at(ticket).value_or(0) * 1000;
}

std::uint64_t number_of(const base::EndpointId& node) {
    return first_eight(node.view());
}

RevokedTicket revoked_node(const base::EndpointId& node, std::uint64_t signed_until_unix_s) {
    GRAPEVINE_ASSERT(signed_until_unix_s <= kMomentMax, "the moment of a revocation is a time that a clock shows");
    return {number_of(node), kRevokedNodeFrom + signed_until_unix_s};
}

std::optional<std::uint64_t> signed_until(const RevokedTicket& entry) {
    if (entry.expires_unix_s < kRevokedNodeFrom || entry.expires_unix_s == kExpiryMax) return std::nullopt;
    return entry.expires_unix_s - kRevokedNodeFrom;
}

std::string node_digits(const RevokedTicket& entry) {
    Writer out;
    write_eight(out, entry.serial);
    return base::hex_encode(out.take());
}

std::optional<std::uint64_t> signed_until(const RevocationList& list, const base::EndpointId& node) {
    const RevokedTicket* entry = list.find(number_of(node));
    return entry == nullptr ? std::nullopt : signed_until(*entry);
}

bool revokes(const RevocationList& list, const AdmissionTicket& ticket) {
    const RevokedTicket* entry = list.find(ticket.serial);
    if (entry != nullptr && !signed_until(*entry)) return true;
    const auto until = signed_until(list, ticket.node);
    return until && admitted_unix_ms(ticket) / 1000 <= *until;
}

}  // namespace grapevine::wire
