#pragma once

// The *summary* of a mesh, which a gateway signs and broadcasts on the backbone (docs/design/0002-fabric.md).
//
// The envelope is that of base/wire/envelope.hpp, kind 1, under "grapevine summary 1". Body, in postcard: version u8 ·
// fabric · mesh · sequence u64 · list of gateways (id of 32 bytes, list of addresses) · list of members (type, count
// u32) · Option of the authority (32 bytes) · ticket (bytes) · context · holdings (tenants u64, version u32). Bytes
// after the known fields are ignored.
//
// The body is canonical: types ascend strictly, and no gateway appears twice. A closed mesh has an authority and the
// signer's admission ticket, which is opaque here, and lists no members. An open mesh has no ticket. The context is as
// in kernel/wire/digest.hpp.
//
// The signer omits an address longer than kSummaryAddrBytesMax, and the reader refuses one. So a summary has at most
// kSummaryMax bytes, and fits one message of iroh-gossip.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/ed25519.hpp"
#include "base/ids.hpp"
#include "base/trace_context.hpp"
#include "base/verification_memo.hpp"
#include "kernel/wire/digest.hpp"
#include "net/wire/addr.hpp"
#include "services/admission/wire/admission.hpp"

namespace grapevine::wire {

inline constexpr std::uint8_t kSummaryVersion = 1;
inline constexpr std::uint8_t kSummaryKind = 1;  // The kind byte of its envelope.
inline constexpr std::size_t kSummaryGatewaysMax = 3;
inline constexpr std::size_t kSummaryAddrsMax = 4;        // Of one gateway.
inline constexpr std::size_t kSummaryAddrBytesMax = 128;  // The encoded size of one address.
inline constexpr std::size_t kSummaryTypesMax = 16;       // Node types with a member count.
inline constexpr std::size_t kSummaryMax = 3072;          // Bytes of one envelope. Target: 512 with three gateways.

struct TypeCount {
    std::string type;
    std::uint32_t count = 0;
    friend bool operator==(const TypeCount&, const TypeCount&) = default;
};

struct Summary {
    std::uint8_t version = kSummaryVersion;
    std::string fabric;
    std::string mesh;
    Sequence sequence;
    std::vector<EndpointAddr> gateways;  // In order of duty.
    std::vector<TypeCount> members;      // Sorted by type; the signer leaves out what is over the limit.
    std::optional<base::EndpointId> authority;
    base::Bytes ticket;  // Empty: none.
    base::TraceContext context{};
    MeshHoldings holdings{};  // A closed mesh names all tenants, or none.
    friend bool operator==(const Summary&, const Summary&) = default;
};

// A summary whose signature was checked, with its bytes as signed.
struct SignedSummary {
    base::EndpointId signer;
    Summary summary;
    base::Bytes envelope;
    friend bool operator==(const SignedSummary&, const SignedSummary&) = default;
};

// Returns the summary as it would be signed, omitting anything that breaks the rules above. The caller must pass valid
// names and a ticket within its size limit.
Summary normalized(Summary summary);
// Signs the normalized summary, which is also the one returned.
SignedSummary sign(const base::SecretKey& key, Summary summary);

// Checks size, form, version and names first, because they are cheap, and the signature last.
tl::expected<SignedSummary, SignedMessageError> open_summary(base::ByteView envelope,
                                                             base::VerificationMemo* memo = nullptr);

// Fields read before the signature is checked, and so untrusted (see kernel/wire/peek.hpp). peek_summary() returns
// nothing for malformed input; open_summary() gives the error.
struct SummaryPeek {
    base::EndpointId signer;
    std::string fabric;
    std::string mesh;
    Sequence sequence;
};
std::optional<SummaryPeek> peek_summary(base::ByteView envelope);

}  // namespace grapevine::wire
