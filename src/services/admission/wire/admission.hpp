#pragma once

// An *admission ticket* lets a node be a member of a closed mesh, or a visitor. The mesh's authority signs it, or an
// issuer (issuer_certificate.hpp). A record revokes it (mesh_record.hpp).
//
// The envelope is that of envelope.hpp, under "grapevine admission ticket 1". Body, in postcard: version u8 · mesh ·
// node id (32 bytes) · use u8 · list of types · expiry u64 · signed u64 · list of grants (right u8, pattern) · control
// u8 · Option of (the issuer's certificate (bytes), admitted u64, invitation (8 bytes), flags u8 (1: ephemeral,
// 2: leaf), sponsors, host name, four times of amendment u64).
//
// Rules
//  1. The encoding is canonical: shortest varints, strictly ascending types and grants, and no trailing bytes. An
//     unknown field might restrict a ticket, so it must not be ignored. A new field needs a new version.
//  2. Every ticket expires, so a lost key does not open a mesh for ever, and a removal can be forgotten.
//  3. A member's ticket names at most kTicketTypesMax node types, or none for any type. A visitor has no type.
//  4. If an issuer has signed it, the envelope names the issuer, and Signed::authority is that of the certificate. A
//     ticket that exceeds its certificate is malformed.
//  5. A member can *derive* a ticket from its own for a program on its host, as with the proxy certificates of RFC
//     3820. The member is the program's *principal*. A derived ticket admits a leaf of type kProgramType, with the
//     principal's topics and expiry, and no control. Nothing can be derived from it. Its envelope is under "grapevine
//     derived ticket 1", and its body is: version u8 · node id (32 bytes) · the principal's type · its ticket (bytes).

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/ed25519.hpp"
#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/result.hpp"
#include "base/verification_memo.hpp"
#include "kernel/wire/digest.hpp"
#include "services/admission/wire/issuer_certificate.hpp"
#include "services/admission/wire/rights.hpp"

namespace grapevine::wire {

inline constexpr std::uint8_t kAdmissionVersion = 1;
inline constexpr std::uint8_t kAdmissionTicketKind = 0x11;
inline constexpr std::uint8_t kDerivedTicketKind = 0x16;
inline constexpr std::string_view kProgramType = "program";  // No member can be given this type.
// The longest lifetime of a ticket signed by the authority itself. A removal must last as long, because the node may
// hold such a ticket that no member has seen. Our own choice.
inline constexpr std::uint64_t kHandSignedLifeMaxS = 731ULL * 86'400;

enum class AdmissionUse : std::uint8_t { member = 0, visitor = 1 };
std::string_view name(AdmissionUse use);

// When a member's type, topics, host name and control were decided, in Unix milliseconds. Each field is a
// last-writer-wins register (Shapiro et al., "A comprehensive study of CRDTs", 2011, section 3.2.1), so issuers need
// not agree on an order.
struct DecisionTimes {
    std::uint64_t type = 0, topics = 0, host = 0, control = 0;
    friend auto operator<=>(const DecisionTimes&, const DecisionTimes&) = default;
};

// The fields that an issuer adds to a ticket. A renewal changes only the certificate and the sponsors.
struct Issuance {
    SignedCertificate certificate;
    std::uint64_t admitted_unix_ms = 0;
    std::uint64_t invitation = 0;  // First eight bytes of the invitation's key; 0 if the node is an issuer.
    bool is_ephemeral = false;     // Cannot be renewed after it expires.
    Sponsors sponsors{};
    std::string host{};       // The node's host name, which passes parse_name(); or empty.
    DecisionTimes amended{};  // 0 for a field that has not been changed since the admission.
    bool is_leaf = false;     // The node may only be a leaf.
    [[nodiscard]] std::uint8_t flags() const { return (is_ephemeral ? 1U : 0U) | (is_leaf ? 2U : 0U); }
    friend bool operator==(const Issuance&, const Issuance&) = default;
};

struct Principal {
    base::EndpointId id;
    std::string type;    // One that its ticket allows.
    base::Bytes ticket;  // The envelope.
    friend bool operator==(const Principal&, const Principal&) = default;
};

struct AdmissionTicket {
    std::string mesh;
    base::EndpointId node;
    AdmissionUse use = AdmissionUse::member;
    std::vector<std::string> types;  // Sorted, without duplicates. Empty means any; always empty for a visitor.
    std::uint64_t expires_unix_s = 0;
    std::uint64_t signed_unix_ms = 0;
    std::vector<TopicGrant> topics{};    // At most kPatternsMax.
    std::optional<Issuance> issuance{};  // Absent: the authority has signed it, or it is derived.
    Control control = Control::none;
    std::optional<Principal> principal{};  // Set if the ticket is derived.
    [[nodiscard]] Rights rights() const { return {types, topics, control}; }
    // When the node was admitted. It is compared with removals, so neither a renewal nor an amendment changes it.
    [[nodiscard]] std::uint64_t admitted_unix_ms() const {
        return issuance ? issuance->admitted_unix_ms : signed_unix_ms;
    }
    // The admission decides every field. If one ticket is_behind() another but not the reverse, its times do not
    // compare greater.
    [[nodiscard]] DecisionTimes decided() const;
    [[nodiscard]] std::string host() const { return issuance ? issuance->host : std::string(); }
    // Null if the authority signed the ticket directly.
    [[nodiscard]] const base::EndpointId* issuer() const {
        return issuance ? &issuance->certificate.value.issuer : nullptr;
    }
    [[nodiscard]] std::optional<base::EndpointId> principal_id() const {
        return principal ? std::optional(principal->id) : std::nullopt;
    }
    [[nodiscard]] bool is_for_leaf() const { return principal || (issuance && issuance->is_leaf); }
    [[nodiscard]] bool is_issuers_own() const { return issuance && *issuer() == node; }
    friend bool operator==(const AdmissionTicket&, const AdmissionTicket&) = default;
};

using SignedTicket = Signed<AdmissionTicket>;

// Whether `other`, a ticket of the same node, has a later decision in any field. Two tickets can be behind each other.
[[nodiscard]] bool is_behind(const AdmissionTicket& ticket, const AdmissionTicket& other);
// Combines the later admission with the later decision in each field. An issuer must have signed `other`.
[[nodiscard]] AdmissionTicket merged(AdmissionTicket ticket, AdmissionTicket other);

// Checks times, limits and names. The error names the field and the rule, but not the ticket.
base::Status check(const AdmissionTicket& ticket);

// The ticket must pass check(). `key` is the ticket's issuer, or else the authority.
SignedTicket sign_ticket(const base::SecretKey& key, AdmissionTicket ticket);

// Derives a ticket for `node` from `own`, the ticket of `key`, which runs as `type`. Fails if `own` is derived itself,
// or leaves no room within kAdmissionTicketMax.
base::Result<SignedTicket> derive_ticket(const base::SecretKey& key, base::ByteView own, const std::string& type,
                                         const base::EndpointId& node);

GRAPEVINE_NAMED_ENUM(AdmissionFault, malformed, oversized, unknown_version, unknown_kind, bad_name, bad_signature);
inline constexpr std::size_t kAdmissionFaults = 6;

// Why an envelope is refused, for counting by cause.
struct AdmissionError {
    AdmissionFault fault = AdmissionFault::malformed;
    std::string message;
};

// Parses a ticket and checks everything but its signature. Do not trust the result until signature_holds() passes.
tl::expected<SignedTicket, AdmissionError> read_ticket(base::ByteView envelope);

// Whether Signed::authority signed the ticket, directly or through an issuer or a principal. The caller must check
// that it trusts that authority. `memo` caches valid signatures.
[[nodiscard]] bool signature_holds(const SignedTicket& ticket, base::VerificationMemo* memo = nullptr);

// read_ticket() followed by signature_holds().
tl::expected<SignedTicket, AdmissionError> open_ticket(base::ByteView envelope, base::VerificationMemo* memo = nullptr);

// The text form for files and command lines: "admit" and the envelope in base32. Only the prefix is case-sensitive, and
// surrounding white space is ignored. Parsing also verifies the signature.
std::string admission_text(const SignedTicket& ticket);
base::Result<SignedTicket> parse_admission_text(std::string_view text);

}  // namespace grapevine::wire
