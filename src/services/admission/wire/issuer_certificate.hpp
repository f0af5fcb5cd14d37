#pragma once

// An *issuer certificate*: the authority of a closed mesh lets one node sign admission tickets, within limits and until
// a date. It is a delegation certificate as in SPKI (RFC 2693, section 6), with chains of length one: an issuer cannot
// make another issuer. Whatever an issuer signs contains its certificate, so a node needs only the authority's id.
//
// The envelope is that of strict_envelope.hpp, under "grapevine issuer certificate 1". Body, in postcard: version u8 ·
// mesh · issuer (32 bytes) · rights · signed u64 · expiry u64 · ticket life u64 · grace u64. Times are in seconds.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ed25519.hpp"
#include "base/verification_memo.hpp"
#include "services/admission/wire/rights.hpp"

namespace grapevine::wire {

inline constexpr std::uint8_t kIssuerCertificateKind = 0x12;  // The kind byte of its envelope.
inline constexpr std::size_t kIssuerCertificateMax = 448;     // In bytes. Leaves room for the rest of a ticket.
inline constexpr std::uint64_t kTicketLifeMinS = 6;
inline constexpr std::uint64_t kIssuerPeriodMaxS = 3650ULL * 86'400;  // Limits ticket lifetime and grace period.

struct IssuerCertificate {
    std::string mesh;
    base::EndpointId issuer;  // The id of the issuing node.
    Rights rights;            // The most that it may grant.
    std::uint64_t signed_unix_s = 0;
    std::uint64_t expires_unix_s = 0;  // No ticket from this issuer is valid beyond this time.
    std::uint64_t ticket_life_s = 0;
    std::uint64_t grace_s = 0;  // How long after expiry a ticket can still be renewed.
    friend bool operator==(const IssuerCertificate&, const IssuerCertificate&) = default;
};
using SignedCertificate = Signed<IssuerCertificate>;

// Errors name the field and the rule.
base::Result<SignedCertificate> sign_certificate(const base::SecretKey& authority, IssuerCertificate certificate);
// Checks everything except the signature.
base::Result<SignedCertificate> read_certificate(base::ByteView envelope);
[[nodiscard]] bool signature_holds(const SignedCertificate& certificate, base::VerificationMemo* memo = nullptr);

// The *sponsors* of a ticket or record are the other issuers that signed it before it was renewed, oldest first. Each
// is the first eight bytes of an id. They stop a thief from hiding a stolen issuer's signature by renewing elsewhere.
using Sponsors = std::vector<std::uint64_t>;
inline constexpr std::size_t kSponsorsMax = 8;
// Returns the sponsors after `renewer` renews something that `signer` signed. Drops the oldest beyond kSponsorsMax.
Sponsors renewed(Sponsors sponsors, const base::EndpointId& signer, const base::EndpointId& renewer);
[[nodiscard]] bool has_sponsor(const Sponsors& sponsors, const base::EndpointId& issuer);
// Writes a list with eight bytes per sponsor.
void write_sponsors(Writer& out, const Sponsors& sponsors);
Sponsors read_sponsors(Reader& in);

// Reads a length-prefixed certificate inside another message.
SignedCertificate read_certificate_field(Reader& in);

// The text form is "issuer" followed by the envelope in base32. Parsing also verifies the signature.
inline constexpr std::string_view kCertificatePrefix = "issuer";
std::string certificate_text(const SignedCertificate& certificate);
base::Result<SignedCertificate> parse_certificate_text(std::string_view text);

}  // namespace grapevine::wire
