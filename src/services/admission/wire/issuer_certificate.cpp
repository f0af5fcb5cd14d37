#include "services/admission/wire/issuer_certificate.hpp"

#include "base/encoding.hpp"
#include "services/admission/wire/strict_envelope.hpp"

namespace grapevine::wire {

namespace {

void write_certificate_fields(Writer& out, const IssuerCertificate& certificate) {
    out.text(certificate.mesh);
    out.raw(certificate.issuer.view());
    write(out, certificate.rights);
    out.varint(certificate.signed_unix_s);
    out.varint(certificate.expires_unix_s);
    out.varint(certificate.ticket_life_s);
    out.varint(certificate.grace_s);
}

IssuerCertificate read_certificate_fields(Reader& in) {
    return {read_checked_name(in, "mesh"),
            in.id<base::EndpointId>("issuer"),
            read_rights(in),
            in.u64("signed"),
            in.u64("expiry"),
            in.u64("ticket life"),
            in.u64("grace")};
}

base::Status check_certificate_fields(const IssuerCertificate& certificate) {
    if (const auto mesh = parse_name("mesh", certificate.mesh); !mesh) return tl::unexpected(mesh.error());
    if (auto valid = check(certificate.rights); !valid) return valid;
    if (auto valid = check_expiry(certificate.expires_unix_s); !valid) return valid;
    if (certificate.expires_unix_s <= certificate.signed_unix_s) return base::invalid("expiry: has passed");
    if (certificate.ticket_life_s < kTicketLifeMinS || certificate.ticket_life_s > kIssuerPeriodMaxS)
        return base::invalid("ticket life: must be 6 seconds to ten years");
    if (certificate.grace_s > kIssuerPeriodMaxS) return base::invalid("grace: must be at most ten years");
    return {};
}

constexpr StrictFormat<IssuerCertificate> kCertificateFormat{
    "issuer certificate",     "grapevine issuer certificate 1", kIssuerCertificateKind,  kIssuerCertificateMax,
    write_certificate_fields, read_certificate_fields,          check_certificate_fields};

}  // namespace

base::Result<SignedCertificate> sign_certificate(const base::SecretKey& authority, IssuerCertificate certificate) {
    certificate.rights = normalized(std::move(certificate.rights));
    auto envelope = kCertificateFormat.sign(authority, certificate);
    if (!envelope) return tl::unexpected(envelope.error());
    return SignedCertificate{authority.id(), std::move(certificate), std::move(*envelope)};
}

base::Result<SignedCertificate> read_certificate(base::ByteView envelope) {
    auto read = kCertificateFormat.read(envelope);
    if (!read) return tl::unexpected(read.error());
    return SignedCertificate{read->first, std::move(read->second), {envelope.begin(), envelope.end()}};
}

bool signature_holds(const SignedCertificate& certificate, base::VerificationMemo* memo) {
    return kCertificateFormat.holds(certificate.envelope, memo);
}

Sponsors renewed(Sponsors sponsors, const base::EndpointId& signer, const base::EndpointId& renewer) {
    std::erase(sponsors, first_eight(signer.view()));
    sponsors.push_back(first_eight(signer.view()));
    std::erase(sponsors, first_eight(renewer.view()));
    if (sponsors.size() > kSponsorsMax) sponsors.erase(sponsors.begin());
    return sponsors;
}

bool has_sponsor(const Sponsors& sponsors, const base::EndpointId& issuer) {
    return std::ranges::count(sponsors, first_eight(issuer.view())) > 0;
}

void write_sponsors(Writer& out, const Sponsors& sponsors) {
    out.varint(sponsors.size());
    for (const std::uint64_t sponsor : sponsors)
        write_eight(out, sponsor);
}

Sponsors read_sponsors(Reader& in) {
    Sponsors sponsors(in.count("sponsors", kSponsorsMax));
    for (std::uint64_t& sponsor : sponsors)
        sponsor = read_eight(in, "sponsor");
    return sponsors;
}

SignedCertificate read_certificate_field(Reader& in) {
    auto certificate = read_certificate(in.bytes("certificate", kIssuerCertificateMax));
    if (certificate) return std::move(*certificate);
    in.fail("certificate", certificate.error().message);
    return {};
}

std::string certificate_text(const SignedCertificate& certificate) {
    return std::string(kCertificatePrefix) + base::base32_encode(certificate.envelope);
}

base::Result<SignedCertificate> parse_certificate_text(std::string_view text) {
    text = base::trimmed(text);
    if (!text.starts_with(kCertificatePrefix)) return base::invalid("issuer certificate: must begin with 'issuer'");
    const auto bytes = base::base32_decode(text.substr(kCertificatePrefix.size(), 2 * kIssuerCertificateMax));
    if (!bytes) return base::invalid("issuer certificate: is cut short or mistyped");
    auto certificate = read_certificate(*bytes);
    if (certificate && !signature_holds(*certificate))
        return base::invalid("issuer certificate: not signed by authority " + certificate->authority.short_hex());
    return certificate;
}

}  // namespace grapevine::wire
