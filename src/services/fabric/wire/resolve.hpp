#pragma once

// The frames of a name lookup on ALPN grapevine/mesh/1. Each lookup has its own stream. Resolve is answered with
// Resolved, or with Refused (kernel/wire/mesh.hpp).
//
//   Resolve   name, hops u8; its context is that of its ServiceFrame
//   Resolved  code u8, list of (age u32, envelope), text, context, times
//
// Bytes after the known fields are ignored. base/wire/trace_codec.hpp describes the context and the times.
//
// The decoder only requires a name to be non-empty, printable ASCII, so that later forms of names get an answer instead
// of breaking the stream. A digest is sent in its author's signed envelope. Its age, in milliseconds since the answerer
// received it, is unverified.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/trace_context.hpp"
#include "base/wire/trace_codec.hpp"
#include "kernel/wire/mesh.hpp"

namespace grapevine::wire {

inline constexpr std::uint8_t kResolveKind = ServiceFrame::kFirstDataKind;
inline constexpr std::uint8_t kResolvedKind = kResolveKind + 1;
inline constexpr std::size_t kResolveNameMax = 200;  // Bytes; the longest name has 192.
inline constexpr std::size_t kResolvedDigestsMax = 16;
inline constexpr std::size_t kResolveTextMax = 256;

struct Resolve {
    std::string name;
    std::uint8_t hops = 0;  // How many more gateways the query may visit, including the receiver.
    base::TraceContext context{};
    friend bool operator==(const Resolve&, const Resolve&) = default;
};

enum class ResolveCode : std::uint8_t {
    found = 0,
    unknown_mesh = 1,
    no_such_node = 2,
    ambiguous = 3,
    refused = 4,
    busy = 5,
    // The mesh is known, but no gateway gave a valid answer. Unknown codes from later releases also decode as this.
    unreachable = 6,
};
inline constexpr std::size_t kResolveCodes = 7;
std::string_view name(ResolveCode code);

struct AgedDigest {
    std::uint32_t age_ms = 0;
    base::Bytes envelope;  // At most kSignedMessageMax.
    friend bool operator==(const AgedDigest&, const AgedDigest&) = default;
};

struct Resolved {
    ResolveCode code = ResolveCode::refused;
    std::vector<AgedDigest> digests;  // At most kResolvedDigestsMax.
    std::string text;                 // Printable ASCII, for people.
    base::TraceContext context{};
    std::optional<AnswerTimes> times{};
    friend bool operator==(const Resolved&, const Resolved&) = default;
};

// The caller must respect the limits above, which keep a message within kServiceMessageMax.
ServiceFrame frame_of(const Resolve& resolve);
ServiceFrame frame_of(const Resolved& resolved);
base::Result<Resolve> decode_resolve(const ServiceFrame& frame);
base::Result<Resolved> decode_resolved(const ServiceFrame& frame);

}  // namespace grapevine::wire
