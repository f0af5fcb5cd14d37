#pragma once

// The frames of the mesh protocol, ALPN grapevine/mesh/1.
//
// Each exchange is one bidirectional stream, opened by the side that asks. A frame is tag u8, length (postcard varint),
// payload (postcard). The dialler's first stream carries Hello, which is answered with Hello or Refused; no other
// stream is served before that. Bytes after the known fields are ignored, so later releases can add fields.
//
//   Hello              version u8, mesh, type, incarnation u64, admission ticket (bytes), context, times, release
//   Refused            code u8, text, optionally a detail (bytes)
//   Ping               nonce u64, context
//   Pong               nonce u64, context, times
//   Echo               bytes
//   AdmissionFrame     bytes
//   SyncTurn           lists of ranges, wanted ids, signed messages and tombstones (id, sequence); context
//   Resolve, Resolved  see resolve.hpp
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
#include "kernel/wire/resolve.hpp"
#include "net/wire/outer_ports.hpp"

namespace grapevine::wire {

inline constexpr std::string_view kMeshAlpn = "grapevine/mesh/1";
inline constexpr std::size_t kMeshFrameMax = 64U * 1024U;  // Bytes of one payload.
inline constexpr std::size_t kMeshSmallFrameMax = 1024;    // The same for those that have no limit of their own.
// All that an outsider is told, whatever was wrong, so that guessing reveals nothing.
inline constexpr std::string_view kDenialText = "not admitted";
inline constexpr std::size_t kAdmissionMessageMax = 60U * 1024U;
inline constexpr std::size_t kEchoMax = 32U * 1024U;
inline constexpr std::size_t kPunchAddrsMax = 16;  // As many as a dial tries at once.
inline constexpr std::size_t kRefusalTextMax = 256;
inline constexpr std::size_t kRefusalDetailMax = 4608;     // A record, and the rest of its answer.
inline constexpr std::size_t kSyncRangesMax = 256;         // Ranges of one frame.
inline constexpr std::size_t kSyncItemsMax = 512;          // (id, sequence) pairs of one frame, over all ranges.
inline constexpr std::size_t kSyncSignedMessagesMax = 64;  // Signed messages of one frame.

struct Hello {                 // Tag 0x01.
    std::uint8_t version = 1;  // Of how sessions are begun. Who greets with a higher one speaks this one, too.
    std::string mesh;
    std::string type;
    std::uint64_t incarnation = 0;  // Drawn anew at each start of a node; zero: not told.
    base::Bytes ticket{};           // An admission ticket for the mesh of the one that is greeted; empty: none.
    base::TraceContext context{};
    std::optional<AnswerTimes> times{};  // Only of the one that answers.
    Release release{};
    friend bool operator==(const Hello&, const Hello&) = default;
};
// `protocol` is also what the codes of later releases read as.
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
        content;  // Nothing to say, a summary, or all entries.
    friend bool operator==(const SyncRange&, const SyncRange&) = default;
};
// One turn of the exchange: what remains open, what the peer lacks (signed messages), what the peer should send
// (wanted). A turn with no ranges and no wanted ends the exchange.
struct SyncTurn {  // Tag 0x20.
    std::vector<SyncRange> ranges;
    std::vector<base::EndpointId> wanted;      // At most kSyncItemsMax.
    std::vector<base::Bytes> signed_messages;  // Envelopes, at most kSyncSignedMessagesMax.
    std::vector<KnownEntry> tombstones{};      // Of wanted members that the sender has removed. At most kSyncItemsMax.
    base::TraceContext context{};
    friend bool operator==(const SyncTurn&, const SyncTurn&) = default;
};

struct AdmissionFrame {   // Tag 0x04.
    base::Bytes message;  // Unexamined, at most kAdmissionMessageMax (admission_messages.hpp).
    friend bool operator==(const AdmissionFrame&, const AdmissionFrame&) = default;
};

// Where the sender sees the one to whom it is said: behind a NAT, nobody knows that of itself. Said once on a new
// session; nothing answers it. After QUIC's OBSERVED_ADDRESS (draft-ietf-quic-address-discovery).
struct ObservedAddress {  // Tag 0x13.
    base::SocketAddr address;
    friend bool operator==(const ObservedAddress&, const ObservedAddress&) = default;
};

// "`who` waits for datagrams of yours at these addresses, now." Where both sides are behind a NAT, each must send to
// the other before anything gets in. Said by `who` itself on a connection through a relay, and answered by the same; or
// by a common neighbour, to which it was said by Introduce. After PUNCH_ME_NOW (draft-seemann-quic-nat-traversal).
// With `ports`, it is ready to guess now, if the other one is as well (net/paths/birthday_traversal.hpp).
struct PunchMe {  // Tag 0x14.
    base::EndpointId who;
    std::vector<base::SocketAddr> addresses;  // At most kPunchAddrsMax.
    OuterPorts ports = OuterPorts::untold;
    // A port that `who` has just opened for the receiver, as its router will show it.
    std::optional<base::SocketAddr> fresh{};
    friend bool operator==(const PunchMe&, const PunchMe&) = default;
};
// "Say PunchMe to `to`, in my name." Nothing answers it.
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
    std::optional<base::SocketAddr> address;  // Absent: it is not connected, or only through a relay.
    // If the asker asked for itself: for some seconds, the sender answers path probes at this UDP port, too. By what it
    // says there, the asker learns whether its NAT shows each peer another port. 0: there is none. As the alternate
    // port of a STUN server (RFC 5780, section 4.3).
    std::uint16_t other_port = 0;
    friend bool operator==(const Located&, const Located&) = default;
};

// Resolve has tag 0x21, Resolved 0x22.
// Of a Ping that no user has asked for: it only makes two nodes exchange their hellos.
inline constexpr std::uint64_t kGreetingNonce = 0;

using MeshFrame = std::variant<Hello, Refused, Ping, Pong, Echo, SyncTurn, Resolve, Resolved, ObservedAddress, PunchMe,
                               Introduce, Locate, Located, AdmissionFrame>;

// A caller keeps to the limits above. The lists of a SyncTurn at their limits together may pass kMeshFrameMax, which
// the peer refuses: whoever fills one keeps payload_size() within it.
base::Bytes encode(const MeshFrame& frame);
[[nodiscard]] std::size_t payload_size(const SyncTurn& turn);
// One frame's tag and payload.
base::Result<MeshFrame> decode_mesh_frame(std::uint8_t tag, base::ByteView payload);

// Splits a stream into mesh frames, as frame_splitter.hpp says.
class MeshFrameReader {
public:
    MeshFrameReader();
    void feed(base::ByteView data) { splitter_.feed(data); }
    base::Result<std::optional<MeshFrame>> next() { return splitter_.next<MeshFrame>(decode_mesh_frame); }
    // True when the stream may end here: no half frame is held.
    [[nodiscard]] bool at_boundary() const { return splitter_.at_boundary(); }
    [[nodiscard]] std::size_t allocated_bytes() const { return splitter_.allocated_bytes(); }
    // How many frames of later releases were passed over since this was last asked.
    std::size_t take_unknown() { return splitter_.take_unknown(); }

private:
    FrameSplitter splitter_;
};

}  // namespace grapevine::wire
