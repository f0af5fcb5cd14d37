#include "services/admission/wire/join_token.hpp"

#include "base/blake3.hpp"
#include "base/encoding.hpp"
#include "net/wire/addr_codec.hpp"
#include "services/admission/wire/admission.hpp"
#include "services/admission/wire/strict_envelope.hpp"

namespace grapevine::wire {

namespace {

constexpr std::size_t kTokenSizeBytes = 4;
constexpr std::size_t kTokenHeadDigits = 8;  // Five bytes, which base32 decodes without the rest.

void write_invitation_fields(Writer& out, const Invitation& invitation) {
    out.text(invitation.mesh);
    out.text(invitation.type);
    out.raw(invitation.authority.view());
    out.varint(invitation.expires_unix_s);
    write(out, normal_addrs(invitation.addrs, kDigestAddrsMax));
    out.raw(invitation.key.view());
}

Invitation read_invitation_fields(Reader& in) {
    return {read_checked_name(in, "mesh"),
            read_checked_name(in, "type"),
            in.id<base::EndpointId>("authority"),
            in.u64("expiry"),
            read_transport_addrs(in, kDigestAddrsMax),
            in.id<base::EndpointId>("key")};
}

base::Status check_invitation_fields(const Invitation& invitation) {
    if (const auto mesh = parse_name("mesh", invitation.mesh); !mesh) return tl::unexpected(mesh.error());
    if (const auto type = parse_name("type", invitation.type); !type) return tl::unexpected(type.error());
    if (invitation.addrs.empty()) return base::invalid("the issuer has no address that fits into a token");
    return check_expiry(invitation.expires_unix_s);
}

constexpr StrictFormat<Invitation> kInvitationFormat{
    "invitation",           "grapevine invitation 1", kInvitationKind, kInvitationMax, write_invitation_fields,
    read_invitation_fields, check_invitation_fields};

base::Result<SignedInvitation> read_invitation(base::ByteView envelope) {
    auto read = kInvitationFormat.read(envelope);
    if (!read) return tl::unexpected(read.error());
    return SignedInvitation{read->first, std::move(read->second), {envelope.begin(), envelope.end()}};
}

void write_application_fields(Writer& out, const Application& application) {
    out.raw(application.node.view());
    out.text(application.host);
    out.bytes(application.invitation.envelope);
}

Application read_application_fields(Reader& in) {
    Application application{in.id<base::EndpointId>("node"), base::to_text(in.bytes("host name", kNameMax)), {}};
    if (!application.host.empty() && !parse_name("", application.host)) in.fail("host name", "is not a valid name");
    if (auto invitation = read_invitation(in.bytes("invitation", kInvitationMax)))
        application.invitation = std::move(*invitation);
    else
        in.fail("invitation", invitation.error().message);
    return application;
}

constexpr StrictFormat<Application> kApplicationFormat{"application",
                                                       "grapevine application 1",
                                                       kApplicationKind,
                                                       kAdmissionTicketMax,
                                                       write_application_fields,
                                                       read_application_fields,
                                                       [](const Application&) { return base::Status{}; }};

tl::unexpected<TokenError> token_is_mistyped(const std::string& sign) {
    return tl::unexpected(TokenError{TokenFault::mistyped, "token: is mistyped or altered: " + sign});
}

tl::unexpected<TokenError> token_is_short(const std::string& missing) {
    return tl::unexpected(
        TokenError{TokenFault::cut_short, "token: is cut short: " + missing + " missing; copy the whole line"});
}

// Checks the token's length against its size prefix.
tl::expected<void, TokenError> check_token_length(std::string_view digits) {
    const auto head = base::base32_decode(digits.substr(0, kTokenHeadDigits));
    if (!head || ((*head)[0] ^ (*head)[2]) != 0xff || ((*head)[1] ^ (*head)[3]) != 0xff)
        return token_is_mistyped("its beginning is wrong");
    const std::size_t wanted = ((std::size_t{(*head)[0]} << 8U | (*head)[1]) * 8 + 4) / 5;
    if (digits.size() > wanted) return token_is_mistyped("it is too long");
    const std::size_t missing = wanted - digits.size();
    if (missing == 0) return {};
    return token_is_short(missing == 1 ? "1 character is" : std::to_string(missing) + " characters are");
}

}  // namespace

base::SecretKey invitation_key(const JoinSecret& secret) {
    return *base::SecretKey::from_seed(base::blake3_derive_key("grapevine join secret 1", secret));
}

base::Result<SignedInvitation> sign_invitation(const base::SecretKey& issuer, Invitation invitation) {
    while (invitation.addrs.size() > kDigestAddrsMax ||
           envelope_size(kInvitationFormat.body(invitation).size()) > kInvitationMax) {
        if (invitation.addrs.empty()) break;
        invitation.addrs.pop_back();
    }
    const auto envelope = kInvitationFormat.sign(issuer, invitation);
    return envelope ? read_invitation(*envelope) : tl::unexpected(envelope.error());
}

std::string token_text(const JoinToken& token) {
    const auto envelope = read_envelope("invitation", token.invitation.envelope, kInvitationMax);
    GRAPEVINE_ASSERT(envelope.has_value(), "a token is made of a signed invitation");
    Writer rest;
    rest.raw(token.secret);
    rest.raw(envelope->signer.view());
    rest.raw(envelope->signature);
    rest.raw(envelope->body.first(envelope->body.size() - base::kIdBytes));
    const std::size_t size = kTokenSizeBytes + rest.size();
    Writer out;
    for (const std::size_t number : {size, ~size}) {
        out.u8(static_cast<std::uint8_t>(number >> 8U));
        out.u8(static_cast<std::uint8_t>(number));
    }
    out.raw(rest.take());
    return std::string(kJoinTokenPrefix) + base::base32_encode(out.take());
}

tl::expected<JoinToken, TokenError> parse_token(std::string_view text) {
    text = base::trimmed(text);
    if (!text.starts_with(kJoinTokenPrefix.substr(0, text.size())))
        return token_is_mistyped("it must begin with '" + std::string(kJoinTokenPrefix) + "'");
    if (text.size() < kJoinTokenPrefix.size() + kTokenHeadDigits) return token_is_short("nearly all of it is");
    const std::string_view digits = text.substr(kJoinTokenPrefix.size());
    if (const auto whole = check_token_length(digits); !whole) return tl::unexpected(whole.error());
    const auto bytes = base::base32_decode(digits);
    if (!bytes) return token_is_mistyped("a character is wrong");
    Reader in("token", base::ByteView(*bytes).subspan(kTokenSizeBytes));
    const auto secret = in.array<std::tuple_size_v<JoinSecret>>("secret");
    const auto issuer = in.id<base::EndpointId>("issuer");
    const auto signature = in.array<std::tuple_size_v<base::Signature>>("signature");
    Writer body;
    body.raw(in.raw("invitation", in.remaining()));
    body.raw(invitation_key(secret).id().view());
    auto invitation = read_invitation(write_envelope(kInvitationKind, issuer, body.take(), signature));
    if (!invitation || !kInvitationFormat.holds(invitation->envelope, nullptr))
        return token_is_mistyped("a character is wrong");
    return JoinToken{secret, std::move(*invitation)};
}

base::Bytes sign_application(const JoinToken& token, const base::EndpointId& node, std::string host) {
    auto envelope = kApplicationFormat.sign(invitation_key(token.secret), {node, std::move(host), token.invitation});
    GRAPEVINE_ASSERT(envelope.has_value(), "kInvitationMax leaves room for the application");
    return std::move(*envelope);
}

base::Result<Application> read_application(base::ByteView envelope) {
    auto read = kApplicationFormat.read(envelope);
    if (!read) return tl::unexpected(read.error());
    if (read->first != read->second.invitation.value.key)
        return base::invalid("application: is not signed with its invitation's key");
    return std::move(read->second);
}

bool signature_holds(const Application& application, base::ByteView envelope, base::VerificationMemo* memo) {
    return kInvitationFormat.holds(application.invitation.envelope, memo) && kApplicationFormat.holds(envelope, memo);
}

}  // namespace grapevine::wire
