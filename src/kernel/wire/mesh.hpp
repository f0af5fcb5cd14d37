#pragma once

// The frames of the mesh protocol, ALPN grapevine/mesh/1.
//
// Each exchange is one bidirectional stream, opened by the side that asks. A frame is tag u8, length (postcard varint),
// payload (postcard). The dialler's first stream carries Hello, which is answered with Hello or Refused; no other
// stream is served before that. Bytes after the known fields are ignored, so later releases can add fields.
//
//   Hello              version u8, mesh, type, incarnation u64, admission ticket (bytes), context, times, release,
//                      leaf (no bytes)
//   Refused            code u8, text, optionally a detail (bytes)
//   Ping               nonce u64, context
//   Pong               nonce u64, context, times
//   Echo               bytes
//   ServiceFrame       kind u8, message (bytes), context
//   SyncTurn           lists of ranges, wanted ids, signed messages and tombstones (id, sequence); context
//   ObservedAddress    an address: `00`, 4 bytes and port u16, or `01`, 16 bytes and port
//   PunchMe            id, list of addresses, optionally ports u8
//   Introduce          id, list of addresses
//   Locate             id
//   Located            `00`, or `01` and an address; port u16
//
// A range is its `from` and its content: `00`, or `01` and a fingerprint of 16 bytes, or `02` and a list of {id,
// sequence u64}. Ranges ascend strictly by `from`, and so do the entries of a range, within its bounds.
//
// Context and times (base/wire/trace_codec.hpp) are present only when tracing. The context is that of the sending span;
// of a sync, only the first turn has one. The times are in the answer to a frame that had a context.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/socket_addr.hpp"
#include "base/wire/frame_splitter.hpp"
#include "base/wire/trace_codec.hpp"
#include "kernel/wire/digest.hpp"
#include "kernel/wire/release.hpp"
#include "net/wire/outer_ports.hpp"

namespace grapevine::wire {

inline constexpr std::string_view kMeshAlpn = "grapevine/mesh/1";
inline constexpr std::size_t kMeshFrameMax = 64U * 1024U;  // Bytes of one payload.
inline constexpr std::size_t kMeshSmallFrameMax = 1024;    // The limit for frame types that have no specific one.
// The only reason that an outsider is given, so that guessing reveals nothing.
inline constexpr std::string_view kDenialText = "not admitted";
inline constexpr std::size_t kServiceMessageMax = 60U * 1024U;
inline constexpr std::size_t kEchoMax = 32U * 1024U;
inline constexpr std::size_t kPunchAddrsMax = 16;  // As many as a dial tries at once.
inline constexpr std::size_t kRefusalTextMax = 256;
inline constexpr std::size_t kRefusalDetailMax = 4608;     // Fits a TicketAnswer that contains a record.
inline constexpr std::size_t kSyncRangesMax = 256;         // Ranges of one frame.
inline constexpr std::size_t kSyncItemsMax = 512;          // (id, sequence) pairs of one frame, over all ranges.
inline constexpr std::size_t kSyncSignedMessagesMax = 64;  // Signed messages of one frame.

struct Hello {                 // Tag 0x01.
    std::uint8_t version = 1;  // Handshake version. A peer that sends a higher one also supports this one.
    std::string mesh;
    std::string type;
    std::uint64_t incarnation = 0;  // Random for each start of a node; zero if not given.
    base::Bytes ticket{};           // An admission ticket for the receiver's mesh; empty if none.
    base::TraceContext context{};
    std::optional<AnswerTimes> times{};  // Only in the reply.
    Release release{};
    bool is_leaf = false;
    friend bool operator==(const Hello&, const Hello&) = default;
};
// Unknown codes from later releases decode as `protocol`.
enum class RefusalCode : std::uint8_t { wrong_mesh = 0, bad_version = 1, busy = 2, not_admitted = 3, protocol = 4 };
struct Refused {  // Tag 0x02.
    RefusalCode code = RefusalCode::protocol;
    std::string text;      // Printable ASCII.
    base::Bytes detail{};  // A TicketAnswer (admission_messages.hpp) of at most kRefusalDetailMax; empty: none.
    friend bool operator==(const Refused&, const Refused&) = default;
};
struct Ping {  // Tag 0x10.
    std::uint64_t nonce = 0;
    base::TraceContext context{};
    friend bool operator==(const Ping&, const Ping&) = default;
};
struct Pong {  // Tag 0x11.
    std::uint64_t nonce = 0;
    base::TraceContext context{};
    std::optional<AnswerTimes> times{};
    friend bool operator==(const Pong&, const Pong&) = default;
};
struct Echo {  // Tag 0x12; answered by the same frame.
    base::Bytes payload;
    friend bool operator==(const Echo&, const Echo&) = default;
};

// Range-based set reconciliation (Meyer, "Range-Based Set Reconciliation", SRDS 2023) over the directory, ordered by
// id. A fingerprint is the sum modulo 2^128 of BLAKE3(id || sequence u64 big-endian) truncated to 16 bytes.
struct Fingerprint {
    std::array<std::uint8_t, 16> bytes{};
    friend bool operator==(const Fingerprint&, const Fingerprint&) = default;
};
struct KnownEntry {
    base::EndpointId id;
    Sequence sequence;
    friend bool operator==(const KnownEntry&, const KnownEntry&) = default;
};
// The ids from `from` (inclusive) to the next range's `from` (exclusive; the last range ends after the largest id).
struct SyncRange {
    base::EndpointId from;
    std::variant<std::monostate, Fingerprint, std::vector<KnownEntry>>
        content;  // No difference, a fingerprint, or all entries.
    friend bool operator==(const SyncRange&, const SyncRange&) = default;
};
// One turn of a sync: the ranges that still differ, the signed messages that the peer lacks, and the ids that we want.
// A turn without ranges and wanted ids ends the sync.
struct SyncTurn {  // Tag 0x20.
    std::vector<SyncRange> ranges;
    std::vector<base::EndpointId> wanted;      // At most kSyncItemsMax.
    std::vector<base::Bytes> signed_messages;  // Envelopes, at most kSyncSignedMessagesMax.
    std::vector<KnownEntry> tombstones{};      // For requested ids that the sender has removed. At most kSyncItemsMax.
    base::TraceContext context{};
    friend bool operator==(const SyncTurn&, const SyncTurn&) = default;
};

// A message of a service, which the kernel passes on without decoding it. Each service declares its kinds beside its
// formats. A node that has no service for the kind resets the stream.
struct ServiceFrame {  // Tag 0x04.
    // Kinds from this one on count as the application's traffic, and those below it as upkeep.
    static constexpr std::uint8_t kFirstDataKind = 0x40;

    std::uint8_t kind = 0;
    base::Bytes message;  // At most kServiceMessageMax.
    base::TraceContext context{};
    friend bool operator==(const ServiceFrame&, const ServiceFrame&) = default;
};

// The receiver's address as the sender sees it, which a node behind a NAT cannot otherwise know. Sent once per new
// session, with no reply. Modelled on QUIC's OBSERVED_ADDRESS (draft-ietf-quic-address-discovery).
struct ObservedAddress {  // Tag 0x13.
    base::SocketAddr address;
    friend bool operator==(const ObservedAddress&, const ObservedAddress&) = default;
};

// Asks the receiver to send datagrams to `who` at these addresses now. If both are behind NATs, each must send before
// it can receive. Either `who` sends this frame over a relayed connection and gets a PunchMe back, or a common
// neighbour sends it after an Introduce. Modelled on PUNCH_ME_NOW (draft-seemann-quic-nat-traversal). If `ports` is
// set, `who` is ready for birthday-paradox traversal (net/paths/birthday_traversal.hpp).
struct PunchMe {  // Tag 0x14.
    base::EndpointId who;
    std::vector<base::SocketAddr> addresses;  // At most kPunchAddrsMax.
    OuterPorts ports = OuterPorts::untold;
    // The expected external address of a port that `who` has just opened for the receiver.
    std::optional<base::SocketAddr> fresh{};
    friend bool operator==(const PunchMe&, const PunchMe&) = default;
};
// Asks the receiver to send PunchMe to `to` on the sender's behalf. There is no reply.
struct Introduce {  // Tag 0x15.
    base::EndpointId to;
    std::vector<base::SocketAddr> addresses;  // Of the sender, at most kPunchAddrsMax.
    friend bool operator==(const Introduce&, const Introduce&) = default;
};

// "At which address do you see this node?" Answered by Located.
struct Locate {  // Tag 0x16.
    base::EndpointId who;
    friend bool operator==(const Locate&, const Locate&) = default;
};
struct Located {                              // Tag 0x17.
    std::optional<base::SocketAddr> address;  // Absent unless the sender has a direct path to that node.
    // Set if the asker asked about itself: a second UDP port on which the sender answers path probes for a few seconds,
    // or 0. It lets the asker detect a symmetric NAT, like a STUN server's alternate port (RFC 5780, section 4.3).
    std::uint16_t other_port = 0;
    friend bool operator==(const Located&, const Located&) = default;
};

// The nonce of an internal Ping, whose only purpose is to make two nodes exchange hellos.
inline constexpr std::uint64_t kGreetingNonce = 0;

using MeshFrame = std::variant<Hello, Refused, Ping, Pong, Echo, SyncTurn, ObservedAddress, PunchMe, Introduce, Locate,
                               Located, ServiceFrame>;

// Returns the frame if it is a ServiceFrame of this kind, or null.
inline const ServiceFrame* service_frame(const MeshFrame& frame, std::uint8_t kind) {
    const auto* found = std::get_if<ServiceFrame>(&frame);
    return found != nullptr && found->kind == kind ? found : nullptr;
}

// The caller must respect the limits above. A SyncTurn can exceed kMeshFrameMax even with each list within its limit,
// and the peer would refuse it, so check payload_size() too.
base::Bytes encode(const MeshFrame& frame);
[[nodiscard]] std::size_t payload_size(const SyncTurn& turn);
// Decodes a frame from its tag and payload.
base::Result<MeshFrame> decode_mesh_frame(std::uint8_t tag, base::ByteView payload);

// Splits a stream into mesh frames, as frame_splitter.hpp says.
class MeshFrameReader {
public:
    MeshFrameReader();
    void feed(base::ByteView data) { splitter_.feed(data); }
    base::Result<std::optional<MeshFrame>> next() { return splitter_.next<MeshFrame>(decode_mesh_frame); }
    // Whether no partial frame is buffered, so that the stream may end here.
    [[nodiscard]] bool at_boundary() const { return splitter_.at_boundary(); }
    [[nodiscard]] std::size_t allocated_bytes() const { return splitter_.allocated_bytes(); }
    // Returns the number of unknown frames skipped since the last call.
    std::size_t take_unknown() { return splitter_.take_unknown(); }

private:
    FrameSplitter splitter_;
};

}  // namespace grapevine::wire
