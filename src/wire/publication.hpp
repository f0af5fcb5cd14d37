#pragma once

// The formats of publications: the author's signed notice on the mesh's topic, and the request for a chunk.
// delivery/publications.hpp has the protocol.
//
// A notice has the envelope of envelope.hpp, with its own domain and kind. Its body, in postcard: version u8 · mesh ·
// type · number u64 · hash (32 bytes) · size u32 · admission ticket (bytes) · context. The type and the admission
// ticket are the author's, so a receiver can validate the notice without the author's digest. The ticket is empty in an
// open mesh.
//
// A chunk is fetched with a request (delivery.hpp) to the reserved name chunk_target(). Its payload is hash (32 bytes)
// · offset u32 · size u32. The reply is up to `size` bytes from that offset, and is empty if the peer lacks the
// content.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/blake3.hpp"
#include "base/bytes.hpp"
#include "base/ed25519.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/trace_context.hpp"
#include "base/verification_memo.hpp"
#include "wire/delivery.hpp"
#include "wire/digest.hpp"

namespace grapevine::wire {

inline constexpr std::uint8_t kNoticeVersion = 1;
inline constexpr std::uint8_t kNoticeKind = 0x12;  // Of an envelope.
inline constexpr std::size_t kNoticeMax = 1100;    // Bytes: the longest names and ticket, and room for fields.
inline constexpr std::size_t kPublicationMax = 1024U * 1024U;
inline constexpr std::size_t kChunkMax = kDeliverPayloadMax;
inline constexpr std::string_view kChunkSuffix = "#publication";

struct Notice {
    std::uint8_t version = kNoticeVersion;
    std::string mesh;
    std::string type;
    std::uint64_t number = 0;  // Of the author's publications.
    base::Blake3Hash hash{};   // Of the content.
    std::uint32_t size = 1;    // 1 to kPublicationMax.
    base::Bytes ticket{};      // Unexamined, at most kAdmissionTicketMax; empty: none.
    base::TraceContext context{};
    friend bool operator==(const Notice&, const Notice&) = default;
};

// With its bytes as signed.
struct SignedNotice {
    base::EndpointId author;
    Notice notice;
    base::Bytes envelope;
    friend bool operator==(const SignedNotice&, const SignedNotice&) = default;
};

// Names, size and ticket must be valid (our own bug otherwise).
SignedNotice sign(const base::SecretKey& key, Notice notice);
// Size, form, version and names, which are cheap. Nothing here is to be believed before signature_holds().
tl::expected<SignedNotice, SignedMessageError> read_notice(base::ByteView envelope);
// Whether its author signed it. A signature that `memo` knows is not verified again; one that holds is added.
[[nodiscard]] bool signature_holds(const SignedNotice& notice, base::VerificationMemo* memo = nullptr);

struct ChunkQuery {
    base::Blake3Hash hash{};
    std::uint32_t offset = 0;  // Less than kPublicationMax.
    std::uint32_t size = 1;    // 1 to kChunkMax.
    friend bool operator==(const ChunkQuery&, const ChunkQuery&) = default;
};
base::Bytes encode(const ChunkQuery& query);
base::Result<ChunkQuery> decode_chunk_query(base::ByteView payload);

// "<64 hex>#publication"
std::string chunk_target(const base::EndpointId& peer);
// Of whatever node; nothing for other names.
std::optional<base::EndpointId> parse_chunk_target(std::string_view name);
// Of these, or of watch.hpp.
[[nodiscard]] bool is_reserved_name(std::string_view name);

}  // namespace grapevine::wire
