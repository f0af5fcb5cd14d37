#pragma once

// The two formats that the authority of a closed mesh signs with its Ed25519 key. An *admission ticket* lets a node be
// a member or a visitor. A *revocation list* cancels admission tickets.
//
// Both have the layout of envelope.hpp: kind u8, the authority's id (32 bytes), the body (length and bytes), and a
// signature (64 bytes) over domain || body, which unlike there omits the kind. The domains are "grapevine admission
// ticket 1" and "grapevine revocation list 1". Their kinds differ from those in digest.hpp, because lists travel on the
// mesh's topic too.
//
// Body of a ticket, in postcard: version u8 · mesh · node id (32 bytes) · use u8 · list of types · expiry u64 · serial
// u64; in version 2 a list of grants (right u8, pattern) comes before the serial. In version 3 they are followed by the
// issuer's certificate (bytes) · admitted u64 · invitation (8 bytes) · ephemeral bool · sponsors.
// Body of a list: version u8 · mesh · list version u64 · count, then for each ticket revoked, by serial: the
// serial's distance from the one before (the first: from 0) u64 · expiry u64. Expiries are in seconds since the epoch.
//
// Rules
//  1. The encoding is canonical: shortest varints, strictly ascending types and serials, and no trailing bytes. An
//     unknown field might restrict a ticket, so it must not be ignored. A new field needs a new version.
//  2. Every ticket expires, at kExpiryMax at the latest. So a lost key does not open a mesh for ever, and a list can
//     drop expired entries.
//  3. A member's ticket names at most kTicketTypesMax node types, or none for any type. A visitor has no type.
//  4. A list has at most kRevokedMax entries, so it always fits one gossip message. Serials may be random or
//     sequential; sequential ones take fewer bytes.
//  5. A list can also revoke a whole node, and a serial can hold the time of signing (revoked_nodes.hpp).
//  6. A ticket has version 2 exactly if it grants topics, so that others stay good for earlier releases. Its grants
//     ascend strictly, and must leave it within kAdmissionTicketMax.
//  7. A ticket has version 3 exactly if an issuer has signed it (issuer_certificate.hpp). The envelope then names the
//     issuer, and Signed::authority is that of the certificate. A ticket that exceeds its certificate is malformed.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/ed25519.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/verification_memo.hpp"
#include "wire/issuer_certificate.hpp"
#include "wire/rights.hpp"

namespace grapevine::wire {

inline constexpr std::uint8_t kAdmissionVersion = 1;
inline constexpr std::uint8_t kTopicGrantsVersion = 2;     // Of a ticket.
inline constexpr std::uint8_t kIssuedVersion = 3;          // Likewise.
inline constexpr std::uint8_t kRevocationListKind = 0x10;  // Of an envelope; see digest.hpp for the others.
inline constexpr std::uint8_t kAdmissionTicketKind = 0x11;
inline constexpr std::size_t kRevokedMax = 256;
inline constexpr std::size_t kAdmissionTicketMax = 726;  // Bytes: the longest names, eight types.
inline constexpr std::size_t kRevocationListMax = 4057;  // Bytes: what iroh-gossip carries, kGossipContentMax.

enum class AdmissionUse : std::uint8_t { member = 0, visitor = 1 };
std::string_view name(AdmissionUse use);

// What an issuer adds to a ticket. A renewal keeps all but the certificate and the sponsors.
struct Issuance {
    SignedCertificate certificate;
    std::uint64_t admitted_unix_ms = 0;
    std::uint64_t invitation = 0;  // The first eight bytes of its key. 0: the node is an issuer.
    bool is_ephemeral = false;     // It has no grace.
    Sponsors sponsors{};
    friend bool operator==(const Issuance&, const Issuance&) = default;
};

struct AdmissionTicket {
    std::uint8_t version = kAdmissionVersion;
    std::string mesh;
    base::EndpointId node;
    AdmissionUse use = AdmissionUse::member;
    std::vector<std::string> types;  // Sorted, without duplicates. Empty: any; always so for a visitor.
    std::uint64_t expires_unix_s = 0;
    std::uint64_t serial = 0;
    std::vector<TopicGrant> topics{};    // At most kPatternsMax.
    std::optional<Issuance> issuance{};  // Absent: the authority has signed it.
    [[nodiscard]] Rights rights() const { return {types, topics}; }
    // Null: none has signed it.
    [[nodiscard]] const base::EndpointId* issuer() const {
        return issuance ? &issuance->certificate.value.issuer : nullptr;
    }
    [[nodiscard]] bool is_issuers_own() const { return issuance && *issuer() == node; }
    friend bool operator==(const AdmissionTicket&, const AdmissionTicket&) = default;
};

class Writer;
// Of a ticket's fields those that say who may do what and for how long, as its body has them.
void write_grant(Writer& out, const AdmissionTicket& ticket);

struct RevokedTicket {
    std::uint64_t serial = 0;
    std::uint64_t expires_unix_s = 0;  // As the ticket says.
    friend auto operator<=>(const RevokedTicket&, const RevokedTicket&) = default;
};

struct RevocationList {
    std::uint8_t version = kAdmissionVersion;
    std::string mesh;
    std::uint64_t list_version = 0;      // At least 1; the higher wins.
    std::vector<RevokedTicket> revoked;  // Sorted by serial, each serial once.
    // Null: it is not there.
    [[nodiscard]] const RevokedTicket* find(std::uint64_t serial) const;
    friend bool operator==(const RevocationList&, const RevocationList&) = default;
};

using SignedTicket = Signed<AdmissionTicket>;
using SignedRevocations = Signed<RevocationList>;

// Checks times, limits and names. The error names the field and the rule, without saying of what it is a field.
base::Status check(const AdmissionTicket& ticket);
base::Status check(const RevocationList& list);

// The value must pass check() (our own bug otherwise). `key` is the ticket's issuer, or else the authority.
SignedTicket sign_ticket(const base::SecretKey& key, AdmissionTicket ticket);
SignedRevocations sign_revocations(const base::SecretKey& authority, RevocationList list);

enum class AdmissionFault : std::uint8_t {
    malformed,
    oversized,
    unknown_version,
    unknown_kind,
    bad_name,
    bad_signature,
};
inline constexpr std::size_t kAdmissionFaults = 6;
std::string_view name(AdmissionFault fault);

// Why an envelope is refused, for counting by cause.
struct AdmissionError {
    AdmissionFault fault = AdmissionFault::malformed;
    std::string message;
};

// Size, form, version, names and rules, all but the signature: for checks that are cheaper than that. Nothing here is
// to be believed before signature_holds().
tl::expected<SignedTicket, AdmissionError> read_ticket(base::ByteView envelope);
tl::expected<SignedRevocations, AdmissionError> read_revocations(base::ByteView envelope);

// Whether Signed::authority signed it, itself or through an issuer; which authority counts is for the caller to say. A
// signature that `memo` knows is not verified again; one that holds is added.
[[nodiscard]] bool signature_holds(const SignedTicket& ticket, base::VerificationMemo* memo = nullptr);
[[nodiscard]] bool signature_holds(const SignedRevocations& list, base::VerificationMemo* memo = nullptr);

// Both steps.
tl::expected<SignedTicket, AdmissionError> open_ticket(base::ByteView envelope, base::VerificationMemo* memo = nullptr);
tl::expected<SignedRevocations, AdmissionError> open_revocations(base::ByteView envelope,
                                                                 base::VerificationMemo* memo = nullptr);

// As text, for files and command lines: "admit" or "revoke" and the envelope in base32. The prefix is exact, the rest
// may have any case, and white space around it is ignored. Parsing opens, too: a text with a changed letter is refused.
std::string admission_text(const SignedTicket& ticket);
base::Result<SignedTicket> parse_admission_text(std::string_view text);
std::string revocations_text(const SignedRevocations& list);
base::Result<SignedRevocations> parse_revocations_text(std::string_view text);

}  // namespace grapevine::wire
