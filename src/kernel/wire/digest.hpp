#pragma once

// The signed messages on a mesh's swarm. A *digest* is a signed node record with a sequence number. An *accusation*
// says that another node does not answer.
//
// The envelope is kind u8, the signer's id (32 bytes), the body (length and bytes), and a signature (64 bytes) over
// "grapevine statement 1" || kind || body. The body is forwarded exactly as it was signed. Bytes after its known fields
// are ignored, so fields can be added without a new version. The envelope is canonical (envelope.hpp).
//
// The body of a digest (kind 1), in postcard: version u8 · mesh · type · sequence u64 · presence u8 · started u64 ·
// list of addresses · list of neighbour ids (32 bytes each) · messages sent u64 · received u64 · CPU, memory, CPU
// budget, memory budget u32 · context · admission ticket · release · upkeep u8 · observed (no bytes) · list of
// services · holdings (tenants published u64, tenants kept u64, elsewhere u32, tenants retired u64, sole u64) · types
// of leaves u64 · leaf (no bytes) · wants all keepers (no bytes).
//
// The body of an accusation (kind 2): version u8 · mesh · accused id (32 bytes) · sequence u64 · phase u8 · reason u8 ·
// context.
//
// The context (base/wire/trace_codec.hpp) is that of the author's span. It is signed, so nobody can move the message to
// another trace. The admission ticket is its whole envelope (services/admission/wire/admission.hpp), and is empty in an
// open mesh. The context and all later fields are TrailingFields (base/wire/postcard.hpp). The largest allowed digest
// still fits the limit of a signed message.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ed25519.hpp"
#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/result.hpp"
#include "base/trace_context.hpp"
#include "base/verification_memo.hpp"
#include "kernel/wire/release.hpp"
#include "kernel/wire/topic_names.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::wire {

inline constexpr std::uint8_t kDigestVersion = 1;
inline constexpr std::uint8_t kDigestKind = 1;  // The kind byte of a digest's envelope.
inline constexpr std::uint8_t kAccusationKind = 2;
inline constexpr std::size_t kNameMax = 63;  // [a-z0-9][a-z0-9-]{0,62}: meshes and node types.
inline constexpr std::size_t kDigestAddrsMax = 8;
inline constexpr std::size_t kDigestNeighborsMax = 16;
inline constexpr std::size_t kDigestServiceBytesMax = 256;  // Total length of all names, plus one byte for each.
// The size limit of an envelope, in bytes. A digest with seven neighbours should take about 512.
inline constexpr std::size_t kSignedMessageMax = 2048;
inline constexpr std::size_t kAdmissionTicketMax = 726;      // Bytes: enough for the longest names, and eight types.
inline constexpr std::string_view kGatewayType = "gateway";  // The node type that represents a mesh to other meshes.

// [a-z0-9][a-z0-9-]{0,62}; the error names `what` ("mesh", "type") and the rule.
base::Result<std::string> parse_name(std::string_view what, std::string_view text);
// Checks that each service name passes parse_name(), and that together they fit in a digest.
base::Status check_services(const std::vector<std::string>& services);

// A node increments this for each signed message about itself. The higher number wins, regardless of clocks.
struct Sequence {
    std::uint64_t value = 0;
    friend auto operator<=>(const Sequence&, const Sequence&) = default;
};

// Unknown values from later releases decode as `present`.
enum class Presence : std::uint8_t { present = 0, leaving = 1 };

// How peers know that the author is alive (kernel/directory/overlay.hpp). Unknown values decode as `by_links`.
enum class Upkeep : std::uint8_t {
    refresh = 0,   // It repeats its digest.
    by_links = 1,  // It sends a digest only after a change. Its neighbours list it while they hear from it.
};

struct Load {
    std::uint32_t cpu_millicores = 0;         // Own process, averaged since the last digest.
    std::uint32_t memory_kib = 0;             // Own process, resident.
    std::uint32_t cpu_budget_millicores = 0;  // 0: none stated.
    std::uint32_t memory_budget_kib = 0;
    friend bool operator==(const Load&, const Load&) = default;
};

struct Digest {
    std::uint8_t version = kDigestVersion;
    std::string mesh;
    std::string type;
    Sequence sequence;
    Presence presence = Presence::present;
    std::uint64_t started_unix_ms = 0;        // Distinguishes incarnations; also displayed.
    std::vector<TransportAddr> addrs;         // At most kDigestAddrsMax.
    std::vector<base::EndpointId> neighbors;  // Active view, at most kDigestNeighborsMax.
    std::uint64_t messages_sent = 0;
    std::uint64_t messages_received = 0;
    Load load;
    base::TraceContext context{};
    base::Bytes ticket{};  // The author's admission ticket, unverified; empty if none. At most kAdmissionTicketMax.
    Release release{};     // The version that the author runs.
    Upkeep upkeep = Upkeep::refresh;
    bool is_observed = false;             // An observer, such as a console, wants the members to report their load.
    std::vector<std::string> services{};  // The services that the author offers; see check_services().
    Holdings holdings{};
    // The types of all leaves that have attached to the author since its start, in the same kind of Bloom filter as
    // tenants. It never shrinks, so leaves can come and go without a new digest.
    TenantSet leaf_types{};
    bool is_leaf = false;  // The digest is not gossiped, and its only neighbour is the author's parent.
    friend bool operator==(const Digest&, const Digest&) = default;
};

enum class AccusationPhase : std::uint8_t { suspected = 0, confirmed = 1 };
// Unknown values from later releases decode as `silent`.
enum class AccusationReason : std::uint8_t { silent = 0, unreachable = 1, connection_lost = 2 };
std::string_view name(AccusationReason reason);
std::string_view reason_text(AccusationReason reason);  // For people: "connection lost".

// "I, the signer, can no longer hear `accused`, whose sequence I know to be `sequence`."
struct Accusation {
    std::uint8_t version = kDigestVersion;
    std::string mesh;
    base::EndpointId accused;
    Sequence sequence;
    AccusationPhase phase = AccusationPhase::suspected;
    AccusationReason reason = AccusationReason::silent;
    base::TraceContext context{};
    friend bool operator==(const Accusation&, const Accusation&) = default;
};

using Claim = std::variant<Digest, Accusation>;

// A signed message whose signature was checked, with its bytes as signed.
struct SignedMessage {
    base::EndpointId signer;
    Claim claim;
    base::Bytes envelope;
    friend bool operator==(const SignedMessage&, const SignedMessage&) = default;
};

// Signs a claim. Its names must be valid. A digest's addresses are sorted and overlong lists are truncated, both in the
// envelope and in the returned claim.
SignedMessage sign(const base::SecretKey& key, Claim claim);

GRAPEVINE_NAMED_ENUM(SignedMessageFault, malformed, oversized, unknown_version, unknown_kind, bad_signature, bad_name);
inline constexpr std::size_t kSignedMessageFaults = 6;

// Why a signed message is refused, for counting by cause.
struct SignedMessageError {
    SignedMessageFault fault = SignedMessageFault::malformed;
    std::string message;
};
// Validates a signed message. The cheap checks (size, form, version, names) come before the signature. A valid
// signature is added to `memo`, and not verified again.
tl::expected<SignedMessage, SignedMessageError> open_signed_message(base::ByteView envelope,
                                                                    base::VerificationMemo* memo = nullptr);

// The signer and span of a signed message. For tracing only, because the signature is not verified. origin_of() returns
// nothing for malformed input.
struct SignedMessageOrigin {
    base::EndpointId signer;
    base::TraceContext context;
};
std::optional<SignedMessageOrigin> origin_of(base::ByteView envelope);

}  // namespace grapevine::wire
