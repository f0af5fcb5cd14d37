#pragma once

// A *record* is a decision about a closed mesh that all its members keep until it expires. The authority signs it, or
// an issuer. Each record stands alone, so several issuers need not agree on an order
// (services/admission/core/records.hpp).
//
// The envelope is that of strict_envelope.hpp, under "grapevine mesh record 1". Body, in postcard: version u8 · mesh ·
// expiry u64 · Option of the signer's certificate (bytes) · the alternative's number u8 · its fields in their order ·
// sponsors.
//
// Rules
//  1. Only the authority revokes an issuer.
//  2. An issuer's record expires by record_expiry_max(), and a removal kHandSignedLifeMaxS later. After that, an
//     expired certificate gives no power.
//  3. Only an issuer that may grant every type signs a peering, and only for the topics and control that it may grant.
//  4. A ticket that the authority has signed can also be read as a record. It replaces the node's earlier tickets. So
//     any member that sees a node's rights narrowed can tell the mesh, without a key.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "net/wire/addr.hpp"
#include "services/admission/wire/admission.hpp"

namespace grapevine::wire {

inline constexpr std::uint8_t kMeshRecordKind = 0x13;  // The envelope's kind byte, which also tags it in mesh gossip.
inline constexpr std::size_t kMeshRecordMax = 4057;    // Bytes: one gossip message.
inline constexpr std::size_t kKeptNodesMax = 64;       // Of one IssuerRevocation, so that it fits a TicketAnswer.
inline constexpr std::size_t kPeeringGatewaysMax = 3;
// By how much the wall clocks of a mesh may differ. Our own choice: it covers a wrong time zone.
inline constexpr std::uint64_t kClockSkewMaxS = 86'400;

// Voids a node's tickets, including later renewals and amendments, if it was admitted at or before
// admitted_until_unix_ms. If it has a successor, it voids the tickets that are behind that (is_behind()) instead.
struct Removal {
    base::EndpointId node;
    std::uint64_t admitted_until_unix_ms = 0;
    bool is_replacement = false;  // The node remains a member, with a newer ticket.
    base::Bytes successor{};      // That newer ticket, if an issuer has signed it. Its signature is not checked here.
    friend bool operator==(const Removal&, const Removal&) = default;
};

// Identifies one admission of a node. A renewal preserves it; different rights or a new admission change it.
struct KeptNode {
    base::EndpointId node;
    std::array<std::uint8_t, 16> admission{};  // BLAKE3 of its rights, host name, times of decision and lifetime.
    friend auto operator<=>(const KeptNode&, const KeptNode&) = default;
};
[[nodiscard]] KeptNode kept_as(const AdmissionTicket& ticket);

// Voids an issuer's records, its own tickets, and the tickets that it signed or sponsored. A thief can backdate
// tickets, so the nodes to keep are listed explicitly. One record covers the ids from `first` to `last`, inclusive.
struct IssuerRevocation {
    base::EndpointId issuer;
    std::uint64_t expiry_max_unix_s = 0;  // Its tickets that expire later are void, even for kept nodes.
    base::EndpointId first, last;
    std::vector<KeptNode> kept;  // Ascending.
    friend bool operator==(const IssuerRevocation&, const IssuerRevocation&) = default;
};

// Names the authority of another closed mesh, and says which of its members may visit.
struct Peering {
    std::string mesh;
    std::uint64_t changed_unix_ms = 0;          // The peering with the later time wins.
    std::optional<base::EndpointId> authority;  // Absent: the peering has ended.
    Rights visitors;
    std::vector<EndpointAddr> gateways;  // Of that mesh.
    friend bool operator==(const Peering&, const Peering&) = default;
};

struct MeshRecord {
    std::string mesh;
    std::uint64_t expires_unix_s = 0;
    std::optional<SignedCertificate> certificate;  // Absent: the authority signs.
    std::variant<Removal, IssuerRevocation, Peering> content;
    Sponsors sponsors{};
    friend bool operator==(const MeshRecord&, const MeshRecord&) = default;
};
using SignedRecord = Signed<MeshRecord>;

// Returns the latest expiry for this issuer's records. It covers the issuer's last ticket and its grace period.
[[nodiscard]] std::uint64_t record_expiry_max(const IssuerCertificate& certificate);
[[nodiscard]] const base::EndpointId& signer_of(const SignedRecord& record);
[[nodiscard]] bool is_replacement(const SignedRecord& record);
// Whether the issuer signed or sponsored the record.
[[nodiscard]] bool rests_on(const SignedRecord& record, const base::EndpointId& issuer);
[[nodiscard]] bool rests_on(const AdmissionTicket& ticket, const base::EndpointId& issuer);

// `key` is the certificate's issuer, or else the authority. Errors name the field and the rule.
base::Result<SignedRecord> sign_record(const base::SecretKey& key, MeshRecord record);
// Checks everything except the signatures.
base::Result<SignedRecord> read_record(base::ByteView envelope);
// Verifies the signatures of the record and of its certificate.
[[nodiscard]] bool signature_holds(const SignedRecord& record, base::VerificationMemo* memo = nullptr);

// As text: "record" and the envelope in base32. Parsing checks the signatures.
std::string record_text(const SignedRecord& record);
base::Result<SignedRecord> parse_record_text(std::string_view text);

class Writer;
// Writes each node's id and at most kDigestAddrsMax of its addresses.
void write(Writer& out, const std::vector<EndpointAddr>& nodes);
std::vector<EndpointAddr> read_endpoint_addrs(Reader& in, std::string_view field, std::size_t limit);

}  // namespace grapevine::wire
