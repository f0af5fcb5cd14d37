#pragma once

// A *join token* lets a node ask an issuer for its first admission ticket. It consists of a secret and an *invitation*,
// which the issuer has signed.
//
// The secret never leaves the joining node. It is the seed of a key pair, whose public half is in the invitation. The
// node signs an *application* with it, which names its own id. So whoever sees an application, such as a false issuer
// or a relay, can neither recover the secret nor apply for another node. An issuer stores no secret either.
//
// Both are envelopes of strict_envelope.hpp. Bodies, in postcard:
//
//   invitation    "grapevine invitation 1"    version u8 · mesh · type · authority (32 bytes) · expiry u64 ·
//                                             addresses · public key (32 bytes)
//   application   "grapevine application 1"   version u8 · node (32 bytes) · host name · invitation (bytes)
//
// A token is "gvinvite" and, in base32: its size in bytes and that size inverted (u16 each, big-endian), the secret,
// the issuer's id, its signature, and the invitation's body without the public key. The size tells a token that is cut
// short from one that is mistyped, and the signature serves as the checksum.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ed25519.hpp"
#include "base/verification_memo.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::wire {

inline constexpr std::string_view kJoinTokenPrefix = "gvinvite";
inline constexpr std::uint8_t kInvitationKind = 0x14;  // The kind byte of its envelope.
inline constexpr std::uint8_t kApplicationKind = 0x15;
inline constexpr std::size_t kInvitationMax = 525;  // In bytes. Keeps an Application within a ticket's size limit.

using JoinSecret = std::array<std::uint8_t, 16>;  // Random: 128 bits, the strength of Ed25519.
base::SecretKey invitation_key(const JoinSecret& secret);

struct Invitation {
    std::string mesh;
    std::string type;
    base::EndpointId authority;
    std::uint64_t expires_unix_s = 0;
    std::vector<TransportAddr> addrs;  // Of the issuer.
    base::EndpointId key;              // The public half of invitation_key(); identifies the invitation.
    friend bool operator==(const Invitation&, const Invitation&) = default;
};
struct SignedInvitation {
    base::EndpointId issuer;
    Invitation value;
    base::Bytes envelope;
    friend bool operator==(const SignedInvitation&, const SignedInvitation&) = default;
};
// Drops addresses from the end until the invitation fits. Fails if a name is invalid or no address remains.
base::Result<SignedInvitation> sign_invitation(const base::SecretKey& issuer, Invitation invitation);

struct JoinToken {
    JoinSecret secret{};
    SignedInvitation invitation;
};
enum class TokenFault : std::uint8_t { cut_short, mistyped };
struct TokenError {
    TokenFault fault = TokenFault::mistyped;
    std::string message;  // Never quotes the token.
};
std::string token_text(const JoinToken& token);
// Parses a token, ignoring surrounding white space, and verifies the issuer's signature.
tl::expected<JoinToken, TokenError> parse_token(std::string_view text);

struct Application {
    base::EndpointId node;
    std::string host;  // The host name that the node asks for, which passes parse_name(); or empty.
    SignedInvitation invitation;
};
base::Bytes sign_application(const JoinToken& token, const base::EndpointId& node, std::string host = {});
// Checks everything except the signatures.
base::Result<Application> read_application(base::ByteView envelope);
// Verifies the issuer's signature on the invitation, and the token holder's on the application in `envelope`.
[[nodiscard]] bool signature_holds(const Application& application, base::ByteView envelope,
                                   base::VerificationMemo* memo = nullptr);

}  // namespace grapevine::wire
